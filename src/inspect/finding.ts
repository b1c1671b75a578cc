import type { SafekeeperId, TenantTimelineId } from '../domain/ids.ts';
import type { Lsn } from '../domain/lsn.ts';
import type { WalBreak } from '../safekeeper/wal/verify-wal.ts';
import type { WalOddity } from '../safekeeper/wal/wal-audit.ts';

/** A range of segments, both ends included. */
export interface Segments {
  readonly firstName: string;
  readonly lastName: string;
  readonly count: bigint;
}

export type DirectoryFinding =
  | { readonly kind: 'InUse'; readonly pid: number }
  | { readonly kind: 'SafekeeperIdMissing' }
  | { readonly kind: 'SafekeeperIdInvalid' }
  | { readonly kind: 'LeftoverTemp'; readonly path: string }
  | { readonly kind: 'Quarantined'; readonly path: string }
  | { readonly kind: 'ForeignEntry'; readonly path: string }
  | { readonly kind: 'NameNotCanonical'; readonly path: string }
  | { readonly kind: 'LinkBroken'; readonly path: string }
  | { readonly kind: 'SameTimelineTwice'; readonly id: TenantTimelineId; readonly paths: readonly string[] }
  | { readonly kind: 'NoSuchTimeline'; readonly asked: string }
  | { readonly kind: 'Unreadable'; readonly path: string; readonly problem: string }
  | MoreFindings;

export type TimelineFinding =
  | { readonly kind: 'Sealed' }
  | { readonly kind: 'ControlFileMissing'; readonly hasPartial: boolean }
  | { readonly kind: 'ControlFileInvalid'; readonly problem: string }
  | { readonly kind: 'ControlFilePartial' }
  | { readonly kind: 'IdsDiffer'; readonly stated: TenantTimelineId }
  | { readonly kind: 'TermHistoryInvalid'; readonly problem: string }
  | { readonly kind: 'UploadMissing' }
  | { readonly kind: 'UploadTooShort'; readonly name: string; readonly flushLsn: Lsn; readonly offloadedLsn: Lsn }
  | { readonly kind: 'UploadOfOther'; readonly name: string; readonly safekeeperId: SafekeeperId }
  | { readonly kind: 'SegmentsMissing'; readonly segments: Segments; readonly isAll: boolean }
  | { readonly kind: 'SegmentsUploaded'; readonly segments: Segments }
  | { readonly kind: 'SegmentSize'; readonly name: string; readonly sizeBytes: number; readonly expectedBytes: number }
  | { readonly kind: 'SegmentTwice'; readonly name: string }
  | { readonly kind: 'SegmentNotFile'; readonly name: string }
  | { readonly kind: 'SegmentBehindEnd'; readonly segments: Segments; readonly endLsn: Lsn }
  | { readonly kind: 'SegmentsApart'; readonly segments: Segments }
  | { readonly kind: 'SegmentsOffloaded'; readonly segments: Segments }
  | { readonly kind: 'PartialNotLast'; readonly name: string }
  | { readonly kind: 'WalDamaged'; readonly at: WalBreak }
  | { readonly kind: 'WalUnread'; readonly fromLsn: Lsn; readonly toLsn: Lsn }
  | { readonly kind: 'WalOdd'; readonly oddity: WalOddity }
  | { readonly kind: 'CommitInsideRecord'; readonly commitLsn: Lsn; readonly recordEndLsn: Lsn }
  | { readonly kind: 'WalBehindEnd'; readonly endLsn: Lsn; readonly recordLsn: Lsn }
  | { readonly kind: 'PostgresVersionUnknown'; readonly pgVersion: number }
  | { readonly kind: 'ForeignEntry'; readonly path: string }
  | { readonly kind: 'Unreadable'; readonly path: string; readonly problem: string }
  | MoreFindings;

/** Findings that were counted but not kept. */
export interface MoreFindings {
  readonly kind: 'MoreFindings';
  readonly count: number;
  readonly problemCount: number;
}

export type Finding = DirectoryFinding | TimelineFinding;

/** `Problem`: something is wrong. `Notice`: worth knowing, but nothing is lost or in danger. */
export type Severity = 'Problem' | 'Notice';

const NOTICES: ReadonlySet<Finding['kind']> = new Set([
  'InUse',
  'SafekeeperIdMissing',
  'LeftoverTemp',
  'Quarantined',
  'ForeignEntry',
  'NameNotCanonical',
  'ControlFilePartial',
  'SegmentsUploaded',
  'SegmentsApart',
  'SegmentsOffloaded',
  'PartialNotLast',
] as const);

export function severityOf(finding: Finding): Severity {
  if (finding.kind === 'MoreFindings') return finding.problemCount > 0 ? 'Problem' : 'Notice';
  return NOTICES.has(finding.kind) ? 'Notice' : 'Problem';
}

/**
 * How sure it is that a replica must be replaced by a peer's copy. `Possible` means that the replica can still serve
 * all its WAL, and that its peers may have the same finding.
 */
export type NeedOfCopy = 'Certain' | 'Possible';

const NEEDS_OF_COPY: Partial<Record<Finding['kind'], NeedOfCopy>> = {
  ControlFileMissing: 'Certain',
  ControlFileInvalid: 'Certain',
  TermHistoryInvalid: 'Certain',
  UploadMissing: 'Certain',
  UploadTooShort: 'Certain',
  UploadOfOther: 'Possible',
  SegmentsMissing: 'Certain',
  SegmentSize: 'Certain',
  WalDamaged: 'Certain',
  WalUnread: 'Certain',
  WalOdd: 'Possible',
  CommitInsideRecord: 'Certain',
};

/**
 * Undefined unless replacing the replica with a peer's copy would fix the finding. For such findings, `inspect` advises
 * a repair, and `restore` performs it.
 */
export function needOfCopy({ kind }: Finding): NeedOfCopy | undefined {
  return NEEDS_OF_COPY[kind];
}

/** Findings in order of arrival. The first `countMax` are kept, the others are counted by severity. */
export class Findings<Kind extends Finding> {
  private readonly countMax: number;
  private readonly kept: Kind[] = [];
  private hiddenCount = 0;
  private hiddenProblemCount = 0;

  constructor(countMax: number) {
    this.countMax = countMax;
  }

  add(...findings: readonly Kind[]): void {
    for (const finding of findings) {
      if (this.kept.length < this.countMax) this.kept.push(finding);
      else {
        this.hiddenCount++;
        if (severityOf(finding) === 'Problem') this.hiddenProblemCount++;
      }
    }
  }

  /** The kept findings, and last the number of the others, if any. */
  list(): Array<Kind | MoreFindings> {
    if (this.hiddenCount === 0) return this.kept;
    return [...this.kept, { kind: 'MoreFindings', count: this.hiddenCount, problemCount: this.hiddenProblemCount }];
  }
}
