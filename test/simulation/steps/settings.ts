import { INVENTORIES } from '../setup.ts';
import type { Actions } from './action.ts';

export const SETTING_ACTIONS = {
  pause({ resources }) {
    resources.edit({ paused: !resources.spec.paused });
    return `the cluster is ${resources.spec.paused ? 'paused' : 'resumed'}`;
  },

  pauseTimeline({ resources }, { timeline }) {
    const paused = !resources.objectOf(timeline)?.spec.paused;
    resources.editObject(timeline, { paused });
    return `${timeline.name} is ${paused ? 'paused' : 'resumed'}`;
  },

  recoveryMode({ resources }, { pick }) {
    const mode = resources.spec.recovery?.mode === 'Automatic' ? pick(['Propose', 'Disabled']) : 'Automatic';
    resources.edit({ recovery: { mode } });
    return `recovery.mode becomes ${mode}`;
  },

  inventory({ resources }, { pick }) {
    const timelines = pick(INVENTORIES);
    resources.edit({ inventory: { timelines } });
    return `inventory.timelines becomes ${timelines}`;
  },

  mistypeSecret({ resources }) {
    resources.edit({ auth: resources.spec.auth ? null : { tokenSecretRef: { name: 'tokn' } } });
    return `the name of the Secret is ${resources.spec.auth ? 'mistyped' : 'corrected'}`;
  },

  deleteObject({ resources }, { timeline }) {
    if (resources.objectOf(timeline) === undefined) return;
    resources.deleteObject(timeline);
    return `the object of ${timeline.name} is deleted`;
  },

  declareMembers({ resources, setup }, { timeline }) {
    if (setup.generations !== 'None') return;
    resources.editObject(timeline, { members: timeline.computeList });
    return `spec.members of ${timeline.name} becomes ${timeline.computeList.join()}`;
  },
} satisfies Actions;
