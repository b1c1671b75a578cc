import { Branch } from './branch.ts';
import type { History } from './histories.ts';
import { ask, say, sleep, until, within } from './machine.ts';
import { CONTROLLER_URL, IDS } from './neon.ts';
import { A_MIB_OF_WAL, untilPlanned } from './one-node.ts';
import type { Site } from './site.ts';

// Shards upload at different times, so a crash of the pageserver leaves them at different positions.

/** Returns the rows that both shards have. */
async function loseAllBesideUnequalShards(site: Site): Promise<number[]> {
  const { main, neon } = site;
  for (const safekeeper of IDS.map((id) => site.safekeeper(id))) {
    safekeeper.flags = ['--partial-backup-timeout=1000h'];
    await safekeeper.stop();
    await safekeeper.start();
  }
  // A timeline's first compute has all WAL, and would refill empty replicas by itself.
  await main.kill();
  await main.start();
  await main.commits();
  const rows = [...main.rows];
  await main.untilIngested();
  await neon.upload();
  await main.commits(100);
  await neon.uploadSecondShard();
  await site.untilWhole();
  await Promise.all(IDS.map((id) => site.safekeeper(id).replaceDisk()));
  await neon.killPageserver();
  await neon.startPageserver();
  await Promise.all(IDS.map((id) => site.safekeeper(id).start()));
  const plan = await untilPlanned(site, main);
  site.check(plan.lsn !== plan.pageserverLsn, 'the shards are at the same position');
  return rows;
}

async function statusOf({ kubernetes, main }: Site) {
  return (await kubernetes!.timelineObject(main.timeline))?.status;
}

/**
 * All volumes go back to a snapshot, and a new compute writes there. The first shard reads its WAL, while the second has uploaded later WAL
 * of the old history. Returns the rows from before the snapshot that both shards had uploaded, and a time just after those rows.
 */
async function divideShards(site: Site, operator: 'Remembers' | 'Forgets') {
  const { main, neon } = site;
  const kubernetes = site.kubernetes!;
  const all = IDS.map((id) => site.safekeeper(id));
  main.isWriting = false;
  await sleep(1);
  const [rows, time] = [[...main.rows], new Date().toISOString()];
  await main.untilIngested();
  await neon.upload();
  // A new operator reads the uploads at once, and a running one only every five minutes. The uploads enter the baseline when the operator
  // next reads the replicas. If its first read of them came before the pageserver's response, that is a minute later.
  await kubernetes.restartOperator();
  await sleep(75);
  main.isWriting = true;
  await main.commits(20);
  const snapshots = all.map((each) => each.snapshot());
  await main.commits(300);
  await neon.uploadSecondShard();
  await Promise.all([main.kill(), neon.killPageserver()]);
  for (const [at, each] of all.entries()) await each.replaceDisk(snapshots[at]);
  await Promise.all([neon.startPageserver(), ...all.map((each) => each.start())]);
  await until('the sign of outdated replicas', async () => (await statusOf(site)).hadOutdatedVoters);
  await kubernetes.killOperator();
  main.isWriting = false;
  await main.start();
  await main.sql('select txid_current()');
  await sleep(2);
  await main.kill();
  if (operator === 'Forgets') await kubernetes.installAnew();
  else {
    await Promise.all(all.map((each) => each.replaceDisk()));
    await Promise.all([kubernetes.restartOperator(), ...all.map((each) => each.start())]);
    await until('the second loss', async () => (await statusOf(site)).state === 'AllReplicasLost');
  }
  await untilPlanned(site, main);
  return { rows, time };
}

/** Asks for a rescue, which has to refuse, and returns the request that the status then advises. */
async function advisedRequest(site: Site) {
  await site.kubernetes!.command('rescue', '--yes', '--delete-outdated').catch((error: Error) => say(error.message));
  return await until('the advice', async () => {
    const { message, rescue } = await statusOf(site);
    const [, body] = /-d '(.*?)'/.exec(`${rescue?.command} ${message}`) ?? [];
    return body !== undefined && JSON.parse(body);
  });
}

/** Creates the branch, and lets the judge expect `rows` in it. */
async function goOnInBranch(site: Site, request: { new_timeline_id: string }, rows: number[]): Promise<void> {
  const { main, neon } = site;
  say(JSON.stringify(request));
  await until('the branch', () => ask(`${CONTROLLER_URL}/v1/tenant/${neon.tenant}/timeline`, 'POST', request));
  await until('the retirement', async () => (await statusOf(site)).rescue.phase === 'Retired');
  const ids = ['--tenant-id', neon.tenant, '--timeline-id', request.new_timeline_id];
  await neon.local('mappings', 'map', '--branch-name', 'advised', ...ids);
  const advised = new Branch(neon, 'advised', request.new_timeline_id, main.rows);
  advised.keepOnly(rows);
  site.branches.splice(0, 1, advised);
  await site.crashPageserverOnceSafe(advised);
}

const SHARDED = { isRescue: true, needsOperator: true, isHosted: true };

export const SHARD_HISTORIES: Readonly<Record<string, History>> = {
  'rescue: the shards differ, and the compute from before the loss still runs': {
    ...SHARDED,
    async play(site) {
      await loseAllBesideUnequalShards(site);
      await site.kubernetes!.command('rescue', '--yes');
      site.check(await site.main.commits(), 'the same compute does not go on');
    },
  },

  'rescue: the shards differ, and a new compute waits for a majority': {
    ...SHARDED,
    async play(site) {
      const { main } = site;
      const kubernetes = site.kubernetes!;
      const rows = await loseAllBesideUnequalShards(site);
      await main.kill();
      const starting = main.start().catch(() => undefined);
      await sleep(5);
      await kubernetes.command('rescue', '--yes').catch((error: Error) => say(error.message));
      await until('the refusal', async () => (await statusOf(site)).rescue.refusal === 'ShardsDiffer');
      const seeds = (await Promise.all(IDS.map((id) => main.replica(id)))).filter(Boolean);
      site.check(seeds.length === 1, `${seeds.length} seeds could elect the new compute`);
      await main.kill();
      await starting;
      await goOnInBranch(site, await advisedRequest(site), rows);
    },
  },

  'rescue: only one shard follows a compute on outdated replicas, and those are lost too': {
    ...SHARDED,
    mode: 'Operator',
    async play(site) {
      const { rows } = await divideShards(site, 'Remembers');
      await goOnInBranch(site, await advisedRequest(site), rows);
    },
  },

  'rescue: only one shard follows a compute on outdated replicas, and the operator is installed afterwards': {
    ...SHARDED,
    mode: 'Operator',
    async play(site) {
      const { rows, time } = await divideShards(site, 'Forgets');
      // The replicas now reach past the second shard, which is stuck within one of their records.
      await site.main.start();
      await site.main.sql(A_MIB_OF_WAL);
      site.check(!(await within(30, () => site.isSaidToBeWhole())), 'the status says Safe beside a stuck shard');
      await site.main.kill();
      const request = await advisedRequest(site);
      site.check(request.ancestor_start_lsn === 'LSN', `the advised LSN is ${request.ancestor_start_lsn}`);
      const { lsn } = await ask(`${CONTROLLER_URL}${site.main.path}/get_lsn_by_timestamp?timestamp=${time}`);
      await goOnInBranch(site, { ...request, ancestor_start_lsn: lsn }, rows);
    },
  },
};
