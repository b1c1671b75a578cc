import type { RescueEntry } from '../../../src/api/rescue.ts';
import { storyOf } from '../../../src/status/model/rescue-story.ts';
import { authorAt, commonLength, type Log, prefixOf } from '../neon/log.ts';
import { Postgres } from '../neon/postgres.ts';
import { committedOf, setAsideOf } from '../neon/safekeeper.ts';
import type { Timeline } from '../neon/timeline.ts';
import { bytesAt, parsePosition } from '../neon/wire.ts';
import type { World } from '../world.ts';
import type { Finding } from './findings.ts';
import type { Knowledge } from './knowledge.ts';

/** Compares what a plan says of its loss with the truth, at the moment at which it is decided. */
export function* checkPlan(
  world: World,
  knowledge: Knowledge,
  timeline: Timeline,
  plan: RescueEntry,
  isAutomatic: boolean,
): Generator<Finding> {
  const { acknowledged, replaced, name, compute } = timeline;
  const stated = Math.max(parsePosition(plan.lsn), parsePosition(plan.remoteLsn ?? plan.lsn));
  const stored = Math.max(stated, storedEnd(world, timeline, plan));
  const kept = compute instanceof Postgres && compute.hasWalFrom(stored) ? acknowledged.end : stored;
  const words = storyOf(plan, world.time.wallMs)
    .filter(({ label }) => label === 'Lost' || label === 'Unknown')
    .map(({ label, texts }) => `${label}: ${texts.join('; ')}`)
    .join('. ');
  const detail = `${name} had ${acknowledged.end} commits, and keeps ${kept}. ${words}. ${JSON.stringify(plan)}`;
  const { commits } = knowledge.of(timeline);
  const known = [...commits.stored.values()];
  const losesEnd = kept < acknowledged.end;
  if (losesEnd || replaced.length > 0) {
    const wasLostBefore = isAutomatic && kept >= (knowledge.of(timeline).seeming?.end ?? Infinity);
    const assuming = {
      'A rollback shows': (losesEnd && !wasLostBefore) || known.some((log) => timeline.heldIn(log) < log.end),
    };
    const isAnnounced = !words.startsWith('Lost: no commit') || /Unknown: .*(commits|may have)/.test(words);
    const isShown =
      !world.pageserver!.hasMissedWal(timeline) || [...commits.read.values()].some(({ end }) => end > kept);
    if (isAutomatic)
      yield { kind: 'autoRescue gives up commits', detail, assuming: { ...assuming, 'A write shows': isShown } };
    else if (!isAnnounced) yield { kind: 'a plan hides a loss', detail, assuming };
  }
  if (known.some(({ end }) => bytesAt(end) - bytesAt(stated) > plan.walLostBytes))
    yield { kind: 'a plan understates a known loss', detail };
  if (parsePosition(plan.committedLsn) > Math.max(timeline.furthestCommit, stated))
    yield { kind: 'a plan counts commits that never were', detail };
  if (Date.parse(plan.times?.lostAfter ?? '') > firstReplacedMs(world, timeline, known))
    yield { kind: 'a plan dates a known loss too late', detail };
}

/** The time of the first commit in these logs in whose place the pageserver has another one. */
function firstReplacedMs({ pageserver }: World, timeline: Timeline, logs: readonly Log[]): number {
  const { authors, memory } = pageserver!.of(timeline);
  const timesMs = logs.map((log) => {
    const isReplaced = (author: object | undefined, at: number) =>
      author !== undefined && at > 1 && at <= Math.min(log.end, memory) && author !== (authorAt(log, at) ?? author);
    const first = authors.findIndex(isReplaced);
    return (first < 0 ? undefined : pageserver!.commitTimeMs(log, first)) ?? Infinity;
  });
  return Math.min(...timesMs);
}

/** A plan must not refuse a compute if the pageserver has that compute's last commit on each replica that is left. */
export function* checkRefusal({ neon, pageserver }: World, timeline: Timeline, plan: RescueEntry): Generator<Finding> {
  const { log, memory, second } = pageserver!.of(timeline);
  if (plan.foreignTerm === undefined || timeline.hasEverForked || second !== undefined) return;
  const left = neon.safekeepers.flatMap((each) => each.replica(timeline) ?? []).filter((each) => each.log.end > 0);
  const provesCompute = ({ log: own, start = 0, damage, isCorrupt }: (typeof left)[number]) =>
    !damage &&
    !isCorrupt &&
    own.history.at(-1)?.term === Number(plan.foreignTerm) &&
    own.end > Math.max(own.history.at(-1)!.start, start) + 1 &&
    commonLength(own, prefixOf(log, memory)) === own.end;
  if (left.length > 0 && left.every(provesCompute))
    yield { kind: 'a plan refuses a compute that a commit would clear', detail: JSON.stringify(plan) };
}

/**
 * Whether the plan has said where it leaves this WAL, and it is still there. A rescue does not look into the segment that a survivor's
 * file hides, nor at disks from before the timeline began again, nor at those that it has no baseline for.
 */
export function isLeftOpenly(world: World, timeline: Timeline, plan: RescueEntry, left: Log): boolean {
  const unknown = storyOf(plan, world.time.wallMs)
    .find(({ label }) => label === 'Unknown')!
    .texts.join();
  const hasIt = (log: Log | undefined) => log !== undefined && commonLength(log, left) >= left.end;
  const isInQuarantine = world.neon.safekeepers.some(({ disk }) => hasIt(setAsideOf(disk, timeline)?.log));
  const [, refusedTerm] = /except replicas that end in term (\d+)/.exec(unknown) ?? [];
  const isRefused = (log: Log | undefined) => hasIt(log) && `${log!.history.at(-1)?.term}` === refusedTerm;
  return (
    world.neon.safekeepers.some(({ disk }) => isRefused(setAsideOf(disk, timeline)?.log)) ||
    (/survivor's last segment|does not read that storage|the rescue cannot use/.test(unknown) &&
      hasIt(timeline.remoteFrom(parsePosition(plan.lsn)))) ||
    (unknown.includes('partial segments') && world.neon.bucket?.partialsOf(timeline).some(({ log }) => hasIt(log))) ||
    (unknown.includes('quarantine/') && timeline.hasEverForked && isInQuarantine) ||
    (/quarantine\/[^,]*leaves those replicas unused/.test(unknown) && isInQuarantine)
  );
}

/** For the trace: what each part has of the timeline, in records. */
export function describeLeft({ neon, pageserver }: World, timeline: Timeline): string {
  const { log, uploaded, memory, second } = pageserver!.of(timeline);
  const describe = (each: Log) => `${each.end} (${commonLength(each, timeline.acknowledged)} acknowledged)`;
  const replicas = neon.safekeepers.flatMap(({ id, disk }) =>
    Object.entries({ replica: disk.get(timeline), quarantine: setAsideOf(disk, timeline) }).flatMap(([place, each]) =>
      each ? `${place} ${id}: ${describe(each.log)}, commit ${each.commit}${each.damage ? ', damaged' : ''}` : [],
    ),
  );
  const { compute } = timeline;
  return [
    `${timeline.name} has acknowledged ${timeline.acknowledged.end}`,
    `pageserver: ${describe(prefixOf(log, memory))}, uploaded ${uploaded}`,
    `remote storage: ${describe(timeline.remoteFrom(memory))}`,
    ...(second ? [`second shard: ${second.memory}, uploaded ${second.uploaded}`] : []),
    ...(neon.bucket?.partialsOf(timeline) ?? []).map(
      (each) => `partial segment: ${describe(each.log)}, commit ${each.committed.end}`,
    ),
    ...replicas,
    ...(compute instanceof Postgres ? [`compute: ${compute.end}, term ${compute.leader?.term}`] : []),
  ].join('; ');
}

/** How far the pageserver's upload, remote storage and the members that the plan does not give up have the acknowledged WAL. */
export function storedEnd(
  { neon, pageserver }: World,
  timeline: Timeline,
  { absent, readsPartialSegments }: RescueEntry,
): number {
  const { log, uploaded, memory } = pageserver!.of(timeline);
  const remote = timeline.remoteFrom(memory);
  const replicas = timeline.members
    .filter((id) => !absent.includes(id))
    .map((id) => neon.safekeeper(id))
    .flatMap(({ disk, seals }) => (seals.has(timeline) ? setAsideOf(disk, timeline) : disk.get(timeline)) ?? [])
    .filter((each) => !each.damage && !each.isCorrupt && !each.isUnmet);
  const endOf = (each: Log) => (commonLength(each, timeline.acknowledged) < each.end ? 0 : Math.floor(each.end));
  let end = Math.max(endOf(prefixOf(log, uploaded)), endOf(prefixOf(remote, Math.floor(remote.end))));
  // No database can use WAL that begins after a gap.
  for (const each of replicas.toSorted((a, b) => (a.start ?? 0) - (b.start ?? 0)))
    if ((each.start ?? 0) <= Math.max(end, memory)) end = Math.max(end, endOf(committedOf(each)));
  for (const { start, committed } of readsPartialSegments ? neon.bucket!.partialsOf(timeline) : [])
    if (start <= Math.max(end, memory)) end = Math.max(end, endOf(committed));
  return end;
}
