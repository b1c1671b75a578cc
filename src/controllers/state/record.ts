import { isDeepStrictEqual } from 'node:util';
import { LRUCache } from 'lru-cache';
import { type SafekeeperId, sortedIds } from '../../domain/ids.ts';
import { areMajority } from '../../domain/membership.ts';
import type { JudgedTimeline, TimelineVerdict } from '../../domain/maintenance/timeline-verdict.ts';
import type { Baseline } from '../../domain/history/baseline.ts';
import {
  NO_POSITIONS,
  NO_MEMBER_FACTS,
  type Positions,
  type MemberFacts,
} from '../../domain/replicas/timeline-facts.ts';
import type { Rest } from '../../domain/rescue/last-commits.ts';
import type { TimelineName } from '../../recovery/access/timeline-names.ts';
import { type Losses, NO_LOSSES } from './losses.ts';
import type { LedgerEntry } from '../../api/ledger.ts';
import { mergePositions } from '../../api/merge-positions.ts';
import { havePositionsChanged, packPositions, unpackPositions } from '../../api/packed-positions.ts';
import { packBranches, unpackBranches } from '../../api/packed-branches.ts';
import { type BranchFacts, hasBranchFacts, NO_BRANCH_FACTS } from '../../domain/rescue/branch-facts.ts';
import { shared } from './shared.ts';

/** What the operator stores about a timeline, in the status of its SafekeeperTimeline or of its cluster. */
export interface Facts {
  readonly memberFacts: MemberFacts;
  readonly positions: Positions;
  readonly losses: Losses;
  readonly branches?: BranchFacts | undefined;
}

/** The SafekeeperTimeline object whose status reports on this timeline. */
interface ShowingObject {
  readonly uid: string | undefined;
  readonly name: string;
  /** Whether the object's status stores what the operator remembers about the timeline (its {@link Facts}). */
  readonly isStored: boolean;
}

export interface RecordObserver {
  /**
   * Called for every change of the timeline while one of its replicas is lost, and once more when no replica is lost
   * any more.
   */
  readonly onLossChange: (record: TimelineRecord) => void;
  /** Called for every change that the ledger has to store. */
  readonly onEntryChange: (record: TimelineRecord) => void;
}

const NOTHING_PACKED = packPositions(NO_POSITIONS);
/** Caches the most recently unpacked positions, because each step of a reconcile needs them. */
const recentPositions = new LRUCache<string, Positions>({ max: 16, memoMethod: unpackPositions });

/** All that the operator knows of one timeline, whether or not the timeline has a SafekeeperTimeline. */
export class TimelineRecord implements JudgedTimeline, LedgerEntry {
  readonly name: TimelineName;
  /** Whether an earlier operator process knew this timeline, even if that process stored no details about it. */
  readonly isInherited: boolean;
  private readonly observer: RecordObserver;
  private currentObject: ShowingObject | undefined;
  private currentMemberFacts = NO_MEMBER_FACTS;
  private currentLosses = NO_LOSSES;
  private currentPacked = NOTHING_PACKED;
  private currentBranches = NO_BRANCH_FACTS;
  private lastCutAtMs: number | undefined;
  private lastVerdict: TimelineVerdict | undefined;
  private lastReadAtMs = Number.NEGATIVE_INFINITY;
  private restedAtMs: number | undefined;
  private voidedAtMs: number | undefined;

  constructor(name: TimelineName, isInherited: boolean, observer: RecordObserver) {
    this.name = name;
    this.isInherited = isInherited;
    this.observer = observer;
  }

  get object(): ShowingObject | undefined {
    return this.currentObject;
  }

  get memberFacts(): MemberFacts {
    return this.currentMemberFacts;
  }

  get positions(): Positions {
    return recentPositions.memo(this.currentPacked);
  }

  get packed(): string {
    return hasBranchFacts(this.currentBranches)
      ? `${this.currentPacked} ${packBranches(this.currentBranches)}`
      : this.currentPacked;
  }

  get branches(): BranchFacts {
    return this.currentBranches;
  }

  /**
   * Monotonic time in ms at which the operator learned that the timeline's WAL after `branches.cutLsn` was given up, for example in a
   * rescue. Negative infinity if the operator learned that before its own last restart.
   */
  get cutAtMs(): number {
    return this.lastCutAtMs ?? Number.NEGATIVE_INFINITY;
  }

  noteCut(nowMs: number): void {
    this.lastCutAtMs = nowMs;
  }

  get losses(): Losses {
    return this.currentLosses;
  }

  get verdict(): TimelineVerdict | undefined {
    return this.lastVerdict;
  }

  /** Monotonic time in ms at which the last reconcile began to read the replicas. */
  get readAtMs(): number {
    return this.lastReadAtMs;
  }

  /** When the timeline was last seen idle, and where its WAL ended then. Undefined once a replica has shown a later commit. */
  get lastRest(): Rest | undefined {
    const [atMs, endLsn] = [this.restedAtMs, this.positions.baseline?.endLsn];
    return atMs === undefined || endLsn === undefined ? undefined : { atMs, endLsn };
  }

  /**
   * Whether the result of the last reconcile (the verdict) is missing, or may be out of date because something has
   * happened since.
   */
  get isStale(): boolean {
    return this.lastVerdict === undefined || this.voidedAtMs !== undefined;
  }

  /**
   * Whether the timeline has really existed, that is, whether some safekeeper is known to have had it. A SafekeeperTimeline object alone
   * does not prove that, because a person may have mistyped the timeline's id.
   */
  get wasSeen(): boolean {
    const { holders, membersWhenWhole, deletedOn } = this.currentMemberFacts;
    return this.isInherited || holders.length + membersWhenWhole.length + deletedOn.length > 0;
  }

  /**
   * Whether the safekeeper is a member of the timeline, once had a replica of it, or is a member that was replaced. True for every
   * safekeeper while the timeline's members are unknown.
   */
  involves(id: SafekeeperId): boolean {
    const { members, holders, replaced } = this.currentMemberFacts;
    return members.length === 0 || members.includes(id) || holders.includes(id) || replaced.includes(id);
  }

  matches({ memberFacts, packed }: LedgerEntry): boolean {
    return !havePositionsChanged(packed, this.packed) && isDeepStrictEqual(memberFacts, this.currentMemberFacts);
  }

  showBy(object: ShowingObject | undefined): void {
    this.currentObject = object;
  }

  learn({ memberFacts, positions, losses, branches }: Partial<Facts>): void {
    const hadLosses = this.currentLosses.size > 0;
    const before = { memberFacts: this.currentMemberFacts, packed: this.packed };
    if (memberFacts !== undefined) this.currentMemberFacts = shared(memberFacts);
    if (positions !== undefined) this.currentPacked = packPositions(positions);
    if (branches !== undefined) this.currentBranches = hasBranchFacts(branches) ? branches : NO_BRANCH_FACTS;
    if (losses !== undefined) this.currentLosses = losses.size === 0 ? NO_LOSSES : losses;
    if (!this.matches(before)) this.observer.onEntryChange(this);
    if (hadLosses || this.currentLosses.size > 0) this.observer.onLossChange(this);
  }

  /**
   * Loads the timeline's ledger entry when the operator starts. The status of the SafekeeperTimeline or of the cluster may already have
   * provided some of the same facts:
   * - For the members, the status wins, because it is written sooner than the ledger.
   * - For the WAL positions, the newer copy wins, because the positions in a status may be an hour old.
   */
  inherit({ memberFacts, packed }: LedgerEntry): void {
    if (this.currentMemberFacts === NO_MEMBER_FACTS) this.currentMemberFacts = shared(memberFacts);
    const branches = unpackBranches(packed, this.currentBranches);
    if (this.currentPacked === NOTHING_PACKED && !hasBranchFacts(branches)) {
      this.currentPacked = packed;
      return;
    }
    const stored = unpackPositions(packed);
    if (this.currentObject?.isStored === true)
      this.learn({
        positions: mergePositions(this.positions, stored),
        branches: { ...branches, cutLsn: this.currentBranches.cutLsn },
      });
    else this.learn({ positions: mergePositions(stored, this.positions), branches });
  }

  /** Notes that the timeline was reported as deleted on these safekeepers. */
  learnDeletion(ids: readonly SafekeeperId[], by: 'Safekeeper' | 'Controller'): void {
    const { memberFacts } = this;
    const isDeletedAtController = memberFacts.isDeletedAtController || by === 'Controller';
    this.learn({
      memberFacts: { ...memberFacts, isDeletedAtController, deletedOn: sortedIds([...memberFacts.deletedOn, ...ids]) },
    });
  }

  /**
   * Makes the WAL history that a rescue has chosen the timeline's new stored history (its *baseline*). The operator forgets what referred
   * to the old history: the replicas' WAL positions, and which replicas lacked WAL (were *hollow*).
   */
  beginAnew(baseline: Baseline): void {
    this.learn({ memberFacts: { ...this.memberFacts, hollow: [] }, positions: { baseline, replicas: new Map() } });
  }

  /** Notes that the timeline was seen idle at the wall time `atMs`. Undefined clears the note. */
  noteRest(atMs: number | undefined): void {
    this.restedAtMs = atMs;
  }

  judge(verdict: TimelineVerdict, readAtMs: number): void {
    this.lastVerdict = shared(verdict);
    this.lastReadAtMs = readAtMs;
    if (readAtMs >= (this.voidedAtMs ?? readAtMs)) this.voidedAtMs = undefined;
    if (this.currentLosses.size > 0) this.observer.onLossChange(this);
  }

  /** Marks the result of the last reconcile as out of date. The stored facts stay. */
  invalidateVerdict(nowMs: number): void {
    this.voidedAtMs = nowMs;
  }

  /**
   * Called when a person deletes the SafekeeperTimeline, which means "accept the timeline as it is". If a majority of the members still has
   * a replica, any report that the timeline was deleted is forgotten. The list of members is kept.
   */
  accept(): void {
    const verdict = this.lastVerdict;
    const isAlive = verdict !== undefined && verdict.sets.length > 0 && areMajority(verdict.having, verdict.sets);
    if (isAlive) this.learn({ memberFacts: { ...this.memberFacts, deletedOn: [] } });
    // If the timeline has lost its quorum, deleting the SafekeeperTimeline means that a person accepts the loss of WAL. So forget which
    // replicas lack WAL (are hollow), and how far the WAL once reached. With an intact quorum, keep these facts, so that the hollow
    // replicas are still repaired.
    const hasNoQuorum = verdict?.conditions.some(({ type, status }) => type === 'QuorumIntact' && status === 'False');
    if (hasNoQuorum === true && this.memberFacts.hollow.length > 0)
      this.learn({ memberFacts: { ...this.memberFacts, hollow: [] }, positions: NO_POSITIONS });
  }
}
