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
  /** It was there and whole. */
  | { readonly kind: 'Kept' }
  /** This safekeeper is not a member, or the timeline was deleted. */
  | { readonly kind: 'NotOurs' }
  /** Restoring it would be unsafe; you have to decide. */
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
  /** Timelines that a start waits for, unless it seals them. */
  readonly keepingFromStart: number;
  /** Timelines that are sealed, if any. */
  readonly sealed?: number;
  /** Why there may be more timelines than these; empty when there are not. */
  readonly unknown: readonly string[];
  /** Whether a timeline may be missing that no peer has reported. */
  readonly mayLackMore: boolean;
  /** Why it ended early, if it did. */
  readonly stopped: Stop | undefined;
  /** Bytes of files that were copied. */
  readonly bytes: number;
  readonly durationMs: number;
  /** Replicas on this disk whose timelines have moved to other safekeepers: they are in quarantine. */
  readonly departed?: number;
  /** The first missing timelines, at most {@link LACKING_MAX}. */
  readonly lacking: readonly Lacking[];
  /** Only the command line says that this safekeeper is a member; a mistyped id would look the same. */
  readonly hasUnconfirmedId?: true;
  /**
   * Everything requested is restored, but an earlier run covered something else, so the data directory still counts as
   * incomplete.
   */
  readonly leavesMark?: true;
  /**
   * Why the safekeeper starts although timelines are missing: the operator can restore them, or a person ordered it.
   * `Unrepaired`: the disk was in use, and its other timelines have to serve.
   */
  readonly starts?: 'LeftToOperator' | 'Ordered' | 'Unrepaired';
}

export const LACKING_MAX = 1_000;

/** `NoneOurs`: all timelines belong to others. A new safekeeper sees that, and one with a wrong id. */
export type Verdict = 'Everything' | 'NoneOurs' | 'Part' | 'Nothing' | 'Refused';

/** A restore is incomplete also when a peer did not report its timelines. */
export function isComplete({ refused, failed, untried, unknown, stopped }: RestoreSummary): boolean {
  return refused + failed + untried + unknown.length === 0 && stopped === undefined;
}

export function verdictOf(summary: RestoreSummary): Verdict {
  const { restored, kept, notOurs, refused, stopped } = summary;
  if (isComplete(summary)) return restored + kept === 0 && notOurs > 0 ? 'NoneOurs' : 'Everything';
  if (restored + kept > 0) return 'Part';
  return refused > 0 || stopped?.reason === 'SafekeeperIdConflict' ? 'Refused' : 'Nothing';
}
