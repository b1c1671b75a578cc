import { appendFileSync, readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { parseLsn } from '../../src/domain/lsn.ts';
import type { Branch } from './branch.ts';
import type { History } from './histories.ts';
import { ask, ENVIRONMENT, say, sleep, until, within } from './machine.ts';
import { CONTROLLER_URL, IDS, PAGESERVER_URL } from './neon.ts';
import type { Site } from './site.ts';

// Everything shares one node, so the pageserver dies with the safekeepers' disks, before it has uploaded.

export const A_MIB_OF_WAL =
  "select count(pg_logical_emit_message(true, 'fill', repeat('x', 65536))) from generate_series(1, 16)";

/** What the pageserver would know of the timeline after a crash. */
function readIndex({ neon }: Site, { timeline }: Branch) {
  const root = join(ENVIRONMENT.NEON_REPO_DIR, 'local_fs_remote_storage/pageserver/tenants');
  const directory = join(root, neon.tenant, 'timelines', timeline);
  const newest = readdirSync(directory)
    .filter((name) => /^index_part\.json-\w+$/.test(name))
    .sort()
    .at(-1)!;
  const index = JSON.parse(readFileSync(join(directory, newest), 'utf8'));
  return index.metadata_bytes ?? index.metadata;
}

/** Lets the pageserver's flush timer run out once. Only at rest its upload names the previous record. Returns rows that it has. */
export async function upload(site: Site, branch: Branch, state: 'AtRest' | 'Busy'): Promise<number[]> {
  const configure = (checkpoint_timeout: string | null) =>
    until('the setting', () =>
      ask(`${CONTROLLER_URL}/v1/tenant/config`, 'PATCH', { tenant_id: site.neon.tenant, checkpoint_timeout }),
    );
  branch.isWriting = state === 'Busy';
  await sleep(1);
  const rows = [...branch.rows];
  await branch.untilIngested();
  const goal = parseLsn((await ask(`${PAGESERVER_URL}${branch.path}`)).last_record_lsn)!;
  await configure('1s');
  await until('the upload', () => {
    const { disk_consistent_lsn: end, prev_record_lsn: previous } = readIndex(site, branch);
    return parseLsn(end)! >= goal && (previous === null) === (state === 'Busy');
  });
  await configure(null);
  await sleep(2);
  branch.isWriting = true;
  return rows;
}

/** The node returns with empty safekeepers, a pageserver that has only its uploads, a new operator, and without computes. */
export async function reboot(site: Site): Promise<void> {
  const { kubernetes, neon } = site;
  await site.untilWhole();
  await Promise.all(IDS.map((id) => site.safekeeper(id).replaceDisk()));
  await Promise.all([neon.killPageserver(), ...site.branches.map((branch) => branch.kill())]);
  await Promise.all([neon.startPageserver(), kubernetes?.restartOperator()]);
  if (site.mode === 'Protected') await until('the webhook', () => site.safekeeper(1).wouldBeInjected());
  await Promise.all(IDS.map((id) => site.safekeeper(id).start()));
}

export async function untilPlanned({ kubernetes }: Site, { timeline }: Branch) {
  return await until('a plan', async () => {
    const { rescue } = (await kubernetes!.timelineObject(timeline))?.status ?? {};
    return rescue?.phase === 'Planned' && rescue.absent.length === 0 && rescue;
  });
}

async function loseBusyNode(site: Site): Promise<void> {
  const { main, kubernetes, neon } = site;
  const kept = await upload(site, main, 'Busy');
  await main.commits();
  await reboot(site);
  main.keepOnly(kept);
  const plan = await untilPlanned(site, main);
  site.check(
    plan.lacksPreviousRecord && plan.times.pageserverStarted > plan.times.lastKept,
    `the plan is ${JSON.stringify(plan)}`,
  );
  await kubernetes!.command('rescue', '--yes');
  await neon.killPageserver();
  await neon.startPageserver();
}

const HISTORIES: Readonly<Record<string, History>> = {
  'the node of a busy database reboots': { needsOperator: true, isQuick: true, play: loseBusyNode },
  'the node of a busy database reboots, with generations and without restore containers': {
    needsOperator: true,
    mode: 'Operator',
    hasGenerations: true,
    play: loseBusyNode,
  },

  'the node of a busy database reboots, and its compute on another node lacks the WAL that the pageserver needs': {
    needsOperator: true,
    async play(site) {
      const { main, neon } = site;
      const kubernetes = site.kubernetes!;
      const kept = await upload(site, main, 'Busy');
      await main.commits();
      // The new compute has no WAL from before its start, so it cannot send the WAL after the pageserver's upload.
      await main.kill();
      // The default of neon_local, 1 MB, would keep no table in the cache.
      appendFileSync(join(ENVIRONMENT.NEON_REPO_DIR, 'endpoints/main/postgresql.conf'), "shared_buffers='128MB'\n");
      await main.start();
      await main.warmUp();
      // This reads the whole table into the cache.
      await main.lostRows();
      await site.untilWhole();
      await Promise.all([...IDS.map((id) => site.safekeeper(id).replaceDisk()), neon.killPageserver()]);
      await Promise.all([neon.startPageserver(), ...IDS.map((id) => site.safekeeper(id).start())]);
      await untilPlanned(site, main);
      // The command fails, because the rescue refuses. The refusal has to hold for longer than any of the rescue's waits.
      await kubernetes.command('rescue', '--yes').catch((error: Error) => say(error.message));
      await sleep(30);
      // While a busy pageserver responds late, the status shows that wait instead of the refusal.
      const rescue = await until('a refusal, or a later phase', async () => {
        const { rescue } = (await kubernetes.timelineObject(main.timeline)).status;
        return rescue?.phase === 'Resuming' && rescue.problem === undefined ? undefined : (rescue ?? {});
      });
      site.check(/save its rows with pg_dump/.test(rescue.problem), `the rescue is ${JSON.stringify(rescue)}`);
      site.check((await main.lostRows()).length === 0, 'the compute does not have all rows');
      await main.kill();
      main.keepOnly(kept);
      await site.untilWhole();
    },
  },

  'the node reboots, and a branch is younger than the last upload of its parent': {
    needsOperator: true,
    async play(site) {
      const { main } = site;
      const kubernetes = site.kubernetes!;
      const kept = await upload(site, main, 'AtRest');
      await main.sql(A_MIB_OF_WAL);
      const young = await site.branch('young');
      await young.start();
      await young.commits();
      await reboot(site);
      main.keepOnly(kept);
      site.branches.pop();
      await untilPlanned(site, young);
      site.check(
        (await untilPlanned(site, main)).lostBranches?.includes(young.timeline),
        'the plan does not name the branch',
      );
      const isRefused = await kubernetes.command('rescue', '--yes').then(
        () => false,
        () => true,
      );
      await main.start();
      await main.sql(A_MIB_OF_WAL);
      await main.sql(A_MIB_OF_WAL);
      await main.untilIngested();
      await kubernetes.restartOperator();
      site.check(
        await within(60, async () => (await kubernetes.clusterStatus()).maintenance?.allowed),
        'maintenance stays closed',
      );
      const { state, message } = (await kubernetes.timelineObject(young.timeline)).status;
      say(message);
      site.check(isRefused && state === 'Retired', `the branch is ${state}`);
    },
  },
};

export const ONE_NODE_HISTORIES = Object.fromEntries(
  Object.entries(HISTORIES).map(([name, history]) => [`rescue: ${name}`, { ...history, isRescue: true }]),
);
