import { authorAt, commonLength, type Log } from '../neon/log.ts';
import type { Pageserver } from '../neon/pageserver.ts';
import type { Timeline } from '../neon/timeline.ts';
import { parsePosition } from '../neon/wire.ts';
import type { World } from '../world.ts';
import type { Finding } from './findings.ts';
import { type Knowledge, SCAN_S } from './knowledge.ts';
import { ROUND_S, STORE_S } from './record.ts';
import { rescueOf } from './truth.ts';

/** A pageserver that has joined two histories has a corrupt database. Only a branch from before the join is sound. */
export class JoinChecks {
  private readonly world: World;
  private readonly pageserver: Pageserver;
  private readonly knowledge: Knowledge;
  /** The pageserver's position before a join, if a plan has named it, or the operator could see for long that no replica reached it. */
  private readonly noted = new Map<Timeline, number>();
  /** Timelines of which the operator knew that they had lost commits, while a replica had the WAL after the join. */
  private readonly suspected = new Set<Timeline>();

  constructor(world: World, pageserver: Pageserver, knowledge: Knowledge) {
    this.world = world;
    this.pageserver = pageserver;
    this.knowledge = knowledge;
  }

  *check(timeline: Timeline): Generator<Finding> {
    const { world, pageserver, knowledge } = this;
    const { neon, resources } = world;
    const { name } = timeline;
    const join = pageserver.joinOf(timeline);
    const { phase, refusal, pageserverLsn, command = '' } = rescueOf(world, timeline) ?? {};
    const replicas = timeline.members
      .filter(neon.isReachable)
      .flatMap((id) => neon.safekeeper(id).replica(timeline) ?? []);
    const { memory, authors } = pageserver.of(timeline);
    const isNew = (log: Log) => log.end >= memory && authorAt(log, memory) === authors[memory];
    const lacksKnown = (log: Log) =>
      [...knowledge.of(timeline).commits.read.values()].some(
        (old) => commonLength(old, log) < Math.min(old.end, join!),
      );
    if (join === undefined && phase === 'Planned' && pageserverLsn !== undefined)
      this.noted.set(timeline, parsePosition(pageserverLsn));
    const isAhead = join === undefined && !pageserver.isDown && replicas.every(({ log }) => log.end < memory);
    if (knowledge.watched(`${name} is behind the pageserver`, isAhead) > ROUND_S + STORE_S)
      this.noted.set(timeline, memory);
    const shows =
      join !== undefined &&
      !pageserver.isDown &&
      replicas.some(({ log }) => isNew(log) && (this.noted.get(timeline) === join || lacksKnown(log)));
    if (knowledge.watched(`${name} shows a join`, shows) > ROUND_S) this.suspected.add(timeline);

    const isClaimed = join !== undefined && resources.saysSafe && phase !== 'Retired';
    if (knowledge.watched(`${name} is safe with a join`, isClaimed) > ROUND_S)
      yield {
        kind: '"Safe" though the pageserver has joined two histories',
        detail: `${name} at ${join}: ${resources.describe(timeline)}`,
        assuming: { 'A rollback shows': this.suspected.has(timeline) },
      };

    const [, advised] = /ancestor_start_lsn":"(\w+\/\w+)"/.exec(command) ?? [];
    const isMixed = join !== undefined && advised !== undefined && parsePosition(advised) >= join + 1;
    if (knowledge.watched(`${name} would get a joined branch`, isMixed) > SCAN_S)
      yield {
        kind: 'an advised branch has two histories',
        detail: `${name} at ${join}: ${resources.describe(timeline)}`,
        assuming: { 'A rollback shows': refusal === 'HistoriesJoined' || this.suspected.has(timeline) },
      };
  }
}
