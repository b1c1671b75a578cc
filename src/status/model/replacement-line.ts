import type { SafekeeperClusterStatus } from '../../api/cluster-status.ts';
import { printable } from '../../base/printable.ts';
import { formatCount } from './severity.ts';

export type ReplacementProgress = NonNullable<SafekeeperClusterStatus['replacements']>[number];

/** `812 of 1,000 timelines copied, 12 computes need their new list; held up: safekeeper 4 does not answer`. */
export function describeReplacement(replacement: ReplacementProgress): string {
  const { problem } = replacement;
  return describeProgress(replacement) + (problem === undefined ? '' : `; held up: ${printable(problem)}`);
}

function describeProgress({ timelines, copied, waiting }: ReplacementProgress): string {
  if (timelines === 0) return 'no timeline has begun to move';
  const moved =
    copied < timelines
      ? `${formatCount(copied)} of ${formatCount(timelines)} timelines copied`
      : `all ${formatCount(timelines)} timelines copied`;
  if (waiting === 0) return moved;
  return `${moved}, ${waiting === 1 ? '1 compute needs its' : `${formatCount(waiting)} computes need their`} new list`;
}
