import { join } from 'node:path';
import { describeError, Failure } from '../base/failure.ts';
import { limits } from '../base/limits.ts';
import { SEAL_FILE_NAME } from '../disk/data-directory.ts';
import { readSmallFile } from '../disk/durable.ts';
import type { DirectoryEntry, FileSystem } from '../disk/file-system.ts';
import { openInDirectory } from '../disk/directory-reads.ts';
import type { SafekeeperId, TenantTimelineId } from '../domain/ids.ts';
import { type Lsn, maxLsn } from '../domain/lsn.ts';
import type { ControlFile } from '../safekeeper/control-file/control-file.ts';
import {
  CONTROL_FILE_NAME,
  CONTROL_PARTIAL_NAME,
  controlFileVersion,
  decodeControlFile,
} from '../safekeeper/control-file/control-file-codec.ts';
import { findTimelineEnd, requiredSegments } from '../safekeeper/control-file/timeline-wal.ts';
import { reachOfTornRecord } from '../safekeeper/wal/wal-after-end.ts';
import { walPageMagic } from '../safekeeper/wal/wal-page.ts';
import { parseSegmentFileName, segmentCount, segmentNumber } from '../safekeeper/wal/wal-segment.ts';
import type { StretchChecker } from './check-stretch.ts';
import { checkWal, judgeStretches } from './check-wal.ts';
import { Findings, severityOf, type TimelineFinding } from './finding.ts';
import { judgeControlFile } from './judge-control-file.ts';
import { judgeSegments } from './judge-segments.ts';
import { lastCommittedPage } from './plan-stretches.ts';
import type { TimelineReport, WalReport } from './report.ts';
import { combineLists, listSegmentFiles, runsOf, type SegmentFile } from './segment-files.ts';

/**
 * Names of a safekeeper's files, beside those of segments. The last two are for segments that are being created or
 * downloaded; the safekeeper overwrites what a crash has left of them.
 */
const KNOWN_NAMES: ReadonlySet<string> = new Set([
  CONTROL_FILE_NAME,
  CONTROL_PARTIAL_NAME,
  'waltmp',
  'remote_partial.tmp',
]);

export interface TimelineInspection {
  readonly files: FileSystem;
  /** Reads every record. */
  readonly deep: boolean;
  readonly checker: StretchChecker;
  readonly safekeeperId: SafekeeperId | undefined;
}

/** Inspects the directory of one timeline. It never throws because of its content: unreadable files are findings. */
export async function inspectTimeline(
  inspection: TimelineInspection,
  id: TenantTimelineId,
  path: string,
  signal: AbortSignal,
): Promise<TimelineReport> {
  const findings = new Findings<TimelineFinding>(limits.inspectFindingsMax);
  const found = { controlFile: undefined as TimelineReport['controlFile'], wal: undefined as WalReport | undefined };
  try {
    const entries = await inspection.files.list(path);
    found.controlFile = await inspectControlFile(inspection, path, entries, findings);
    if (found.controlFile !== undefined) {
      const { content } = found.controlFile;
      findings.add(...judgeControlFile(content, id, inspection.safekeeperId));
      found.wal = await inspectWal(inspection, content, path, entries, findings, signal);
    }
  } catch (error) {
    signal.throwIfAborted();
    findings.add({ kind: 'Unreadable', path, problem: describeError(error) });
  }
  return { id, path, ...found, findings: findings.list() };
}

async function inspectControlFile(
  { files }: TimelineInspection,
  path: string,
  entries: readonly DirectoryEntry[],
  findings: Findings<TimelineFinding>,
): Promise<TimelineReport['controlFile']> {
  const hasPartial = entries.some(({ name }) => name === CONTROL_PARTIAL_NAME);
  const entry = entries.find(({ name }) => name === CONTROL_FILE_NAME);
  if (entry !== undefined && entry.kind !== 'File') {
    // Reading a pipe would block.
    findings.add({ kind: 'ControlFileInvalid', problem: 'it is not a file' });
    return undefined;
  }
  try {
    const file = join(path, CONTROL_FILE_NAME);
    const bytes = entry === undefined ? undefined : await readSmallFile(files, file, limits.controlFileBytesMax);
    if (bytes === undefined) {
      const isSeal = entries.some(({ name }) => name === SEAL_FILE_NAME);
      findings.add(isSeal ? { kind: 'Sealed' } : { kind: 'ControlFileMissing', hasPartial });
      return undefined;
    }
    const content = decodeControlFile(bytes);
    if (hasPartial) findings.add({ kind: 'ControlFilePartial' });
    return { version: controlFileVersion(bytes), content };
  } catch (error) {
    const problem = describeError(error);
    const isContent = error instanceof Failure;
    findings.add(
      isContent
        ? { kind: 'ControlFileInvalid', problem: problem.replace(/^control file: /, '') }
        : { kind: 'Unreadable', path: join(path, CONTROL_FILE_NAME), problem },
    );
    return undefined;
  }
}

async function inspectWal(
  inspection: TimelineInspection,
  controlFile: ControlFile,
  path: string,
  entries: readonly DirectoryEntry[],
  findings: Findings<TimelineFinding>,
  signal: AbortSignal,
): Promise<WalReport> {
  const { walSegmentSize } = controlFile.server;
  const listed = await listSegmentFiles(inspection.files, path, entries, walSegmentSize);
  const { endLsn, reachLsn, checked } = await readWal(inspection, controlFile, path, listed, findings, signal);
  const { segmentFiles, found } = await judgeListed(inspection.files, path, controlFile, { endLsn, reachLsn }, listed);
  findings.add(...found);
  for (const { name } of entries) {
    if (KNOWN_NAMES.has(name) || parseSegmentFileName(name, walSegmentSize) !== undefined) continue;
    findings.add({ kind: 'ForeignEntry', path: join(path, name) });
  }
  const required = requiredSegments(controlFile, maxLsn(endLsn, controlFile.commitLsn));
  const segmentCountOf = new Set(segmentFiles.filter((file) => file.sizeBytes !== undefined).map((it) => it.segment));
  return {
    endLsn,
    segmentCount: segmentCountOf.size,
    requiredSegmentCount: required === undefined ? 0n : segmentCount(required),
    checked,
  };
}

/**
 * Judges the listed segment files. Before it reports a problem, it lists them again, because a running safekeeper may
 * have added many segments while the WAL was read.
 */
async function judgeListed(
  files: FileSystem,
  path: string,
  controlFile: ControlFile,
  { endLsn, reachLsn }: Pick<ReadWal, 'endLsn' | 'reachLsn'>,
  listed: readonly SegmentFile[],
): Promise<{ readonly segmentFiles: readonly SegmentFile[]; readonly found: readonly TimelineFinding[] }> {
  const found = judgeSegments(controlFile, endLsn, reachLsn, listed);
  if (found.every((finding) => severityOf(finding) === 'Notice')) return { segmentFiles: listed, found };
  const { walSegmentSize } = controlFile.server;
  const listedAgain = await listSegmentFiles(files, path, await files.list(path), walSegmentSize);
  const segmentFiles = combineLists(listed, listedAgain, segmentNumber(reachLsn, walSegmentSize));
  return { segmentFiles, found: judgeSegments(controlFile, endLsn, reachLsn, segmentFiles) };
}

interface ReadWal extends Pick<WalReport, 'endLsn' | 'checked'> {
  /** The LSN up to which an incomplete record at the end of the WAL may extend. Segment files may exist up to there. */
  readonly reachLsn: Lsn;
}

/** Finds the end of the WAL, and reads all of it with `deep`. */
async function readWal(
  { files, deep, checker }: TimelineInspection,
  controlFile: ControlFile,
  path: string,
  segmentFiles: readonly SegmentFile[],
  findings: Findings<TimelineFinding>,
  signal: AbortSignal,
): Promise<ReadWal> {
  const { commitLsn, eviction, server } = controlFile;
  const unread = (endLsn: Lsn) => ({ endLsn, reachLsn: endLsn, checked: undefined });
  if (eviction.kind === 'Offloaded') return unread(eviction.flushLsn);
  if (walPageMagic(server.pgVersion) === undefined) {
    if (segmentFiles.length > 0) findings.add({ kind: 'PostgresVersionUnknown', pgVersion: server.pgVersion });
    return unread(commitLsn);
  }
  const source = openInDirectory(files, path);
  try {
    if (deep) {
      const {
        endLsn,
        findings: found,
        ...checked
      } = await checkWal(controlFile, path, runsOf(segmentFiles), checker, signal);
      findings.add(...found);
      return { endLsn, checked, reachLsn: await reachOfTornRecord(source, endLsn, server.walSegmentSize) };
    }
    const page = lastCommittedPage(controlFile);
    if (page !== undefined) {
      const checked = await checker.check({ directory: path, stretch: page }, signal);
      findings.add(...judgeStretches([page], [checked]));
      const { endLsn: recordEndLsn, breaks } = checked.verified;
      if (breaks.length === 0 && recordEndLsn !== commitLsn) {
        findings.add({ kind: 'CommitInsideRecord', commitLsn, recordEndLsn });
      }
    }
    const endLsn = await findTimelineEnd(source, controlFile, signal);
    return { endLsn, checked: undefined, reachLsn: await reachOfTornRecord(source, endLsn, server.walSegmentSize) };
  } catch (error) {
    signal.throwIfAborted();
    findings.add({ kind: 'Unreadable', path, problem: describeError(error) });
    return unread(commitLsn);
  }
}
