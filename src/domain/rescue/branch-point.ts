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
 * shard. If the pageserver has joined two histories, the branch begins no later than `joinedLsn`, up to which the pageserver has only the
 * first history.
 *
 * Shards that are at different positions may also have read different WAL. The branch then has to begin before that WAL, so each of these
 * situations sets a limit:
 * - Two histories conflict, and it is unknown which the pageserver has. The limit is where they diverge.
 * - A new history has replaced an old one, and the slowest shard has not passed the end of the old one. The limit is where they diverge.
 * - A rescue is in the phase `Resuming`, and some shards may not have read what the compute writes to the seeds. The limit is where the
 *   seeds begin. It holds until the slowest shard passes the position that the furthest shard had when the rescue was planned.
 * - A compute may have started on outdated replicas. The limit is the last LSN at which the shards are known to agree.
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
 * When a timeline cannot be rescued, the status advises a person to create a branch with this id. The operator retires the timeline once
 * that branch exists. The id is derived from the advised branch point, so a branch that was created from outdated advice retires nothing.
 * If the advice leaves the branch point to the person, the id depends only on the timeline.
 */
export function newBranchIdOf(timeline: TenantTimelineId, ...facts: Parameters<typeof branchPointOf>): string {
  const isChosenByPerson = doubtAboutShards(...facts)?.kind === 'Unproven';
  return advisedBranchOf(timeline, isChosenByPerson ? INVALID_LSN : branchPointOf(...facts));
}

/**
 * The branches of a retired timeline whose data may be a mix of two histories. These are the branches that begin too late: after the
 * pageserver joined two histories, or after the last LSN at which its shards are known to agree. The branch that a person has created on
 * the operator's advice (`newBranchIdOf`) is left out, because that person has just chosen its LSN.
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
