import { isDeepStrictEqual } from 'node:util';
import { parseLsn } from '../../src/domain/lsn.ts';
import type { History } from './histories.ts';
import { PODS } from './kubernetes.ts';
import { say, sleep, until, within } from './machine.ts';
import { IDS } from './neon.ts';
import { untilPlanned } from './one-node.ts';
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

/** As after the suspension, or the compute would need a further election to let the pageserver catch up. */
async function untilSnapshotsAreIngested({ main, neon }: Site): Promise<void> {
  const commits = await Promise.all(IDS.map(async (id) => parseLsn((await main.replica(id)).commit_lsn)!));
  const isLevel = (each) =>
    each.timeline_id !== main.timeline || commits.every((end) => parseLsn(each.last_record_lsn)! >= end);
  await until('ingestion', async () => (await neon.positions()).every(isLevel));
}

const COMMON = { isRescue: true, isQuick: true, needsOperator: true };

export const ROLLBACK_HISTORIES: Readonly<Record<string, History>> = {
  'rescue: all volumes go back 150 s while the operator runs': { ...COMMON, play: (site) => rollBack(site, 'Runs') },
  'rescue: all volumes go back, and a second compute gets the term of the first': { ...COMMON, play: repeatTerm },
  'rescue: all volumes go back 150 s while the operator restarts': {
    ...COMMON,
    play: (site) => rollBack(site, 'Restarts'),
  },
};
