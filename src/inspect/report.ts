import type { SafekeeperId, TenantTimelineId } from '../domain/ids.ts';
import type { Lsn } from '../domain/lsn.ts';
import type { ControlFile } from '../safekeeper/control-file/control-file.ts';
import { type DirectoryFinding, severityOf, type TimelineFinding } from './finding.ts';

/** The WAL of one timeline, as far as it was readable. */
export interface WalReport {
  /** End of the WAL. For an offloaded timeline, the LSN at which it was offloaded. */
  readonly endLsn: Lsn;
  /** Number of existing and of required segments. */
  readonly segmentCount: number;
  readonly requiredSegmentCount: bigint;
  /** Only after a deep inspection. */
  readonly checked: { readonly recordCount: number; readonly sizeBytes: bigint } | undefined;
}

export interface TimelineReport {
  /** The ids in the name of the directory. */
  readonly id: TenantTimelineId;
  /** The id in the data directory's `safekeeper.id`, if there is one. */
  readonly safekeeperId?: SafekeeperId | undefined;
  readonly path: string;
  readonly controlFile: { readonly version: number; readonly content: ControlFile } | undefined;
  readonly wal: WalReport | undefined;
  readonly findings: readonly TimelineFinding[];
}

export interface DirectoryReport {
  readonly path: string;
  readonly safekeeperId: SafekeeperId | undefined;
  /** The process that holds the pid lock. */
  readonly inUseBy: number | undefined;
  readonly findings: readonly DirectoryFinding[];
}

export function isSound({ findings }: TimelineReport | DirectoryReport): boolean {
  return findings.every((finding) => severityOf(finding) === 'Notice');
}
