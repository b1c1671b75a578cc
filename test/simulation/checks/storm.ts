import type { Timeline } from '../neon/timeline.ts';
import type { World } from '../world.ts';
import { type Knowledge, SCAN_S } from './knowledge.ts';
import { isAbsent, isHealthy } from './truth.ts';

/** Two scans, and less than the grace period. */
const NOTICE_S = 24;

/** Follows a storm beyond doubt: in a healthy cluster several safekeepers lose replicas in the same moment. */
export class Storm {
  /** The operator could watch it begin, and nothing has ended it: its brake has to hold, also after a restart. */
  isKnown = false;
  private readonly world: World;
  private readonly knowledge: Knowledge;
  private losses: ReadonlyArray<{ readonly timeline: Timeline; readonly id: number }> = [];
  private beganAtMs: number | undefined;
  private wasCalm = false;

  constructor(world: World, knowledge: Knowledge) {
    this.world = world;
    this.knowledge = knowledge;
  }

  update(): void {
    const { world, knowledge } = this;
    const { neon, time } = world;
    const isWell = neon.liveTimelines.every(
      (timeline) => isHealthy(world, timeline) && knowledge.knowsMembers(timeline),
    );
    const isCalm = knowledge.watched('no storm', isWell) > SCAN_S;
    if (this.wasCalm && !isCalm) this.beganAtMs = time.nowMs;
    this.wasCalm = isCalm;
    if (this.beganAtMs === time.nowMs) {
      // A replica that was never seen may be one that has not arrived yet.
      const seen = neon.liveTimelines.filter((timeline) => knowledge.of(timeline).exists);
      this.losses = seen.flatMap((timeline) =>
        timeline.members.filter((id) => isAbsent(world, timeline, id)).map((id) => ({ timeline, id })),
      );
    }
    const lasts = this.lasts();
    const shownS = knowledge.watched('storm', lasts && world.inService.every(({ isReachable }) => isReachable));
    this.isKnown =
      lasts && (this.isKnown || (shownS >= NOTICE_S && time.nowMs - this.beganAtMs! <= shownS * 1_000 + 1));
  }

  private lasts(): boolean {
    const { world } = this;
    if (world.resources.spec.recovery?.maxLost === '100%' || world.moves.length > 0) this.losses = [];
    this.losses = this.losses.filter(
      ({ timeline, id }) =>
        !timeline.isDeleted && isAbsent(world, timeline, id) && world.inService.some((each) => each.replica(timeline)),
    );
    return new Set(this.losses.map(({ id }) => id)).size > 1;
  }
}
