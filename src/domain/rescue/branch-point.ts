import type { Baseline } from '../history/baseline.ts';
import type { Ingested } from '../history/ingested.ts';
import { INVALID_LSN, type Lsn, maxLsn, minLsn } from '../lsn.ts';
import { unprovenForkOf } from '../replicas/conflict.ts';
import { advisedBranchOf } from './branches.ts';
import type { RescueInput } from './rescue-plan.ts';
import type { Rescue } from './rescue.ts';

/**
 * The LSN at which a database goes on in a new branch if its timeline cannot be rescued. It is the lowest position of any shard, unless
 * the shards may have read different WAL before that position. They may have if they are at different positions, and:
 * - the timeline has two histories, and the slowest shard is not known to follow either. The branch then begins where they diverge.
 * - one history has replaced another, and the slowest shard has not passed the old one's end, so that a shard may still have the old one.
 * - a shard that was ahead of the seeds has not followed the compute on the seeds. The branch then begins where the seeds do.
 */
export function branchPointOf(
  { lowestLsn, highestLsn }: Ingested,
  baseline: Baseline | undefined,
  rescue?: Rescue,
): Lsn {
  if (lowestLsn === highestLsn) return lowestLsn;
  const forkLsn = unprovenForkOf(baseline) ?? lowestLsn;
  const span = baseline?.replacedSpan;
  // The span has only the first replacement. `replacedEndLsn` also covers later ones.
  const oldEndLsn = maxLsn(span?.untilLsn ?? INVALID_LSN, baseline?.replacedEndLsn ?? INVALID_LSN);
  const replacedLsn = span !== undefined && lowestLsn <= oldEndLsn ? span.fromLsn : lowestLsn;
  const isLeftBehind = rescue?.phase === 'Resuming' && lowestLsn <= (rescue.pageserverLsn ?? rescue.lsn);
  return [forkLsn, replacedLsn, isLeftBehind ? rescue.lsn : lowestLsn].reduce(minLsn, lowestLsn);
}

/** Whether a person has created the branch that the status advises. */
export function hasAdvisedBranch({ timeline, pageserver, baseline }: RescueInput, rescue?: Rescue): boolean {
  if (pageserver.kind !== 'Position') return false;
  const id = advisedBranchOf(timeline, branchPointOf(pageserver, baseline, rescue));
  return pageserver.branches?.some(({ timelineId }) => timelineId === id) === true;
}
