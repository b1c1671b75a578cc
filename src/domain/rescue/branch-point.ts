import type { Ingested } from '../history/ingested.ts';
import { areShardsUnproven, type ShardDoubt } from '../history/shards.ts';
import type { TenantTimelineId, TimelineId } from '../ids.ts';
import { INVALID_LSN, type Lsn, maxLsn, minLsn } from '../lsn.ts';
import { unprovenForkOf } from '../replicas/conflict.ts';
import { advisedBranchOf } from './branches.ts';
import type { RescueInput } from './rescue-plan.ts';
import type { Rescue } from './rescue.ts';

type Known = Pick<RescueInput, 'baseline' | 'hadOutdatedVoters'>;

/**
 * The LSN at which a new branch should begin if the timeline cannot be rescued. Normally that is the position of the pageserver's slowest
 * shard. If the pageserver has mixed two histories, the branch begins no later than `joinedLsn`, up to which the pageserver has only the
 * first history.
 *
 * Shards that are at different positions may also have read different WAL. The branch then has to begin early enough to leave that WAL out,
 * at the lowest of these LSNs that applies:
 * - Where two conflicting histories diverge, if it is unknown which of them the pageserver has.
 * - Where a new history diverges from an old one that it has replaced, if the slowest shard has not passed the end of the old one.
 * - Where the rescue's new replicas (seeds) begin, if some shards may not have read what a compute writes to them. That is assumed in the
 *   phase `Resuming`, until the slowest shard passes the position that the furthest shard had when the rescue was planned.
 * - The last LSN at which the shards are known to agree, if a compute could have started on outdated replicas.
 */
export function branchPointOf(
  { lowestLsn, highestLsn }: Ingested,
  { baseline, hadOutdatedVoters = false }: Known,
  rescue?: Rescue,
): Lsn {
  const soundLsn = minLsn(lowestLsn, baseline?.joinedLsn ?? lowestLsn);
  if (lowestLsn === highestLsn) return soundLsn;
  const span = baseline?.replacedSpan;
  // Find where the overwritten WAL ends. If WAL was overwritten several times, `replacedSpan` describes only the first time, and
  // `replacedEndLsn` covers the later times too.
  const oldEndLsn = maxLsn(span?.untilLsn ?? INVALID_LSN, baseline?.replacedEndLsn ?? INVALID_LSN);
  const isLeftBehind = rescue?.phase === 'Resuming' && lowestLsn <= (rescue.pageserverLsn ?? rescue.lsn);
  const bounds = [
    unprovenForkOf(baseline),
    lowestLsn <= oldEndLsn ? span?.fromLsn : undefined,
    isLeftBehind ? rescue.lsn : undefined,
    hadOutdatedVoters ? baseline?.shardsAgreeLsn : undefined,
  ];
  return bounds.filter((each) => each !== undefined).reduce(minLsn, soundLsn);
}

export function doubtAboutShards(ingested: Ingested, known: Known, rescue?: Rescue): ShardDoubt | undefined {
  const { baseline } = known;
  if (ingested.lowestLsn === ingested.highestLsn) return undefined;
  const [lsn, laterLsn] = [branchPointOf(ingested, known, rescue), branchPointOf(ingested, { baseline }, rescue)];
  if (areShardsUnproven(ingested, baseline)) return { kind: 'Unproven', laterLsn };
  return lsn < laterLsn ? { kind: 'Earlier', lsn, laterLsn } : undefined;
}

/**
 * The id for the branch that a person is advised to create when the timeline cannot be rescued. Creating a branch with this id retires the
 * timeline. The id depends on the advised branch point, so that following outdated advice retires nothing. If the person has to choose the
 * branch point, the id is fixed.
 */
export function newBranchIdOf(timeline: TenantTimelineId, ...facts: Parameters<typeof branchPointOf>): string {
  const isChosenByPerson = doubtAboutShards(...facts)?.kind === 'Unproven';
  return advisedBranchOf(timeline, isChosenByPerson ? INVALID_LSN : branchPointOf(...facts));
}

/**
 * The existing branches of a retired timeline that may mix two histories. Such a branch begins after the last LSN at which the tenant's
 * shards are known to agree, or after `joinedLsn`. The branch that the status has advised a person to create (`newBranchIdOf`) is left
 * out, because that person has just chosen its LSN.
 */
export function branchesThatMayMix(
  timeline: TenantTimelineId,
  ingested: Ingested,
  known: Known,
  rescue?: Rescue,
): TimelineId[] {
  const doubt = doubtAboutShards(ingested, known, rescue);
  const agreedLsn =
    doubt === undefined ? known.baseline?.joinedLsn : doubt.kind === 'Earlier' ? doubt.lsn : INVALID_LSN;
  if (agreedLsn === undefined) return [];
  const advised = newBranchIdOf(timeline, ingested, known, rescue);
  return (ingested.branches ?? []).flatMap(({ timelineId, lsn }) =>
    lsn > agreedLsn && timelineId !== advised ? timelineId : [],
  );
}

/** Whether a person has followed the advice in the status, and created the new branch (`newBranchIdOf`). */
export function hasAdvisedBranch(input: RescueInput, rescue?: Rescue): boolean {
  const { timeline, pageserver } = input;
  if (pageserver.kind !== 'Position') return false;
  const id = newBranchIdOf(timeline, pageserver, input, rescue);
  return pageserver.branches?.some(({ timelineId }) => timelineId === id) === true;
}
