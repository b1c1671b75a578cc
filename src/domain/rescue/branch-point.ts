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
 * The LSN at which a new branch should begin if the timeline cannot be rescued. Normally that is the position of the slowest shard. If the
 * pageserver has joined two histories, the branch begins no later than `joinedLsn`, up to which the pageserver has only the first history.
 *
 * If the shards are at different positions, they may have read different WAL even earlier. Each of the following cases then sets a limit,
 * and the branch begins no later than the lowest limit:
 * - The timeline has two histories, and it is unknown which of them the pageserver has. The limit is the LSN at which the two diverge.
 * - One history has replaced another, and the slowest shard has not passed the end of the replaced history. So a shard may still have the
 *   replaced history. The limit is the LSN at which the two diverge.
 * - The rescue is in `Resuming`, and the slowest shard has not passed the position that the furthest shard had when the rescue was planned.
 *   So some shards may not have read the WAL that a compute writes to the seeds. The limit is the LSN at which the seeds begin.
 * - A compute could have started on outdated replicas. The limit is the last LSN at which the shards are known to agree.
 */
export function branchPointOf(
  { lowestLsn, highestLsn }: Ingested,
  { baseline, hadOutdatedVoters = false }: Known,
  rescue?: Rescue,
): Lsn {
  const soundLsn = minLsn(lowestLsn, baseline?.joinedLsn ?? lowestLsn);
  if (lowestLsn === highestLsn) return soundLsn;
  const span = baseline?.replacedSpan;
  // Find the end of all WAL that other histories have replaced. If that happened several times, `replacedSpan` describes only the first
  // replacement, whereas `replacedEndLsn` covers the later ones too.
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
 * The id that the status advises for a new branch. Creating a branch with this id retires the timeline. The id changes whenever the advised
 * LSN changes, so a branch that was created from outdated advice does not retire the timeline. If a person has to choose the LSN, the id
 * does not depend on any LSN, and so stays the same.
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
