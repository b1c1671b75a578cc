import { join } from 'node:path';
import { mapBounded } from '../base/concurrency.ts';
import { limits } from '../base/limits.ts';
import type { DirectoryEntry, FileSystem } from '../disk/file-system.ts';
import {
  parseSegmentFileName,
  type SegmentNumber,
  segmentFileName,
  type SegmentRange,
} from '../safekeeper/wal/wal-segment.ts';
import type { Segments } from './finding.ts';

/** An entry of a timeline's directory with the name of a segment. */
export interface SegmentFile {
  readonly name: string;
  readonly segment: SegmentNumber;
  readonly isPartial: boolean;
  /** Undefined when it is not a file. */
  readonly sizeBytes: number | undefined;
}

/** The segments among the entries of a directory, sorted. */
export async function listSegmentFiles(
  files: FileSystem,
  directory: string,
  entries: readonly DirectoryEntry[],
  walSegmentSize: number,
): Promise<SegmentFile[]> {
  const found = await mapBounded(entries, limits.inspectStatusConcurrencyMax, async ({ name, kind }) => {
    const parsed = parseSegmentFileName(name, walSegmentSize);
    if (parsed === undefined) return undefined;
    const status = kind === 'File' ? await files.status(join(directory, name)) : undefined;
    // The file was removed since the listing, as a safekeeper does with WAL that is no longer needed.
    if (kind === 'File' && status === undefined) return undefined;
    return { name, ...parsed, sizeBytes: status?.sizeBytes };
  });
  return found.filter((file) => file !== undefined).sort(bySegment);
}

/**
 * Merges two listings of the segments, taken before and after the WAL was read. A safekeeper may have written and
 * removed segments in between. A segment up to `lastSegment`, where the WAL was seen to end, counts if it is in either
 * listing. A later segment counts only if it is in both.
 */
export function combineLists(
  before: readonly SegmentFile[],
  after: readonly SegmentFile[],
  lastSegment: SegmentNumber,
): SegmentFile[] {
  const [earlier, later] = [before, after].map((files) => new Set(files.map(({ segment }) => segment)));
  const removed = before.filter(({ segment }) => later?.has(segment) !== true && segment <= lastSegment);
  const present = after.filter(({ segment }) => earlier?.has(segment) === true || segment <= lastSegment);
  return [...removed, ...present].sort(bySegment);
}

/** Groups the sorted segment files into runs: ranges of consecutive segments. Memory grows with the number of gaps. */
export function runsOf(segmentFiles: readonly SegmentFile[]): SegmentRange[] {
  const runs: Array<{ readonly first: SegmentNumber; last: SegmentNumber }> = [];
  for (const { segment, sizeBytes } of segmentFiles) {
    if (sizeBytes === undefined) continue;
    const run = runs.at(-1);
    if (run !== undefined && segment <= run.last + 1n) run.last = segment;
    else runs.push({ first: segment, last: segment });
  }
  return runs;
}

/** The parts of `range` that are in no run. */
export function gapsIn(range: SegmentRange, runs: readonly SegmentRange[]): SegmentRange[] {
  const gaps: SegmentRange[] = [];
  let next = range.first;
  for (const { first, last } of runs) {
    if (last < next) continue;
    if (first > range.last) break;
    if (first > next) gaps.push({ first: next, last: (first - 1n) as SegmentNumber });
    next = (last + 1n) as SegmentNumber;
  }
  if (next <= range.last) gaps.push({ first: next, last: range.last });
  return gaps;
}

export function describeSegments({ first, last }: SegmentRange, walSegmentSize: number): Segments {
  return {
    firstName: segmentFileName(first, walSegmentSize),
    lastName: segmentFileName(last, walSegmentSize),
    count: last - first + 1n,
  };
}

function bySegment(a: SegmentFile, b: SegmentFile): number {
  if (a.segment !== b.segment) return a.segment < b.segment ? -1 : 1;
  return Number(a.isPartial) - Number(b.isPartial);
}
