import { parseLsn } from '../../src/domain/lsn.ts';
import { Branch } from './branch.ts';
import type { History } from './histories.ts';
import { ask, say, sleep, until } from './machine.ts';
import { CONTROLLER_URL, IDS } from './neon.ts';
import { untilPlanned } from './one-node.ts';
import type { Site } from './site.ts';

// A pageserver reads on in any WAL in which a record begins at its position, even if that WAL has another history.

/** Of a logical message with a prefix of one letter, and at most 229 bytes of content. */
const MESSAGE_OVERHEAD_BYTES = 52;
const PAGE_BYTES = 8_192n;

/** Writes WAL that ends exactly at `goal`. */
async function padTo(branch: Branch, goal: bigint): Promise<void> {
  const left = async () => Number(goal - parseLsn(await branch.sql('select pg_current_wal_insert_lsn()'))!);
  for (let bytes = await left(); bytes > 0; bytes = await left()) {
    const size = bytes > 280 ? Math.min(bytes - 260, 7_000) : bytes - MESSAGE_OVERHEAD_BYTES;
    await branch.sql(`select pg_logical_emit_message(false, 'a', repeat('x', ${size}))`);
  }
}

/** Returns the branch, with the rows of the first history. */
async function joinHistories(site: Site, isWatched: boolean) {
  const branch = await site.branch('joined');
  const position = async () =>
    parseLsn((await site.neon.positions()).find((each) => each.timeline_id === branch.timeline).last_record_lsn)!;
  site.main.isWriting = false;
  await sleep(1);
  await site.main.suspend();
  // A timeline's first compute has all WAL, and would refill empty replicas by itself.
  for (const rowCount of [10, 150]) {
    await branch.kill();
    await branch.start();
    await branch.commits(rowCount);
  }
  // The last record of the padding must not contain a page's header. The first history ends with the commit of a row, exactly at the join.
  await until('a position within a page', async () => {
    branch.isWriting = true;
    await branch.commits(1);
    branch.isWriting = false;
    await sleep(1);
    await branch.untilIngested();
    return (await position()) % PAGE_BYTES > 512n;
  });
  await site.untilWhole();
  await Promise.all(IDS.map((id) => site.safekeeper(id).replaceDisk()));
  await Promise.all(IDS.map((id) => site.safekeeper(id).start()));
  await until('empty replicas', async () => (await Promise.all(IDS.map((id) => branch.replica(id)))).every(Boolean));
  await untilPlanned(site, branch);
  await branch.kill();

  const stoppedLsn = await position();
  if (!isWatched) await site.kubernetes!.killOperator();
  await branch.start();
  await padTo(branch, stoppedLsn);
  await branch.sql('select txid_current()');
  await until('the pageserver to read the second history', async () => (await position()) > stoppedLsn);
  for (let count = 0; count < 30; count++) await branch.sql('select txid_current()');
  await branch.kill();
  if (!isWatched) await site.kubernetes!.restartOperator();
  return branch;
}

/** The advised branch has to have every row of the first history, and to survive a crash of the pageserver once it is called safe. */
function history(isWatched: boolean): History {
  return {
    isRescue: true,
    needsOperator: true,
    mode: 'Operator',
    async play(site) {
      const { neon } = site;
      const kubernetes = site.kubernetes!;
      const branch = await joinHistories(site, isWatched);
      const statusOf = async () => (await kubernetes.timelineObject(branch.timeline)).status;
      const { rescue, message } = await until('the refusal', async () => {
        const status = await statusOf();
        return status.rescue?.refusal === 'HistoriesJoined' && status;
      });
      say(`${message} ${JSON.stringify(rescue)}`);
      await kubernetes.command('rescue', '--yes', '--delete-outdated').catch((error: Error) => say(error.message));

      const request = JSON.parse(/-d '(.*?)'/.exec(rescue.command)![1]!);
      await until('the branch', () => ask(`${CONTROLLER_URL}/v1/tenant/${neon.tenant}/timeline`, 'POST', request));
      await until('the retirement', async () => (await statusOf()).rescue.phase === 'Retired');
      const ids = ['--tenant-id', neon.tenant, '--timeline-id', request.new_timeline_id];
      await neon.local('mappings', 'map', '--branch-name', 'first', ...ids);
      const first = new Branch(neon, 'first', request.new_timeline_id, branch.rows);
      for (const row of branch.possibleRows) first.possibleRows.add(row);
      site.branches.splice(1, 1, first);
      await site.crashPageserverOnceSafe(first);
    },
  };
}

/** Terms and positions look as they do before a join. Only the pageserver's commits show that there is one history. */
async function returnWithUnseenTerm(site: Site): Promise<void> {
  const { main } = site;
  const kubernetes = site.kubernetes!;
  const others = [site.safekeeper(1), site.safekeeper(2)];
  await kubernetes.killOperator();
  await site.safekeeper(3).stop();
  await main.kill();
  await main.start();
  await main.commits(50);
  await main.untilIngested();
  await Promise.all([main.kill(), ...others.map((each) => each.stop())]);
  await site.safekeeper(3).start();
  await kubernetes.restartOperator();
  await until('the owed LSN', async () => (await kubernetes.timelineObject(main.timeline))?.status?.baseline?.owedLsn);
  await kubernetes.killOperator();
  await Promise.all(others.map((each) => each.start()));
  await main.start();
  await main.commits();
  await kubernetes.restartOperator();
  await site.untilWhole();
  const alarms = (await kubernetes.reasons()).filter((each) => /Hollow|QuorumLost|ReplicaLost/.test(each));
  site.check(alarms.length === 0, `alarms: ${alarms.join()}`);
}

export const JOINED_HISTORIES: Readonly<Record<string, History>> = {
  'two safekeepers return with the commits of a compute that the operator has never seen': {
    needsOperator: true,
    mode: 'Operator',
    play: returnWithUnseenTerm,
  },
  'rescue: the pageserver joins two histories': history(true),
  'rescue: the pageserver joins two histories while no operator runs': history(false),
};
