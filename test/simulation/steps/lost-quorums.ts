import { annotations } from '../../../src/api/names.ts';
import { ROUND_S, STORE_S } from '../checks/record.ts';
import { isUnderWay, rescueOf } from '../checks/truth.ts';
import { prefixOf } from '../neon/log.ts';
import type { Timeline } from '../neon/timeline.ts';
import type { World } from '../world.ts';
import type { Actions, Target } from './action.ts';
import { killNeighbours, shuffle } from './machines.ts';
import { agreeTo, awaitPlans } from './rescues.ts';

const SEGMENT_RECORDS = 256;

/** Losses after which the obvious rescue is the wrong one. They need `pageserver` in the set-up. */
export const LOST_QUORUM_ACTIONS = {
  loseQuorum(world, { pick }) {
    for (const timeline of world.neon.liveTimelines) timeline.compute = undefined;
    return `the computes stop, and ${wipeMajority(world, pick)}`;
  },

  /** After its last commit and the pageserver's upload, Postgres logs a record that changes no data, such as a logical message. */
  async goIdle(world, { timeline }) {
    const { neon, pageserver } = world;
    const { compute } = timeline;
    if (pageserver?.isDown !== false || compute === undefined) return;
    compute.uncommittedMax = 0;
    await world.pass(10);
    timeline.compute = undefined;
    const log = prefixOf(timeline.acknowledged, timeline.acknowledged.end + 1);
    const replicas = timeline.members
      .filter(neon.isReachable)
      .flatMap((id) => neon.safekeeper(id).replica(timeline) ?? []);
    const level = replicas.filter((each) => each.log.history === log.history && each.log.end === log.end - 1);
    if (2 * level.length <= timeline.members.length) return `the compute of ${timeline.name} stops`;
    pageserver.upload();
    for (const replica of level) Object.assign(replica, { log, commit: log.end });
    Object.assign(timeline, { emptyRecord: log, furthestCommit: Math.max(timeline.furthestCommit, log.end) });
    return `${timeline.name} goes idle, and its last record has no data`;
  },

  /** The pageserver goes back to an upload that it has made while the computes wrote. */
  async uploadAndDie(world, { pick }) {
    if (world.pageserver?.isDown !== false) return;
    world.pageserver.upload();
    await world.pass(pick([0, 2, 10]));
    const victims = killNeighbours(world, pick, pick([true, true, false]));
    world.pageserver.crash();
    const losses = wipeMajority(world, pick);
    for (const { start } of victims) start();
    return `the pageserver uploads and crashes; ${losses}; back are ${victims.map(({ name }) => name).join(', ')}`;
  },

  /** A compute outlives the disks, but it has started after the pageserver's upload, and so lacks the WAL that follows the upload. */
  async outliveWithoutWal(world, { timeline, pick }) {
    const { neon, pageserver } = world;
    if (pageserver?.isDown !== false || timeline.compute === undefined) return;
    pageserver.upload();
    await world.pass(pick([2, 10]));
    neon.startCompute(timeline);
    await world.pass(pick([5, ROUND_S]));
    pageserver.crash();
    return `the pageserver uploads, a new compute of ${timeline.name} starts, and the pageserver crashes; ${wipeMajority(world, pick)}`;
  },

  /** That phase lasts for seconds, so the next step would hardly ever meet it by chance. */
  async untilAppending(world) {
    const phases = () =>
      world.neon.liveTimelines
        .map((each) => rescueOf(world, each))
        .filter(isUnderWay)
        .map((each) => each!.phase);
    for (let tenths = 0; tenths < 900 && phases().length > 0 && !phases().includes('Appending'); tenths++)
      await world.pass(0.1);
    return phases().includes('Appending') ? 'a rescue is about to write its record' : undefined;
  },

  /** A person has declared the only intact disk gone, and its node comes back after all. */
  async returnDuringRescue(world, { safekeeper, pick }) {
    const { neon, inService } = world;
    const computes = neon.liveTimelines.flatMap(({ compute }) => compute ?? []);
    for (const compute of computes) compute.delayedTo = pick([[], [safekeeper.id]]);
    for (const timeline of neon.liveTimelines) write(timeline, pick([0, 0, 300]));
    await world.pass(pick([2, ROUND_S]));
    const victims = killNeighbours(world, pick, pick([true, false]));
    for (const compute of computes) compute.delayedTo = [];
    for (const each of inService) world.deletePod(each);
    for (const { start } of victims) start();
    for (const each of inService) if (each !== safekeeper) world.wipe(each);
    neon.emit('fault');
    await world.pass(ROUND_S);
    const seconds = pick([1, 3, 6, 10, 15, 20, 25, 30, 40, 50, 60, 80]);
    // Without any holder `restore` waits until a person orders the start.
    const isOrdered = pick([true, false]);
    for (const each of inService) if (isOrdered && world.protection && each.initContainer) world.orderStart(each);
    const decision = agreeTo(world, await awaitPlans(world)) ?? 'nobody decides';
    await world.pass(seconds);
    world.restart(safekeeper);
    return `all disks but that of ${safekeeper.id} are lost; ${decision}; ${safekeeper.id} returns ${seconds} s later`;
  },

  async deleteLostObject(world, { pick }) {
    const timeline = pick(await awaitPlans(world));
    if (timeline === undefined || world.resources.objectOf(timeline) === undefined) return;
    world.resources.deleteObject(timeline);
    return `the object of ${timeline.name} is deleted`;
  },

  /** As GitOps does. */
  applyAgain({ resources }) {
    const timeline = [...resources.acceptedAtMs.keys()].find((each) => !each.isDeleted && !resources.objectOf(each));
    if (timeline === undefined) return;
    resources.editObject(timeline, {});
    return `the object of ${timeline.name} is applied again`;
  },

  /** A decision waits for its review, or is pasted into the wrong object. */
  async decideLate(world, { pick }) {
    const { pageserver, resources } = world;
    const plans = (await awaitPlans(world)).filter((each) => rescueOf(world, each)!.absent.length === 0);
    const read = pick(plans);
    if (pageserver === undefined || read === undefined) return;
    const { decision, survivor } = rescueOf(world, read)!;
    const meanwhile = pick(['the pageserver has crashed', 'the best disk is lost', 'both', 'both', 'nothing']);
    if (['the pageserver has crashed', 'both'].includes(meanwhile)) pageserver.crash();
    if (['the best disk is lost', 'both'].includes(meanwhile) && survivor) world.wipe(world.neon.safekeeper(survivor));
    world.neon.emit('fault');
    await world.pass(pick([0, 20, 90, 90]));
    const written = pick([read, pick(plans)]);
    if (resources.objectOf(written) === undefined) return `nobody decides; meanwhile: ${meanwhile}`;
    resources.annotate(written, annotations.rescue, decision!);
    return `the decision for ${read.name} is written to ${written.name}; meanwhile: ${meanwhile}`;
  },

  /** A compute that was scaled to zero writes between two reads of the operator, and then its machine dies. */
  async wakeAndDie(world, { timeline, pick }) {
    const { neon, pageserver } = world;
    if (pageserver?.isDown !== false) return;
    for (const each of neon.liveTimelines) each.compute = undefined;
    await world.pass(5);
    pageserver.upload();
    await world.pass(ROUND_S + pick([0, 20, 40]));
    const awakeS = pick([0, 2, 3, 3, 5, 8]);
    if (awakeS > 0) neon.startCompute(timeline);
    await world.pass(awakeS);
    neon.killComputeSilently(timeline);
    const crashes = pick([true, true, true, false]);
    if (crashes) pageserver.crash();
    const losses = wipeMajority(world, pick);
    return `idle ${timeline.name} is written to for ${awakeS} s; ${crashes ? 'the pageserver crashes, and ' : ''}${losses}`;
  },

  /** Volumes and pageserver go back together. Remote storage keeps the segments that were written since. */
  async goBackBehindUploads(world, { timeline, pick }) {
    const { neon, pageserver, inService } = world;
    if (pageserver?.isDown !== false) return;
    if (timeline.compute === undefined) neon.startCompute(timeline);
    await world.pass(5);
    pageserver.upload();
    await world.pass(2);
    world.backUp();
    const segmentCount = pick([1, 4, 8, 8]);
    write(timeline, segmentCount * SEGMENT_RECORDS);
    await world.pass(pick([5, ROUND_S, ROUND_S, ROUND_S]));
    for (const each of neon.liveTimelines) each.compute = undefined;
    pageserver.crash();
    for (const each of inService) world.deletePod(each);
    for (const each of inService) world.rollBack(each);
    neon.emit('fault');
    neon.startCompute(timeline);
    await world.pass(pick([5, 20]));
    if (pick([true, true, false])) timeline.compute = undefined;
    return `all goes back by ${segmentCount} segments of ${timeline.name}, and a new compute ${timeline.compute ? 'writes' : 'has written'}`;
  },

  /** While no operator runs, all volumes go back to before an election. The next compute gets that very term at that very position. */
  async repeatTerm(world, { timeline, pick }) {
    const { neon, pageserver, operator, inService } = world;
    timeline.compute = undefined;
    await world.pass(5);
    pageserver?.upload();
    world.backUp();
    neon.startCompute(timeline);
    await world.pass(pick([5, 20]));
    timeline.compute = undefined;
    await world.pass(ROUND_S + STORE_S + 10);
    operator.kill();
    for (const each of neon.liveTimelines) each.compute = undefined;
    const crashes = pick([true, true, false]);
    if (crashes) pageserver?.crash();
    for (const each of inService) world.deletePod(each);
    for (const each of inService) world.rollBack(each);
    neon.emit('fault');
    neon.startCompute(timeline);
    await world.pass(pick([10, 40, 40]));
    if (pick([true, false])) timeline.compute = undefined;
    operator.start();
    return `all volumes go back, ${crashes ? 'the pageserver crashes, ' : ''}and a second compute gets the last term of ${timeline.name}`;
  },

  /** The replicas go back, and a record of the next compute begins exactly at the pageserver's position. */
  async joinHistories(world, { timeline, pick }) {
    const { neon, pageserver, operator, inService } = world;
    if (pageserver?.isDown !== false) return;
    timeline.compute = undefined;
    await world.pass(pick([5, ROUND_S]));
    world.backUp();
    neon.startCompute(timeline);
    await world.pass(pick([3, 10, 20]));
    timeline.compute = undefined;
    await world.pass(pick([2, ROUND_S + STORE_S + 10, ROUND_S + STORE_S + 10]));
    if (pick([true, false])) pageserver.upload();
    const isWatched = pick([true, true, false]);
    if (!isWatched) operator.kill();
    for (const each of neon.liveTimelines) each.compute = undefined;
    for (const each of inService) world.deletePod(each);
    for (const each of inService) world.rollBack(each);
    neon.emit('fault');
    await world.pass(pick([0, ROUND_S]));
    await writeJoiningHistory(world, timeline, pick);
    if (!isWatched) operator.start();
    return `all volumes go back, and a record of the next compute of ${timeline.name} begins at the pageserver's position`;
  },

  /** Only the pageserver's position shows that the last replica lags. A compute starts on it, and the pageserver reads on. */
  async joinAfterLag(world, { safekeeper, timeline, pick }) {
    const { neon, pageserver, operator, inService } = world;
    const { compute, members } = timeline;
    const others = inService.filter((each) => each !== safekeeper && members.includes(each.id));
    if (pageserver?.isDown !== false || compute === undefined || others.length !== 2) return;
    compute.delayedTo = [safekeeper.id];
    await world.pass(pick([2, 10]));
    for (const each of neon.liveTimelines) each.compute = undefined;
    for (const each of others) world.deletePod(each);
    const areAway = pick([true, false]);
    if (!areAway) for (const each of others) world.wipe(each);
    neon.emit('fault');
    await world.pass(2 * ROUND_S + STORE_S + 10);
    const isWatched = pick([true, false, false]);
    if (!isWatched) operator.kill();
    if (areAway) for (const each of others) world.wipe(each);
    neon.emit('fault');
    await writeJoiningHistory(world, timeline, pick);
    if (!isWatched) operator.start();
    return `safekeeper ${safekeeper.id} lags, the others are lost, and a record of the next compute of ${timeline.name} begins at the pageserver's position`;
  },
} satisfies Actions;

/** A new compute writes WAL in which a record begins exactly at the pageserver's position. */
async function writeJoiningHistory(world: World, timeline: Timeline, pick: Target['pick']): Promise<void> {
  const pageserver = world.pageserver!;
  pageserver.commonBoundaries.set(timeline, pageserver.of(timeline).memory);
  world.neon.startCompute(timeline);
  await world.pass(pick([25, 40]));
  if (pick([true, false])) timeline.compute = undefined;
  if (pick([true, true, false])) pageserver.upload();
}

function write(timeline: Timeline, recordCount: number): void {
  for (let count = 0; count < recordCount; count++) timeline.compute?.advance();
}

function wipeMajority(world: World, pick: Target['pick']): string {
  const all = shuffle(world.inService, pick);
  const struck = all.slice(0, pick([(all.length >> 1) + 1, all.length, all.length, all.length]));
  for (const each of struck) world.deletePod(each);
  for (const each of struck) world.wipe(each);
  return `safekeepers ${struck.map(({ id }) => id).join()} start with empty disks`;
}
