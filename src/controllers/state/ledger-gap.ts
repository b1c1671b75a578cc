import type { SafekeeperClusterStatus } from '../../api/cluster-status.ts';
import type { LedgerEntry } from '../../api/ledger.ts';
import { unpackPositions } from '../../api/packed-positions.ts';

/**
 * Handles a *gap*: a time in which the operator ran but did not update the ledger (the ConfigMaps with the timelines' WAL positions). That
 * happens with a release before 0.3.0, or when writes to the ledger fail. Timelines that were deleted during a gap stay in the ledger. No
 * safekeeper has them, so they would look lost.
 *
 * A gap is detected from the cluster's status: an operator that updates the ledger sets `records.keepsLedger` there. The ledger's age would
 * not show a gap, because the ledger of an idle cluster is never written.
 *
 * After a gap, the WAL positions in the ledger are still trusted, but being in the ledger no longer proves that a timeline *exists*. Until
 * something else proves that, such as a safekeeper's list, the timeline is kept in `unconfirmed`, not in the `TimelineTable`.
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
   * The operator assumes a gap unless the cluster's status says that the ledger was kept up to date. This getter tells whether that
   * assumption was wrong. It was wrong if a ledger entry is at least as recent as the status's count of timelines. Any timelines beyond
   * that count may then simply be new, so they must not be taken for deleted.
   */
  get isDisproved(): boolean {
    return this.lastReadAtMs >= this.countedAtMs;
  }

  /**
   * Call it for every entry of an outdated ledger. If the entry's timeline may have been deleted since, the entry is kept in `unconfirmed`
   * and the result is true. The caller must then not add the timeline to the `TimelineTable` yet.
   *
   * `isNamed` says that the cluster's status or a SafekeeperTimeline mentions the timeline, which proves that it exists.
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
  // A status written by release 0.3.0 has no `keepsLedger`. There, `areAllStored` says the same, but only in a protected cluster.
  return records?.keepsLedger === true || protection?.timelines?.areAllStored === true;
}
