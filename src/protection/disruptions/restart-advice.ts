import type { Advice } from '../../domain/advice.ts';
import { keepPod } from '../../domain/next-steps/restart.ts';
import { idOf } from '../pods/cluster-view.ts';
import { isTerminating, type Pod } from '../pods/pod.ts';
import { blockersOf, type GateView } from './gate.ts';

/**
 * Advises the user to restart the first of `pods` that may be stopped; `text` is the wording of that advice. If none of them may be
 * stopped, the advice says instead what has to happen first.
 */
export function adviseRestart(view: GateView, pods: readonly Pod[], text: string): Advice {
  const asked = pods
    .filter((pod) => !isTerminating(pod))
    .toSorted((a, b) => a.metadata.name.localeCompare(b.metadata.name))
    .map((pod) => ({ pod, blocker: blockersOf(view, pod, 'Request')[0] }));
  const { pod, blocker } = asked.find((each) => each.blocker === undefined) ?? asked[0] ?? {};
  if (pod === undefined) return { text: 'Wait for the replacement pod' };
  return blocker === undefined
    ? { text, action: { kind: 'Repair', safekeeper: idOf(view, pod) ?? pod.metadata.name } }
    : keepPod(pod.metadata.name, blocker);
}
