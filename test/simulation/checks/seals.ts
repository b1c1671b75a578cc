import { isMajority } from '../neon/membership.ts';
import type { Safekeeper } from '../neon/safekeeper.ts';
import type { Timeline } from '../neon/timeline.ts';
import type { World } from '../world.ts';
import type { Finding } from './findings.ts';
import type { Knowledge } from './knowledge.ts';
import { describeReplicas, isUnderWay, rescueOf } from './truth.ts';

/** A replica that has only lost old WAL files votes honestly. Its seal stops commits for good where no copy can follow. */
export class Seals {
  private readonly world: World;
  private readonly knowledge: Knowledge;
  /** For each run of `restore`, the timelines whose replica was irreplaceable when it began. */
  private readonly atStart = new WeakMap<object, Timeline[]>();

  constructor(world: World, knowledge: Knowledge) {
    this.knowledge = knowledge;
    this.world = world;
    world.neon.on('pod', () => {
      for (const each of world.neon.safekeepers)
        if (each.initContainer && !this.atStart.has(each.initContainer))
          this.atStart.set(
            each.initContainer,
            world.neon.liveTimelines.filter((timeline) => this.isIrreplaceable(timeline, each)),
          );
    });
  }

  /** Of a member that it has not heard all the while, `restore` may hope the best. */
  *ofRestoredStart(safekeeper: Safekeeper, heard: readonly Safekeeper[]): Generator<Finding> {
    const { world } = this;
    const { id, seals, initContainer } = safekeeper;
    const isHeard = (member: number) => member === id || heard.includes(world.neon.safekeeper(member));
    for (const timeline of (initContainer && this.atStart.get(initContainer)) ?? []) {
      const isDisputed =
        timeline.isDeleted ||
        timeline.hasEverForked ||
        timeline.hasAcceptedLoss ||
        isUnderWay(rescueOf(world, timeline));
      if (isDisputed || !seals.has(timeline) || !timeline.members.every(isHeard)) continue;
      if (!this.lacksDonors(timeline, id)) continue;
      const detail = `safekeeper ${id}: ${describeReplicas(world, timeline)}`;
      // Of a member that the operator has never seen, it expects the commits that all others have had.
      const assuming = {
        'Members were seen': this.knowledge.identified.has(id) || this.knowledge.knowsMembers(timeline),
      };
      yield { kind: 'restore seals an honest replica that nothing can replace', detail, assuming };
    }
  }

  private isIrreplaceable(timeline: Timeline, safekeeper: Safekeeper): boolean {
    const { id } = safekeeper;
    const replica = safekeeper.replica(timeline);
    return (
      replica?.damage !== undefined &&
      timeline.members.includes(id) &&
      !safekeeper.isRolledBack(timeline) &&
      timeline.heldIn(replica.log) >= timeline.promiseOf(id).stored &&
      this.lacksDonors(timeline, id)
    );
  }

  /** Whether a majority could have committed without any of the members whose files are whole. */
  private lacksDonors(timeline: Timeline, id: number): boolean {
    return isMajority(timeline.members, (member) => {
      const replica = this.world.neon.safekeeper(member).replica(timeline);
      return member === id || replica === undefined || replica.damage !== undefined;
    });
  }
}
