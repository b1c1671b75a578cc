import { readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { lsn, parseLsn, SEGMENT_BYTES } from '../../src/domain/lsn.ts';
import { CONTROL_FILE_NAME, decodeControlFile } from '../../src/safekeeper/control-file/control-file-codec.ts';
import { findLastCommit } from '../../src/safekeeper/wal/last-commit.ts';
import { segmentFileName, segmentNumber, segmentStart } from '../../src/safekeeper/wal/wal-segment.ts';
import type { Branch } from './branch.ts';
import type { History } from './histories.ts';
import { say, sleep, until } from './machine.ts';
import { IDS } from './neon.ts';
import { reboot, untilPlanned, upload } from './one-node.ts';
import { REMOTE } from './safekeeper.ts';
import type { Site } from './site.ts';

// The safekeepers' upload timer has run out later than the pageserver's, so remote storage has the newest rows.

const A_SEGMENT_OF_WAL =
  "select count(pg_logical_emit_message(true, 'fill', repeat('x', 65536))) from generate_series(1, 260)";
const SMALL_RECORDS = "select count(pg_logical_emit_message(true, 'a', 'b')) from generate_series(1, 5000)";
const A_LONG_RECORD = "select pg_logical_emit_message(true, 'fill', repeat('x', 36 << 20))";

const BEFORE_SEEDS = new Set(['Planned', 'Uploading', 'Probing', 'Replaying']);

function partialSegments({ neon }: Site, { timeline }: Branch): string[] {
  return readdirSync(join(REMOTE, neon.tenant, timeline)).filter((name) => name.endsWith('.partial'));
}

async function commitAndUpload(site: Site, branch: Branch): Promise<void> {
  await branch.commits(30);
  await stopAndUpload(site, branch);
}

async function stopAndUpload(site: Site, branch: Branch): Promise<void> {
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

const flushedOn = async (branch: Branch) => parseLsn(await branch.sql('select pg_current_wal_flush_lsn()'))!;

/** While no operator runs, one history uploads a segment, and is then lost with the pageserver's memory. Returns that segment. */
async function loseUploadedHistory(site: Site) {
  const { main, neon } = site;
  const kubernetes = site.kubernetes!;
  const all = IDS.map((id) => site.safekeeper(id));
  main.isWriting = false;
  await sleep(1);
  await main.suspend();
  await neon.upload();
  await kubernetes.killOperator();
  await Promise.all(all.map((each) => each.stop()));
  const snapshots = all.map((each) => each.snapshot());
  await Promise.all(all.map((each) => each.start()));
  await main.start();
  const segment = segmentNumber(await flushedOn(main), SEGMENT_BYTES);
  await main.sql(SMALL_RECORDS);
  await main.sql(A_SEGMENT_OF_WAL);
  const isUploaded = async () => segmentNumber(parseLsn((await main.replica(1)).backup_lsn)!, SEGMENT_BYTES) > segment;
  await until('the upload', isUploaded);
  await Promise.all([main.kill(), neon.killPageserver()]);
  for (const [at, each] of all.entries()) await each.replaceDisk(snapshots[at]);
  await Promise.all([neon.startPageserver(), ...all.map((each) => each.start())]);
  return segment;
}

/** Rescues the timeline from empty disks, and checks that the WAL in remote storage stays unused. */
async function rescueWithoutRemoteWal(site: Site) {
  const kubernetes = site.kubernetes!;
  if (site.mode === 'Protected') await until('the webhook', () => site.safekeeper(1).wouldBeInjected());
  await Promise.all(IDS.map((id) => site.safekeeper(id).start()));
  await untilPlanned(site, site.main);
  await kubernetes.command('rescue', '--yes');
  // The first plan may have the pageserver's position from before its crash, so only the result is checked.
  const { rescue } = (await kubernetes.timelineObject(site.main.timeline)).status;
  const isLeftAlone = rescue.unusedRemoteLsn !== undefined && parseLsn(rescue.lsn)! <= parseLsn(rescue.pageserverLsn)!;
  site.check(isLeftAlone, `the result is ${JSON.stringify(rescue)}`);
  return rescue;
}

/** The operator sees a second history. A crash takes the pageserver back to the fork, where both histories continue its WAL. */
async function leaveSegmentAfterFork(site: Site): Promise<void> {
  const { main, neon } = site;
  await loseUploadedHistory(site);
  await main.start();
  await main.sql(SMALL_RECORDS);
  await site.kubernetes!.restartOperator();
  await site.untilWhole();
  await Promise.all([main.kill(), neon.killPageserver()]);
  await Promise.all(IDS.map((id) => site.safekeeper(id).replaceDisk()));
  await neon.startPageserver();
  const rescue = await rescueWithoutRemoteWal(site);
  site.check(parseLsn(rescue.committedLsn)! > parseLsn(rescue.pageserverLsn)!, 'the operator has seen no later commit');
}

/** The pageserver takes a second history, up to a position at which a record of the first begins. Only the bytes tell them apart. */
async function leaveForeignSegment(site: Site): Promise<void> {
  const { main, neon } = site;
  const segment = await loseUploadedHistory(site);
  main.isWriting = true;
  await main.start();
  await main.commits();
  main.isWriting = false;
  await sleep(1);
  const foreign = readFileSync(join(REMOTE, neon.tenant, main.timeline, segmentFileName(segment, SEGMENT_BYTES)));
  const readByte = async (at: bigint) => foreign[Number(at) % SEGMENT_BYTES];
  const wal = {
    startLsn: segmentStart(segment, SEGMENT_BYTES),
    endLsn: lsn(2n ** 40n),
    segmentBytes: SEGMENT_BYTES,
    readByte,
  };
  let size = 0;
  await until('a position at which a foreign record begins', async () => {
    await main.sql(`select pg_logical_emit_message(true, 'pad', repeat('x', ${8 * (size++ % 16)}))`);
    return (await findLastCommit(wal, await flushedOn(main), 10_000)) !== undefined;
  });
  await main.untilIngested();
  await main.kill();
  await Promise.all(IDS.map((id) => site.safekeeper(id).replaceDisk()));
  await site.kubernetes!.restartOperator();
  await rescueWithoutRemoteWal(site);
}

/** The survivor has forgotten its last commit position, so the pageserver cannot read the end of its WAL without the rescue. */
async function leaveLaggingSurvivor(site: Site): Promise<void> {
  const { main, neon } = site;
  const kubernetes = site.kubernetes!;
  await kubernetes.killOperator();
  await main.commits(20);
  await site.safekeeper(3).stop();
  await main.commits(20);
  main.isWriting = false;
  await sleep(1);
  if (neon.shards.length > 1) await main.untilIngested().then(() => neon.uploadSecondShard());
  for (const _ of [1, 2]) await main.sql(A_SEGMENT_OF_WAL);
  const end = parseLsn(await main.sql('select pg_current_wal_flush_lsn()'))!;
  await until('the uploads', async () => end - parseLsn((await main.replica(1)).backup_lsn)! < SEGMENT_BYTES);
  await Promise.all([main.kill(), neon.killPageserver()]);
  await Promise.all([1, 2].map((id) => site.safekeeper(id).replaceDisk()));
  await Promise.all([neon.startPageserver(), kubernetes.restartOperator()]);
  await until('the webhook', () => site.safekeeper(1).wouldBeInjected());
  await Promise.all(IDS.map((id) => site.safekeeper(id).start()));
  const plan = await untilPlanned(site, main);
  say(JSON.stringify(plan));
  const survivorLsn = parseLsn((await main.replica(3)).flush_lsn)!;
  const [first, second] = (await neon.positions()).map((each) => parseLsn(each.last_record_lsn)! < survivorLsn);
  site.check(first && !second, 'the survivor is not ahead of the first shard alone');
  await kubernetes.command('rescue', '--yes', '--timeout=5m');
}

async function uploadSoon(site: Site): Promise<void> {
  for (const safekeeper of IDS.map((id) => site.safekeeper(id))) {
    safekeeper.flags = ['--partial-backup-timeout=3s'];
    await safekeeper.stop();
    await safekeeper.start();
  }
}

/** Undefined if a safekeeper may have uploaded all WAL in its snapshot. After a rollback it would then upload nothing. */
async function snapshotBeforeUpload(site: Site): Promise<string[] | undefined> {
  const { main, neon } = site;
  const ends = await Promise.all(IDS.map(async (id) => parseLsn((await main.replica(id)).flush_lsn)!));
  const snapshots = IDS.map((id) => site.safekeeper(id).snapshot());
  const uploadsOf = (snapshot: string) =>
    decodeControlFile(readFileSync(join(snapshot, neon.tenant, main.timeline, CONTROL_FILE_NAME))).partialBackup;
  const hasMore = (snapshot: string, at: number) => uploadsOf(snapshot).every(({ flushLsn }) => flushLsn < ends[at]!);
  return snapshots.every(hasMore) ? snapshots : undefined;
}

/** Only the pageserver shows the rollback, so the safekeepers start, and upload their shorter partial segments. */
async function rollBackBesideUploads(site: Site): Promise<void> {
  const { main, neon } = site;
  const kubernetes = site.kubernetes!;
  await uploadSoon(site);
  await site.untilWhole();
  await kubernetes.killOperator();
  await main.commits(20);
  const snapshots = await until('snapshots with WAL to upload', () => snapshotBeforeUpload(site));
  await main.commits(20);
  await upload(site, main, 'AtRest');
  await commitAndUpload(site, main);
  await Promise.all([main.kill(), neon.killPageserver(), ...IDS.map((id) => site.safekeeper(id).stop())]);
  const before = partialSegments(site, main);
  for (const [at, id] of IDS.entries()) await site.safekeeper(id).replaceDisk(snapshots[at]);
  await kubernetes.restartOperator();
  await until('the webhook', () => site.safekeeper(1).wouldBeInjected());
  await Promise.all(IDS.map((id) => site.safekeeper(id).start()));
  const later = () => partialSegments(site, main).filter((name) => !before.includes(name));
  await until('the shorter uploads', () => IDS.every((id) => later().some((name) => name.includes(`_sk${id}.`))));
  await neon.startPageserver();
  await untilPlanned(site, main);
  await kubernetes.command('rescue', '--yes');
}

/** The pageserver is still where the first rescue began, so the WAL in remote storage has no earlier commit to compare. */
async function forgetFirstRescue(site: Site): Promise<void> {
  const { main } = site;
  const kubernetes = site.kubernetes!;
  const kept = await upload(site, main, 'Busy');
  await main.commits();
  for (const id of IDS) site.safekeeper(id).flags = ['--partial-backup-timeout=3s'];
  await reboot(site);
  main.keepOnly(kept);
  await untilPlanned(site, main);
  await kubernetes.command('rescue', '--yes');
  await main.start();
  await commitAndUpload(site, main);
  await reboot(site);
  await untilPlanned(site, main);
  const { apiVersion, kind, spec } = await kubernetes.timelineObject(main.timeline);
  await kubernetes.installAnew();
  const object = { apiVersion, kind, metadata: { name: 'from-git' }, spec };
  await kubernetes.call(`/apis/${apiVersion}/namespaces/default/safekeepertimelines`, 'POST', object);
  const plan = await untilPlanned(site, main);
  site.check(plan.committedLsn === '0/0', `the operator still knows the timeline: ${JSON.stringify(plan)}`);
  await kubernetes.command('rescue', '--yes');
}

const FOREIGN_SEGMENT = { isRescue: true, needsOperator: true, play: leaveForeignSegment };
const SEGMENT_AFTER_FORK = { isRescue: true, needsOperator: true, play: leaveSegmentAfterFork };

export const REMOTE_WAL_HISTORIES: Readonly<Record<string, History>> = {
  'rescue: remote storage has a segment of a history that no operator has seen': FOREIGN_SEGMENT,
  'rescue: remote storage has a segment of a history that no operator has seen, without restore containers': {
    ...FOREIGN_SEGMENT,
    mode: 'Operator',
  },

  "rescue: remote storage continues the pageserver's WAL, but not the operator's fingerprint": SEGMENT_AFTER_FORK,
  "rescue: remote storage continues the pageserver's WAL, but not the operator's fingerprint, without restore containers":
    {
      ...SEGMENT_AFTER_FORK,
      mode: 'Operator',
    },

  'rescue: the survivor is ahead of the pageserver, and remote storage is ahead of both': {
    isRescue: true,
    needsOperator: true,
    play: leaveLaggingSurvivor,
  },

  'rescue: the survivor ends between two shards, and remote storage is ahead of both': {
    isRescue: true,
    needsOperator: true,
    isHosted: true,
    play: leaveLaggingSurvivor,
  },

  'rescue: all volumes go back, and upload partial segments beside their longer ones': {
    isRescue: true,
    needsOperator: true,
    play: rollBackBesideUploads,
  },

  'rescue: the node reboots twice, and the operator has forgotten the first rescue': {
    isRescue: true,
    needsOperator: true,
    play: forgetFirstRescue,
  },

  'rescue: the node of an idle database reboots, and remote storage has only a record without data': {
    isRescue: true,
    needsOperator: true,
    async play(site) {
      const { main, neon } = site;
      await uploadSoon(site);
      await main.endInEmptyRecord();
      await stopAndUpload(site, main);
      await reboot(site);
      await untilPlanned(site, main);
      await site.kubernetes!.command('rescue', '--yes', '--timeout=4m');
      await neon.killPageserver();
      await neon.startPageserver();
    },
  },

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
      await uploadSoon(site);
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
