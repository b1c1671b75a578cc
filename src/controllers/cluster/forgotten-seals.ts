import { nameAll } from '../../base/text.ts';
import type { Alarm } from '../../domain/advice.ts';
import type { SafekeeperPod } from '../access/discovery/pods.ts';
import type { ClusterRuntime } from '../state/cluster-runtime.ts';
import { liftAndAnnotate, sealsLeftIn } from '../access/discovery/lift-seals.ts';
import { liftLeftoverSeals } from '../../domain/next-steps/notice-steps.ts';
import { REASONS } from '../../domain/conditions/reasons.ts';

/** The message names at most this many timelines, and gives commands for at most this many pods. */
const [TIMELINES_SHOWN, PODS_SHOWN] = [3, 3];

/**
 * Seals (the placeholders that `restore` leaves for timelines that it could not copy) whose timelines the operator does not know. They
 * appear, for example, after all disks were wiped and the SafekeeperCluster was created again. Only a person can remove them, because the
 * operator cannot tell whether the disks were wiped on purpose.
 */
export interface ForgottenSeals {
  readonly timelineIds: readonly string[];
  readonly pods: readonly SafekeeperPod[];
  /** True if the operator knows no timeline at all, and more than half of the pods have seals. The cluster then probably has no data. */
  readonly areAllThereIs: boolean;
}

export function findForgottenSeals({
  podSearch,
  timelines,
  presence,
  spec,
}: ClusterRuntime): ForgottenSeals | undefined {
  const all = podSearch?.pods ?? [];
  const forgotten = new Set(all.flatMap(sealsLeftIn));
  if (forgotten.size === 0 || timelines.unnamedCount > 0) return undefined;
  // Report no seals while a safekeeper is unreachable. It may have replicas of the sealed timelines, which would then be known after all.
  if ([...presence.views.values()].some(({ id, state }) => state.kind === 'Unreachable' && !spec.replace.has(id)))
    return undefined;
  const known = [...timelines.values()];
  for (const { name } of known) forgotten.delete(name.timelineId);
  if (forgotten.size === 0) return undefined;
  const pods = all.filter((pod) => sealsLeftIn(pod).some((id) => forgotten.has(id)));
  const reporting = all.filter(({ sealed }) => (sealed?.count ?? 0) > 0);
  return { timelineIds: [...forgotten], pods, areAllThereIs: known.length === 0 && 2 * reporting.length > all.length };
}

/** The warning about seals of unknown timelines. It names the timelines and the pods, and gives a command that removes each pod's seals. */
export function describeForgottenSeals(cluster: ClusterRuntime): Alarm | undefined {
  const seals = findForgottenSeals(cluster);
  if (seals === undefined) return undefined;
  const { timelineIds, pods, areAllThereIs } = seals;
  const shown = timelineIds.slice(0, TIMELINES_SHOWN);
  const lifts = pods
    .slice(0, PODS_SHOWN)
    .flatMap((pod) => liftAndAnnotate(pod, areAllThereIs ? undefined : shown) ?? []);
  const where = nameAll(
    'pod',
    pods.map(({ name }) => name),
  );
  return {
    message: `${REASONS.LeftoverSeals} Timelines: ${shown.join(', ')}${shown.length < timelineIds.length ? ' and others' : ''}. The seals are in ${where}.`,
    advice: liftLeftoverSeals(lifts),
  };
}
