import type { SafekeeperClusterStatus } from '../../api/cluster-status.ts';
import type { LedgerEntry } from '../../api/ledger.ts';
import { unpackPositions } from '../../api/packed-positions.ts';

/**
 * A *gap* is a time in which an operator ran without keeping the ledger (the ConfigMaps with all baselines) up to date: a release before
 * 0.3.0, or an operator that could not write it. The ledger then still has the timelines that were deleted meanwhile, and safekeepers
 * forget deletions, so those timelines would look lost. An old ledger is no sign of a gap, because the ledger of an idle cluster is never
 * written. Instead, a gap is recognized by the cluster's status, in which an operator that keeps the ledger sets `records.keepsLedger`.
 *
 * After a gap the ledger's positions are still trusted. But a second source has to confirm that a timeline *exists*. Until then its entry
 * is *unconfirmed*: it stays in the ledger, but is not added to the `TimelineTable`.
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
   * Returns a `LedgerGap` if the previous operator process did not keep the ledger up to date. Undefined if it did, or if the cluster's
   * status has no count of timelines with which the ledger could be compared.
   */
  static before(status: SafekeeperClusterStatus, retiredCount: number): LedgerGap | undefined {
    const { records, protection, timelines, safekeepers = [] } = status;
    // Release 0.3.0 had no field `keepsLedger`. It showed that it kept the ledger by setting `areAllStored`, but only
    // in a protected cluster.
    const wasKept = records?.keepsLedger === true || protection?.timelines?.areAllStored === true;
    if (wasKept || timelines === undefined) return undefined;
    const countedAtMs = Math.max(0, ...safekeepers.map(({ lastSeen = '' }) => Date.parse(lastSeen) || 0));
    return new LedgerGap(timelines.total + retiredCount, countedAtMs);
  }

  private constructor(timelineCount: number, countedAtMs: number) {
    this.timelineCount = timelineCount;
    this.countedAtMs = countedAtMs;
  }

  /**
   * Whether the ledger turns out to be newer than the cluster's status, so that it is not outdated after all. The ledger may then have
   * timelines that the status has not counted yet.
   */
  get isDisproved(): boolean {
    return this.lastReadAtMs >= this.countedAtMs;
  }

  /**
   * Call it with every entry of an outdated ledger. Returns true if the entry is held back in `unconfirmed`, because its timeline may have
   * been deleted. `isNamed` says that a status names the timeline too, in which case the entry is not held back.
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
