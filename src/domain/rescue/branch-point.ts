import type { Ingested } from '../history/ingested.ts';
import type { ShardDoubt } from '../history/shards.ts';
import type { TenantTimelineId, TimelineId } from '../ids.ts';
import { INVALID_LSN, type Lsn, maxLsn, minLsn } from '../lsn.ts';
import { unprovenForkOf } from '../replicas/conflict.ts';
import { advisedBranchOf } from './branches.ts';
import type { RescueInput } from './rescue-plan.ts';
import type { Rescue } from './rescue.ts';

type Known = Pick<RescueInput, 'baseline' | 'hadOutdatedVoters'>;

/**
 * The LSN at which a database goes on in a new branch if its timeline cannot be rescued. It is the lowest position of any shard, or the
 * end of the older history if the pageserver has joined two. It is earlier still if the shards may have read different WAL before that
 * LSN. They may have if they are at different positions, and:
 * - the timeline has two histories, and the slowest shard is not known to follow either. The branch then begins where they diverge.
 * - one history has replaced another, and the slowest shard has not passed the old one's end, so that a shard may still have the old one.
 * - a shard that was ahead of the seeds has not followed the compute on the seeds. The branch then begins where the seeds do.
 * - a compute could have started on outdated replicas. The branch then begins at the last LSN at which the shards are known to agree.
 */
export function branchPointOf(
  { lowestLsn, highestLsn }: Ingested,
  { baseline, hadOutdatedVoters = false }: Known,
  rescue?: Rescue,
): Lsn {
  const soundLsn = minLsn(lowestLsn, baseline?.joinedLsn ?? lowestLsn);
  if (lowestLsn === highestLsn) return soundLsn;
  const span = baseline?.replacedSpan;
  // The span has only the first replacement. `replacedEndLsn` also covers later ones.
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
  if (baseline?.shardsAgreeLsn === undefined) return { kind: 'Unproven', laterLsn };
  return lsn < laterLsn ? { kind: 'Earlier', lsn, laterLsn } : undefined;
}

/**
 * The existing branches of a retired timeline that may mix two histories. They begin after the last LSN at which its shards are known to
 * agree, or after `joinedLsn`. The advised branch is left out, because a person has just chosen its LSN.
 */
export function branchesBetweenShards(
  timeline: TenantTimelineId,
  ingested: Ingested,
  known: Known,
  rescue?: Rescue,
): TimelineId[] {
  const doubt = doubtAboutShards(ingested, known, rescue);
  const agreedLsn =
    doubt === undefined ? known.baseline?.joinedLsn : doubt.kind === 'Earlier' ? doubt.lsn : INVALID_LSN;
  if (agreedLsn === undefined) return [];
  const advised = advisedBranchOf(timeline, branchPointOf(ingested, known, rescue));
  return (ingested.branches ?? []).flatMap(({ timelineId, lsn }) =>
    lsn > agreedLsn && timelineId !== advised ? timelineId : [],
  );
}

/** Whether a person has created the branch that the status advises. */
export function hasAdvisedBranch(input: RescueInput, rescue?: Rescue): boolean {
  const { timeline, pageserver } = input;
  if (pageserver.kind !== 'Position') return false;
  const id = advisedBranchOf(timeline, branchPointOf(pageserver, input, rescue));
  return pageserver.branches?.some(({ timelineId }) => timelineId === id) === true;
}
