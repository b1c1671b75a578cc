import type { SafekeeperClusterStatus } from '../../api/cluster-status.ts';
import type { LedgerEntry } from '../../api/ledger.ts';
import { unpackPositions } from '../../api/packed-positions.ts';

/**
 * A *gap* is a time in which an operator ran without keeping the ledger (the ConfigMaps with all baselines) up to date. That operator was a
 * release before 0.3.0, or could not write the ledger. After a gap, the ledger still has the timelines that were deleted during the gap.
 * Safekeepers forget deletions, so those timelines would look lost.
 *
 * The ledger's age does not show a gap, because the ledger of an idle cluster is never written. The cluster's status shows a gap instead:
 * an operator that keeps the ledger up to date sets `records.keepsLedger`.
 *
 * After a gap, the WAL positions in the ledger are still trusted. But a second source has to confirm that a timeline *exists*. Until then
 * the timeline's entry is *unconfirmed*: the entry stays in the ledger, but is not added to the `TimelineTable`.
 */
export class LedgerGap {
  /** The entries of an outdated ledger whose timelines may have been deleted since, by `tenant/timeline`. */
  readonly unconfirmed = new Map<string, LedgerEntry>();
  /** How many timelines the previous operator process knew. */
  readonly timelineCount: number;
  /** Wall time in ms of the scan in which the previous operator process counted `timelineCount`. */
  private readonly countedAtMs: number;
  /** The wall time in ms at which the newest baseline in the ledger was taken from the replicas. */
  private lastReadAtMs = 0;

  /**
   * Returns a `LedgerGap` if the previous operator process did not keep the ledger up to date. Otherwise undefined. Also undefined if the
   * cluster's status has no count of timelines, because there is then nothing to check the ledger against.
   */
  static before(status: SafekeeperClusterStatus, retiredCount: number): LedgerGap | undefined {
    const { timelines, safekeepers = [] } = status;
    if (wasLedgerKept(status) || timelines === undefined) return undefined;
    const countedAtMs = Math.max(0, ...safekeepers.map(({ lastSeen = '' }) => Date.parse(lastSeen) || 0));
    return new LedgerGap(timelines.total + retiredCount, countedAtMs);
  }

  private constructor(timelineCount: number, countedAtMs: number) {
    this.timelineCount = timelineCount;
    this.countedAtMs = countedAtMs;
  }

  /**
   * Whether the ledger is up to date after all, because one of its baselines is at least as recent as the cluster's status. The ledger may
   * then have new timelines that the status has not counted yet.
   */
  get isDisproved(): boolean {
    return this.lastReadAtMs >= this.countedAtMs;
  }

  /**
   * Call it with every entry of an outdated ledger. Returns true if the entry's timeline may have been deleted. The entry is then kept in
   * `unconfirmed`, and must not be added to the `TimelineTable` yet. `isNamed` means that a status also names the timeline, which confirms
   * that the timeline exists.
   */
  withhold(key: string, entry: LedgerEntry, isNamed: boolean): boolean {
    if (this.isDisproved) return false;
    const readAtMs = unpackPositions(entry.packed).baseline?.readAtMs ?? 0;
    this.lastReadAtMs = Math.max(this.lastReadAtMs, readAtMs);
    if (isNamed || readAtMs === 0 || entry.memberFacts.deletedOn.length > 0) return false;
    this.unconfirmed.set(key, entry);
    return true;
  }
}

/** Whether the operator that wrote this status kept the ledger up to date. */
export function wasLedgerKept({ records, protection }: SafekeeperClusterStatus): boolean {
  // Release 0.3.0 had no field `keepsLedger`. That release set `areAllStored` instead, but only in a protected cluster.
  return records?.keepsLedger === true || protection?.timelines?.areAllStored === true;
}
