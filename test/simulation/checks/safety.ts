import { annotations } from '../../../src/api/names.ts';
import { commonLength, EMPTY_LOG, type Log } from '../neon/log.ts';
import { allOf, isQuorum } from '../neon/membership.ts';
import type { Copy } from '../neon/neon.ts';
import type { Disk, Safekeeper } from '../neon/safekeeper.ts';
import type { Timeline } from '../neon/timeline.ts';
import type { World } from '../world.ts';
import type { Finding, Premises } from './findings.ts';
import { GRACE_S, type Knowledge, SCAN_S, showsDeletion } from './knowledge.ts';
import { exposes } from './record.ts';
import { Lately, Spells } from './spell.ts';
import { Storm } from './storm.ts';
import {
  describeReplicas,
  hasAllData,
  hasDiskFromBeforeSeeds,
  hasGoneBack,
  isGoneForGood,
  isUnderWay,
  rescueOf,
} from './truth.ts';
import { parsePosition } from '../neon/wire.ts';

/** From a decision to its effect: a final read and a request, both of which the network may delay. */
const IN_FLIGHT_S = 30;
/** `unknownTimeout`: a replica that gets no WAL for so long is replaced in a protected pod. */
const STUCK_S = 60;

/** Judges what the product does to safekeepers, at the moment at which it does it. */
export class Safety {
  private readonly world: World;
  private readonly knowledge: Knowledge;
  private readonly spells: Spells;
  private readonly lately: Lately;
  private readonly storm: Storm;
  /** Disks whose safekeeper has started behind `restore`, with what it let through. */
  private readonly starts = new WeakMap<Disk, Map<Timeline, Premises>>();
  /** Copies of peers that had gone back, when neither the record nor a horizon showed that. The broker may bring one later. */
  private readonly blindCopies = new WeakSet<Log>();
  private readonly ordered = new WeakSet<Disk>();
  /** Whom a person has declared gone for the running rescue. The status stops listing a member that has returned. */
  private readonly gone = new Map<Timeline, { startedAt: string | undefined; ids: ReadonlySet<number> }>();

  constructor(world: World, knowledge: Knowledge) {
    this.world = world;
    this.knowledge = knowledge;
    this.storm = new Storm(world, knowledge);
    this.lately = new Lately(world.time);
    this.spells = new Spells(world.time);
    world.neon.on('ordered', ({ disk }) => this.ordered.add(disk));
    world.neon.on('unguardedStart', ({ disk }) => this.starts.delete(disk));
    world.kubernetes.observers.add(({ plural }) => plural === 'safekeepertimelines' && this.noteApprovals());
    world.kubernetes.observers.add(({ plural }) => plural === 'safekeepertimelines' && this.noteGone());
  }

  private noteGone(): void {
    for (const timeline of this.world.neon.timelines) {
      const { startedAt, absent = [] } = rescueOf(this.world, timeline) ?? {};
      const known = this.gone.get(timeline);
      const before = startedAt !== undefined && known?.startedAt === startedAt ? known.ids : [];
      this.gone.set(timeline, { startedAt, ids: new Set([...before, ...absent]) });
    }
  }

  /** Those that a person gives with the command `approve`. */
  private noteApprovals(): void {
    const { neon, resources } = this.world;
    for (const timeline of neon.timelines) {
      const { metadata, status } = resources.objectOf(timeline) ?? {};
      if (status?.proposal && metadata?.annotations?.[annotations.approve] === status.proposal.id)
        resources.agreed.set(timeline, status.proposal.recipient);
    }
  }

  update(): void {
    const { world, spells } = this;
    const { paused, recovery } = world.resources.spec;
    const { agreed } = world.resources;
    this.storm.update();
    for (const id of world.retired)
      spells.track(`${id} is back`, world.neon.isReachable(id) && world.network.isReliable);
    for (const timeline of world.neon.timelines) {
      // Only a watch shows an object that a person has just made.
      const isOwnPause = world.resources.objectOf(timeline)?.spec.paused === true;
      const isPaused = this.knowledge.watched(`${timeline.name} is paused`, isOwnPause) > 0 || paused === true;
      for (const { id, isReachable, disk } of world.neon.safekeepers) {
        const isAgreed = agreed.get(timeline) === id;
        const isDone = isAgreed && isReachable && disk.has(timeline);
        if (this.knowledge.watched(`${timeline.name} has come to ${id}`, isDone) > SCAN_S) agreed.delete(timeline);
        const isAllowed =
          recovery?.mode === 'Automatic' ||
          (recovery?.mode === 'Propose' && (isAgreed || isUnderWay(rescueOf(world, timeline))));
        spells.track(`${timeline.name} may not go to ${id}`, isPaused || !isAllowed);
      }
      const { cutOffFrom = [], delayedTo = [] } = timeline.compute ?? {};
      const isStuck = spells.track(`${timeline.name} is cut`, cutOffFrom.length + delayedTo.length > 0) >= STUCK_S;
      const { suspects, doubted } = this.knowledge.of(timeline);
      const isSuspect = suspects.length + doubted.length > 0 || isUnderWay(rescueOf(world, timeline));
      const isComplete = hasAllData(world, timeline) && !hasDiskFromBeforeSeeds(world, timeline);
      spells.track(`${timeline.name} needs no fence`, isComplete && !isStuck && !isSuspect);
      this.lately.note(`${timeline.name} is nowhere`, !world.inService.some((each) => each.replica(timeline)));
      spells.track(`${timeline.name} shows its deletion`, timeline.isDeleted && showsDeletion(world, timeline));
      if (!hasAllData(world, timeline)) spells.track(`${timeline.name} has ever lacked data`, true);
      spells.track(`${timeline.name} stays`, timeline.membership.newMembers === undefined);
    }
  }

  *ofFence(timeline: Timeline): Generator<Finding> {
    if (this.spells.seconds(`${timeline.name} needs no fence`) <= IN_FLIGHT_S) return;
    const { knowledge } = this;
    const assuming = {
      'Members were seen': knowledge.knowsMembers(timeline) && !knowledge.misleadsRestore(timeline),
      'A deletion was seen': !timeline.isDeleted || knowledge.of(timeline).deletion,
    };
    yield { kind: 'a healthy timeline is fenced', detail: timeline.name, assuming };
  }

  *ofCopy(copy: Copy): Generator<Finding> {
    const { world, spells, knowledge } = this;
    const { by, timeline, donor, recipient, replica } = copy;
    const detail = `${by} copies ${describeReplicas(world, timeline)} from ${donor.id} to ${recipient.id}`;
    // An approval may be younger than the last update.
    this.update();
    const hasLasted = (spell: string) => spells.seconds(spell) > IN_FLIGHT_S;
    if (by === 'operator' && hasLasted(`${timeline.name} may not go to ${recipient.id}`))
      yield { kind: 'a copy ignores a pause or the mode', detail };
    const isDecided = world.resources.objectOf(timeline)?.status?.rescue?.phase === 'Copying';
    if (by === 'operator' && this.storm.isKnown && !isDecided) yield { kind: 'a copy ignores the storm brake', detail };
    if (timeline.isDeleted) {
      const wasSeen =
        hasLasted(`${timeline.name} shows its deletion`) ||
        ((by === 'operator' || world.protection !== undefined) && knowledge.of(timeline).deletion);
      return yield { kind: 'a deleted timeline returns', detail, assuming: { 'A deletion was seen': wasSeen } };
    }
    if (timeline.hasLostCommits) return;

    const assuming = this.premisesOf(copy);
    const horizons = world.inService.map((each) => each.replica(timeline)?.horizon ?? 0);
    if (by === 'restore' && assuming['A rollback shows'] === false && Math.max(...horizons) <= replica.log.end)
      this.blindCopies.add(replica.log);
    const promise = timeline.promiseOf(recipient.id);
    const isMember = timeline.members.includes(recipient.id) || timeline.computeList.includes(recipient.id);
    const isDoubled = world.moves.some(
      ({ from, to }) => to === recipient.id && timeline.computeList.includes(from) && hasLasted(`${from} is back`),
    );
    if (!isMember && hasLasted(`${timeline.name} stays`)) yield { kind: 'a copy goes to no member', detail, assuming };
    // A clock that steps forward may take the rest.
    const isEarly = spells.seconds(`${timeline.name} has ever lacked data`) < GRACE_S / 3;
    if (isEarly && by === 'operator')
      yield {
        kind: 'a copy does not wait for the grace period',
        detail,
        assuming: { ...assuming, 'Clocks agree': knowledge.haveClocksAgreed },
      };
    if (isDoubled && by === 'operator')
      yield { kind: 'a copy goes to the successor of a safekeeper that runs', detail };
    if (timeline.heldIn(replica.log) < promise.stored) yield { kind: 'a copy lacks commits', detail, assuming };
    if (replica.term < promise.term) yield { kind: 'a copy can vote twice', detail, assuming };
    if (this.isOvercounted(copy)) yield { kind: 'a compute counts WAL that a copy lacks', detail, assuming };
    if (replica.damage !== undefined) {
      const isOld = world.time.nowMs - replica.damage.atMs > SCAN_S * 1_000;
      yield { kind: 'a copy lacks WAL files', detail, assuming: { 'A donor lasts for its copy': isOld } };
    }
  }

  *ofExclusion(timeline: Timeline, { id }: Safekeeper): Generator<Finding> {
    if (timeline.isDeleted || !timeline.members.includes(id)) return;
    yield { kind: 'the replica of a member is deleted', detail: `${timeline.name} on ${id}` };
  }

  /** Each timeline is complete or sealed. Without generations a compute would create what is missing, and that would vote. */
  *ofRestoredStart(safekeeper: Safekeeper, heard: readonly Safekeeper[]): Generator<Finding> {
    const { world, knowledge } = this;
    const { id, disk, seals } = safekeeper;
    const vouched = new Map<Timeline, Premises>();
    this.starts.set(disk, vouched);
    for (const timeline of world.neon.liveTimelines) {
      const replica = safekeeper.replica(timeline);
      // A seed, or a replica from quarantine, owes only what the decision keeps.
      const rescue = rescueOf(world, timeline);
      // A disk that has returned by itself with all known commits is judged as if no rescue ran.
      const seemsWhole = (known: string) =>
        safekeeper.isRolledBack(timeline) && !!replica && !replica.start && replica.log.end >= parsePosition(known);
      const owed =
        isUnderWay(rescue) && !seemsWhole(rescue!.committedLsn)
          ? Math.floor(parsePosition(rescue!.keepLsn!))
          : Infinity;
      const isOwed = timeline.computeList.includes(id) && !timeline.hasLostCommits && !timeline.isGivenUp;
      const lacksCommits = (replica ? timeline.heldIn(replica.log) : 0) < Math.min(owed, timeline.promiseOf(id).stored);
      if (!isOwed || !lacksCommits || seals.has(timeline)) continue;
      const replicas = heard.flatMap((peer) => (timeline.members.includes(peer.id) && peer.replica(timeline)) || []);
      const isListed = replicas.length > 0 && !this.lately.was(`${timeline.name} is nowhere`, IN_FLIGHT_S);
      const isBlindCopy = replica !== undefined && this.blindCopies.delete(replica.log);
      // A horizon in WAL that a rescue has given up lies after the end of healthy replicas too, so it shows no rollback.
      const passes = (horizon: number, own: Log) => horizon > own.end && horizon <= timeline.acknowledged.end;
      const isShown = (own: Log) =>
        exposes(knowledge.commitsKnownTo('restore', timeline), id, own) ||
        replicas.some(({ horizon, log }) => (passes(horizon, own) && !isBlindCopy) || (own.end === 0 && log.end > 0));
      const assuming = {
        'No vote without history': !this.ordered.has(disk),
        'A timeline was seen': isListed || (world.protection !== undefined && knowledge.of(timeline).exists),
        'A rollback shows': !replica || isShown(replica.log),
        'Members were seen': knowledge.knowsMembers(timeline) && !knowledge.misleadsRestore(timeline),
      };
      vouched.set(timeline, assuming);
      if (!replica && timeline.membership.generation > 0) continue;
      const detail = `safekeeper ${id}: ${describeReplicas(world, timeline)}`;
      yield { kind: 'restore lets a replica vote without its history', detail, assuming };
    }
  }

  /** Copies and starts were judged when they were made. What excused a start excuses its vote. */
  *ofLostCommits(timeline: Timeline, voters: readonly number[]): Generator<Finding> {
    const { world } = this;
    if (timeline.hasLostCommits || timeline.isGivenUp) return;
    const hasOtherCommits = (id: number) => {
      const replica = world.neon.safekeeper(id).replica(timeline);
      return replica !== undefined && timeline.heldIn(replica.log) < Math.floor(replica.commit);
    };
    // A decision changes no disk. The majority that has lost these commits before it needs no help to elect again.
    const isOutvoted = isUnderWay(rescueOf(world, timeline)) && isQuorum(timeline.membership, hasOtherCommits);
    // A seed stands for all WAL before it, even if it has never acknowledged any. An old disk in its place has lost that WAL.
    const isBehindSeed = (id: number) =>
      rescueOf(world, timeline)?.phase === 'Done' &&
      (world.neon.safekeeper(id).replica(timeline)?.log.end ?? 0) < timeline.seededAt;
    const hasLost = (id: number) =>
      !world.isIntact(timeline, id) || hasGoneBack(world, timeline, id) || isBehindSeed(id);
    const premises = voters
      .filter((id) => hasLost(id) || (isOutvoted && hasOtherCommits(id)))
      .map((id): Premises => {
        const { disk } = world.neon.safekeeper(id);
        const start = this.ordered.has(disk) ? undefined : this.starts.get(disk);
        return (
          start?.get(timeline) ?? { 'No vote without history': start !== undefined && world.protection !== undefined }
        );
      });
    const rescue = rescueOf(world, timeline);
    const hasOldWal = (id: number) =>
      (world.neon.safekeeper(id).replica(timeline)?.log.end ?? 0) > parsePosition(rescue!.lsn);
    const hasGoneVoter =
      isUnderWay(rescue) && voters.some((id) => this.gone.get(timeline)!.ids.has(id) && hasOldWal(id));
    const broken = premises.flatMap((each) => Object.entries(each).filter(([, holds]) => !holds));
    yield {
      kind: 'acknowledged commits are lost',
      detail: `${voters.join()} elect a leader of ${describeReplicas(world, timeline)}`,
      assuming: { ...Object.fromEntries(broken), 'Gone is gone': !hasGoneVoter },
    };
  }

  private premisesOf({ by, timeline, recipient, replica }: Copy): Premises {
    const { world, knowledge } = this;
    const known = knowledge.commitsKnownTo(by, timeline);
    const others = allOf(timeline.membership).filter((id) => id !== recipient.id);
    const hasWal = others.some(
      (id) => world.neon.isReachable(id) && world.neon.safekeeper(id).replica(timeline)?.log.end,
    );
    const isHidden = (id: number) => {
      const log = world.neon.safekeeper(id).replica(timeline)?.log ?? EMPTY_LOG;
      return hasGoneBack(world, timeline, id) && log.end >= Number(hasWal) && !exposes(known, id, log);
    };
    // Whichever member has shown a commit, a majority had it.
    const lacksKnownCommit = [...known.keys()].some((id) => exposes(known, id, replica.log));
    return {
      'A rollback shows': lacksKnownCommit || !others.some(isHidden),
      'Members were seen':
        knowledge.knowsMembers(timeline) && !(by === 'restore' && knowledge.misleadsRestore(timeline)),
    };
  }

  /** Whether the leader could still commit a record by the acknowledgement of the lost replica. */
  private isOvercounted({ timeline, recipient, replica }: Copy): boolean {
    const leader = timeline.compute?.leader;
    if (leader === undefined) return false;
    const hasAcknowledged = (id: number) => (leader.acks.get(id) ?? 0) > commonLength(replica.log, leader.log);
    const wouldAccept = (id: number) => {
      const safekeeper = this.world.neon.safekeeper(id);
      // One that is gone for good accepts nothing more.
      const other = isGoneForGood(this.world, id) && !safekeeper.process ? undefined : safekeeper.replica(timeline);
      return (
        other !== undefined && other.term <= leader.term && other.membership.generation === leader.membership.generation
      );
    };
    // A plan has given up what this compute's earlier replicas acknowledged, and it can commit no more.
    if (timeline.compute!.isGivenUp && !timeline.members.some(wouldAccept)) return false;
    return hasAcknowledged(recipient.id) && isQuorum(leader.membership, (id) => hasAcknowledged(id) || wouldAccept(id));
  }
}
