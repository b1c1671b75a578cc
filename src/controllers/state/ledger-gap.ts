import type { SafekeeperClusterStatus } from '../../api/cluster-status.ts';
import type { LedgerEntry } from '../../api/ledger.ts';
import { unpackPositions } from '../../api/packed-positions.ts';

/**
 * A *gap* is a time in which an operator ran without keeping the ledger up to date: a release before 0.3.0, or one that
 * could not write it. The ledger then still has the timelines that were deleted meanwhile, and safekeepers forget
 * deletions. The ledger's age cannot show a gap, because an idle cluster never writes it. The cluster's status can,
 * because an operator that keeps the ledger says so there.
 *
 * After a gap the ledger's positions are still trusted. But that a timeline *exists* has to be confirmed by a second
 * source. Until then its entry is *unconfirmed*: it stays in the ledger, but the table has no such timeline.
 */
export class LedgerGap {
  /** The unconfirmed entries, by `tenant/timeline`. */
  readonly unconfirmed = new Map<string, LedgerEntry>();
  /** How many timelines the last operator knew. */
  readonly timelineCount: number;
  /** Wall time in ms of the last operator's last scan, from which it had that count. */
  private readonly countedAtMs: number;
  /** The latest wall time, in ms, at which any baseline in the ledger was read. */
  private lastReadAtMs = 0;

  /**
   * The gap before this operator started. Undefined if the ledger was kept, or if the status has no count of timelines
   * to compare it with.
   */
  static before(status: SafekeeperClusterStatus, retiredCount: number): LedgerGap | undefined {
    const { records, protection, timelines, safekeepers = [] } = status;
    // Release 0.3.0 had no `keepsLedger`. It set `areAllStored`, and only in a protected cluster.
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
   * Whether the ledger turns out to be newer than the status, so that there was no gap. The ledger may then have
   * timelines that the status has not counted.
   */
  get isDisproved(): boolean {
    return this.lastReadAtMs >= this.countedAtMs;
  }

  /**
   * Call it with every entry of the ledger. Returns whether it has kept the entry as unconfirmed. `isNamed` says that a
   * status names the timeline too, which confirms it.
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
