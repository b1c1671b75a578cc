import { SCAN_S } from '../checks/knowledge.ts';
import { NAMESPACE } from '../machine/kubernetes.ts';
import { POD_LABELS } from '../machine/pods.ts';
import { Terminal } from '../person/terminal.ts';
import type { Actions } from './action.ts';
import { shuffle } from './machines.ts';

const BUDGETS = 'poddisruptionbudgets';

/** People take pods away, and rely on the product to refuse what is unsafe. */
export const REMOVAL_ACTIONS = {
  /** For a while a chart's lax budget displaces the operator's, so only the webhook keeps the drains apart. */
  async drainsOverlap(world, { pick }) {
    const { protection, kubernetes, inService } = world;
    if (!protection?.isWebhookUp || !kubernetes.isUp) return;
    const minAvailable = pick([0, 1]);
    kubernetes.put(BUDGETS, {
      apiVersion: 'policy/v1',
      kind: 'PodDisruptionBudget',
      metadata: { name: 'chart' },
      spec: { minAvailable, selector: { matchLabels: POD_LABELS } },
      status: { disruptionsAllowed: inService.length - minAvailable },
    });
    await world.pass(2 * SCAN_S);
    const drains = shuffle(inService, pick).map(async (safekeeper) => {
      const [startS, admissionS] = [pick([0, 0.5, 1, 2]), pick([0, 3, 3, 8])];
      await world.pass(startS);
      return (await protection.drain(safekeeper, true, admissionS)) ? safekeeper.id : [];
    });
    const evicted = (await Promise.all(drains)).flat();
    kubernetes.delete(BUDGETS, 'chart');
    return `beside a chart's budget and slow webhooks, drains of all nodes evict [${evicted.join()}]`;
  },

  /** The operator restarts no pod whose data is on no volume, so a person tries it, on one with a bad replica if there is one. */
  async repairUnasked(world, { safekeeper, pick }) {
    if (world.protection === undefined || world.setup.volume === 'Claim') return;
    await world.pass(SCAN_S);
    const bad = world.inService.filter(({ disk }) => [...disk.values()].some((each) => each.isCorrupt || each.damage));
    const { id } = pick(bad) ?? safekeeper;
    const { code, text } = await new Terminal(world).runPlugin(['repair', `${id}`, '-n', NAMESPACE]);
    world.trace?.(text);
    return `a person runs repair for safekeeper ${id}, which ${code === 0 ? 'succeeds' : 'fails'}`;
  },
} satisfies Actions;
