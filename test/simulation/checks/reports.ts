import { isMajority } from '../neon/membership.ts';
import type { Safekeeper } from '../neon/safekeeper.ts';
import type { Timeline } from '../neon/timeline.ts';
import type { World } from '../world.ts';
import type { Finding, Premises } from './findings.ts';
import { type Knowledge, ROUND_S, SCAN_S } from './knowledge.ts';
import { describeReplicas, hasAllData, hasLeftovers, isHealthy, revenantsOf } from './truth.ts';

/** WAL files are read in every sixth round, and what is missing is read again. */
export const SCRUB_S = 7 * ROUND_S;

const DATA_LOSS: ReadonlySet<unknown> = new Set(['QuorumLost', 'AllReplicasLost', 'ReplicaHollow', 'ReplicaDamaged']);

/** Compares what the operator says with the truth, all the time. */
export class Reports {
  private readonly world: World;
  private readonly knowledge: Knowledge;
  /** No replica of a live timeline has lacked anything since the operator last said "Safe" and was right. */
  private isDataUntouched = true;
  private wasRightlySafe = false;
  private readonly hiddenAtMs = new Map<string, number>();
  private readonly revenantAtMs = new Map<number, number>();

  constructor(world: World, knowledge: Knowledge) {
    this.world = world;
    this.knowledge = knowledge;
  }

  *check(): Generator<Finding> {
    const { world, knowledge } = this;
    const { neon, resources } = world;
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

    const isCalm =
      knowledge.watched(
        'calm',
        neon.liveTimelines.every((each) => isHealthy(world, each)),
      ) > ROUND_S;
    if (isCalm && this.wasRightlySafe && resources.condition('Ready') === 'False' && !hasLeftovers(world)) {
      yield {
        kind: 'an alarm out of nothing',
        detail: resources.describe(),
        assuming: premisesOfCalm(world, knowledge),
      };
    }
    this.wasRightlySafe = isCalm && resources.saysSafe;
    this.isDataUntouched &&= neon.liveTimelines.every((each) => hasAllData(world, each));
    this.isDataUntouched ||= this.wasRightlySafe;
  }

  /** Something was done to the world, so a new alarm may have a cause. */
  noteDisturbance(): void {
    this.knowledge.watched('calm', false);
  }

  /** Judges the reason of an event, or the state in a status. */
  *ofReason(reason: unknown, message: unknown): Generator<Finding> {
    if (!this.isDataUntouched || !DATA_LOSS.has(reason)) return;
    const assuming = premisesOfCalm(this.world, this.knowledge);
    yield { kind: `${String(reason)} though no data is lost`, detail: String(message), assuming };
  }

  /** No timeline may depend on a pod that is taken away, as far as the operator has had time to know. */
  *ofDisruption({ id, process }: Safekeeper): Generator<Finding> {
    const { world } = this;
    for (const timeline of world.neon.liveTimelines) {
      const members = this.membersInUse(timeline);
      const lacking = members.filter((other) => other !== id && this.isOverdue(timeline, other));
      const serves = process !== undefined && members.includes(id) && world.isIntact(timeline, id);
      if (!serves || lacking.length === 0 || isMajority(members, (other) => other !== id && !lacking.includes(other)))
        continue;
      yield {
        kind: 'a pod that a timeline needs is taken away',
        detail: `safekeeper ${id}: ${describeReplicas(world, timeline)}`,
        assuming: this.premisesOf(timeline, lacking),
      };
    }
  }

  private premisesOf(timeline: Timeline, lacking: readonly number[]): Premises {
    return {
      'A timeline was seen': this.knowledge.of(timeline).exists,
      'Members were seen': this.knowledge.knowsMembers(timeline),
      'A rollback shows': lacking.filter((id) => this.isHidden(timeline, id)).length === 0,
    };
  }

  /** Computes with the old list still use a replaced safekeeper that runs, and it takes a scan to see it stop. */
  private membersInUse(timeline: Timeline): number[] {
    const { world } = this;
    for (const id of revenantsOf(world)) this.revenantAtMs.set(id, world.time.nowMs);
    const isInUse = (id: number) =>
      timeline.computeList.includes(id) &&
      world.time.nowMs - (this.revenantAtMs.get(id) ?? -Infinity) <= SCAN_S * 1_000;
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
    for (const id of members) if (!world.isIntact(timeline, id)) this.isHidden(timeline, id);
    if (lacking.length === 0) return;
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

  /** Whether the member has been of no use for longer than it may take to notice that. */
  private isOverdue(timeline: Timeline, id: number): boolean {
    const safekeeper = this.world.neon.safekeeper(id);
    const isAway = isOut(safekeeper);
    this.awayS(safekeeper);
    const isDamaged = !isAway && safekeeper.replica(timeline)?.damage !== undefined;
    const isLacking = isAway || !this.world.isIntact(timeline, id);
    const damagedS = this.knowledge.watched(`${timeline.name} is damaged on ${id}`, isDamaged);
    return (
      this.knowledge.watched(`${timeline.name} lacks ${id}`, isLacking && !isDamaged) > SCAN_S || damagedS > SCRUB_S
    );
  }

  private awayS(safekeeper: Safekeeper): number {
    return this.knowledge.watched(`${safekeeper.id} is away`, isOut(safekeeper));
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
    const [name, { nowMs }] = [`${timeline.name} on ${id}`, this.world.time];
    const wasLately = (what: string, isTrue: boolean, withinS = ROUND_S) => {
      if (isTrue) this.hiddenAtMs.set(what, nowMs);
      return nowMs - (this.hiddenAtMs.get(what) ?? -Infinity) <= withinS * 1_000;
    };
    const isThere = this.world.neon.safekeeper(id).replica(timeline) !== undefined;
    const looksLikeLag = wasLately(name, this.looksLikeLag(timeline, id), isThere ? ROUND_S : SCAN_S);
    return wasLately(timeline.name, this.isMigrationHidden(timeline)) || looksLikeLag;
  }

  /** Whether a replica went back, but not behind what the operator knows. */
  private looksLikeLag(timeline: Timeline, id: number): boolean {
    const { neon } = this.world;
    const replica = neon.safekeeper(id).replica(timeline);
    if (replica === undefined || replica.damage !== undefined || this.awayS(neon.safekeeper(id)) > SCAN_S) return false;
    const horizons = timeline.members
      .filter(neon.isReachable)
      .map((peer) => neon.safekeeper(peer).replica(timeline)?.horizon ?? 0);
    return replica.log.end >= Math.max(this.knowledge.of(timeline).committed, ...horizons);
  }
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
