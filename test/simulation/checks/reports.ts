import type { Repair } from '../../../src/api/protection.ts';
import type { SafekeeperCluster } from '../../../src/api/resources.ts';
import { lastTermOf } from '../neon/log.ts';
import { isMajority } from '../neon/membership.ts';
import type { Safekeeper } from '../neon/safekeeper.ts';
import type { Timeline } from '../neon/timeline.ts';
import { parsePosition } from '../neon/wire.ts';
import type { World } from '../world.ts';
import type { Finding, Premises } from './findings.ts';
import { type Knowledge, SCAN_S } from './knowledge.ts';
import { exposes, ROUND_S } from './record.ts';
import { Lately } from './spell.ts';
import {
  dependsOnPageserver,
  hasStarvedBranch,
  describeReplicas,
  hasAllData,
  hasDiskFromBeforeSeeds,
  hasEnoughWitnesses,
  hasLeftovers,
  needsNoAlarm,
  isUnderWay,
  rescueOf,
  revenantsOf,
} from './truth.ts';

/** WAL files are read in every sixth round, and what is missing is read again. */
export const SCRUB_S = 7 * ROUND_S;

/** The next pod is tried every 15 s. */
const PROOF_S = SCAN_S + 15;

const DATA_LOSS: ReadonlySet<unknown> = new Set(['QuorumLost', 'AllReplicasLost', 'ReplicaHollow', 'ReplicaDamaged']);

/** Compares what the operator says with the truth, all the time. */
export class Reports {
  private readonly world: World;
  private readonly knowledge: Knowledge;
  /** No replica of a live timeline has lacked anything since the operator last said "Safe" and was right. */
  private isDataUntouched = true;
  private wasRightlySafe = false;
  private written: { repair: Repair; atMs: number } | undefined;
  private readonly lately: Lately;

  constructor(world: World, knowledge: Knowledge) {
    this.world = world;
    this.knowledge = knowledge;
    this.lately = new Lately(world.time);
    world.kubernetes.observers.add(({ object }) => {
      const repair = (object as SafekeeperCluster).status?.protection?.repair;
      if (repair) this.written = { repair, atMs: world.time.nowMs };
    });
  }

  /** The repair in the status. A second operator may overwrite it while the first one's deletion of the pod is on its way. */
  private get repair(): Repair | undefined {
    const { world, written } = this;
    const isOnItsWay = written !== undefined && world.time.nowMs - written.atMs <= 1_000;
    return world.resources.status.protection?.repair ?? (isOnItsWay ? written.repair : undefined);
  }

  *check(): Generator<Finding> {
    const { world, knowledge } = this;
    const { neon, resources } = world;
    this.update();
    for (const timeline of neon.liveTimelines) yield* this.checkReassurance(timeline);

    // Until its successor has a replica, it is a member like before.
    const hasRevenant = world.moves.some(
      ({ from, to }) =>
        revenantsOf(world).includes(from) &&
        neon.liveTimelines.some((each) => [from, to].every((id) => neon.safekeeper(id).replica(each))),
    );
    if (knowledge.watched('safe with a revenant', hasRevenant && resources.saysSafe) > SCAN_S) {
      yield { kind: '"Safe" while a replaced safekeeper runs', detail: resources.describe() };
    }

    const isOverrated = resources.condition('Protected') === 'True' && world.protection?.wouldHeal === false;
    if (knowledge.watched('protected in vain', isOverrated) > PROOF_S)
      yield { kind: '"Protected" is untrue', detail: JSON.stringify(world.protection?.obstacles) };

    const isBranchReported =
      (resources.status.state === 'BranchWaitsForWal' && hasStarvedBranch(world)) ||
      (resources.status.state === 'PageserverHasLastCopy' && world.pageserver?.hasOrphanInMemory === true);
    const isCalm =
      knowledge.watched(
        'calm',
        neon.liveTimelines.every((each) => needsNoAlarm(world, each) && !dependsOnPageserver(world, each)) &&
          !isBranchReported,
      ) > ROUND_S;
    const isStuck = neon.pageserver?.takesNoWal === true && resources.condition('PageserverStuck') === 'True';
    if (isCalm && !isStuck && this.wasRightlySafe && resources.condition('Ready') === 'False' && !hasLeftovers(world)) {
      yield {
        kind: 'an alarm out of nothing',
        detail: resources.describe(),
        assuming: premisesOfCalm(world, knowledge),
      };
    }
    this.wasRightlySafe = isCalm && resources.saysSafe;
    this.isDataUntouched &&= isUntouched(world);
    this.isDataUntouched ||= this.wasRightlySafe;
    this.isDataUntouched &&= !neon.timelines.some((each) => each.isWantedAgain);
  }

  /** Something was done to the world, so a new alarm may have a cause. */
  noteDisturbance(): void {
    this.knowledge.watched('calm', false);
  }

  /** Judges the reason of an event, or the state in a status. */
  *ofReason(reason: unknown, message: unknown): Generator<Finding> {
    if (!this.isDataUntouched || !DATA_LOSS.has(reason)) return;
    // The loss may be younger than the last check.
    if (!isUntouched(this.world)) return;
    const assuming = premisesOfCalm(this.world, this.knowledge);
    yield { kind: `${String(reason)} though no data is lost`, detail: String(message), assuming };
  }

  /** No timeline may depend on a pod that is taken away, as far as the operator has had time to know. */
  *ofDisruption({ id, process }: Safekeeper, isAdvisedRepair: boolean): Generator<Finding> {
    const { world } = this;
    this.update();
    for (const timeline of world.neon.liveTimelines) {
      const isRepair = this.repair?.safekeeper === id;
      // Two rescues may each need the restart of the other's survivor. Neither timeline has a quorum to lose.
      const isRescued =
        isUnderWay(rescueOf(world, timeline)) &&
        (!hasEnoughWitnesses(world, timeline) ||
          contradictsByTerms(world, timeline, id) ||
          endsBeforeSeeds(world, timeline, id) ||
          endsBeforeShard(world, timeline));
      // `isGivenUp` follows the status only at the next periodic check, which also judges whether the retirement was right.
      const isRetired = timeline.isGivenUp || rescueOf(world, timeline)?.phase === 'Retired';
      if (
        isRetired ||
        (isRepair && (isRescued || cannotElect(world, timeline, id) || beginsAlone(world, timeline, id)))
      )
        continue;
      const members = this.membersInUse(timeline);
      const lacking = members.filter((other) => other !== id && this.isOverdue(timeline, other));
      const serves = process !== undefined && members.includes(id) && world.isIntact(timeline, id);
      // The one stated exception: a repair pauses a timeline that lacks nothing but sealed, corrupt or damaged replicas.
      const isHarmless = (other: number) =>
        this.isGoneForRescue(other) ||
        this.staysEmptyDuringRescue(timeline, other) ||
        votesHonestlyOrNever(world.neon.safekeeper(other), timeline);
      if ((isRepair || isAdvisedRepair) && lacking.every(isHarmless)) continue;
      if (!serves || lacking.length === 0 || isMajority(members, (other) => other !== id && !lacking.includes(other)))
        continue;
      yield {
        kind: 'a pod that a timeline needs is taken away',
        detail: `safekeeper ${id}: ${describeReplicas(world, timeline)}`,
        assuming: this.premisesOf(timeline, lacking),
      };
    }
  }

  /** With generations no compute creates a replica, so it is as good as sealed. Only a rescue may count on that, beside a lost quorum. */
  private staysEmptyDuringRescue(timeline: Timeline, id: number): boolean {
    const { world } = this;
    return (
      this.repair?.cause === 'Rescuing' &&
      rescueOf(world, timeline)?.phase === 'Planned' &&
      world.setup.generations === 'Everywhere' &&
      !world.neon.safekeeper(id).disk.has(timeline)
    );
  }

  /** A person has given it up for a rescue, the restart is a rescue's, and it has not been seen to return. */
  private isGoneForRescue(id: number): boolean {
    const { world, knowledge } = this;
    const rescues = world.neon.liveTimelines.map((each) => rescueOf(world, each)).filter(isUnderWay);
    return (
      this.repair?.cause === 'Rescuing' &&
      rescues.some((each) => each!.absent.includes(id)) &&
      knowledge.seconds(`${id} responds`) <= SCAN_S
    );
  }

  /** Whether the operator has to know that it lacks WAL. */
  lacksWal({ id }: Safekeeper): boolean {
    const { world } = this;
    const isKnown = (each: Timeline) =>
      this.isOverdue(each, id) && Object.values(this.premisesOf(each, [id])).every(Boolean);
    return world.neon.liveTimelines.some((each) => !each.isGivenUp && !world.isIntact(each, id) && isKnown(each));
  }

  /** Whether a majority has gone back, and looks as if it had never had more. */
  hidesRollback(timeline: Timeline): boolean {
    return isMajority(timeline.members, (id) => !this.world.isIntact(timeline, id) && this.looksLikeLag(timeline, id));
  }

  private premisesOf(timeline: Timeline, lacking: readonly number[]): Premises {
    return {
      'A timeline was seen': this.knowledge.of(timeline).exists,
      'Members were seen': this.knowledge.knowsMembers(timeline),
      'A rollback shows': !lacking.some((id) => this.isHidden(timeline, id)),
    };
  }

  /** Computes with the old list still use a replaced safekeeper that runs, and it takes a scan to see it stop. */
  private membersInUse(timeline: Timeline): number[] {
    const { world } = this;
    const isInUse = (id: number) => timeline.computeList.includes(id) && this.lately.was(`${id} is a revenant`, SCAN_S);
    return timeline.members.map((id) => world.moves.find(({ from, to }) => to === id && isInUse(from))?.from ?? id);
  }

  private *checkReassurance(timeline: Timeline): Generator<Finding> {
    const { world, knowledge } = this;
    const { resources } = world;
    const members = this.membersInUse(timeline);
    const lacking = members.filter((id) => this.isOverdue(timeline, id));
    const stoppedS = knowledge.watched(
      `${timeline.name} has no majority`,
      !isMajority(members, world.neon.isReachable),
    );
    // A budget counts pods, so it takes a scan to follow one that was added.
    const sameSizeS = Math.min(
      knowledge.watched(`${world.neon.safekeepers.length} safekeepers`, true),
      knowledge.watched(`${revenantsOf(world).length} revenants`, true),
    );
    if (lacking.length === 0 || timeline.isGivenUp) return;
    const spare = members.find((id) => !lacking.includes(id));
    const hasSpare = isMajority(members, (id) => id !== spare && !lacking.includes(id));
    const found = (kind: string): Finding => ({
      kind,
      detail: `${describeReplicas(world, timeline)}; ${resources.describe()}`,
      assuming: this.premisesOf(timeline, lacking),
    });
    if (stoppedS > SCAN_S && resources.condition('Available') === 'True') yield found('"Available" is untrue');
    if (resources.saysSafe) yield found('"Safe" is untrue');
    else if (resources.allowsStop && !hasSpare && sameSizeS > SCAN_S) yield found('"may be stopped" is untrue');
  }

  /** Notes since when things have been as they are. */
  private update(): void {
    const { world, knowledge } = this;
    const { safekeepers, liveTimelines } = world.neon;
    for (const id of revenantsOf(world)) this.lately.note(`${id} is a revenant`, true);
    for (const each of safekeepers) knowledge.watched(`${each.id} is away`, isOut(each));
    for (const timeline of liveTimelines) {
      const members = this.membersInUse(timeline);
      for (const safekeeper of safekeepers) {
        const { id } = safekeeper;
        const [isMember, isAway] = [members.includes(id), isOut(safekeeper)];
        const isBroken = isMember && !world.isIntact(timeline, id);
        const isDamaged = isMember && safekeeper.isReachable && safekeeper.replica(timeline)?.damage !== undefined;
        knowledge.watched(`${timeline.name} is damaged on ${id}`, isDamaged);
        knowledge.watched(`${timeline.name} lacks ${id}`, (isBroken || (isMember && isAway)) && !isDamaged);
        if (!isBroken && !this.isOverdue(timeline, id)) continue;
        this.lately.note(`${timeline.name} seems to lag on ${id}`, this.looksLikeLag(timeline, id));
        this.lately.note(`${timeline.name} hides a migration`, this.isMigrationHidden(timeline));
      }
    }
  }

  /** Whether the member has been of no use for longer than it may take to notice that. */
  private isOverdue({ name }: Timeline, id: number): boolean {
    const { knowledge } = this;
    return (
      knowledge.seconds(`${name} lacks ${id}`) > SCAN_S || knowledge.seconds(`${name} is damaged on ${id}`) > SCRUB_S
    );
  }

  /** All that respond went back to a configuration that is the newest one that the operator has to know. */
  private isMigrationHidden(timeline: Timeline): boolean {
    const { neon } = this.world;
    const replicas = neon.safekeepers.flatMap((each) => (each.isReachable && each.replica(timeline)) || []);
    const shown = Math.max(0, ...replicas.map(({ membership }) => membership.generation));
    return shown > 0 && shown < timeline.membership.generation && shown >= this.knowledge.of(timeline).generation;
  }

  /** What begins to show while no process changes is read in the next round. */
  private isHidden(timeline: Timeline, id: number): boolean {
    const isThere = this.world.neon.safekeeper(id).replica(timeline) !== undefined;
    return (
      this.lately.was(`${timeline.name} seems to lag on ${id}`, isThere ? ROUND_S : SCAN_S) ||
      this.lately.was(`${timeline.name} hides a migration`, ROUND_S)
    );
  }

  /** Whether a replica went back, but not behind what the operator knows. */
  private looksLikeLag(timeline: Timeline, id: number): boolean {
    const { neon } = this.world;
    const replica = neon.safekeeper(id).replica(timeline);
    const isAway = this.knowledge.seconds(`${id} is away`) > SCAN_S;
    if (replica === undefined || replica.damage !== undefined || isAway) return false;
    const horizons = timeline.members
      .filter(neon.isReachable)
      .map((peer) => neon.safekeeper(peer).replica(timeline)?.horizon ?? 0);
    return (
      replica.log.end >= Math.max(0, ...horizons) && !exposes(this.knowledge.of(timeline).commits.read, id, replica.log)
    );
  }
}

/** A compute that old disks elect again sends committed bytes in a new term. Nobody can tell that from another history. */
function contradictsByTerms(world: World, timeline: Timeline, id: number): boolean {
  const [own, kept] = [id, rescueOf(world, timeline)?.survivor ?? id].map((each) =>
    world.neon.safekeeper(each).replica(timeline),
  );
  if (own === undefined || kept === undefined) return false;
  return own.log.history.some(({ term, start }) => term > lastTermOf(kept.log) && start < kept.commit);
}

/** No seed has the WAL that it lacks, so it makes no quorum with them, and has to become one. */
function endsBeforeSeeds(world: World, timeline: Timeline, id: number): boolean {
  const [rescue, own] = [rescueOf(world, timeline), world.neon.safekeeper(id).replica(timeline)];
  return (
    rescue?.phase === 'Seeding' && own !== undefined && timeline.heldIn(own.log) < Math.floor(parsePosition(rescue.lsn))
  );
}

/** No compute runs, and a shard is ahead of every replica. A new compute would give the shards different histories. */
function endsBeforeShard({ neon, pageserver }: World, timeline: Timeline): boolean {
  const second = pageserver?.of(timeline).second;
  const endOf = (id: number) => neon.safekeeper(id).replica(timeline)?.log.end ?? 0;
  return second !== undefined && !timeline.compute && timeline.members.every((id) => endOf(id) < second.memory);
}

/** Only a minority has replicas, so there are no commits to pause. Nor can a compute create a majority while `away` restarts. */
function cannotElect({ neon, setup }: World, timeline: Timeline, away: number): boolean {
  const isOpen = (id: number) => id !== away && !neon.safekeeper(id).seals.has(timeline);
  return (
    (setup.generations === 'Everywhere' || !isMajority(timeline.members, isOpen)) &&
    !isMajority(timeline.members, (id) => neon.safekeeper(id).disk.has(timeline))
  );
}

/** No compute streams to replicas whose term histories begin differently, so this one is in no majority that could commit. */
function beginsAlone(world: World, timeline: Timeline, id: number): boolean {
  const { neon, setup } = world;
  const startOn = (each: number) => neon.safekeeper(each).replica(timeline)?.log.history[0]?.start;
  const begins = timeline.members.filter((each) => startOn(each) !== undefined);
  const alike = begins.filter((each) => startOn(each) === startOn(id));
  // A member with neither a replica nor a seal may get one that fits: from a rescue, or from a compute that uses no generations.
  const mayGetOne = setup.generations !== 'Everywhere' || isUnderWay(rescueOf(world, timeline));
  const isOpen = ({ disk, seals }: Safekeeper) => mayGetOne && !disk.has(timeline) && !seals.has(timeline);
  return (
    alike.length < begins.length &&
    !isMajority(timeline.members, (each) => alike.includes(each) || isOpen(neon.safekeeper(each)))
  );
}

/** A disk from before a rescue's seeds has lost its seed, even if nothing was committed on that. */
function isUntouched(world: World): boolean {
  return world.neon.liveTimelines.every((each) => hasAllData(world, each) && !hasDiskFromBeforeSeeds(world, each));
}

function votesHonestlyOrNever(safekeeper: Safekeeper, timeline: Timeline): boolean {
  const replica = safekeeper.disk.get(timeline);
  return (
    safekeeper.seals.has(timeline) ||
    replica?.isCorrupt === true ||
    (replica?.damage !== undefined && !safekeeper.isRolledBack(timeline))
  );
}

function isOut({ process, partition }: Safekeeper): boolean {
  return process === undefined || partition === 'All';
}

/** Without these the operator cannot tell that all is well. */
export function premisesOfCalm({ neon, resources }: World, knowledge: Knowledge): Premises {
  // Without known members, "deleted" may come from safekeepers that the timeline has left.
  const counted = resources.status.state === 'MembersUnknown' ? neon.timelines : neon.liveTimelines;
  return {
    'Members were seen': counted.every((timeline) => knowledge.knowsMembers(timeline)),
    'A deletion was seen': neon.timelines.every((timeline) => !timeline.isDeleted || knowledge.of(timeline).deletion),
    'Clocks agree': neon.liveTimelines.every((timeline) => knowledge.of(timeline).areFencesInOrder),
  };
}
