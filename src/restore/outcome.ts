import type { SafekeeperId, TenantTimelineId } from '../domain/ids.ts';
import type { Lsn } from '../domain/lsn.ts';

/** Result for one timeline. Messages are for people. */
export type TimelineOutcome =
  | {
      readonly kind: 'Restored';
      /** Undefined for the seed of a rescue, and for a replica that is put back from quarantine. */
      readonly donor: SafekeeperId | undefined;
      readonly flushLsn: Lsn;
      /** New path of the bad replica that was moved away, if there was one. */
      readonly setAside: string | undefined;
    }
  /** The replica was already on the disk, and intact. */
  | { readonly kind: 'Kept' }
  /** This safekeeper is not a member, or the timeline was deleted. */
  | { readonly kind: 'NotOurs' }
  /** Restoring the replica would be unsafe, so a person has to decide. */
  | { readonly kind: 'Refused'; readonly reason: string; readonly message: string }
  /** All attempts failed. */
  | { readonly kind: 'Failed'; readonly reason: string; readonly message: string };

/** A timeline that is missing, and why. */
export interface Lacking extends TenantTimelineId {
  readonly outcome: Extract<TimelineOutcome, { kind: 'Refused' | 'Failed' }>;
}

/** Why a restore ended early. */
export interface Stop {
  readonly reason: string;
  readonly message: string;
}

/** How a restore ended. */
export interface RestoreSummary {
  readonly safekeeperId: SafekeeperId;
  readonly restored: number;
  readonly kept: number;
  readonly notOurs: number;
  readonly refused: number;
  readonly failed: number;
  /** All timelines that the data directory has now, also those that no peer has reported. */
  readonly onDisk: number;
  /** Timelines that were not tried, because the time was up or nothing could be written. */
  readonly untried: number;
  /**
   * How many incomplete timelines are worth delaying the safekeeper's start for. 0 once the start has been prepared,
   * and the seals are written.
   */
  readonly keepingFromStart: number;
  /** Timelines that are sealed, if any. */
  readonly sealed?: number;
  /** Why there may be more timelines than the ones counted here; empty if all are known. */
  readonly unknown: readonly string[];
  /** Whether a timeline may be missing that no peer has reported. */
  readonly mayLackMore: boolean;
  /** Why the restore ended early, if it did. */
  readonly stopped: Stop | undefined;
  /** Bytes of files that were copied. */
  readonly bytes: number;
  readonly durationMs: number;
  /** How many replicas were moved to quarantine, because their timelines have moved to other safekeepers. */
  readonly departed?: number;
  /** The first missing timelines, at most {@link LACKING_MAX}. */
  readonly lacking: readonly Lacking[];
  /** Set if nothing but the command line says that this safekeeper is a member, so that a mistyped id would go unnoticed. */
  readonly hasUnconfirmedId?: true;
  /**
   * Set if all requested timelines are restored, but an earlier, unfinished run was asked for other timelines, so that the data
   * directory still counts as incomplete.
   */
  readonly leavesMark?: true;
  /**
   * Why the safekeeper starts although timelines are missing:
   * - `LeftToOperator`: the operator can restore them later.
   * - `Ordered`: a person has ordered the start.
   * - `Unrepaired`: the disk already had timelines, and the intact ones need the safekeeper.
   */
  readonly starts?: 'LeftToOperator' | 'Ordered' | 'Unrepaired';
}

export const LACKING_MAX = 1_000;

/**
 * How much was restored. `NoneOurs` means that all timelines belong to other safekeepers, which happens if this safekeeper is new
 * or was given a wrong id.
 */
export type Verdict = 'Everything' | 'NoneOurs' | 'Part' | 'Nothing' | 'Refused';

/** Whether nothing is missing. A restore is also incomplete if a peer did not list its timelines. */
export function isComplete({ refused, failed, untried, unknown, stopped }: RestoreSummary): boolean {
  return refused + failed + untried + unknown.length === 0 && stopped === undefined;
}

export function verdictOf(summary: RestoreSummary): Verdict {
  const { restored, kept, notOurs, refused, stopped } = summary;
  if (isComplete(summary)) return restored + kept === 0 && notOurs > 0 ? 'NoneOurs' : 'Everything';
  if (restored + kept > 0) return 'Part';
  return refused > 0 || stopped?.reason === 'SafekeeperIdConflict' ? 'Refused' : 'Nothing';
}
