import { mapBounded } from '../base/concurrency.ts';
import { INVALID_LSN, type Lsn, maxLsn } from '../domain/lsn.ts';
import type { ControlFile } from '../safekeeper/control-file/control-file.ts';
import { requiredSegments } from '../safekeeper/control-file/timeline-wal.ts';
import type { VerifiedStretch, WalBreak, WalStretch } from '../safekeeper/wal/verify-wal.ts';
import type { SegmentRange } from '../safekeeper/wal/wal-segment.ts';
import type { CheckedStretch, StretchChecker } from './check-stretch.ts';
import type { TimelineFinding } from './finding.ts';
import { isApart } from './judge-segments.ts';
import { planStretches } from './plan-stretches.ts';

/** Result of reading all records of a timeline. */
export interface CheckedWal {
  /** End of the WAL; commit_lsn when there is none after it. */
  readonly endLsn: Lsn;
  readonly recordCount: number;
  readonly sizeBytes: bigint;
  readonly findings: readonly TimelineFinding[];
}

/**
 * Reads every record from the first to the end, in several threads if the checker has them. Unneeded segments before a
 * gap are left out, and missing files are reported elsewhere. Throws errors of reading.
 */
export async function checkWal(
  controlFile: ControlFile,
  directory: string,
  runs: readonly SegmentRange[],
  checker: StretchChecker,
  signal: AbortSignal,
): Promise<CheckedWal> {
  const required = requiredSegments(controlFile, controlFile.commitLsn);
  const findings: TimelineFinding[] = [];
  let endLsn = controlFile.commitLsn;
  let recordCount = 0;
  let sizeBytes = 0n;
  for (const run of runs) {
    if (controlFile.commitLsn === INVALID_LSN || isApart(run, runs, required)) continue;
    const stretches = planStretches(controlFile, run);
    const checked = await mapBounded(stretches, checker.concurrency, (stretch) =>
      checker.check({ directory, stretch }, signal),
    );
    findings.push(...judgeStretches(stretches, checked));
    for (const { verified } of checked) {
      recordCount += verified.recordCount;
      sizeBytes += verified.sizeBytes;
    }
    endLsn = maxLsn(endLsn, endOf(stretches, checked) ?? endLsn);
  }
  return { endLsn, recordCount, sizeBytes, findings };
}

/** The findings within consecutive stretches, and at the boundaries between them. */
export function judgeStretches(
  stretches: readonly WalStretch[],
  checked: readonly CheckedStretch[],
): TimelineFinding[] {
  const findings: TimelineFinding[] = [];
  const seen = new Set<Lsn>();
  let before: Passed | undefined;
  for (const [index, { verified, recordAfterEndLsn }] of checked.entries()) {
    const stretch = stretches[index];
    if (stretch === undefined) break;
    const whole = before?.isWhole === true ? before : undefined;
    for (const found of verified.breaks) {
      const isEnd = stretch.limitLsn === undefined;
      // Report each break only once. The previous stretch may have found it too, or may have read its last record
      // beyond this position and found the record intact.
      const isKnown = seen.has(found.lsn) || (whole !== undefined && found.lsn < whole.endLsn);
      seen.add(found.lsn);
      if (!isEnd && !isKnown && !isMissing(found)) findings.push({ kind: 'WalDamaged', at: found });
    }
    const { unreadLsn: fromLsn } = verified;
    const toLsn = stretch.limitLsn;
    if (fromLsn !== undefined && toLsn !== undefined) findings.push({ kind: 'WalUnread', fromLsn, toLsn });
    findings.push(...judgeSeam(whole, stretch, verified));
    for (const oddity of verified.oddities) findings.push({ kind: 'WalOdd', oddity });
    const hidden = verified.oddityCount - verified.oddities.length;
    if (hidden > 0) findings.push({ kind: 'MoreFindings', count: hidden, problemCount: hidden });
    if (recordAfterEndLsn !== undefined) {
      findings.push({ kind: 'WalBehindEnd', endLsn: verified.endLsn, recordLsn: recordAfterEndLsn });
    }
    before = passed(stretch, verified, whole);
  }
  return findings;
}

/** Where the chain of records stands at the end of a stretch, for comparison with the next stretch. */
interface Passed {
  /** The last record before the limit was complete. */
  readonly isWhole: boolean;
  readonly endLsn: Lsn;
  readonly switchedAt: Lsn | undefined;
  readonly lastRecordLsn: Lsn | undefined;
}

function passed({ limitLsn }: WalStretch, verified: VerifiedStretch, before: Passed | undefined): Passed {
  const { endLsn, switchedAt, lastRecordLsn } = verified;
  const isWhole = limitLsn !== undefined && endLsn >= limitLsn;
  return { isWhole, endLsn, switchedAt, lastRecordLsn: lastRecordLsn ?? before?.lastRecordLsn };
}

/** Checks that two neighbouring stretches form one chain. */
function judgeSeam(before: Passed | undefined, stretch: WalStretch, verified: VerifiedStretch): TimelineFinding[] {
  if (before === undefined) return [];
  const { startLsn } = stretch;
  const { boundaryLsn, firstRecord } = verified;
  // The space between a switch record and the next segment is unused; whatever is there does not matter.
  const { switchedAt } = before;
  const isJumped =
    switchedAt !== undefined && startLsn < before.endLsn && (stretch.insideRecord || startLsn >= switchedAt);
  if (!stretch.insideRecord && before.endLsn !== startLsn && !isJumped) {
    return [{ kind: 'CommitInsideRecord', commitLsn: startLsn, recordEndLsn: before.endLsn }];
  }
  if (boundaryLsn === undefined || isJumped) return [];
  if (boundaryLsn !== before.endLsn) {
    const at: WalBreak = { recordLsn: before.endLsn, lsn: startLsn, problem: 'Continuation' };
    return [{ kind: 'WalDamaged', at }];
  }
  const expectedLsn = before.lastRecordLsn;
  if (firstRecord === undefined || expectedLsn === undefined || firstRecord.previousLsn === expectedLsn) return [];
  // Report the wrong link only if all WAL between the two records was readable.
  if (verified.breaks.some((found) => found.recordLsn < firstRecord.lsn)) return [];
  const { lsn, previousLsn: statedLsn } = firstRecord;
  return [{ kind: 'WalOdd', oddity: { kind: 'PreviousRecord', lsn, statedLsn, expectedLsn } }];
}

function isMissing({ problem }: WalBreak): boolean {
  return problem === 'FileMissing' || problem === 'FileShort';
}

/** The end found by the stretch without a limit. */
function endOf(stretches: readonly WalStretch[], checked: readonly CheckedStretch[]): Lsn | undefined {
  return stretches.at(-1)?.limitLsn === undefined ? checked.at(-1)?.verified.endLsn : undefined;
}
