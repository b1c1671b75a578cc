import { type Log, prefixOf } from '../neon/log.ts';
import { isMajority } from '../neon/membership.ts';
import { committedOf } from '../neon/safekeeper.ts';
import type { Timeline } from '../neon/timeline.ts';
import { parsePosition } from '../neon/wire.ts';
import type { World } from '../world.ts';
import { ALL_MEMBERS, CommitRecord, type Commits, exposes, ROUND_S, STORE_S } from './record.ts';
import { Spells } from './spell.ts';
import { hasGoneBack, isHealthy, rescueOf, straysOf, witnessesOf } from './truth.ts';

/** One scan at its slowest: `inventory.interval`, the timeouts of a list and of a status, and the report. */
export const SCAN_S = 35;
/** After an outage: the longest backoff of a watch, and of the list that follows it. */
const RECONNECT_S = 60;
/** Then the operator gives up a watch that has delivered nothing. */
const SILENCE_S = 100;
export const GRACE_S = 30;

export interface Known {
  exists: boolean;
  deletion: boolean;
  /** The members, as long as they are the same. */
  members: readonly number[];
  commits: CommitRecord;
  /** The commits that a plan has named. Only the pageserver or the storage broker may have shown them. */
  named?: Log | undefined;
  /** The generation that all members have had for a round. */
  generation: number;
  storedGeneration: number;
  /** Members that went back, and have not had all data for a scan since. */
  suspects: readonly number[];
  /**
   * Members of which nothing shows whether they lag or have lost WAL, until they catch up: suspects, and those that lagged beside one.
   * Volumes often go back together.
   */
  doubted: readonly number[];
  /** Members whose new copy lacks the uncommitted end of their lost replica, until the timeline has been whole for a scan. */
  shortened: readonly number[];
  readonly lastLogs: Map<number, Log>;
  /** Members that were out of the list before they were ever seen, and have not caught up since. */
  overlooked: readonly number[];
  /** Of the `acknowledged` WAL a majority has shown only so much, after a rollback that nothing exposed. */
  seeming?: { readonly end: number; readonly acknowledged: Log };
  holderCount: number;
  highestFence: number;
  /** No fence was below an earlier one because of a wrong clock. */
  areFencesInOrder: boolean;
}

/**
 * What the operator has to know, because it was there to be seen while the operator could look. The checks do not ask
 * whether it did look, or where it keeps it. A restart takes nothing away but what was read in the last minute.
 */
export class Knowledge {
  isWatching = false;
  haveClocksAgreed = true;
  /** Safekeepers that have reported their id. */
  readonly identified = new Set<number>();
  private readonly world: World;
  private readonly spells: Spells;
  private readonly timelines = new Map<Timeline, Known>();
  /** Timelines whose members were unknown, and have not been given for a whole scan since. */
  private readonly inDoubt = new Set<Timeline>();
  private readonly returned = new Set<Timeline>();
  /** The first operator found fewer pods than there are safekeepers. */
  private hasMissedPod = false;
  private reconnectedAtMs = 0;
  private operatorStarts = 0;

  constructor(world: World) {
    this.world = world;
    this.spells = new Spells(world.time);
    world.neon.on('lossAccepted', (timeline) => this.forgetPositions(timeline));
  }

  of(timeline: Timeline): Known {
    if (!this.timelines.has(timeline)) {
      this.timelines.set(timeline, {
        exists: false,
        deletion: false,
        members: [],
        commits: new CommitRecord(this.world.time),
        storedGeneration: 0,
        generation: 0,
        suspects: [],
        doubted: [],
        shortened: [],
        lastLogs: new Map(),
        overlooked: [],
        holderCount: 0,
        highestFence: 0,
        areFencesInOrder: true,
      });
    }
    return this.timelines.get(timeline)!;
  }

  /** For how many seconds the condition has been true while the operator could watch. Call it at each update. */
  watched(name: string, isTrue: boolean): number {
    return this.spells.track(name, this.isWatching && isTrue);
  }

  /** What {@link watched} would return for a condition that has not changed. */
  seconds(name: string): number {
    return this.spells.seconds(name);
  }

  /** The commits that have to be known. A pod's roster has the newest of as many timelines as fit, and the store has all. */
  commitsKnownTo(who: 'operator' | 'restore', timeline: Timeline): Commits {
    const { rival, protection, setup } = this.world;
    const { read, stored } = this.of(timeline).commits;
    if (who === 'operator') return rival.isRunning ? stored : read;
    if (protection === undefined) return new Map();
    return this.isWatching && !rival.isRunning && !setup.tinyLimits ? read : stored;
  }

  private forgetPositions(timeline: Timeline): void {
    Object.assign(this.of(timeline), {
      commits: new CommitRecord(this.world.time),
      named: undefined,
      generation: 0,
      storedGeneration: 0,
    });
  }

  noteFence(timeline: Timeline, term: number): void {
    const known = this.of(timeline);
    if (term < known.highestFence && !this.haveClocksAgreed) known.areFencesInOrder = false;
    known.highestFence = Math.max(known.highestFence, term);
  }

  knowsMembers(timeline: Timeline): boolean {
    return !this.inDoubt.has(timeline) && this.areMembersGiven(timeline);
  }

  /** Outside of a protected pod `restore` has only its flags, which name the safekeepers in the list. */
  misleadsRestore({ membership, members }: Timeline): boolean {
    const { protection, unlisted, retired, inService } = this.world;
    return (
      membership.generation === 0 &&
      protection === undefined &&
      members.some((id) => unlisted.has(id) && !retired.has(id)) &&
      inService.some(({ id, initContainer }) => initContainer && !members.includes(id))
    );
  }

  private areMembersGiven(timeline: Timeline): boolean {
    const { resources, neon, moves } = this.world;
    if (neon.safekeepers.length === 3 && timeline.members.length === 3 && !this.hasMissedPod) return true;
    if (timeline.membership.generation > 0) {
      const replicas = neon.safekeepers.flatMap((each) => each.replica(timeline) ?? []);
      return replicas.length === 0 || replicas.some(({ membership }) => membership.generation > 0);
    }
    if (timeline.members.length === 2 && neon.safekeepers.length > 2) return false;
    const seen = this.of(timeline).members;
    // One or two may be the survivors of three.
    const named =
      resources.objectOf(timeline)?.spec.members ?? (seen.length < Math.min(3, neon.safekeepers.length) ? [] : seen);
    const current = named.map((id) => moves.find(({ from }) => from === id)?.to ?? id);
    return timeline.members.every((id) => current.includes(id)) && straysOf(this.world, timeline).length === 0;
  }

  update(): void {
    const { operator, kubernetes, network, resources, neon } = this.world;
    this.haveClocksAgreed &&= Object.values(this.world.clockErrorsMs).every(
      (errorMs) => 2 * Math.abs(errorMs) < GRACE_S * 1_000,
    );
    const hasRestarted = operator.starts !== this.operatorStarts;
    if (hasRestarted && this.operatorStarts === 0 && this.world.setup.source === 'Pods')
      this.hasMissedPod = neon.safekeepers.some(({ podUrl }) => podUrl === undefined);
    this.operatorStarts = operator.starts;
    const isSilent = neon.time.nowMs - kubernetes.silencedAtMs < SILENCE_S * 1_000;
    if (!kubernetes.isUp || kubernetes.refusesWrites || isSilent || !network.isReliable)
      this.reconnectedAtMs = neon.time.nowMs + RECONNECT_S * 1_000;
    this.isWatching =
      operator.isRunning && !hasRestarted && neon.time.nowMs >= this.reconnectedAtMs && !resources.spec.auth;
    for (const { id, isReachable } of neon.safekeepers)
      if (this.watched(`${id} responds`, isReachable) >= SCAN_S / 2) this.identified.add(id);
    for (const timeline of neon.timelines) {
      const known = this.of(timeline);
      if (hasRestarted || !operator.isRunning) {
        known.commits.endProcess();
        known.generation = known.storedGeneration;
      }
      const acceptedMsAgo = neon.time.nowMs - (resources.acceptedAtMs.get(timeline) ?? -Infinity);
      if (acceptedMsAgo === 0) {
        Object.assign(known, { exists: false, deletion: false });
        this.forgetPositions(timeline);
      }
      if (timeline.isDeleted) this.learnDeletion(timeline, known);
      else this.learn(timeline, known);
      this.noteHiddenRollback(timeline, known);
      this.notePlan(timeline, known);
      known.holderCount = neon.holdersOf(timeline).length;
    }
  }

  private learn(timeline: Timeline, known: Known): void {
    const { world } = this;
    const { neon, inService } = world;
    const { name, members } = timeline;
    known.exists ||=
      this.watched(
        `${name} is listed`,
        inService.some((each) => each.isReachable && each.replica(timeline)),
      ) >= SCAN_S;

    if (members.every((id) => world.unlisted.has(id))) known.exists = false;

    const isWhole = isHealthy(world, timeline) && inService.every(({ isReachable }) => isReachable);
    const hasHealed = this.watched(`${name} is whole`, isWhole) >= SCAN_S;
    known.suspects = members.filter(
      (id) => hasGoneBack(world, timeline, id) || (known.suspects.includes(id) && !hasHealed),
    );
    known.shortened = members.filter((id) => {
      const [before, log] = [known.lastLogs.get(id), neon.safekeeper(id).replica(timeline)?.log];
      if (log === undefined) return false;
      known.lastLogs.set(id, log);
      if (before?.history !== log.history || log.end < timeline.acknowledged.end) return false;
      return log.end < before.end || (log.end === before.end && known.shortened.includes(id) && !hasHealed);
    });
    const lags = (id: number) =>
      (neon.safekeeper(id).replica(timeline)?.log.end ?? Infinity) < timeline.acknowledged.end;
    known.doubted = members.filter((id) => lags(id) && (known.suspects.length > 0 || known.doubted.includes(id)));
    const isOnAll = neon.safekeepers.length === members.length && members.length <= 3;
    const isEvident =
      isOnAll ||
      (members.length === 3 &&
        timeline.compute?.connections.size === 3 &&
        neon.holdersOf(timeline).length === 3 &&
        world.retired.size === 0);
    const isReplaced = world.moves.length > 0 && known.members.length > 0 && this.knowsMembers(timeline);
    if (
      this.watched(`${name} shows ${members.join()}`, isWhole && (isEvident || isReplaced)) >=
      (isOnAll ? SCAN_S : ROUND_S)
    )
      known.members = members;

    // What the others have committed meanwhile is expected of it, too.
    known.overlooked = members.filter(
      (id) => (world.unlisted.has(id) && !this.identified.has(id)) || (known.overlooked.includes(id) && lags(id)),
    );
    const areGiven = this.areMembersGiven(timeline) && known.overlooked.length === 0;
    if (!areGiven) this.inDoubt.add(timeline);
    if (this.watched(`${name} has members`, areGiven) >= SCAN_S) this.inDoubt.delete(timeline);

    const { generation } = timeline.membership;
    const isCommon = members.every((id) => neon.safekeeper(id).replica(timeline)?.membership.generation === generation);
    if (this.watched(`${name} has generation ${generation}`, isWhole && isCommon) >= ROUND_S)
      known.generation = generation;
    if (this.watched(`${name} stores generation ${known.generation}`, true) >= STORE_S)
      known.storedGeneration = known.generation;
    known.commits.update(this.isWatching ? this.commitsShown(timeline, known, isWhole) : undefined);
  }

  private notePlan(timeline: Timeline, known: Known): void {
    const plan = rescueOf(this.world, timeline);
    if (plan?.phase !== 'Planned' || timeline.hasLostCommits) return;
    const end = Math.max(parsePosition(plan.committedLsn), parsePosition(plan.pageserverLsn ?? plan.committedLsn));
    if (end > (known.named?.end ?? 0) && end <= timeline.acknowledged.end)
      known.named = prefixOf(timeline.acknowledged, end);
  }

  private noteHiddenRollback(timeline: Timeline, known: Known): void {
    const { neon, pageserver } = this.world;
    const { members, acknowledged } = timeline;
    if (known.seeming?.acknowledged !== acknowledged) delete known.seeming;
    const logOf = (id: number) => (neon.isReachable(id) ? neon.safekeeper(id).replica(timeline)?.log : undefined);
    const end = Math.max(...members.map((id) => logOf(id)?.end ?? 0));
    if (pageserver === undefined || end >= acknowledged.end || end < pageserver.of(timeline).memory) return;
    const isExposed = (id: number) => logOf(id) && neon.safekeeper(id).replica(timeline)!.horizon > end;
    if (!this.world.operator.isRunning || members.some(isExposed)) return;
    const seemsSound = (id: number) => Boolean(logOf(id)?.end) && !exposes(known.commits.read, id, logOf(id)!);
    if (isMajority(members, seemsSound)) known.seeming = { end, acknowledged };
  }

  private commitsShown(timeline: Timeline, { suspects }: Known, isWhole: boolean): Commits {
    const { world } = this;
    const shown = new Map<number, Log>();
    if (timeline.hasLostCommits || !this.knowsMembers(timeline)) return shown;
    for (const id of witnessesOf(world, timeline))
      if (!suspects.includes(id)) shown.set(id, committedOf(world.neon.safekeeper(id).replica(timeline)!));
    if (isWhole && suspects.length === 0)
      shown.set(
        ALL_MEMBERS,
        [...shown.values()].reduce((a, b) => (b.end < a.end ? b : a)),
      );
    return shown;
  }

  private learnDeletion(timeline: Timeline, known: Known): void {
    const { neon } = this.world;
    // What a backup brings back may be wanted again.
    if (neon.holdersOf(timeline).length > known.holderCount) this.returned.add(timeline);
    const isShown = this.watched(`${timeline.name} is deleted`, showsDeletion(this.world, timeline)) >= SCAN_S;
    known.deletion = !this.returned.has(timeline) && (known.deletion || isShown);
  }
}

/** Whether a member or the storage controller would say so now. */
export function showsDeletion(world: World, timeline: Timeline): boolean {
  const { setup, storageController } = world;
  const isAsked = setup.storageController && storageController.knowsTimelines;
  return isAsked ? timeline.isDeleted : memberShowsDeletion(world, timeline);
}

function memberShowsDeletion({ neon, setup }: World, timeline: Timeline): boolean {
  const saysSo = (id: number) => neon.isReachable(id) && neon.safekeeper(id).hasTombstone(timeline, Infinity);
  return !setup.oldSafekeepers && timeline.members.some(saysSo);
}
