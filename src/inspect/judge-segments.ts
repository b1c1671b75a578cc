import { type Lsn, maxLsn } from '../domain/lsn.ts';
import type { ControlFile } from '../safekeeper/control-file/control-file.ts';
import { isAfterEnd, mayBeOnlyUploaded, requiredSegments } from '../safekeeper/control-file/timeline-wal.ts';
import {
  isWholeSegment,
  type SegmentNumber,
  type SegmentRange,
  segmentFileName,
  segmentNumber,
} from '../safekeeper/wal/wal-segment.ts';
import type { TimelineFinding } from './finding.ts';
import { describeSegments, gapsIn, runsOf, type SegmentFile } from './segment-files.ts';

/**
 * Checks the names and sizes of a timeline's segment files, given that the WAL ends at `endLsn`. Finds missing
 * segments, gaps, wrong sizes, two files for one segment, and segments after the end of the WAL. Files up to `reachLsn`
 * are allowed, because they may hold an incomplete last record. There is one finding for each gap or file, however many
 * segments are missing.
 */
export function judgeSegments(
  controlFile: ControlFile,
  endLsn: Lsn,
  reachLsn: Lsn,
  segmentFiles: readonly SegmentFile[],
): TimelineFinding[] {
  const { walSegmentSize } = controlFile.server;
  const findings = segmentFiles.flatMap((file, index) => judgeFile(file, segmentFiles[index - 1], walSegmentSize));
  const runs = runsOf(segmentFiles);
  if (controlFile.eviction.kind === 'Offloaded') {
    for (const run of runs)
      findings.push({ kind: 'SegmentsOffloaded', segments: describeSegments(run, walSegmentSize) });
    return findings;
  }
  const required = requiredSegments(controlFile, maxLsn(endLsn, controlFile.commitLsn));
  const gaps = required === undefined ? [] : gapsIn(required, runs);
  const isAll = runs.length === 0;
  for (const gap of gaps) {
    const segments = describeSegments(gap, walSegmentSize);
    const isUploaded = !isAll && gap.first === required?.first && mayBeOnlyUploaded(controlFile, gap.last);
    findings.push(isUploaded ? { kind: 'SegmentsUploaded', segments } : { kind: 'SegmentsMissing', segments, isAll });
  }
  for (const run of runs) {
    const segments = describeSegments(run, walSegmentSize);
    if (isApart(run, runs, required)) findings.push({ kind: 'SegmentsApart', segments });
    if (isAfterEnd(run, reachLsn, walSegmentSize)) {
      findings.push({ kind: 'SegmentBehindEnd', segments: partAfter(run, reachLsn, walSegmentSize), endLsn });
    }
  }
  const last = runs.at(-1)?.last;
  for (const { name, segment, isPartial, sizeBytes } of segmentFiles) {
    if (isPartial && sizeBytes !== undefined && last !== undefined && segment < last) {
      findings.push({ kind: 'PartialNotLast', name });
    }
  }
  return findings;
}

/**
 * Whether `run`, a range of consecutive segments, is leftover old WAL: it lies before the required segments, with a gap
 * in between. If no segment is required, that holds for every run but the last.
 */
export function isApart(run: SegmentRange, runs: readonly SegmentRange[], required: SegmentRange | undefined): boolean {
  return required === undefined ? run !== runs.at(-1) : run.last + 1n < required.first;
}

function judgeFile(file: SegmentFile, before: SegmentFile | undefined, walSegmentSize: number): TimelineFinding[] {
  const { name, segment, sizeBytes } = file;
  if (sizeBytes === undefined) return [{ kind: 'SegmentNotFile', name }];
  const findings: TimelineFinding[] = [];
  if (!isWholeSegment(sizeBytes, walSegmentSize)) {
    findings.push({ kind: 'SegmentSize', name, sizeBytes, expectedBytes: walSegmentSize });
  }
  if (before?.segment === segment && before.sizeBytes !== undefined) {
    findings.push({ kind: 'SegmentTwice', name: segmentFileName(segment, walSegmentSize) });
  }
  return findings;
}

/** The part of a run after the segment of `reachLsn`. */
function partAfter(run: SegmentRange, reachLsn: Lsn, walSegmentSize: number) {
  const next = (segmentNumber(reachLsn, walSegmentSize) + 1n) as SegmentNumber;
  const first = reachLsn === 0n || next < run.first ? run.first : next;
  return describeSegments({ first, last: run.last }, walSegmentSize);
}
