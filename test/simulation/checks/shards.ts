import type { Pageserver } from '../neon/pageserver.ts';
import type { Timeline } from '../neon/timeline.ts';
import { parsePosition } from '../neon/wire.ts';
import type { World } from '../world.ts';
import type { Finding } from './findings.ts';
import { type Knowledge, SCAN_S } from './knowledge.ts';
import { ROUND_S } from './record.ts';
import { rescueOf } from './truth.ts';

/** Neither a rescue nor an advised branch may leave a database whose shards have different histories. */
export class ShardChecks {
  private readonly world: World;
  private readonly pageserver: Pageserver;
  private readonly knowledge: Knowledge;
  /** Timelines in which a running operator could have seen that a shard has another history than a replica. */
  private readonly shownForks = new Set<Timeline>();

  constructor(world: World, pageserver: Pageserver, knowledge: Knowledge) {
    this.world = world;
    this.pageserver = pageserver;
    this.knowledge = knowledge;
  }

  *check(timeline: Timeline): Generator<Finding> {
    const { world, pageserver, knowledge } = this;
    if (!pageserver.isSharded) return;
    const { name, hasEverForked } = timeline;
    const { phase, command = '' } = rescueOf(world, timeline) ?? {};
    const detail = world.resources.describe(timeline);
    if (knowledge.watched(`${name} contradicts a shard`, this.contradictsShard(timeline)) > ROUND_S)
      this.shownForks.add(timeline);

    const lowest = Math.min(...pageserver.shardsOf(timeline).map(({ memory }) => memory));
    // Without seals and generations, a new compute creates empty replicas, which elect it with or without a rescue.
    // A pod without a volume gets no `restore`, and so no seals.
    const hasSeals = world.setup.isProtected && world.setup.volume !== 'None';
    const mayCreateVoters = !hasSeals && world.setup.generations !== 'Everywhere';
    if (phase === 'Resuming' && !pageserver.doShardsAgree(timeline, lowest))
      yield {
        kind: 'a rescue gives the shards different histories',
        detail,
        assuming: { 'No vote without history': !hasEverForked && !mayCreateVoters },
      };

    const [, advised] = /ancestor_start_lsn":"(\w+\/\w+)"/.exec(command + detail) ?? [];
    const isMixed = advised !== undefined && !pageserver.doShardsAgree(timeline, parsePosition(advised));
    const assuming = { 'A rollback shows': !hasEverForked || this.shownForks.has(timeline) };
    if (knowledge.watched(`${name} would get a mixed branch`, isMixed) > SCAN_S)
      yield { kind: 'the shards of an advised branch have different histories', detail, assuming };
  }

  private contradictsShard(timeline: Timeline): boolean {
    const [{ neon }, { pageserver }] = [this.world, this];
    const replicas = timeline.members
      .filter(neon.isReachable)
      .flatMap((id) => neon.safekeeper(id).replica(timeline) ?? []);
    return pageserver
      .shardsOf(timeline)
      .some((shard) => replicas.some((each) => pageserver.contradicts(timeline, each, shard)));
  }
}
