import { nameAll, shellWord } from '../../base/text.ts';
import { commandOf } from '../../domain/advice.ts';
import type { SafekeeperPod } from '../access/discovery/pods.ts';
import type { ClusterRuntime } from '../state/cluster-runtime.ts';
import { liftSeals } from '../access/discovery/lift-seals.ts';

/** So many fit a message. */
const [TIMELINES_SHOWN, PODS_SHOWN] = [3, 5];

/**
 * Seals of timelines that the operator does not know, as after a wipe whose loss was forgotten. No restart lifts them: a
 * SafekeeperCluster that was created again has forgotten a real loss just as well.
 */
export interface ForgottenSeals {
  readonly timelineIds: readonly string[];
  readonly pods: readonly SafekeeperPod[];
  /** The operator knows no timeline, and most pods have such seals. */
  readonly areAllThereIs: boolean;
}

export function findForgottenSeals({ podSearch, timelines, presence }: ClusterRuntime): ForgottenSeals | undefined {
  const all = podSearch?.pods ?? [];
  const forgotten = new Set(all.flatMap(({ sealed }) => sealed?.timelines ?? []));
  if (forgotten.size === 0 || timelines.unnamedCount > 0) return undefined;
  // One that is away may list them.
  if ([...presence.views.values()].some(({ state }) => state.kind === 'Unreachable')) return undefined;
  const known = [...timelines.values()];
  for (const { name } of known) forgotten.delete(name.timelineId);
  if (forgotten.size === 0) return undefined;
  const pods = all.filter(({ sealed }) => sealed?.timelines.some((id) => forgotten.has(id)) === true);
  return { timelineIds: [...forgotten], pods, areAllThereIs: known.length === 0 && 2 * pods.length > all.length };
}

/** Names the timelines and the pods, with a command for each pod. */
export function describeForgottenSeals(cluster: ClusterRuntime): string | undefined {
  const seals = findForgottenSeals(cluster);
  if (seals === undefined) return undefined;
  const { timelineIds, pods, areAllThereIs } = seals;
  const shown = timelineIds.slice(0, TIMELINES_SHOWN);
  const commands = pods
    .slice(0, PODS_SHOWN)
    .flatMap((pod) => liftSeals(pod, areAllThereIs ? ['*'] : shown.map(shellWord)) ?? [])
    .map((action) => `\`${commandOf(action, { namespace: cluster.namespace })}\``);
  const where = nameAll(
    'pod',
    pods.map(({ name }) => name),
  );
  return (
    `${shown.join(', ')}${shown.length < timelineIds.length ? ' and others' : ''}, in ${where}. ` +
    'Seals are read when a pod starts, so this stays until the timelines exist again or the pods restart. ' +
    `If their commits are no longer wanted, lift the seals: ${commands.join(', ') || 'remove their directories'}.`
  );
}
