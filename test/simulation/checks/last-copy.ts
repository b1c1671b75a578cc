import { commonLength, type Log } from '../neon/log.ts';
import { copiesOf, type Safekeeper } from '../neon/safekeeper.ts';
import type { Timeline } from '../neon/timeline.ts';
import type { World } from '../world.ts';
import type { Finding } from './findings.ts';

/** A compute may truncate commits that a safekeeper had when its `restore` ended only if another copy of them exists. */
export class LastCopies {
  private readonly world: World;
  private readonly atStart = new WeakMap<object, Map<Timeline, Log>>();

  constructor(world: World) {
    this.world = world;
    world.neon.on('restored', ({ disk }) =>
      this.atStart.set(disk, new Map([...disk].map(([timeline, { log }]) => [timeline, log]))),
    );
    world.neon.on('unguardedStart', ({ disk }) => this.atStart.delete(disk));
  }

  /** Call it before the replica gets the log `next` in place of the end of its own. */
  *ofTruncation(timeline: Timeline, safekeeper: Safekeeper, next: Log): Generator<Finding> {
    const { log } = safekeeper.replica(timeline)!;
    const checked = this.atStart.get(safekeeper.disk)?.get(timeline);
    if (checked === undefined) return;
    const others = this.world.neon.safekeepers
      .flatMap(({ disk }) => [...copiesOf(disk, timeline), ...(disk === safekeeper.disk ? [] : [disk.get(timeline)])])
      .flatMap((each) => each?.log ?? []);
    for (const acknowledged of [timeline.acknowledged, ...timeline.replaced]) {
      const owed = Math.min(...[log, checked].map((each) => commonLength(each, acknowledged)));
      if ([next, ...others].some((each) => commonLength(each, acknowledged) >= owed)) continue;
      const detail = `${timeline.name} on safekeeper ${safekeeper.id}: ${this.world.resources.describe(timeline)}`;
      yield { kind: 'the last copy of commits is overwritten', detail };
    }
  }
}
