import type { SafekeeperClusterStatus } from '../../api/cluster-status.ts';
import type { SafekeeperCluster, SafekeeperTimeline } from '../../api/resources.ts';
import { countOf, formatCount, nameAll, printable } from '../../base/text.ts';

/** `safekeeper 1`, `safekeepers 1, 2 and 3` */
export function nameSafekeepers(ids: readonly number[]): string {
  return nameAll('safekeeper', ids);
}

/** If an object has no status at this age, the operator may not be running. A running one writes it within seconds. */
const FIRST_STATUS_TIMEOUT_MS = 60_000;

/** Message for an object without a status. */
export function unseenMessage({ metadata }: SafekeeperTimeline | SafekeeperCluster, nowMs: number): string {
  const isOld = nowMs - Date.parse(metadata.creationTimestamp ?? '') > FIRST_STATUS_TIMEOUT_MS;
  return isOld ? 'Not read yet: is the operator running?' : 'Not read yet.';
}

export type ReplacementProgress = NonNullable<SafekeeperClusterStatus['replacements']>[number];

/** `812 of 1,000 timelines copied, 12 computes need the new list of safekeepers; held up: safekeeper 4 does not answer`. */
export function describeReplacement(replacement: ReplacementProgress): string {
  const { problem } = replacement;
  return describeProgress(replacement) + (problem === undefined ? '' : `; held up: ${printable(problem)}`);
}

function describeProgress({ timelines, copied, waiting }: ReplacementProgress): string {
  if (timelines === 0) return 'no timeline has begun to move';
  const moved = `${formatCount(copied)} of ${countOf(timelines, 'timeline')} copied`;
  if (waiting === 0) return moved;
  return `${moved}, ${waiting === 1 ? '1 compute needs' : `${formatCount(waiting)} computes need`} the new list of safekeepers`;
}
