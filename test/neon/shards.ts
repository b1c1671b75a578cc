import { Branch } from './branch.ts';
import type { History } from './histories.ts';
import { ask, say, sleep, until } from './machine.ts';
import { CONTROLLER_URL, IDS } from './neon.ts';
import { untilPlanned } from './one-node.ts';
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
      const { main, neon } = site;
      const kubernetes = site.kubernetes!;
      const rows = await loseAllBesideUnequalShards(site);
      await main.kill();
      const starting = main.start().catch(() => undefined);
      await sleep(5);
      await kubernetes.command('rescue', '--yes').catch((error: Error) => say(error.message));
      const statusOf = async () => (await kubernetes.timelineObject(main.timeline)).status;
      await until('the refusal', async () => (await statusOf()).rescue.refusal === 'ShardsDiffer');
      const seeds = (await Promise.all(IDS.map((id) => main.replica(id)))).filter(Boolean);
      site.check(seeds.length === 1, `${seeds.length} seeds could elect the new compute`);
      await main.kill();
      await starting;

      const request = JSON.parse(/-d '(.*?)'/.exec((await statusOf()).message)![1]!);
      await until('the branch', () => ask(`${CONTROLLER_URL}/v1/tenant/${neon.tenant}/timeline`, 'POST', request));
      await until('the retirement', async () => (await statusOf()).rescue.phase === 'Retired');
      const ids = ['--tenant-id', neon.tenant, '--timeline-id', request.new_timeline_id];
      await neon.local('mappings', 'map', '--branch-name', 'advised', ...ids);
      const advised = new Branch(neon, 'advised', request.new_timeline_id, main.rows);
      advised.keepOnly(rows);
      site.branches.splice(0, 1, advised);
    },
  },
};
