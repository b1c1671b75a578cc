import type { SafekeeperClusterStatus } from '../../api/cluster-status.ts';
import type { LedgerEntry } from '../../api/ledger.ts';
import { unpackPositions } from '../../api/packed-positions.ts';

/**
 * A *gap* is a time in which an operator ran without keeping the ledger: a release before 0.3.0, or one that could not write it. The
 * ledger then still has the timelines that were deleted meanwhile, and safekeepers forget deletions. Its age cannot show a gap, because
 * a cluster at rest never writes it. The status can: an operator that keeps the ledger says so there.
 *
 * After a gap the ledger's positions still count. Only its word that a timeline *exists* needs a second source. Until it has one, the
 * entry is *unconfirmed*: it stays in the ledger, but is no timeline of the table.
 */
export class LedgerGap {
  /** By `tenant/timeline`. */
  readonly unconfirmed = new Map<string, LedgerEntry>();
  /** How many timelines the last operator knew. */
  readonly timelineCount: number;
  /** Wall time in ms of its last scan, by which it knew that. */
  private readonly countedAtMs: number;
  /** Wall time in ms of the latest read in the ledger. */
  private lastReadAtMs = 0;

  /** Undefined if the ledger was kept, or if the status has no count with which to compare it. */
  static before(status: SafekeeperClusterStatus, retiredCount: number): LedgerGap | undefined {
    const { records, protection, timelines, safekeepers = [] } = status;
    // 0.3.0 said it only of a protected cluster.
    const wasKept = records?.keepsLedger === true || protection?.timelines?.areAllStored === true;
    if (wasKept || timelines === undefined) return undefined;
    const countedAtMs = Math.max(0, ...safekeepers.map(({ lastSeen = '' }) => Date.parse(lastSeen) || 0));
    return new LedgerGap(timelines.total + retiredCount, countedAtMs);
  }

  private constructor(timelineCount: number, countedAtMs: number) {
    this.timelineCount = timelineCount;
    this.countedAtMs = countedAtMs;
  }

  /** Whether the ledger is later than the status after all. It may then have timelines that the count lacks. */
  get isDisproved(): boolean {
    return this.lastReadAtMs >= this.countedAtMs;
  }

  /** Call it with every entry. Returns whether it has kept the entry as unconfirmed. `isNamed`: a status has the timeline too. */
  withhold(key: string, entry: LedgerEntry, isNamed: boolean): boolean {
    if (this.isDisproved) return false;
    const readAtMs = unpackPositions(entry.packed).baseline?.readAtMs ?? 0;
    this.lastReadAtMs = Math.max(this.lastReadAtMs, readAtMs);
    if (isNamed || readAtMs === 0 || entry.memberFacts.deletedOn.length > 0) return false;
    this.unconfirmed.set(key, entry);
    return true;
  }
}
