import { existsSync, readdirSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { SEAL_FILE_NAME } from '../../src/disk/data-directory.ts';
import type { Branch } from './branch.ts';
import { LAST_COPY_HISTORIES } from './last-copy.ts';
import { LOAD_HISTORIES } from './loads.ts';
import { ask, say, seconds, sleep, until, within } from './machine.ts';
import { CONTROLLER_URL, IDS, SPARE_ID, urlOf } from './neon.ts';
import { ONE_NODE_HISTORIES } from './one-node.ts';
import { REMOTE_WAL_HISTORIES } from './remote-wal.ts';
import { RESCUE_HISTORIES } from './rescues.ts';
import { ROLLBACK_HISTORIES } from './rollbacks.ts';
import { SHARD_HISTORIES } from './shards.ts';
import { JOINED_HISTORIES } from './joined.ts';
import type { Mode, Site, SiteOptions } from './site.ts';
import { STUCK_PAGESERVER_HISTORIES } from './stuck-pageserver.ts';
import { UNKNOWN_PARENT_HISTORIES } from './unknown-parent.ts';

export interface History extends SiteOptions {
  /** With the operator; by default `Protected`. */
  readonly mode?: Mode;
  /** Part of the quick run, for the typical user. */
  readonly isQuick?: boolean;
  /** Plain Neon loses rows here, which shows that the judge can fail. */
  readonly harmsPlainNeon?: boolean;
  /** It is about the operator itself, so there is nothing to compare. */
  readonly needsOperator?: boolean;
  readonly play: (site: Site) => Promise<void>;
}

/** Until the operator has read a timeline in trouble, and has stored what it found. */
const READ_AGAIN_S = 70;

function isSealed(site: Site, id: number, { timeline }: Branch): boolean {
  return existsSync(join(site.safekeeper(id).disk, site.neon.tenant, timeline, SEAL_FILE_NAME));
}

async function loseDisks(site: Site, ...ids: number[]): Promise<void> {
  await Promise.all(ids.map((id) => site.safekeeper(id).replaceDisk()));
  await Promise.all(ids.map((id) => site.safekeeper(id).start()));
}

async function unusedBranch(site: Site): Promise<Branch> {
  const unused = await site.branch('unused');
  // Its snapshot breaks once the donors have stored a position of the pageserver.
  for (const id of IDS) {
    await until(
      'a reported position',
      async () => ((await unused.replica(id))?.remote_consistent_lsn ?? '0/0') !== '0/0',
    );
    await ask(`${urlOf(id)}${unused.path}/checkpoint`, 'POST');
  }
  await site.untilWhole();
  return unused;
}

export const HISTORIES: Readonly<Record<string, History>> = {
  'each disk is lost in turn under a writing compute': {
    isQuick: true,
    async play(site) {
      const { main } = site;
      for (const id of IDS) {
        await main.sql(
          "select count(pg_logical_emit_message(true, 'fill', repeat('x', 65536))) from generate_series(1, 128)",
        );
        await site.safekeeper(id).replaceDisk();
        const lostAtS = seconds();
        await site.safekeeper(id).start();
        const end = (await main.replica((id % 3) + 1)).flush_lsn.padStart(17, '0');
        await until(
          'a level replica',
          async () => ((await main.replica(id))?.flush_lsn ?? '').padStart(17, '0') >= end,
        );
        site.measure('seconds to a level replica', seconds() - lostAtS);
        await site.untilWhole();
        if (site.kubernetes) site.measure('seconds to 3/3', seconds() - lostAtS);
        site.check(await main.commits(), 'commits hang');
        site.measure('seconds of paused commits', main.pauseSince(lostAtS));
      }
    },
  },

  'the operator is installed while one pod is absent': {
    needsOperator: true,
    async play(site) {
      const { main } = site;
      const kubernetes = site.kubernetes!;
      await site.safekeeper(3).stop();
      await main.commits();
      await kubernetes.installAnew();
      await until(
        'two members',
        async () => (await kubernetes.timelineObject(main.timeline))?.status?.redundancy === '2/2',
      );
      await until('a roster', async () => (await kubernetes.clusterStatus()).protection?.timelines?.exist);
      await until('the webhook', () => site.safekeeper(3).wouldBeInjected());
      await site.safekeeper(3).start();
      if (isSealed(site, 3, main)) throw new Error('a replica that only lags is sealed');
      await site.untilWhole();
    },
  },

  // The safekeeper goes on from the commit in its control file. The compute sends the later WAL again, and the earlier WAL reads as zeros.
  'each safekeeper in turn loses its WAL files under a writing compute': {
    isQuick: true,
    needsOperator: true,
    async play(site) {
      const { main, neon } = site;
      const kubernetes = site.kubernetes!;
      await kubernetes.editCluster({ inventory: { verifyInterval: '10s' } });
      for (const id of IDS) {
        const safekeeper = site.safekeeper(id);
        const [directory, starts] = [join(safekeeper.disk, neon.tenant, main.timeline), safekeeper.starts];
        const read = async () => (await kubernetes.timelineObject(main.timeline)).status;
        await ask(`${urlOf(id)}${main.path}/checkpoint`, 'POST');
        await sleep(5);
        await safekeeper.restartContainer(() => {
          for (const name of readdirSync(directory)) if (name.startsWith('0')) rmSync(join(directory, name));
        });
        say(`safekeeper ${id} has lost its WAL files`);
        await until('a repair', async () => {
          const { state, message } = await read();
          if (state === 'QuorumLost') throw new Error(`damage passes for a lost quorum: ${message}`);
          return safekeeper.starts > starts;
        });
        await site.untilWhole();
      }
    },
  },

  'a replica loses an old WAL file while the compute does not reach another member': {
    needsOperator: true,
    hasRemoteStorage: false,
    async play(site) {
      const { main, neon } = site;
      const kubernetes = site.kubernetes!;
      const { disk, starts } = site.safekeeper(1);
      await kubernetes.editCluster({ inventory: { verifyInterval: '10s' }, recovery: { unknownTimeout: '30s' } });
      await main.sql(
        "select count(pg_logical_emit_message(true, 'fill', repeat('x', 65536))) from generate_series(1, 256)",
      );
      await main.commits();
      site.safekeeper(3).cutFromComputes();
      const file = join(disk, neon.tenant, main.timeline, '000000010000000000000001');
      await until('a full segment', () => existsSync(file));
      rmSync(file);
      const readMessage = async () => (await kubernetes.timelineObject(main.timeline)).status.message;
      const isTold = await within(300, async () =>
        /safekeeper 3 gets no WAL.*neon.safekeepers names safekeeper 3/.test(await readMessage()),
      );
      site.check(isTold, `the status says ${await readMessage()}`);
      site.check(site.safekeeper(1).starts === starts && (await main.commits()), 'the repair has stopped commits');
      site.safekeeper(3).cutFromComputes(false);
      await site.untilWhole();
    },
  },

  // The reason for the fence. Without the operator a person sends a bare pull_timeline.
  'the compute still counts what a lost disk has acknowledged': {
    isQuick: true,
    harmsPlainNeon: true,
    async play(site) {
      const { main, neon } = site;
      const [first, second, third] = IDS.map((id) => site.safekeeper(id));
      main.isWriting = false;
      await sleep(1);
      for (const each of [first, second]) each!.cutFromComputes();
      main.isWriting = true;
      await sleep(2);
      third!.cutFromComputes();
      await loseDisks(site, 3);
      const pull = { tenant_id: neon.tenant, timeline_id: main.timeline, http_hosts: [urlOf(1)] };
      if (site.mode === 'Plain') await until('the pull', () => ask(`${urlOf(3)}/v1/pull_timeline`, 'POST', pull));
      await neon.killPageserver();
      first!.cutFromComputes(false);
      await main.commits(1, 5);
      await main.kill();
      await first!.stop();
      await neon.startPageserver();
      for (const each of [second, third]) each!.cutFromComputes(false);
      await main.start();
      await main.commits();
      await first!.start();
    },
  },

  'two disks are lost under a writing compute': {
    isQuick: true,
    async play(site) {
      await Promise.all([2, 3].map((id) => site.safekeeper(id).replaceDisk()));
      const startedAtS = seconds();
      for (const id of [2, 3]) site.safekeeper(id).schedule();
      await sleep(1);
      site.check(await site.main.commits(5, 120), 'the same compute does not go on');
      site.measure('seconds until commits go on', site.main.pauseSince(startedAtS));
      await site.untilWhole();
    },
  },

  'a machine dies with the compute, the pageserver and a disk': {
    isQuick: true,
    async play(site) {
      const { main, neon } = site;
      await Promise.all([site.killSilently(main), neon.killPageserver(), site.safekeeper(3).replaceDisk()]);
      const diedAtS = seconds();
      await Promise.all([neon.startPageserver(), site.safekeeper(3).start()]);
      await main.start();
      site.check(await main.commits(), 'commits hang');
      await site.untilWhole();
      if (site.kubernetes) site.measure('seconds to 3/3', seconds() - diedAtS);
    },
  },

  // The survivor lists the compute as streaming, and its commit position stands still. Only the pageserver has the last rows.
  'a machine dies with the compute and two disks, while the third lags': {
    isQuick: true,
    isRescue: true,
    async play(site) {
      const { main, kubernetes } = site;
      site.safekeeper(1).stall();
      site.safekeeper(1).cutFromComputes();
      await main.commits(20);
      main.isWriting = false;
      await sleep(1);
      await main.untilIngested();
      await site.killSilently(main);
      await loseDisks(site, 2, 3);
      site.safekeeper(1).cutFromComputes(false);
      site.check((await main.replica(1)).walreceivers[0]?.status === 'Streaming', 'the dead compute is not listed');
      if (kubernetes === undefined) return;
      site.check(isSealed(site, 2, main) && isSealed(site, 3, main), 'the survivor is copied for a dead compute');
      await kubernetes.command('rescue', '--yes');
    },
  },

  'a volume from a snapshot lacks a branch, and the member with its last commits is down': {
    isQuick: true,
    harmsPlainNeon: true,
    async play(site) {
      const [first, second, third] = IDS.map((id) => site.safekeeper(id));
      await third!.stop();
      const snapshot = third!.snapshot();
      await third!.start();
      const branch = await site.branch('newer');
      await branch.start();
      await branch.warmUp();
      await site.untilWhole();
      await site.neon.killPageserver();
      second!.cutFromComputes();
      await branch.commits();
      await branch.kill();
      await first!.stop();
      await third!.replaceDisk(snapshot);
      await third!.start();
      second!.cutFromComputes(false);
      await site.neon.startPageserver();
      if (site.mode === 'Protected') site.check(isSealed(site, 3, branch), 'the branch is not sealed');
      const starting = branch.start().catch(() => undefined);
      await Promise.race([starting, sleep(15)]);
      await first!.start();
      await starting;
    },
  },

  'a safekeeper forgets its commit position, and then gets the same old snapshot twice': {
    needsOperator: true,
    async play(site) {
      const { main, neon } = site;
      const [first, second, third] = IDS.map((id) => site.safekeeper(id));
      const untilSeen = (what: string, holds: (replica) => boolean) =>
        until(what, async () => {
          const { replicas } = (await site.kubernetes!.timelineObject(main.timeline)).status;
          return holds(replicas[2]);
        });
      await main.warmUp();
      await neon.killPageserver();
      second!.cutFromComputes();
      await main.commits();
      const snapshot = third!.snapshot();
      await main.commits();
      await main.kill();
      const { flush_lsn: end, commit_lsn: commit } = await main.replica(3);
      await first!.stop();
      await untilSeen('the last commits', ({ flushLsn }) => flushLsn === end);
      await third!.stop();
      await third!.start();
      site.check((await main.replica(3)).commit_lsn !== commit, 'the safekeeper still knows its commit position');
      await sleep(READ_AGAIN_S);
      for (const time of ['first', 'second']) {
        await third!.replaceDisk(snapshot);
        await third!.start();
        site.check(isSealed(site, 3, main), `the old replica can vote after the ${time} time`);
        await sleep(READ_AGAIN_S);
      }
      second!.cutFromComputes(false);
      await neon.startPageserver();
      const starting = main.start().catch(() => undefined);
      await Promise.race([starting, sleep(15)]);
      await first!.start();
      await starting;
    },
  },

  'a branch is created while a safekeeper is down': {
    isQuick: true,
    async play(site) {
      await site.safekeeper(3).stop();
      const branch = await site.branch('newer');
      await branch.start();
      await branch.commits();
      const backAtS = seconds();
      await site.safekeeper(3).start();
      await site.untilWhole();
      site.measure('seconds of paused commits', Math.max(branch.pauseSince(backAtS), site.main.pauseSince(backAtS)));
      const alarms = (await site.kubernetes?.reasons())?.filter((each) =>
        /Hollow|Sealed|ReplicaLost|Recreated/.test(each),
      );
      site.check(!alarms?.length, `alarms: ${alarms?.join()}`);
    },
  },

  'a branch is created while a safekeeper is down, which returns when another has gone': {
    async play(site) {
      await site.safekeeper(3).stop();
      const branch = await site.branch('newer');
      await branch.start();
      await branch.commits();
      await sleep(15);
      await site.safekeeper(1).stop();
      const goneAtS = seconds();
      await site.safekeeper(3).start();
      if (site.mode === 'Protected') site.check(isSealed(site, 3, branch), 'the branch is not sealed');
      await site.safekeeper(1).start();
      site.check(await branch.commits(5, 60), 'commits hang');
      site.measure('seconds of paused commits', branch.pauseSince(goneAtS));
    },
  },

  'a pod returns, but the compute does not reach it yet': {
    async play(site) {
      const third = site.safekeeper(3);
      await third.stop();
      third.cutFromComputes();
      await third.start();
      const maintenance = async () => (await site.kubernetes?.clusterStatus())?.maintenance;
      if (site.kubernetes === undefined) return;
      await until('that the status names it', async () => (await maintenance())?.detached?.join() === '3');
      site.check(!(await within(15, async () => (await maintenance()).allowed)), 'another safekeeper may be stopped');
      third.cutFromComputes(false);
      const reachedAtS = seconds();
      await until('that maintenance goes on', async () => (await maintenance()).allowed);
      site.measure('seconds until maintenance goes on', seconds() - reachedAtS);
    },
  },

  'two disks are lost without a compute': {
    async play(site) {
      const { main, kubernetes } = site;
      await main.suspend();
      await loseDisks(site, 2, 3);
      if (kubernetes === undefined) return;
      const object = await until('a proposal', async () => {
        const found = await kubernetes.timelineObject(main.timeline);
        return found?.status.state === 'QuorumLost' && found.status.proposal && found;
      });
      await kubernetes.editCluster({ recovery: { maxLost: '100%' } });
      const decidedAtS = seconds();
      await kubernetes.command('force-donor', object.metadata.name, '--yes');
      await site.untilWhole();
      site.measure('seconds from force-donor to 3/3', seconds() - decidedAtS);
    },
  },

  'the operator pulls the replica of an idle timeline, and reports one that a compute has created again': {
    mode: 'Operator',
    async play(site) {
      await loseDisks(site, 2);
      const isReported = async () => /Recreated|Hollow|ReplicaLost/.test((await site.kubernetes!.reasons()).join());
      site.check(site.mode === 'Plain' || (await within(60, isReported)), 'the loss under a compute is not reported');
      await site.untilWhole();
      await site.main.suspend();
      await loseDisks(site, 3);
      const lostAtS = seconds();
      await site.untilWhole();
      if (site.kubernetes) site.measure('seconds to 3/3', seconds() - lostAtS);
    },
  },

  'with generations, a branch that never had a compute loses a replica': {
    mode: 'Operator',
    hasGenerations: true,
    async play(site) {
      await unusedBranch(site);
      await loseDisks(site, 3);
      await site.untilWhole();
    },
  },

  ...Object.fromEntries(
    (['drain', 'replace'] as const).map((command): [string, History] => [
      `with generations, ${command} moves a branch that never had a compute`,
      {
        mode: 'Operator',
        hasGenerations: true,
        async play(site) {
          const [unused, { kubernetes }] = [await unusedBranch(site), site];
          if (kubernetes === undefined) return;
          await site.safekeeper(SPARE_ID).start();
          await site.neon.schedule(SPARE_ID, 'Active');
          await kubernetes.editCluster({ recovery: { unknownTimeout: '20s' } });
          if (command === 'replace') await site.safekeeper(3).stop();
          const order = () => kubernetes.command(command, '3', command === 'drain' ? '--to=4' : '--by=4', '--yes');
          await until(command, () =>
            order().then(
              () => true,
              () => sleep(2),
            ),
          );
          site.members = [1, 2, SPARE_ID];
          for (const branch of [site.main, unused])
            await until(`the move of ${branch.name}`, async () => {
              const { members, new_members: next } = (await branch.replica(SPARE_ID))?.mconf ?? {};
              return next === null && members.every(({ id }) => id !== 3);
            });
        },
      },
    ]),
  ),

  'a disk is lost after a branch was deleted': {
    namesController: true,
    async play(site) {
      const doomed = await site.branch('doomed');
      await doomed.start();
      await site.untilWhole();
      await doomed.suspend();
      site.branches.pop();
      await until(
        'the deletion',
        async () =>
          (await ask(`${CONTROLLER_URL}${doomed.path}`, 'DELETE')) ?? !(await ask(`${CONTROLLER_URL}${doomed.path}`)),
      );
      await loseDisks(site, 3);
      await site.untilWhole();
      if (site.kubernetes === undefined) return;
      await sleep(45);
      const { state, conditions } = await site.kubernetes.clusterStatus();
      site.check(state === 'AllReplicasPresent', `the cluster is ${state}`);
      site.check(
        conditions.some(({ type }) => type === 'LeftoverReplicas'),
        'the leftover is not reported',
      );
    },
  },

  ...LOAD_HISTORIES,
  ...RESCUE_HISTORIES,
  ...REMOTE_WAL_HISTORIES,
  ...SHARD_HISTORIES,
  ...JOINED_HISTORIES,
  ...ONE_NODE_HISTORIES,
  ...ROLLBACK_HISTORIES,
  ...LAST_COPY_HISTORIES,
  ...UNKNOWN_PARENT_HISTORIES,
  ...STUCK_PAGESERVER_HISTORIES,
};
