import { isDeepStrictEqual } from 'node:util';
import { parseLsn } from '../../src/domain/lsn.ts';
import type { History } from './histories.ts';
import { PODS } from './kubernetes.ts';
import { say, sleep, until, within } from './machine.ts';
import { IDS } from './neon.ts';
import { A_MIB_OF_WAL, untilPlanned } from './one-node.ts';
import type { Site } from './site.ts';

// All volumes go back to snapshots. Compute and pageserver die too, so only the operator's record shows that commits are missing.

const ROLLBACK_S = 150;
const WATCHED_S = 10;
const LOST_ROWS = 100;

/** Each is newer than the one before. `rows` and `lsn` are the least that the last one has. */
async function takeSnapshots(site: Site) {
  const { main } = site;
  const taken = { paths: [] as string[], rows: [] as number[], lsn: 0n };
  for (const id of IDS) {
    await main.commits();
    taken.rows = [...main.rows];
    taken.lsn = parseLsn(await main.sql('select pg_current_wal_flush_lsn()'))!;
    await until('the WAL', async () => parseLsn((await main.replica(id)).flush_lsn)! >= taken.lsn);
    taken.paths.push(site.safekeeper(id).snapshot());
  }
  return taken;
}

async function rollBack(site: Site, operator: 'Runs' | 'Restarts'): Promise<void> {
  const { main, neon } = site;
  const kubernetes = site.kubernetes!;
  const { paths, rows, lsn } = await takeSnapshots(site);
  await sleep(ROLLBACK_S);
  await Promise.all([main.kill(), neon.killPageserver(), operator === 'Restarts' && kubernetes.killOperator()]);
  await Promise.all(IDS.map((id) => site.safekeeper(id).stop()));
  for (const [at, id] of IDS.entries()) await site.safekeeper(id).replaceDisk(paths[at]);
  site.measure('rows rolled back', main.rows.size - rows.length);
  main.keepOnly(rows);
  await Promise.all([neon.startPageserver(), operator === 'Restarts' && kubernetes.restartOperator()]);
  await until('the webhook', () => site.safekeeper(1).wouldBeInjected());
  await Promise.all(IDS.map((id) => site.safekeeper(id).start()));
  for (const id of IDS) site.check(!(await main.replica(id)), `the old disk of safekeeper ${id} can vote`);

  const plan = await untilPlanned(site, main);
  site.check(plan.walLostBytes > 0 && parseLsn(plan.committedLsn)! > lsn, `the plan is ${JSON.stringify(plan)}`);
  const saysSafe = async () => (await kubernetes.clusterStatus()).message.startsWith('Safe');
  site.check(!(await within(WATCHED_S, saysSafe)), 'the status says Safe before the rescue');
  await kubernetes.command('rescue', '--yes');

  const { rescue } = (await kubernetes.timelineObject(main.timeline)).status;
  say(JSON.stringify(rescue));
  // A safekeeper uploads its first partial segment at a random time, which may bring all known commits back.
  const lostBytes = Number(parseLsn(plan.committedLsn)! - parseLsn(rescue.lsn)!);
  site.check(rescue.walLostBytes >= lostBytes, `the result does not state the loss of ${lostBytes} bytes`);
  for (const id of IDS) site.check(await main.replica(id), `the rescue has ended without safekeeper ${id}`);
  await neon.killPageserver();
  await neon.startPageserver();
}

/** The second compute gets the term of the first, at the same position. Only the bytes of the two histories differ. */
async function repeatTerm(site: Site): Promise<void> {
  const { main, neon } = site;
  const kubernetes = site.kubernetes!;
  const termsOf = async () => (await main.replica(1)).acceptor_state.term_history;
  const stopAll = () => Promise.all(IDS.map((id) => site.safekeeper(id).stop()));
  const startAll = () => Promise.all(IDS.map((id) => site.safekeeper(id).start()));
  main.isWriting = false;
  await sleep(1);
  await main.suspend();
  const rows = [...main.rows];
  await stopAll();
  const paths = IDS.map((id) => site.safekeeper(id).snapshot());
  await startAll();
  await site.untilWhole();
  main.isWriting = true;
  await main.start();
  await main.commits(LOST_ROWS);
  main.isWriting = false;
  const [lastCommitMs, terms] = [Date.now(), await termsOf()];
  await sleep(ROLLBACK_S);
  const lostEndLsn = parseLsn((await main.replica(1)).flush_lsn)!;

  await Promise.all([main.kill(), kubernetes.killOperator()]);
  main.keepOnly(rows);
  // On a busy machine a compute may need one election more, and then its term gives it away.
  await until('the same term again', async () => {
    await Promise.all([main.kill(), neon.killPageserver(), stopAll()]);
    for (const [at, id] of IDS.entries()) await site.safekeeper(id).replaceDisk(paths[at]);
    main.keepOnly(rows);
    await Promise.all([neon.startPageserver(), startAll()]);
    await untilSnapshotsAreIngested(site);
    await main.start();
    return isDeepStrictEqual(await termsOf(), terms);
  });
  const { items } = await kubernetes.call(PODS);
  site.check(
    items.length === IDS.length && items.every(({ spec }) => spec.initContainers === undefined),
    'pods have restore',
  );
  main.isWriting = true;
  await until('more WAL than before', async () => parseLsn((await main.replica(1)).commit_lsn)! > lostEndLsn);
  await kubernetes.restartOperator();

  const plan = await untilPlanned(site, main);
  const saysSafe = async () => (await kubernetes.clusterStatus()).message.startsWith('Safe');
  // The cluster's status is written a moment after the timeline's, and is that of the last operator until then.
  await until('the alarm', async () => !(await saysSafe()));
  site.check(!(await within(WATCHED_S, saysSafe)), 'the status says Safe before the rescue');
  say(JSON.stringify(plan));
  site.check(plan.walReplacedBytes > 0 && plan.survivor !== undefined, `the plan is ${JSON.stringify(plan)}`);
  site.measure(
    's from the last lost commit to the time in the plan',
    (Date.parse(plan.times.lostUntil) - lastCommitMs) / 1_000,
  );
  site.check(Date.parse(plan.times.lostAfter) < lastCommitMs, `the lost commits begin at ${plan.times.lostAfter}`);
  await kubernetes.command('rescue', '--yes');
}

/**
 * Two volumes go back, and elect a second compute in the term of the first. The third volume and the pageserver have the first compute's
 * WAL. The second compute still runs during the rescue, and afterwards writes past the end of that WAL.
 */
async function repeatTermBesideSurvivor(site: Site): Promise<void> {
  const { main, neon } = site;
  const kubernetes = site.kubernetes!;
  const [survivor, ...others] = IDS.map((id) => site.safekeeper(id));
  const termOn = async (id: number) => (await main.replica(id)).acceptor_state.term;
  main.isWriting = false;
  await sleep(1);
  await main.suspend();
  await Promise.all(others.map((each) => each.stop()));
  const paths = others.map((each) => each.snapshot());
  await Promise.all(others.map((each) => each.start()));
  await site.untilWhole();
  await main.start();
  await main.sql(A_MIB_OF_WAL);
  main.isWriting = true;
  await main.commits(LOST_ROWS);
  main.isWriting = false;
  await sleep(1);
  await main.untilLevel();
  await main.untilIngested();
  const [term, endLsn] = [await termOn(1), parseLsn((await main.replica(1)).commit_lsn)!];

  await Promise.all([main.kill(), kubernetes.killOperator()]);
  // A restart would make the safekeeper forget its commit position.
  survivor.freeze();
  // Otherwise the second compute would be elected on it before the rescue, and so get another term.
  survivor.cutFromComputes();
  await until('the same term again', async () => {
    await Promise.all([main.kill(), neon.killPageserver()]);
    for (const [at, each] of others.entries()) await each.replaceDisk(paths[at]);
    await Promise.all([neon.startPageserver(), ...others.map((each) => each.start())]);
    await untilSnapshotsAreIngested(site, [2, 3]);
    await main.start();
    return (await termOn(2)) === term;
  });
  await main.sql('select txid_current()');
  await Promise.all([neon.killPageserver(), ...others.map((each) => each.stop())]);
  survivor.thaw();
  await neon.startPageserver();
  await until('the first history', async () => parseLsn((await neon.positions())[0].last_record_lsn)! >= endLsn);
  await Promise.all(others.map((each) => each.start()));
  await kubernetes.restartOperator();

  await untilPlanned(site, main);
  const planOf = async () => (await kubernetes.timelineObject(main.timeline)).status.rescue;
  site.check(await within(30, async () => (await planOf()).foreignTerm), 'the plan misses the second compute');
  // On copies of the survivor the second compute would be elected, and send them its WAL.
  site.check((await planOf()).source === 1, `the plan is ${JSON.stringify(await planOf())}`);
  await kubernetes.command('rescue', '--yes', '--delete-outdated');
  const isConfirmed = await main.sql(`${A_MIB_OF_WAL}; ${A_MIB_OF_WAL}`, WATCHED_S).then(Boolean, () => false);
  site.check(!isConfirmed, 'the second compute commits on the rescued replicas');
}

/** As after the suspension, or the compute would need a further election to let the pageserver catch up. */
async function untilSnapshotsAreIngested({ main, neon }: Site, ids: readonly number[] = IDS): Promise<void> {
  const commits = await Promise.all(ids.map(async (id) => parseLsn((await main.replica(id)).commit_lsn)!));
  const isLevel = (each) =>
    each.timeline_id !== main.timeline || commits.every((end) => parseLsn(each.last_record_lsn)! >= end);
  await until('ingestion', async () => (await neon.positions()).every(isLevel));
}

const COMMON = { isRescue: true, isQuick: true, needsOperator: true };

export const ROLLBACK_HISTORIES: Readonly<Record<string, History>> = {
  'rescue: all volumes go back 150 s while the operator runs': { ...COMMON, play: (site) => rollBack(site, 'Runs') },
  'rescue: all volumes go back, and a second compute gets the term of the first': { ...COMMON, play: repeatTerm },
  'rescue: two volumes go back, and a second compute runs in the term of the survivor': {
    ...COMMON,
    isQuick: false,
    play: repeatTermBesideSurvivor,
  },
  'rescue: all volumes go back 150 s while the operator restarts': {
    ...COMMON,
    play: (site) => rollBack(site, 'Restarts'),
  },
};
