import type { LedgerEntry } from '../../api/ledger.ts';
import { unpackBranches } from '../../api/packed-branches.ts';
import { hasBranchFacts } from '../../domain/rescue/branch-facts.ts';
import type { SafekeeperCluster, SafekeeperTimeline } from '../../api/resources.ts';
import type { Clock } from '../../base/clock.ts';
import { type SafekeeperId, sortedIds, type TenantId, type TenantTimelineId } from '../../domain/ids.ts';
import { soundMembers } from '../../domain/maintenance/timeline-verdict.ts';
import type { LostReplica } from '../../domain/recovery/storm-brake.ts';
import type { MemberFacts } from '../../domain/replicas/timeline-facts.ts';
import { listedBefore } from '../access/discovery/discover.ts';
import { EmptiedCluster } from '../access/inventory/emptied.ts';
import { EMPTY_INVENTORY, type Inventory, type SafekeeperView } from '../access/inventory/inventory.ts';
import type { Ownership } from '../../recovery/access/ownership.ts';
import { parseTimelineKey, TimelineNames } from '../../recovery/access/timeline-names.ts';
import { findInvalidated, type Invalidated } from './invalidated.ts';
import { timelineIdOf } from './timeline-keys.ts';
import { LedgerGap } from './ledger-gap.ts';
import { StoredRecords } from './stored-records.ts';
import { type RecordObserver, TimelineRecord } from './record.ts';
import { memoized, shared } from './shared.ts';
import { factsOf, withWarnings } from './stored-facts.ts';

/**
 * All timelines of one cluster, each as a `TimelineRecord` with everything that the operator knows about the timeline. This table is the
 * source of truth. The ledger and the statuses are only stored copies, and are read once, when the operator starts. The table is kept as
 * long as the SafekeeperCluster exists, even while the cluster's spec or credentials are unusable.
 */
export class TimelineTable {
  /** The UID of the SafekeeperCluster. It tells this cluster from one that is created later under the same name. */
  readonly uid: string | undefined;
  readonly names = new TimelineNames();
  readonly stored: StoredRecords;
  private readonly clock: Clock;
  private readonly records = new Map<string, TimelineRecord>();
  private readonly withLosses = new Set<TimelineRecord>();
  /** Safekeepers that have lost a replica since the cluster last had all its replicas. */
  private readonly losers = new Set<SafekeeperId>();
  private readonly branchFactsByTenant = new Map<TenantId, Set<TimelineRecord>>();
  /** Timelines that have changed since the ledger last collected the changes. */
  private unsaved = new Set<string>();
  private problem: string | undefined;
  /**
   * Set if the ledger may be outdated, because the previous operator process did not update it. Cleared once every safekeeper has sent its
   * list of timelines.
   */
  private gap: LedgerGap | undefined;
  private forgotten: readonly string[] = [];
  private changeCount = 0;
  private readonly emptied: EmptiedCluster;
  private lastScan = EMPTY_INVENTORY;
  private lastCounts: ReadonlyMap<SafekeeperId, number>;

  /** Begins with the facts that an earlier operator process has stored. */
  constructor(cluster: SafekeeperCluster, objects: Iterable<SafekeeperTimeline>, clock: Clock) {
    const { metadata, status = {} } = cluster;
    this.uid = metadata.uid;
    this.clock = clock;
    this.stored = new StoredRecords(status, clock);
    this.lastCounts = listedBefore(cluster);
    this.emptied = new EmptiedCluster(
      Math.max(0, (status.missing?.count ?? 0) - (status.missing?.names.length ?? 0)),
      this.lastCounts,
    );
    for (const id of this.stored.names.flatMap((name) => parseTimelineKey(name) ?? [])) this.add(id, true);
    let retiredCount = 0;
    for (const object of objects) {
      const id = timelineIdOf(object);
      if (id !== undefined) this.bind(this.add(id), object);
      if (object.status?.rescue?.phase === 'Retired') retiredCount++;
    }
    this.gap = LedgerGap.before(status, retiredCount);
  }

  get size(): number {
    return this.records.size;
  }

  /** Grows with every change of {@link size} or {@link lostReplicas}. */
  get revision(): number {
    return this.changeCount;
  }

  /** The number of timelines that lack a replica. */
  get lossCount(): number {
    return this.withLosses.size;
  }

  /** Whether more than one safekeeper may have lost replicas. False if all lost replicas are known to be on one safekeeper. */
  get mayLossesBeSpread(): boolean {
    return this.losers.size > 1;
  }

  get hasUnsaved(): boolean {
    return this.unsaved.size > 0;
  }

  /** Why the ledger cannot be written, if the problem has lasted for a while. */
  get ledgerProblem(): string | undefined {
    return this.problem;
  }

  get inventory(): Inventory {
    return this.lastScan;
  }

  /**
   * The number of timelines in each safekeeper's last list. That list may have been read by an earlier operator
   * process.
   */
  get listedCounts(): ReadonlyMap<SafekeeperId, number> {
    return this.lastCounts;
  }

  /**
   * The number of timelines that the operator knows to be missing, but whose ids it does not know. They disappeared from all safekeepers
   * while no operator was running.
   */
  get unnamedCount(): number {
    return this.emptied.count;
  }

  /**
   * How many timelines a restarted operator has yet to find, at least. The estimate comes from the safekeepers' timeline counts before the
   * restart. It is zero once any safekeeper has sent its list of timelines.
   */
  get unseenCount(): number {
    const views = [...this.lastScan.views.values()];
    return views.some(({ timelines }) => timelines !== undefined)
      ? 0
      : Math.max(this.size, ...this.lastCounts.values()) - this.size;
  }

  get(key: string): TimelineRecord | undefined {
    return this.records.get(key);
  }

  values(): IterableIterator<TimelineRecord> {
    return this.records.values();
  }

  /** Returns the timeline, which is added with its stored facts if it is new to the table. */
  add(id: TenantTimelineId, isInherited = false): TimelineRecord {
    const name = this.names.intern(id);
    const known = this.records.get(name.key);
    if (known !== undefined) return known;
    const entry = this.gap?.unconfirmed.get(name.key);
    this.gap?.unconfirmed.delete(name.key);
    const record = new TimelineRecord(name, isInherited || entry !== undefined, this.observer);
    this.records.set(name.key, record);
    this.changeCount++;
    record.learn(this.stored.claim(name.key));
    if (entry !== undefined) record.inherit(entry);
    return record;
  }

  remove({ name }: TimelineRecord): void {
    const record = this.records.get(name.key);
    this.records.delete(name.key);
    this.unsaved.add(name.key);
    if (record === undefined) return;
    this.noteChange(record);
    this.indexBranchFacts(record);
  }

  private readonly noteChange = (record: TimelineRecord): void => {
    this.changeCount++;
    if (record.losses.size > 0 && this.records.get(record.name.key) === record) this.withLosses.add(record);
    else this.withLosses.delete(record);
    for (const id of record.losses.keys()) this.losers.add(id);
    if (this.withLosses.size === 0) this.losers.clear();
  };

  private readonly observer: RecordObserver = {
    onLossChange: this.noteChange,
    onEntryChange: (record) => {
      this.unsaved.add(record.name.key);
      this.indexBranchFacts(record);
    },
  };

  withBranchFacts(tenant: TenantId): Iterable<TimelineRecord> {
    return this.branchFactsByTenant.get(tenant) ?? [];
  }

  private indexBranchFacts(record: TimelineRecord): void {
    const { tenantId, key } = record.name;
    const known = this.branchFactsByTenant.get(tenantId);
    if (hasBranchFacts(record.branches) && this.records.get(key) === record)
      this.branchFactsByTenant.set(tenantId, (known ?? new Set<TimelineRecord>()).add(record));
    else if (known?.delete(record) === true && known.size === 0) this.branchFactsByTenant.delete(tenantId);
  }

  /** Adds an entry of the ledger to the table, before the first scan. */
  inherit(key: string, entry: LedgerEntry): void {
    const id = parseTimelineKey(key);
    if (id === undefined) return;
    const isWithheld = this.gap?.withhold(key, entry, this.records.has(key) || this.stored.isUnclaimed(key)) === true;
    if (!isWithheld) this.add(id, true).inherit(entry);
  }

  /**
   * An outdated ledger may list timelines that nothing else mentions. They were either lost or deleted (see ledger-gap.ts). This function
   * takes them for lost, and adds them to the table so that they are reported.
   *
   * It adds none if `isSurplus` finds that there would then be more timelines than the previous operator process counted, because that
   * suggests deletions. If the ledger has turned out to be up to date, they are always added.
   */
  private confirmUnless(isSurplus: (knownCount: number, gap: LedgerGap) => boolean): void {
    const { gap } = this;
    if (gap === undefined || gap.unconfirmed.size === 0) return;
    const known = [...this.records.values()].filter((each) => each.wasSeen && each.memberFacts.deletedOn.length === 0);
    if (!gap.isDisproved && isSurplus(known.length + this.stored.unclaimedCount, gap)) return;
    for (const id of [...gap.unconfirmed.keys()].flatMap((key) => parseTimelineKey(key) ?? [])) this.add(id);
  }

  /**
   * Forgets the timelines that appear only in an outdated ledger. They are assumed to have been deleted after the ledger's last update.
   * Call it when every safekeeper has sent its list of timelines.
   */
  private closeGap(): void {
    if (this.gap === undefined) return;
    this.forgotten = [...this.gap.unconfirmed.keys()];
    for (const key of this.forgotten) this.unsaved.add(key);
    this.gap = undefined;
  }

  /** The timelines that were dropped from an outdated ledger because they count as deleted. Each is returned only once. */
  takeForgotten(): readonly string[] {
    const { forgotten } = this;
    this.forgotten = [];
    return forgotten;
  }

  /** The timeline's entry for the ledger. Undefined if the ledger should have no entry for it. */
  entryOf(key: string): LedgerEntry | undefined {
    const record = this.records.get(key);
    return record?.wasSeen === true ? record : this.gap?.unconfirmed.get(key);
  }

  /** The timelines that should have an entry in the ledger, as `tenant/timeline`. */
  *entryKeys(): Generator<string> {
    for (const [key, { wasSeen }] of this.records) if (wasSeen) yield key;
    yield* this.gap?.unconfirmed.keys() ?? [];
  }

  takeUnsaved(): ReadonlySet<string> {
    const { unsaved } = this;
    this.unsaved = new Set();
    return unsaved;
  }

  noteLedgerProblem(problem: string | undefined): void {
    this.problem = problem;
  }

  /**
   * Links a SafekeeperTimeline to its timeline. The facts in the object's status are adopted only if this operator
   * process has not read the timeline yet.
   */
  bind(record: TimelineRecord, object: SafekeeperTimeline): void {
    const { uid, name } = object.metadata;
    if (record.object?.uid === uid) return;
    const facts = record.verdict === undefined ? factsOf(object, this.clock) : undefined;
    if (facts !== undefined) record.learn(withWarnings(facts, record));
    if (facts !== undefined)
      record.learn({ branches: unpackBranches(object.status?.internal?.branches ?? '', record.branches) });
    record.showBy({ uid, name, isStored: facts !== undefined });
  }

  /**
   * Called when a person has deleted the timeline's SafekeeperTimeline, which means "accept the timeline as it is". If no safekeeper has a
   * replica, the operator forgets the timeline.
   *
   * Nothing is forgotten if the pageserver has joined two histories of this timeline. The pageserver's data is then corrupt, and the
   * operator could not detect that a second time.
   */
  accept(record: TimelineRecord): void {
    record.showBy(undefined);
    if (record.verdict?.hasJoinedData === true) return;
    record.accept();
    const { verdict } = record;
    // Keep the timeline if it has lost WAL that its branches may depend on. A compute could create the timeline again, and write new WAL
    // past the branch points. Only this record would then still show that the branches' WAL was lost.
    if (verdict?.lostBranches?.isFinal === false && verdict.lostBranches.ids.length > 0) return;
    const hasNoList = (id: SafekeeperId) =>
      this.lastScan.views.has(id) && this.lastScan.views.get(id)?.timelines === undefined;
    if (verdict?.having.length !== 0) return;
    const possible = [...verdict.unanswered.filter(hasNoList), ...this.listers(record).map(({ id }) => id)];
    // Forget the timeline only if no safekeeper can still have a replica. A replaced safekeeper may never respond again, so it does not
    // count once the timeline has moved to its successor.
    const { replaced, hasMoved } = record.memberFacts;
    if (possible.every((id) => hasMoved && replaced.includes(id))) this.remove(record);
  }

  /** Safekeepers whose last list has the timeline. */
  listers({ name }: TimelineRecord): SafekeeperView[] {
    return [...this.lastScan.views.values()].filter(({ timelines }) => timelines?.has(name.key) === true);
  }

  /**
   * Updates the table from a scan. `expected` has the safekeepers that should respond. It is empty while the operator has not yet
   * identified all safekeepers of the cluster.
   */
  follow(
    now: Inventory,
    expected: readonly SafekeeperView[],
    ownership: Pick<Ownership, 'lastListOf'> | undefined,
  ): Invalidated {
    const before = this.lastScan;
    const isFirst = before === EMPTY_INVENTORY;
    // An outdated ledger may still list deleted timelines. Trust its entries only if the total number of timelines then stays within the
    // previous operator process's count. Check this before the scan adds its timelines, because new timelines would raise the total too.
    if (isFirst) this.confirmUnless((count, gap) => count + gap.unconfirmed.size > gap.timelineCount);
    const reachable = [...now.views.values()].filter(({ state }) => state.kind === 'Reachable');
    // `departed` lists the safekeepers that once had timelines but have left the cluster. If a timeline's members are unknown, the operator
    // must assume that every departed safekeeper had a replica of it.
    const departed = this.holders().filter((id) => !now.views.has(id));
    for (const { id, timelines } of reachable) {
      const isInherited = before.views.get(id)?.timelines === undefined && (this.lastCounts.get(id) ?? 0) > 0;
      const withHolder = memoized((memberFacts: MemberFacts) =>
        shared({
          ...memberFacts,
          holders: sortedIds([...memberFacts.holders, id, ...(memberFacts.members.length === 0 ? departed : [])]),
        }),
      );
      for (const [key, timeline] of timelines ?? []) {
        const record = this.records.get(key) ?? this.add(timeline, isInherited);
        const { verdict, memberFacts } = record;
        if (verdict === undefined && memberFacts.members.length === 0)
          record.learn({ memberFacts: withHolder(memberFacts) });
      }
      for (const [key, timeline] of ownership?.lastListOf(id) ?? []) if (!this.records.has(key)) this.add(timeline);
    }
    if (isFirst) this.confirmUnless((count, gap) => count >= gap.timelineCount);
    const { unread, ...invalidated } = findInvalidated(this.records, before, now);
    const nowMs = this.clock.monotonicMs();
    for (const record of [...invalidated.contradicted, ...unread]) record.invalidateVerdict(nowMs);

    this.lastScan = now;
    this.lastCounts = new Map(
      [...now.views.values()].flatMap(({ id, timelines }) => {
        const count = timelines?.size ?? this.lastCounts.get(id);
        return count === undefined ? [] : [[id, count] as const];
      }),
    );
    this.emptied.follow(now, expected, ownership, this.size);
    if (expected.length > 0 && expected.every(({ timelines }) => timelines !== undefined)) {
      this.stored.dropUnclaimed();
      this.closeGap();
    }
    this.names.keepOnly(this.records);
    return invalidated;
  }

  /**
   * The lost replicas that count towards the storm brake, which stops recoveries when too much fails at once. Replicas that never existed
   * are left out, and so are timelines that cannot be restored.
   */
  *lostReplicas(): Generator<LostReplica> {
    for (const record of this.withLosses) {
      const { losses, memberFacts, name } = record;
      if (
        memberFacts.deletedOn.length > 0 ||
        record.verdict?.isObsolete === true ||
        memberFacts.holders.every((id) => losses.has(id))
      )
        continue;
      for (const [safekeeperId, { sinceMs, unloadableUntilMs }] of losses) {
        const wasThere = memberFacts.holders.includes(safekeeperId) && !memberFacts.replaced.includes(safekeeperId);
        if (wasThere && unloadableUntilMs === undefined)
          yield { tenantId: name.tenantId, timelineId: name.timelineId, safekeeperId, sinceMs };
      }
    }
  }

  /**
   * Whether the operator has seen the safekeeper fully working since its last start: all its replicas are intact, and the running computes
   * of its timelines stream WAL to it. The cluster's status shows the result as `verified`.
   */
  isVerified(id: SafekeeperId): boolean {
    if (this.lastScan.views.get(id)?.state.kind !== 'Reachable') return false;
    for (const record of this.records.values()) {
      const { verdict, memberFacts } = record;
      if (
        verdict?.isObsolete === true ||
        !(memberFacts.members.length === 0 ? memberFacts.holders : memberFacts.members).includes(id)
      )
        continue;
      if (record.isStale || verdict === undefined || !soundMembers(verdict).includes(id)) return false;
      // A replica that is waiting to be replaced makes its safekeeper unverified, even if the replica is intact. A rescue replaces an
      // intact replica if, for example, remote storage has more WAL.
      if (verdict.repair === id) return false;
    }
    return true;
  }

  /** Whether a timeline has, or may have, the safekeeper as a member. */
  needs(id: SafekeeperId): boolean {
    if (this.lastCounts.get(id) === 0) return false;
    const mayName = ({ members, membersWhenWhole, deletedOn }: MemberFacts) =>
      deletedOn.length === 0 && (members.length === 0 || members.includes(id) || membersWhenWhole.includes(id));
    return this.allMemberFacts().some(mayName);
  }

  /** The safekeepers that have had a replica of any timeline. Deleted timelines and those with a membership configuration do not count. */
  private holders(): SafekeeperId[] {
    const held = this.allMemberFacts().flatMap(({ isConfigured, holders, deletedOn }) =>
      isConfigured || deletedOn.length > 0 ? [] : holders,
    );
    return sortedIds([...held, ...this.stored.holders]);
  }

  private allMemberFacts(): MemberFacts[] {
    const allMemberFacts = new Set<MemberFacts>();
    for (const { memberFacts } of this.records.values()) allMemberFacts.add(memberFacts);
    return [...allMemberFacts];
  }
}
