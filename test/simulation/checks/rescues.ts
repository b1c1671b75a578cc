import { compareLogs, type Log, prefixOf } from '../neon/log.ts';
import { isMajority } from '../neon/membership.ts';
import type { Pageserver } from '../neon/pageserver.ts';
import type { Safekeeper } from '../neon/safekeeper.ts';
import type { Timeline } from '../neon/timeline.ts';
import { parsePosition } from '../neon/wire.ts';
import type { World } from '../world.ts';
import type { Finding } from './findings.ts';
import { type Knowledge, ROUND_S } from './knowledge.ts';

const UNDECIDED = [undefined, 'Planned', 'Done', 'Abandoned'];

/**
 * What the referee adds beside a pageserver. Its other checks go on: a decision only changes what counts as acknowledged, to
 * what the rescue keeps.
 */
export class RescueChecks {
  private readonly world: World;
  private readonly pageserver: Pageserver;
  /** The position of the last plan that was shown, for each rescue. */
  private readonly agreed = new Map<Timeline, { readonly id: string; readonly position: number }>();
  private readonly decided = new Set<Timeline>();
  private readonly failures: Finding[] = [];

  constructor(world: World, pageserver: Pageserver) {
    this.world = world;
    this.pageserver = pageserver;
    world.kubernetes.observers.add(() => world.neon.liveTimelines.forEach((timeline) => this.follow(timeline)));
  }

  *check(knowledge: Knowledge): Generator<Finding> {
    const { neon, resources } = this.world;
    yield* this.failures.splice(0);
    for (const timeline of neon.liveTimelines) {
      const { name, members } = timeline;
      if (this.pageserver.corrupted.has(timeline)) yield { kind: 'the pageserver takes another history', detail: name };
      const isDead = this.pageserver.cannotServe(timeline);
      const isRetired = this.entryOf(timeline)?.phase === 'Retired';
      if (isRetired && !isDead) yield { kind: 'a sound timeline is retired', detail: resources.describe(timeline) };
      timeline.isGivenUp = isRetired && isDead;
      const isFed = isDead ? isRetired : isMajority(members, (id) => this.canFeed(timeline, neon.safekeeper(id)));
      if (knowledge.watched(`${name} is safe in vain`, resources.saysSafe && !isFed) > ROUND_S)
        yield { kind: '"Safe" while the pageserver cannot go on', detail: resources.describe(timeline) };
    }
  }

  *ofExclusion(timeline: Timeline, safekeeper: Safekeeper): Generator<Finding> {
    const { id } = safekeeper;
    const { log, start = 0 } = safekeeper.replica(timeline) ?? {};
    const hasWal = log !== undefined && log.end > start && log.history.at(-1)?.term !== 0;
    const isAllowed = this.decided.has(timeline) && (!hasWal || this.entryOf(timeline)?.deletes.includes(id));
    if (!isAllowed) yield { kind: 'a replica is deleted without consent', detail: `${timeline.name} on ${id}` };
  }

  private canFeed(timeline: Timeline, safekeeper: Safekeeper): boolean {
    const replica = safekeeper.replica(timeline);
    if (replica === undefined || this.pageserver.contradicts(timeline, replica)) return false;
    const { memory, uploaded } = this.pageserver.of(timeline);
    return (replica.start ?? 0) <= uploaded && replica.log.end >= memory;
  }

  private follow(timeline: Timeline): void {
    const entry = this.entryOf(timeline);
    if (entry === undefined) return;
    const position = parsePosition(entry.lsn);
    if (entry.phase === 'Planned') this.agreed.set(timeline, { id: entry.id, position });
    if (!UNDECIDED.includes(entry.phase)) {
      this.decided.add(timeline);
      this.accept(timeline, entry.survivor, position);
    }
    if (entry.phase !== 'Done' || !this.decided.delete(timeline)) return;
    const agreed = this.agreed.get(timeline);
    if (agreed?.id === entry.id && position < agreed.position)
      this.failures.push({ kind: 'a rescue keeps less than its plan', detail: JSON.stringify(entry) });
    this.accept(timeline, entry.survivor, position);
  }

  /** From now on only what the survivor or the seeds have counts as acknowledged, and nobody has promised anything. */
  private accept(timeline: Timeline, survivor: number | undefined, position: number): void {
    const replicas = this.world.inService.flatMap((each) => each.replica(timeline) ?? []);
    const sources = replicas.filter(({ start }) => survivor !== undefined || start === position);
    const best = sources.sort((a, b) => compareLogs(a.log, b.log)).at(-1);
    const log: Log = best?.log ?? timeline.acknowledged;
    timeline.acknowledged = prefixOf(log, Math.min(log.end, best?.commit ?? position));
    timeline.promises.clear();
  }

  private entryOf(timeline: Timeline) {
    return this.world.resources.objectOf(timeline)?.status?.rescue;
  }
}
