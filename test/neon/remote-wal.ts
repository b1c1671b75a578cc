import { readdirSync } from 'node:fs';
import { join } from 'node:path';
import { parseLsn, SEGMENT_BYTES } from '../../src/domain/lsn.ts';
import type { Branch } from './branch.ts';
import type { History } from './histories.ts';
import { sleep, until } from './machine.ts';
import { IDS } from './neon.ts';
import { reboot, untilPlanned, upload } from './one-node.ts';
import { REMOTE } from './safekeeper.ts';
import type { Site } from './site.ts';

// The safekeepers' upload timer has run out later than the pageserver's, so remote storage has the newest rows.

const A_SEGMENT_OF_WAL =
  "select count(pg_logical_emit_message(true, 'fill', repeat('x', 65536))) from generate_series(1, 260)";
const A_LONG_RECORD = "select pg_logical_emit_message(true, 'fill', repeat('x', 36 << 20))";

const BEFORE_SEEDS = new Set(['Planned', 'Uploading', 'Probing', 'Replaying']);

function partialSegments({ neon }: Site, { timeline }: Branch): string[] {
  return readdirSync(join(REMOTE, neon.tenant, timeline)).filter((name) => name.endsWith('.partial'));
}

async function commitAndUpload(site: Site, branch: Branch): Promise<void> {
  await branch.commits(30);
  branch.isWriting = false;
  await sleep(1);
  const end = parseLsn((await branch.replica(1)).flush_lsn)!;
  const reaches = (name: string) => BigInt(`0x${name.split('_')[2]}`) >= end;
  await until('a partial segment', () => partialSegments(site, branch).some(reaches));
}

async function rescueAll(site: Site): Promise<void> {
  await reboot(site);
  const uploads = site.branches.map((branch) => partialSegments(site, branch));
  for (const branch of site.branches)
    site.check((await untilPlanned(site, branch)).readsPartialSegments, 'the plan does not look for partial segments');
  // A seed's own uploads may have the name of an old one, and replace it. Seeds come after the pageserver has uploaded that WAL.
  const watched = site.branches.map(async (branch, at) => {
    let left = uploads[at]!;
    const isSeeding = async () => {
      const now = partialSegments(site, branch);
      const { status } = await site.kubernetes!.timelineObject(branch.timeline);
      if (!BEFORE_SEEDS.has(status.rescue.phase)) return true;
      left = now;
      return false;
    };
    await until('the seeding', isSeeding);
    for (const name of uploads[at]!) site.check(left.includes(name), `${name} is gone before the seeding`);
  });
  await Promise.all([site.kubernetes!.command('rescue', '--yes'), ...watched]);
  await site.neon.killPageserver();
  await site.neon.startPageserver();
}

export const REMOTE_WAL_HISTORIES: Readonly<Record<string, History>> = {
  'rescue: remote WAL ends within a long record, whose segments then lie beside a newer partial one': {
    isRescue: true,
    needsOperator: true,
    async play(site) {
      const { main } = site;
      main.isWriting = false;
      await sleep(1);
      await main.untilIngested();
      await site.neon.upload();
      const end = parseLsn(await main.sql(A_LONG_RECORD))!;
      await until('the uploads', async () => end - parseLsn((await main.replica(1)).backup_lsn)! < SEGMENT_BYTES);
      for (const id of IDS) site.safekeeper(id).flags = ['--partial-backup-timeout=3s'];
      await rescueAll(site);
      main.isWriting = true;
      await main.start();
      await commitAndUpload(site, main);
      await rescueAll(site);
    },
  },

  'rescue: the node reboots twice, and only partial segments have the newest rows': {
    isRescue: true,
    needsOperator: true,
    async play(site) {
      const { main } = site;
      for (const safekeeper of IDS.map((id) => site.safekeeper(id))) {
        safekeeper.flags = ['--partial-backup-timeout=3s'];
        await safekeeper.stop();
        await safekeeper.start();
      }
      const long = await site.branch('long');
      await long.start();
      await long.commits();
      long.isWriting = false;
      await upload(site, main, 'AtRest');
      long.isWriting = true;
      await long.sql(A_SEGMENT_OF_WAL);
      for (const branch of site.branches) await commitAndUpload(site, branch);
      await rescueAll(site);
      // Now remote storage also has the uploads of the lost disks, and those of the relays.
      for (const branch of site.branches) {
        branch.isWriting = true;
        await branch.start();
        await commitAndUpload(site, branch);
      }
      await rescueAll(site);
    },
  },
};
