import { formatLsn, type Lsn, lsn, parseLsn } from '../../src/domain/lsn.ts';
import { byteOfDigest } from '../../src/safekeeper/http-api/wal-digest.ts';
import { isWithinRecord } from '../../src/safekeeper/wal/record-boundary.ts';
import type { History } from './histories.ts';
import { ask, sleep, until, within } from './machine.ts';
import { IDS, urlOf } from './neon.ts';
import { untilPlanned } from './one-node.ts';
import type { Site } from './site.ts';

// The pageserver takes no WAL, and the operator's record does not say why.

const SEGMENT_BYTES = 16 * 2 ** 20;
const WATCHED_S = 30;
const FILL = "select pg_logical_emit_message(true, 'fill', repeat('x', 1000000))";

async function positionOf({ neon }: Site): Promise<Lsn> {
  return parseLsn((await neon.positions())[0].last_record_lsn)!;
}

function probe({ main }: Site, position: Lsn) {
  const readByte = async (at: Lsn) => {
    const query = `from_lsn=${formatLsn(at)}&until_lsn=${formatLsn(lsn(at + 1n))}`;
    return byteOfDigest({ kind: 'Read', ...(await ask(`${urlOf(1)}${main.path}/digest?${query}`)) });
  };
  return isWithinRecord(readByte, position, SEGMENT_BYTES);
}

async function loseBroker(site: Site): Promise<void> {
  const { main, neon } = site;
  const kubernetes = site.kubernetes!;
  await main.kill();
  await main.start();
  await main.commits();
  await main.untilIngested();
  await neon.upload();
  await sleep(2);
  const filledLsn = parseLsn(await main.sql(FILL))!;
  await main.commits();
  await main.kill();
  await neon.local('storage-broker', 'stop');
  await neon.killPageserver();
  await neon.startPageserver();
  const position = await positionOf(site);
  site.check(position < filledLsn, 'the pageserver is not behind');
  site.check((await probe(site, position)) === false, "no record begins at the pageserver's position");
  site.check(await probe(site, lsn((filledLsn & -8_192n) - 4_096n)), 'a record begins within another');

  await kubernetes.restartOperator();
  const isAlarmed = async () => (await kubernetes.timelineObject(main.timeline)).status.redundancy !== '3/3';
  site.check(!(await within(WATCHED_S, isAlarmed)), 'sound replicas are suspected');
  await neon.local('storage-broker', 'start', '--start-timeout=120s');
}

/** Ends with the plan. Returns the rows that the snapshots have. */
async function rollBackUnseen(site: Site): Promise<number[]> {
  const { main } = site;
  const kubernetes = site.kubernetes!;
  await kubernetes.killOperator();
  const early = [...main.rows];
  await main.commits();
  const paths = IDS.map((id) => site.safekeeper(id).snapshot());
  await main.commits(50);
  const rows = [...main.rows];
  await main.untilIngested();
  await main.kill();
  await Promise.all(IDS.map((id) => site.safekeeper(id).stop()));
  for (const [at, id] of IDS.entries()) await site.safekeeper(id).replaceDisk(paths[at]);
  await Promise.all(IDS.map((id) => site.safekeeper(id).start()));
  // The pageserver knows the previous record only at its own position.
  const hasStarted = await main.start().then(
    () => true,
    () => false,
  );
  site.check(!hasStarted, 'a compute starts behind the pageserver');
  await main.kill();
  main.keepOnly(rows);
  await kubernetes.restartOperator();
  await untilPlanned(site, main);
  return early;
}

/** The replicas then fit the pageserver again. */
async function crashAfterRollback(site: Site): Promise<void> {
  const { main, neon } = site;
  const kubernetes = site.kubernetes!;
  main.keepOnly(await rollBackUnseen(site));
  await neon.killPageserver();
  await neon.startPageserver();
  await until('the known loss', async () => {
    const { state, rescue } = (await kubernetes.timelineObject(main.timeline)).status;
    site.check(state !== 'AllReplicasPresent', 'the loss is forgotten');
    return rescue?.walLostBytes > 0 && rescue.decision !== undefined;
  });
  const saysSafe = async () => (await kubernetes.clusterStatus()).message.startsWith('Safe');
  site.check(!(await within(2 * WATCHED_S, saysSafe)), 'the status says Safe before the rescue');
  await rescueAndCrash(site);
}

async function rescueAndCrash({ kubernetes, neon }: Site): Promise<void> {
  await kubernetes!.command('rescue', '--yes');
  await neon.killPageserver();
  await neon.startPageserver();
}

const COMMON = { isRescue: true, needsOperator: true };

export const STUCK_PAGESERVER_HISTORIES: Readonly<Record<string, History>> = {
  'a pageserver without a broker stays behind': { ...COMMON, play: loseBroker },
  'rescue: all volumes go back by seconds while no operator runs': {
    ...COMMON,
    play: (site) => rollBackUnseen(site).then(() => rescueAndCrash(site)),
  },
  'rescue: the pageserver that has shown a rollback crashes': { ...COMMON, play: crashAfterRollback },
};
