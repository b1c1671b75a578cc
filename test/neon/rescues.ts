import { readdirSync } from 'node:fs';
import { writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { SPARE_SUFFIX, TAIL_SUFFIX } from '../../src/restore/quarantine.ts';
import { parseLsn } from '../../src/domain/lsn.ts';
import { borrowedBy } from '../../src/domain/rescue/seed.ts';
import { stringifyLosslessJson } from '../../src/http/json.ts';
import { membershipToJson } from '../../src/safekeeper/control-file/control-file-json.ts';
import { PROGRAM } from '../support/cli/run-built.ts';
import type { Branch } from './branch.ts';
import type { History } from './histories.ts';
import { ask, run, say, seconds, sleep, until, within } from './machine.ts';
import { CONTROLLER_URL, IDS, PAGESERVER_URL, urlOf } from './neon.ts';
import type { Site } from './site.ts';

// The worst hour. The pageserver flushes by its default timers, and crashes right after each rescue.

const FILL = "select count(pg_logical_emit_message(true, 'fill', repeat('x', 65536))) from generate_series(1, 260)";
const SEGMENT = 16n << 20n;
/** What Neon heals by itself, it heals in seconds. */
const PLAIN_HEALING_S = 10;

async function used(site: Site, name: string): Promise<Branch> {
  const branch = await site.branch(name);
  await branch.start();
  await branch.commits();
  return branch;
}

async function restart(branch: Branch): Promise<void> {
  await branch.kill();
  await branch.start();
  await branch.commits();
}

async function rest(branch: Branch): Promise<void> {
  branch.isWriting = false;
  await sleep(1);
  await branch.suspend();
}

/** Its last rows are in whole remote segments, and nowhere else once the pageserver has crashed. */
async function uploadedOnly(branch: Branch): Promise<void> {
  await branch.sql(FILL);
  await branch.commits();
  branch.isWriting = false;
  await sleep(1);
  await branch.sql(FILL);
  // Any one safekeeper may lag by a whole segment.
  const end = parseLsn((await branch.sql('select pg_current_wal_flush_lsn()')).trim())!;
  await until('the uploads', async () => parseLsn((await branch.replica(1)).backup_lsn)! >= (end / SEGMENT) * SEGMENT);
  await branch.kill();
}

async function strike(site: Site, ids: number[], meanwhile?: () => Promise<unknown>, snapshots: string[] = []) {
  await site.untilWhole();
  await Promise.all(IDS.map((id) => site.safekeeper(id).stop()));
  await meanwhile?.();
  for (const [at, id] of ids.entries()) await site.safekeeper(id).replaceDisk(snapshots[at]);
  await Promise.all(IDS.map((id) => site.safekeeper(id).start()));
}

async function untilLost(site: Site, count = site.branches.length, absentCount = 0): Promise<void> {
  const { kubernetes } = site;
  if (kubernetes === undefined) return;
  const isPlanned = ({ status }) => status?.rescue?.phase === 'Planned' && status.rescue.absent.length === absentCount;
  await until('the plans', async () => (await kubernetes.timelines()).filter(isPlanned).length >= count);
  say((await kubernetes.clusterStatus()).message);
}

async function rescue(site: Site, ...flags: string[]): Promise<void> {
  if (site.kubernetes === undefined) return await sleep(PLAIN_HEALING_S);
  const startedS = seconds();
  const decide = () => site.kubernetes!.command('rescue', '--yes', ...flags);
  // A plan can change between the decision and the rescue's start. The command then says what a person does, and that is counted.
  await decide().catch((error: Error) => {
    if (!error.message.includes('Run rescue again for the new plan')) throw error;
    site.measure('further decisions', 1);
    return decide();
  });
  site.measure('seconds for the rescue', seconds() - startedS);
  await afterRescue(site);
}

async function afterRescue(site: Site): Promise<void> {
  const { neon } = site;
  const { tenant_specific_overrides: settings } = await ask(`${CONTROLLER_URL}/v1/tenant/${neon.tenant}/config`);
  site.check(!settings.checkpoint_timeout, `checkpoint_timeout stays ${settings.checkpoint_timeout}`);
  await crashPageserver(site);
}

async function crashPageserver({ neon }: Site): Promise<void> {
  await neon.killPageserver();
  await neon.startPageserver();
}

/** A compute that runs is ahead of a pageserver that has crashed, and so is remote storage. */
async function loseAll(site: Site): Promise<void> {
  const [idle, remote] = [await used(site, 'idle'), await used(site, 'remote')];
  await rest(idle);
  // A timeline's first compute has all WAL, and would refill empty replicas by itself.
  await restart(site.main);
  await site.neon.upload();
  await uploadedOnly(remote);
  await site.main.commits();
  await strike(site, IDS, () => crashPageserver(site));
  await untilLost(site);
}

async function rescueAll(site: Site): Promise<void> {
  await loseAll(site);
  await rescue(site);
  await expectSameCompute(site);
}

async function expectSameCompute(site: Site): Promise<void> {
  if (site.kubernetes) site.check(await site.main.commits(), 'the same compute does not go on');
}

/** Without the operator's baseline, only the running compute's term history shows `restore` that its peers lack WAL. */
async function restoreByHand(site: Site): Promise<void> {
  const safekeeper = site.safekeeper(1);
  await sleep(5);
  await safekeeper.replaceDisk();
  const flags = [`--data-dir=${safekeeper.disk}`, '--id=1', `--peer=${urlOf(2)},${urlOf(3)}`];
  const refusal = await run('restore', [process.execPath, PROGRAM, 'restore', ...flags]).then(() => '', String);
  site.check(refusal.includes('QuorumLost'), `restore does not refuse: ${refusal}`);
  await safekeeper.replaceDisk();
  await safekeeper.start();
  await untilLost(site);
}

async function rollBack(site: Site): Promise<void> {
  const idle = await used(site, 'idle');
  const snapshots = IDS.map((id) => site.safekeeper(id).snapshot());
  // A compute that starts right where the snapshots end would refill them by itself.
  for (const branch of [site.main, idle]) await branch.commits().then(() => restart(branch));
  await rest(idle);
  await site.main.untilIngested();
  await strike(site, IDS, undefined, snapshots);
  await untilLost(site);
}

/** All disks are lost, and a new compute writes a second history from the start of a branch. */
async function startWithoutRows(site: Site, meanwhile?: () => Promise<void>): Promise<Branch> {
  const branch = await used(site, 'branch');
  await rest(site.main);
  await restart(branch);
  branch.isWriting = false;
  await sleep(1);
  await branch.untilIngested();
  await strike(site, IDS);
  await until('empty replicas', async () => (await Promise.all(IDS.map((id) => branch.replica(id)))).every(Boolean));
  await untilLost(site);
  await branch.kill();
  await meanwhile?.();
  await branch.start();
  site.check((await branch.lostRows()).length > 0, 'the new compute has all rows');
  await branch.sql('create table unread as select generate_series(1, 100000)');
  const knowsOfIt = async () => (await site.kubernetes!.timelineObject(branch.timeline)).status.rescue?.foreignTerm;
  if (site.kubernetes) await until('a plan with the other history', knowsOfIt);
  return branch;
}

const isRefused = async ({ kubernetes }: Site, ...args: string[]) =>
  kubernetes === undefined || (await kubernetes.command(...args).catch(() => true));
/** Counts whole replicas. `restore` may also have copied the end of a replica's WAL there. */
function quarantined(site: Site, id: number): number {
  const isTail = (name: string) => name.endsWith(TAIL_SUFFIX) || name.endsWith(SPARE_SUFFIX);
  return readdirSync(join(site.safekeeper(id).disk, 'quarantine')).filter((name) => !isTail(name)).length;
}

const RESCUES: Readonly<Record<string, History>> = {
  'all disks are lost: a compute and remote storage have more than the pageserver': { isQuick: true, play: rescueAll },
  'all disks are lost, without restore containers': { mode: 'Operator', play: rescueAll },
  'all disks are lost, with generations': { hasGenerations: true, play: rescueAll },
  'all disks are lost, with two shards, tokens and TLS': { mode: 'Operator', isHosted: true, play: rescueAll },
  'all disks are lost, with generations and without restore containers': {
    mode: 'Operator',
    hasGenerations: true,
    play: rescueAll,
  },

  ...Object.fromEntries(
    (['Protected', 'Operator'] as const).map((mode): [string, History] => [
      `the operator is killed at each step of a rescue (${mode})`,
      {
        mode,
        needsOperator: true,
        async play(site) {
          const kubernetes = site.kubernetes!;
          await loseAll(site);
          const run = { isOver: false };
          const rescuing = rescue(site).finally(() => (run.isOver = true));
          for (let before = ''; !run.isOver; await sleep(0.2)) {
            const now = JSON.stringify((await kubernetes.timelines()).map(({ status }) => status.rescue));
            if (before !== '' && now !== before) await kubernetes.restartOperator();
            before = now;
          }
          await rescuing;
          await expectSameCompute(site);
        },
      },
    ]),
  ),

  'the operator dies while a seed has its borrowed generation': {
    mode: 'Operator',
    needsOperator: true,
    async play(site) {
      const { main, neon } = site;
      const kubernetes = site.kubernetes!;
      await restart(main);
      await neon.upload();
      await main.commits();
      await strike(site, IDS, () => crashPageserver(site));
      await untilLost(site);
      await until('a replica that the compute creates', () => main.replica(3));
      const die = async () => {
        while (await main.replica(3)) await sleep(0.01);
        await kubernetes.killOperator();
        // Its last request. No kill is quick enough to hit the moment after it.
        const seed = {
          tenant_id: neon.tenant,
          timeline_id: main.timeline,
          mconf: JSON.parse(stringifyLosslessJson(membershipToJson(borrowedBy(3n)))),
          pg_version: 170_000,
          start_lsn: (await kubernetes.timelineObject(main.timeline)).status.rescue.lsn,
        };
        await ask(`${urlOf(3)}/v1/tenant/timeline`, 'POST', seed);
        site.check((await main.replica(3)).mconf.generation === 1, 'no generation is borrowed');
        await sleep(10);
        await kubernetes.restartOperator();
      };
      await Promise.all([rescue(site), die()]);
      await expectSameCompute(site);
    },
  },

  'all disks are lost, without remote storage': {
    async play(site) {
      for (const id of IDS) site.safekeeper(id).hasRemoteStorage = false;
      await rest(await used(site, 'idle'));
      await restart(site.main);
      await strike(site, IDS);
      await untilLost(site);
      await rescue(site);
      await expectSameCompute(site);
    },
  },

  'all disks are lost, and a new compute starts on a branch without its rows': {
    mode: 'Operator',
    async play(site) {
      await startWithoutRows(site);
      await rescue(site, '--delete-outdated');
    },
  },

  'all volumes go back to a snapshot': {
    async play(site) {
      await rollBack(site);
      await rescue(site);
      await expectSameCompute(site);
      for (const id of site.kubernetes ? IDS : [])
        site.check(quarantined(site, id) === 2, `safekeeper ${id} has not kept its old replicas`);
    },
  },

  'all volumes go back to a snapshot, without restore containers': {
    mode: 'Operator',
    async play(site) {
      await rollBack(site);
      // Forgetting the loss does not make the timelines safe.
      await site.kubernetes?.deleteTimelines();
      await sleep(15);
      await untilLost(site);
      site.check(await isRefused(site, 'rescue', '--yes'), 'replicas are deleted without consent');
      await rescue(site, '--delete-outdated');
      await expectSameCompute(site);
    },
  },

  'two disks are lost: one survivor is complete, and one behind the pageserver': {
    async play(site) {
      const behind = await used(site, 'behind');
      await rest(site.main);
      site.safekeeper(1).cutFromComputes();
      await behind.commits();
      await rest(behind);
      site.safekeeper(1).cutFromComputes(false);
      await strike(site, [2, 3]);
      await untilLost(site);
      const object = await site.kubernetes?.timelineObject(behind.timeline);
      site.check(await isRefused(site, 'force-donor', object?.metadata.name, '--yes'), 'a donor is forced');
      await rescue(site);
    },
  },

  'two disks are lost, and the survivor has forgotten that a branch point is committed': {
    needsOperator: true,
    async play(site) {
      const { main } = site;
      await main.commits();
      const young = await used(site, 'young');
      const point = parseLsn((await ask(`${PAGESERVER_URL}${young.path}`)).ancestor_lsn)!;
      await rest(young);
      main.isWriting = false;
      await sleep(1);
      await main.untilLevel();
      await strike(site, [2, 3], () => main.kill());
      await untilLost(site);
      site.check(parseLsn((await main.replica(1)).commit_lsn)! < point, 'the survivor knows its commit position');
      await rescue(site);
      const hasPoint = async () =>
        parseLsn((await ask(`${PAGESERVER_URL}${main.path}`))?.last_record_lsn ?? '0/0')! >= point;
      site.check(await within(60, hasPoint), 'the pageserver cannot read the parent up to the branch point');
    },
  },

  'a new compute starts on a branch without its rows, and all disks are lost again': {
    mode: 'Operator',
    needsOperator: true,
    async play(site) {
      const branch = await startWithoutRows(site);
      const planOf = async () => (await site.kubernetes!.timelineObject(branch.timeline)).status.rescue;
      await Promise.all(IDS.map((id) => site.safekeeper(id).replaceDisk()));
      // The compute has all WAL of its history. If it refilled the empty disks, they would give it away.
      for (const id of IDS) site.safekeeper(id).cutFromComputes();
      await Promise.all(IDS.map((id) => site.safekeeper(id).start()));
      await until('a plan for empty disks', async () => {
        const plan = await planOf();
        return plan?.absent.length === 0 && plan.deletes.length === 0;
      });
      await untilLost(site);
      await rescue(site);
      for (const id of IDS) site.safekeeper(id).cutFromComputes(false);
      await within(60, async () => {
        const { phase, compute } = await planOf();
        return phase === 'Done' && compute !== undefined;
      });
      const { compute } = await planOf();
      site.check(compute === undefined || compute === 'Foreign', `the compute is ${compute}`);
    },
  },

  'disks from before a rescue return, and a new compute starts on them': {
    mode: 'Operator',
    needsOperator: true,
    async play(site) {
      await startWithoutRows(site, async () => {
        const snapshots = IDS.map((id) => site.safekeeper(id).snapshot());
        await rescue(site);
        await strike(site, IDS, undefined, snapshots);
      });
      await untilLost(site);
      await rescue(site, '--delete-outdated');
    },
  },

  'a machine dies with the compute, the pageserver and two disks, without remote storage': {
    needsOperator: true,
    async play(site) {
      const { main } = site;
      for (const id of IDS) site.safekeeper(id).hasRemoteStorage = false;
      await site.neon.upload();
      await main.commits(20);
      main.isWriting = false;
      await sleep(1);
      // The survivor has every row, but the restarted pageserver cannot show that.
      await main.untilLevel();
      await strike(site, [2, 3], () => Promise.all([main.kill(), crashPageserver(site)]));
      await untilLost(site);
      await rescue(site);
    },
  },
  'the pageserver crashes too, after a machine has died with the compute and two disks while the third lags': {
    needsOperator: true,
    async play(site) {
      const { main } = site;
      const survivor = site.safekeeper(1);
      await site.neon.upload();
      await main.commits(20);
      const rows = [...main.rows];
      await main.untilLevel();
      survivor.stall();
      survivor.cutFromComputes();
      await main.commits(20);
      main.isWriting = false;
      await sleep(1);
      await main.untilIngested();
      await site.killSilently(main);
      await Promise.all([2, 3].map((id) => site.safekeeper(id).replaceDisk()));
      await Promise.all([2, 3].map((id) => site.safekeeper(id).start()));
      survivor.cutFromComputes(false);
      await untilLost(site);
      const planOf = async () => (await site.kubernetes!.timelineObject(main.timeline)).status.rescue;
      site.check(!(await within(70, async () => (await planOf()).foreignTerm)), 'the dead compute counts as a new one');
      site.check((await main.replica(1)).walreceivers[0]?.status === 'Streaming', 'the dead compute is not listed');
      const { pageserverLsn } = await planOf();
      await crashPageserver(site);
      main.keepOnly(rows);
      await until('a new plan', async () => ((await planOf()).pageserverLsn ?? pageserverLsn) !== pageserverLsn);
      await rescue(site);
    },
  },

  'two disks are lost, and the third safekeeper does not return': {
    async play(site) {
      await rest(site.main);
      await site.safekeeper(3).replaceDisk();
      await site.safekeeper(2).replaceDisk();
      await site.safekeeper(2).start();
      await untilLost(site, 1, 1);
      site.check(await isRefused(site, 'rescue', '--yes'), 'an absent member is given up');
      await rescue(site, '--gone=3');
      await site.safekeeper(3).start();
    },
  },

  'two disks are lost, and the machine of the third safekeeper drops all packets': {
    mode: 'Operator',
    needsOperator: true,
    async play(site) {
      await rest(site.main);
      site.safekeeper(3).freeze();
      await site.safekeeper(2).replaceDisk();
      await site.safekeeper(2).start();
      await untilLost(site, 1, 1);
      await rescue(site, '--gone=3');
      await site.safekeeper(3).replaceDisk();
      await site.safekeeper(3).start();
    },
  },

  'all disks are lost, and a person runs restore beside the replicas that the compute has created': {
    mode: 'Operator',
    needsOperator: true,
    async play(site) {
      await restart(site.main);
      await strike(site, IDS);
      await untilLost(site);
      await restoreByHand(site);
      await rescue(site);
      await expectSameCompute(site);
    },
  },

  'all volumes go back to a snapshot, and a person runs restore beside a running compute': {
    mode: 'Operator',
    needsOperator: true,
    async play(site) {
      const snapshots = IDS.map((id) => site.safekeeper(id).snapshot());
      await site.main.commits();
      await restart(site.main);
      await strike(site, IDS, undefined, snapshots);
      await untilLost(site);
      await restoreByHand(site);
      await rescue(site, '--delete-outdated');
      await expectSameCompute(site);
    },
  },

  'two disks are lost, and the third has a garbled control file, without restore containers': {
    mode: 'Operator',
    needsOperator: true,
    async play(site) {
      const { main, neon } = site;
      const kubernetes = site.kubernetes!;
      const damaged = site.safekeeper(1);
      await rest(main);
      await strike(site, [2, 3], () =>
        writeFile(join(damaged.disk, neon.tenant, main.timeline, 'safekeeper.control'), 'garbage'.repeat(50)),
      );
      await untilLost(site);
      // The command fails, because the rescue waits for a person.
      await kubernetes.command('rescue', '--yes').catch((error: Error) => say(error.message));
      const { problem, command } = (await kubernetes.timelineObject(main.timeline)).status.rescue;
      site.check(/Safekeeper 1 has a directory .* run the command in its data directory/.test(problem), problem);
      await damaged.stop();
      await run('advice', ['env', '-C', damaged.disk, 'sh', '-ec', command]);
      await damaged.start();
      await site.untilWhole();
    },
  },

  'all disks are lost, and the SafekeeperTimeline is deleted and applied again': {
    needsOperator: true,
    async play(site) {
      const kubernetes = site.kubernetes!;
      await strike(site, IDS);
      await untilLost(site);
      const { apiVersion, kind, spec } = await kubernetes.timelineObject(site.main.timeline);
      await kubernetes.deleteTimelines();
      await until('leftover seals', async () => (await kubernetes.clusterStatus()).message.includes('LeftoverSeals'));
      const object = { apiVersion, kind, metadata: { name: 'from-git' }, spec };
      await kubernetes.call(`/apis/${apiVersion}/namespaces/default/safekeepertimelines`, 'POST', object);
      await untilLost(site);
      await rescue(site);
      await expectSameCompute(site);
    },
  },

  'a compute reaches the safekeepers only after their rescue': {
    async play(site) {
      await strike(site, IDS, async () => IDS.forEach((id) => site.safekeeper(id).cutFromComputes()));
      await untilLost(site);
      await rescue(site);
      for (const id of IDS) site.safekeeper(id).cutFromComputes(false);
      await expectSameCompute(site);
    },
  },

  'all disks are lost behind a record without data, and nobody is asked': {
    needsOperator: true,
    async play(site) {
      const { main, kubernetes } = site;
      await kubernetes!.editCluster({ pageservers: { autoRescue: true } });
      await main.endInEmptyRecord();
      // autoRescue needs a read of the timeline at rest.
      await sleep(65);
      await strike(site, IDS);
      await untilLost(site);
      await site.untilWhole();
      await afterRescue(site);
      // A seed that no compute has written to is healed like any replica.
      await site.safekeeper(2).replaceDisk();
      await site.safekeeper(2).start();
      await site.untilWhole();
    },
  },

  'all disks are lost, and a branch begins after a record without data': {
    needsOperator: true,
    async play(site) {
      const { main } = site;
      await main.endInEmptyRecord();
      await site.neon.createTimeline('late', main.name);
      await strike(site, IDS);
      await untilLost(site, 1);
      const result = await site.kubernetes!.command('rescue', '--yes').then(() => 'it has ended', String);
      const [, statement] = /run "(SELECT .*?)"/.exec(result.replace(/\s+/g, ' ')) ?? [];
      site.check(statement !== undefined, `the rescue asks for no write: ${result}`);
      if (statement !== undefined) await main.start().then(() => main.sql(statement));
      await site.untilWhole();
      await afterRescue(site);
    },
  },

  'all disks with 200 timelines are lost': {
    needsOperator: true,
    async play(site) {
      const { main, neon } = site;
      await rest(main);
      const { last_record_lsn: start } = await ask(`${PAGESERVER_URL}${main.path}`);
      for (let number = 1; number < 200; number++) {
        const ids = { tenant_id: neon.tenant, timeline_id: String(number).padStart(32, 'a') };
        const branch = {
          new_timeline_id: ids.timeline_id,
          ancestor_timeline_id: main.timeline,
          ancestor_start_lsn: start,
        };
        await until('a branch', () => ask(`${PAGESERVER_URL}/v1/tenant/${neon.tenant}/timeline`, 'POST', branch));
        const replica = {
          ...ids,
          mconf: { generation: 0, members: [], new_members: null },
          pg_version: 170_000,
          start_lsn: start,
        };
        await Promise.all(IDS.map((id) => ask(`${urlOf(id)}/v1/tenant/timeline`, 'POST', replica)));
      }
      const areWhole = async () => (await site.kubernetes!.clusterStatus()).timelines.redundant === 200;
      await until('200 timelines', areWhole);
      await strike(site, IDS);
      await untilLost(site, 200);
      await site.safekeeper(1).stop();
      await site.safekeeper(1).replaceDisk();
      const startedS = seconds();
      await site.safekeeper(1).start();
      site.measure('seconds for a start with 200 new seals', seconds() - startedS);
      site.measure('seconds of them for restore', site.safekeeper(1).lastRestoreS);
      await untilLost(site, 200);
      await rescue(site);
      site.check(await within(60, areWhole), 'not all are whole');
    },
  },
};

export const RESCUE_HISTORIES = Object.fromEntries(
  Object.entries(RESCUES).map(([name, history]) => [`rescue: ${name}`, { ...history, isRescue: true }]),
);
