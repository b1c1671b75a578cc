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
    // Removed since it was listed, because nobody needs it any more.
    if (kind === 'File' && status === undefined) return undefined;
    return { name, ...parsed, sizeBytes: status?.sizeBytes };
  });
  return found.filter((file) => file !== undefined).sort(bySegment);
}

/**
 * Combines a list from before the WAL was read with one from after it, while a safekeeper may be writing and removing
 * segments. Up to `lastSegment`, where the WAL was seen to end, one list is enough; after that a segment must be in
 * both.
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

/** Consecutive segments that exist as files, sorted. Memory depends on the number of gaps. */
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
