import { annotations } from '../../../src/api/names.ts';
import type { RescueEntry } from '../../../src/api/rescue.ts';
import { commonLength, type Log, prefixOf } from '../neon/log.ts';
import { isMajority } from '../neon/membership.ts';
import type { Pageserver } from '../neon/pageserver.ts';
import { Postgres } from '../neon/postgres.ts';
import { type Safekeeper, setAsideOf } from '../neon/safekeeper.ts';
import type { Timeline } from '../neon/timeline.ts';
import { parsePosition } from '../neon/wire.ts';
import type { World } from '../world.ts';
import type { Finding } from './findings.ts';
import { JoinChecks } from './joins.ts';
import { type Knowledge, SCAN_S } from './knowledge.ts';
import { checkPlan, checkRefusal, describeLeft, isLeftOpenly, storedEnd } from './plans.ts';
import { ROUND_S } from './record.ts';
import { ShardChecks } from './shards.ts';
import { Lately } from './spell.ts';
import { dependsOnPageserver, describeReplicas, isUnderWay, rescueOf } from './truth.ts';

/** From these phases on, what the rescue does not keep is given up. */
const FINAL: ReadonlySet<string> = new Set(['Copying', 'Seeding', 'Resuming', 'Appending', 'Done']);
/** The operator reads the positions of a pageserver every five minutes. */
const SWEEP_S = 300 + ROUND_S;

/** The referee looks once a second. */
const IN_FLIGHT_S = 1.5;

/** The last rescue of a timeline. */
interface Decided {
  readonly plan: RescueEntry;
  /** The LSN at which the timeline was to go on when the rescue began. If less is left after a fault, a person has to decide again. */
  readonly begunAt: string;
  /** The acknowledged WAL that some part still had, and that no later fault has taken. */
  left: Log;
  /** One that can bring more, and whether it has reached every member. */
  compute: Postgres | undefined;
  isComputeShown: boolean;
  stage: 'Begun' | 'Final' | 'Done';
}

/** What the referee adds beside a pageserver. Its other checks go on: a rescue only changes what counts as acknowledged. */
export class RescueChecks {
  private readonly world: World;
  private readonly pageserver: Pageserver;
  private readonly knowledge: Knowledge;
  private readonly shown = new Map<Timeline, RescueEntry>();
  private readonly decided = new Map<Timeline, Decided>();
  /** Running computes that were connected to a seed when the rescue went on to write its own record. */
  private readonly overruled = new Map<Timeline, Postgres>();
  private readonly corrupted = new Set<Timeline>();
  private readonly abandonedLate = new Set<Timeline>();
  private readonly shards: ShardChecks;
  private readonly joins: JoinChecks;
  private readonly failures: Finding[] = [];
  private readonly lately: Lately;
  private faultAtMs = -Infinity;

  constructor(world: World, pageserver: Pageserver, knowledge: Knowledge) {
    this.world = world;
    this.pageserver = pageserver;
    this.knowledge = knowledge;
    this.shards = new ShardChecks(world, pageserver, knowledge);
    this.joins = new JoinChecks(world, pageserver, knowledge);
    this.lately = new Lately(world.time);
    world.kubernetes.observers.add(({ plural }) => {
      if (plural === 'safekeepertimelines')
        for (const timeline of world.neon.liveTimelines) this.failures.push(...this.follow(timeline));
    });
  }

  *check(): Generator<Finding> {
    const { world, pageserver, knowledge } = this;
    const { neon, resources } = world;
    yield* this.failures.splice(0);
    for (const timeline of neon.liveTimelines) {
      const { name } = timeline;
      for (const each of neon.safekeepers) {
        const { log, start = 0 } = each.replica(timeline) ?? {};
        this.lately.note(`${name} has no WAL on ${each.id}`, log === undefined || log.end <= start);
      }
      if (pageserver.corrupted.has(timeline) && !this.corrupted.has(timeline)) {
        this.corrupted.add(timeline);
        // No client was told of a record without data, whether a rescue or an idle compute wrote it. But replicas that vote without that
        // record have lost committed WAL all the same.
        const hasLostRecord = pageserver.joinOf(timeline) === (timeline.emptyRecord?.end ?? NaN);
        const hasForked = timeline.hasEverForked || hasLostRecord;
        const assuming = { 'No vote without history': !hasForked || isUnderWay(rescueOf(world, timeline)) };
        yield { kind: 'the pageserver takes another history', detail: name, assuming };
      }
      if (this.overruled.get(timeline)?.hasPanicked && this.overruled.delete(timeline))
        yield { kind: 'a rescue makes the compute panic', detail: `by the record that it writes to ${name}` };
      yield* this.shards.check(timeline);
      yield* this.joins.check(timeline);
      const isDead = pageserver.cannotServe(timeline);
      // Without an object only the cluster's message counts it.
      const isRetired = resources.objectOf(timeline)
        ? rescueOf(world, timeline)?.phase === 'Retired'
        : isDead && this.areAllDeadRetired();
      if (
        isRetired &&
        !isDead &&
        !timeline.isGivenUp &&
        pageserver.joinOf(timeline) === undefined &&
        !this.isCutOffByGap(timeline) &&
        !this.doShardsStayApart(timeline)
      )
        yield {
          kind: isLastResort(world, timeline) ? 'a rescue ends in its last resort' : 'a sound timeline is retired',
          detail: resources.describe(timeline),
        };
      const isTidiedAway = timeline.isGivenUp && resources.acceptedAtMs.has(timeline) && !resources.objectOf(timeline);
      timeline.isGivenUp = isRetired || isTidiedAway;
      const isClaimed = resources.saysSafe && !timeline.isGivenUp && !pageserver.isDown && !pageserver.takesNoWal;
      const isSeen = (each: Timeline) =>
        knowledge.of(each).exists || world.inService.some(({ disk }) => disk.has(each));
      // Only the pageserver shows an ancestor that no safekeeper has.
      const noticeS = pageserver.lineOf(timeline).every(isSeen) ? ROUND_S : SWEEP_S;
      if (
        knowledge.watched(
          `${name} is safe without its past`,
          isClaimed && isDead && !pageserver.awaitsAncestor(timeline),
        ) > noticeS
      )
        yield {
          kind: '"Safe" though a branch is built on WAL that was given up',
          detail: resources.describe(timeline),
          assuming: {
            'A timeline was seen': isSeen(timeline),
            'A rollback shows': !pageserver.lineOf(timeline).some((each) => each.hasLostCommits),
          },
        };
      if (knowledge.watched(`${name} is safe in memory`, isClaimed && dependsOnPageserver(world, timeline)) > ROUND_S)
        yield { kind: '"Safe" though a crash of the pageserver would lose WAL', detail: describeLeft(world, timeline) };
      const starvedS = knowledge.watched(`${name} is safe in vain`, isClaimed && !this.hasQuorum(timeline));
      if (starvedS > (timeline.hasLostCommits ? SWEEP_S : ROUND_S))
        yield {
          kind: '"Safe" while the pageserver cannot go on',
          detail: `${describeLeft(world, timeline)}; ${resources.describe(timeline)}`,
          assuming: {
            'A timeline was seen': knowledge.of(timeline).exists && !this.looksNew(timeline),
            'Members were seen': knowledge.knowsMembers(timeline),
            'A rollback shows': !timeline.hasLostCommits || timeline.acknowledged.end < pageserver.of(timeline).memory,
          },
        };
    }
  }

  /** Nothing differs from a timeline that no compute has written to yet, and the operator has never seen it otherwise. */
  private looksNew(timeline: Timeline): boolean {
    const { read, stored } = this.knowledge.of(timeline).commits;
    const replicas = this.world.neon.safekeepers.flatMap(({ disk }) => [
      disk.get(timeline),
      setAsideOf(disk, timeline),
    ]);
    const logs = [...read.values(), ...stored.values(), ...replicas.flatMap((each) => each?.log ?? [])];
    const isUnread = this.pageserver.shardsOf(timeline).every(({ memory }) => memory === 1);
    return isUnread && !timeline.remoteEnd && logs.every(({ end }) => end === 0);
  }

  /** A person has given it up, and the pageserver can really not go on from its replicas. */
  private isCutOffByGap(timeline: Timeline): boolean {
    const { world, pageserver } = this;
    // Elsewhere seeds can take the place of another history.
    const takesNoSeeds = world.setup.oldSafekeepers && world.protection === undefined;
    const hasGap = timeline.members
      .flatMap((id) => world.neon.safekeeper(id).replica(timeline) ?? [])
      .some(
        (each) =>
          (each.start ?? 0) > pageserver.of(timeline).memory ||
          (each.damage !== undefined && each.log.end > pageserver.of(timeline).memory) ||
          (takesNoSeeds && pageserver.contradicts(timeline, each)),
      );
    return rescueOf(world, timeline)?.refusal === 'WalBehindGap' && hasGap && !this.hasQuorum(timeline);
  }

  /** The shards have different histories, or the first has all WAL that is left and the second has more. */
  private doShardsStayApart(timeline: Timeline): boolean {
    const [entry, { memory, second }] = [rescueOf(this.world, timeline), this.pageserver.of(timeline)];
    if (second === undefined || entry?.refusal === undefined) return false;
    if (!this.pageserver.doShardsAgree(timeline, Math.min(memory, second.memory))) return true;
    return (
      entry.refusal === 'ShardsDiffer' && second.memory > memory && memory >= this.whatIsLeft(timeline, entry).left.end
    );
  }

  private areAllDeadRetired(): boolean {
    const dead = this.world.neon.liveTimelines.filter((each) => this.pageserver.cannotServe(each));
    return this.world.resources.describe().includes(` ${dead.length} retired`);
  }

  /** Its last rescue had begun to create replicas, and was then abandoned. */
  isCutShort(timeline: Timeline): boolean {
    return this.abandonedLate.has(timeline);
  }

  /** A fault may have taken some of what a rescue had to keep. */
  noteFault(): void {
    this.faultAtMs = this.world.time.nowMs;
    for (const [timeline, rescue] of this.decided) {
      const { left, compute, isComputeShown } = this.whatIsLeft(timeline, rescue.plan);
      if (rescue.compute?.hasPanicked) continue;
      rescue.left = prefixOf(rescue.left, Math.min(rescue.left.end, left.end));
      if (compute !== rescue.compute || rescue.stage === 'Done') rescue.compute = undefined;
      rescue.isComputeShown &&= isComputeShown;
    }
  }

  /** Call it when all has come to rest, and the pageserver has caught up after a crash. */
  *ofResults(): Generator<Finding> {
    const { world, pageserver } = this;
    if (pageserver.checkpointTimeout !== '9m')
      yield { kind: "the tenant's setting is not put back", detail: `${pageserver.checkpointTimeout}` };
    for (const [timeline, { left, compute, isComputeShown, stage, plan }] of this.decided) {
      if (stage !== 'Done' || timeline.isDeleted || timeline.isGivenUp || timeline.hasLostCommits) continue;
      const { log, memory } = pageserver.of(timeline);
      const kept = commonLength(prefixOf(log, memory), left);
      const detail = `${timeline.name} keeps ${kept} of ${left.end}: ${JSON.stringify(rescueOf(world, timeline) ?? plan)}`;
      const assuming = { 'A compute shows itself': isComputeShown };
      // A rescue may drop a last record without data, which no pageserver uploads.
      const isLastEmpty =
        left.end === timeline.emptyRecord?.end && commonLength(left, timeline.emptyRecord) === left.end;
      if (compute?.hasPanicked) yield { kind: 'a rescue makes the compute panic', detail, assuming };
      else if (kept >= left.end - Number(isLastEmpty)) continue;
      else if (isLeftOpenly(world, timeline, plan, left))
        yield { kind: 'a rescue leaves WAL that its plan has named', detail, assuming };
      else yield { kind: 'a rescue keeps less than was left', detail, assuming };
    }
  }

  *ofExclusion(timeline: Timeline, safekeeper: Safekeeper): Generator<Finding> {
    const { id } = safekeeper;
    const { log, start = 0 } = safekeeper.replica(timeline) ?? {};
    const hasWal = log !== undefined && log.end > start && log.history.at(-1)?.term !== 0;
    // Neon has no deletion on a condition, so a compute may write to an empty replica while the request is on its way.
    const isInFlight =
      timeline.compute !== undefined && this.lately.was(`${timeline.name} has no WAL on ${id}`, IN_FLIGHT_S);
    if (hasWal && !isInFlight && !rescueOf(this.world, timeline)?.deletes.includes(id))
      yield { kind: 'a replica is deleted without consent', detail: `${timeline.name} on ${id}` };
  }

  /** Whether a majority of the disks could elect a compute and feed the pageserver, also after its crash. */
  private hasQuorum(timeline: Timeline): boolean {
    const { memory, uploaded } = this.pageserver.of(timeline);
    const fitting = timeline.members
      .flatMap((id) => this.world.neon.safekeeper(id).replica(timeline) ?? [])
      .filter((each) => !this.pageserver.contradicts(timeline, each) && each.log.end >= memory)
      .filter(({ start = 0 }) => start <= (timeline.hasEverForked ? memory : uploaded));
    return isMajority(timeline.members, (id) => fitting.includes(this.world.neon.safekeeper(id).replica(timeline)!));
  }

  private *follow(timeline: Timeline): Generator<Finding> {
    const { world, decided } = this;
    const [before, entry] = [this.shown.get(timeline), rescueOf(world, timeline)];
    if (entry === undefined) return void this.shown.delete(timeline);
    this.shown.set(timeline, entry);
    if (before === undefined && entry.phase === 'Planned') yield* checkRefusal(world, timeline, entry);
    if (isUnderWay(entry) && before?.startedAt !== entry.startedAt) {
      const plan = before?.id === entry.id ? before : entry;
      const { metadata, status } = world.resources.objectOf(timeline)!;
      const given = [metadata.annotations?.[annotations.rescue], status?.lastHandledRescue];
      const isAutomatic = !given.some((each) => each?.startsWith(entry.id));
      if (isAutomatic && world.resources.spec.pageservers?.autoRescue !== true)
        yield { kind: 'a rescue begins without a decision', detail: JSON.stringify(entry) };
      world.trace?.(`    left: ${describeLeft(world, timeline)}`);
      yield* checkPlan(world, this.knowledge, timeline, entry, isAutomatic);
      this.abandonedLate.delete(timeline);
      decided.set(timeline, { plan, begunAt: entry.lsn, stage: 'Begun', ...this.whatIsLeft(timeline, entry) });
    }
    const { compute } = timeline;
    const isRunning = compute instanceof Postgres && compute.hasWalFrom(Infinity) && compute.connections.size > 0;
    if (isRunning && entry.phase === 'Appending' && before?.phase === 'Resuming') this.overruled.set(timeline, compute);
    const rescue = decided.get(timeline);
    if (rescue === undefined || rescue.stage === 'Done') return;
    if (entry.phase === 'Abandoned' && rescue.stage === 'Final') this.abandonedLate.add(timeline);
    // A replica from quarantine may have more than the seeds, so that the rescue begins again.
    if (!FINAL.has(entry.phase)) return void (rescue.stage = 'Begun');
    // Until it copies its survivor, a rescue changes no replica's term or WAL, and so cannot cause an election.
    if (
      rescue.stage === 'Begun' &&
      before?.phase === 'Uploading' &&
      entry.phase === 'Copying' &&
      rescue.compute?.hasPanicked
    )
      rescue.compute = undefined;
    if (rescue.stage === 'Begun') this.accept(timeline, entry);
    rescue.stage = entry.phase === 'Done' ? 'Done' : 'Final';
    if (entry.phase !== 'Done') return;
    const detail = `${describeReplicas(world, timeline)}: ${JSON.stringify(entry)}`;
    const isUndisturbed =
      this.faultAtMs < Math.min(Date.parse(entry.startedAt!) - world.time.wallMs, 0) + world.time.nowMs;
    const promised = parsePosition(isUndisturbed ? rescue.plan.lsn : rescue.begunAt);
    // A last record without data may be dropped.
    if (parsePosition(entry.lsn) < promised - Number(promised === timeline.emptyRecord?.end))
      yield { kind: 'a rescue keeps less than its plan', detail };
    if (!this.hasQuorum(timeline) && world.time.nowMs - this.faultAtMs > SCAN_S * 1_000)
      yield {
        kind: 'a rescue ends without a quorum',
        detail,
        assuming: { 'No vote without history': !timeline.hasLostCommits },
      };
  }

  private whatIsLeft(timeline: Timeline, plan: RescueEntry): Omit<Decided, 'plan' | 'begunAt' | 'stage'> {
    const { acknowledged, compute, hasLostCommits } = timeline;
    // Which of two histories goes on is the person's choice.
    const readsPartialSegments = this.world.neon.bucket !== undefined;
    const stored = hasLostCommits ? 0 : storedEnd(this.world, timeline, { ...plan, readsPartialSegments });
    // A compute whose history an earlier rescue has given up must not go on.
    if (hasLostCommits || !(compute instanceof Postgres) || compute.isGivenUp || !compute.hasWalFrom(stored))
      return { left: prefixOf(acknowledged, stored), compute: undefined, isComputeShown: true };
    return { left: acknowledged, compute, isComputeShown: compute.cutOffFrom.length + compute.delayedTo.length === 0 };
  }

  /** From now on only what the survivor or the seeds have counts as acknowledged. */
  private accept(timeline: Timeline, { survivor, lsn, foreignTerm }: RescueEntry): void {
    const { neon } = this.world;
    const replica = survivor === undefined ? undefined : neon.safekeeper(survivor).replica(timeline);
    const { log, memory } = this.pageserver.of(timeline);
    // What the pageserver has read was committed, even if the survivor has forgotten that.
    const ingested = replica ? Math.min(memory, commonLength(replica.log, log)) : 0;
    const kept = replica
      ? prefixOf(replica.log, Math.max(replica.commit, timeline.heldIn(replica.log), ingested))
      : prefixOf(log, Math.floor(parsePosition(lsn)));
    const leader = timeline.compute?.leader;
    // A plan may refuse only a compute that really has another history, even if that history diverges after what is kept.
    const lacks = (committed: Log) => commonLength(leader!.log, committed) < committed.end;
    if (leader?.term === Number(foreignTerm) && [kept, ...timeline.replaced].some(lacks))
      timeline.compute!.isGivenUp = true;
    // Its old acknowledgements would make the very commits count again that were given up.
    const acks = kept.end < timeline.acknowledged.end ? leader?.acks : undefined;
    for (const [id, end] of acks ?? []) acks!.set(id, Math.min(end, kept.end));
    neon.acceptLoss(timeline, kept);
    timeline.seededAt = replica ? 0 : kept.end;
    for (const promise of timeline.promises.values()) promise.term = 0;
  }
}

/** Whether the rescue had lasted for 15 minutes or was abandoned twice, or its plan has said that it skips the remote WAL that a shard lacks. */
function isLastResort(world: World, timeline: Timeline): boolean {
  const entry = rescueOf(world, timeline);
  const { memory } = world.pageserver!.of(timeline);
  const isAhead = (id: number) => (world.neon.safekeeper(id).replica(timeline)?.commit ?? 0) > memory;
  if (entry?.refusal === 'ShardsDiffer') return entry.skipsRemoteWal === true && !timeline.members.some(isAhead);
  const lastedMs = Date.parse(entry?.since ?? '') - Date.parse(entry?.startedAt ?? '');
  return entry?.refusal === undefined && (lastedMs >= 15 * 60_000 || (entry?.abandonedCount ?? 0) >= 2);
}
