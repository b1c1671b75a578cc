import { systemClock } from '../../../src/base/clock.ts';
import type { TenantTimelineId } from '../../../src/domain/ids.ts';
import { parseLsn } from '../../../src/domain/lsn.ts';
import { NO_MEMBERSHIP } from '../../../src/domain/membership.ts';
import { term } from '../../../src/domain/term.ts';
import { HttpClient } from '../../../src/http/client.ts';
import { replaceReplica } from '../../../src/restore/quarantine.ts';
import { PeerClient } from '../../../src/safekeeper/http-api/peer-client.ts';
import { parseTimelineStatus } from '../../../src/safekeeper/http-api/api.ts';
import { writeArchiveFile } from '../../../src/transfer/archive/archive-file.ts';
import { createTimeline } from '../../../src/transfer/timelines/create-timeline.ts';
import { deleteTimeline } from '../../../src/transfer/timelines/delete-timeline.ts';
import { handlePullRequest, pullFrom } from '../../../src/transfer/recipient/pull.ts';
import { openArchive } from '../../../src/transfer/recipient/receive.ts';
import { claimDataDirectory } from '../../../src/transfer/timelines/safekeeper-identity.ts';
import { installStaged, stageArchive } from '../../../src/transfer/archive/staged-archive.ts';
import type { TimelineMap } from '../../../src/transfer/timelines/timeline-map.ts';
import { TOMBSTONE_FILE_NAME } from '../../../src/transfer/timelines/tombstones.ts';
import { TransferRegistry } from '../../../src/transfer/transfer-progress.ts';
import type { SnapshotBody } from '../../../src/transfer/stream/watched-body.ts';
import type { ModelledDisk } from './modelled-disk.ts';
import { exists, layFiles, listNames, readFiles } from './modelled-file-system.ts';
import {
  configuration,
  never,
  openMap,
  RECIPIENT_ID,
  type RecordedSnapshot,
  statusText,
  timelineId,
} from '../transfer/harness.ts';
import { DATA, type Scenario } from './scenario.ts';

const OTHER = timelineId('2'.repeat(32), 'b'.repeat(32));
const CREATED = timelineId('1'.repeat(32), 'a'.repeat(32));
const RAISED_TERM = term(77n);

/** Pulls the snapshot from `donorUrl` into an empty data directory. */
export function pullScenario(snapshot: RecordedSnapshot, donorUrl: string): Scenario {
  return {
    name: 'pull',
    prepare: (disk) => layFiles(disk, DATA, new Map()),
    act: async (map) => {
      await using http = new HttpClient();
      await handlePullRequest(
        map,
        { ...snapshot.id, httpHosts: [donorUrl], membership: undefined, ignoreTombstone: false },
        {
          connect: (url) => new PeerClient({ http, url }),
          transfers: new TransferRegistry(systemClock),
          remoteStorage: undefined,
          stallTimeoutMs: 5_000,
        },
        never,
      );
    },
    isDone: (map, disk) => isWhole(map, disk, snapshot),
  };
}

/** Replaces a corrupt replica. It is in its place or in quarantine, and the timeline always has a directory. */
export function repairScenario(snapshot: RecordedSnapshot, url: string): Scenario {
  const { id } = snapshot;
  const status = parseTimelineStatus(statusText(snapshot.status));
  const isBad = (disk: ModelledDisk, path: string) =>
    readFiles(disk, path).get('safekeeper.control')?.toString() === 'bad';
  return {
    name: 'repair',
    prepare: (disk) => layFiles(disk, liveDirectory(id), new Map([['safekeeper.control', Buffer.from('bad')]])),
    act: async (map) => {
      if (map.find(id).kind === 'Present') return;
      await using http = new HttpClient();
      const own = { recipient: map.safekeeperId, remoteStorage: undefined, membership: undefined };
      const replacing = (install: () => Promise<unknown>) => replaceReplica(map, id, install);
      await pullFrom(
        map,
        { host: url, client: new PeerClient({ http, url }), status },
        { ...status, ...own, id, donor: url, termFloor: status.term },
        { generation: undefined, ignore: false },
        { transfers: new TransferRegistry(systemClock), stallTimeoutMs: 5_000, replacing },
        never,
      );
    },
    isDone: (map, disk) => {
      require(exists(disk, liveDirectory(id)), 'the timeline has no directory');
      if (isBad(disk, liveDirectory(id))) return false;
      const quarantine = `${DATA}/quarantine`;
      require(listNames(disk, quarantine).some((name) =>
        isBad(disk, `${quarantine}/${name}`),
      ), 'the old replica is gone');
      return isWhole(map, disk, snapshot);
    },
  };
}

/** Installs an archive of the snapshot, which the peers allow, into an empty data directory. */
export function installScenario(snapshot: RecordedSnapshot): Scenario {
  const { flushLsn, lastLogTerm, server, term: termFloor } = parseTimelineStatus(statusText(snapshot.status));
  const watch = { stallTimeoutMs: 5_000, meter: SILENT_METER, checkRecords: async () => undefined };
  return {
    name: 'install',
    prepare: (disk) => layFiles(disk, DATA, new Map()),
    act: async (map) => {
      if (map.find(snapshot.id).kind === 'Present') return;
      using opened = await openArchive(bodyOf(snapshot.body), watch, never);
      await using staged = await stageArchive(map, opened, watch, never);
      const { safekeeperId: recipient } = map;
      const donor = { id: snapshot.id, donor: 'a peer', server, flushLsn, lastLogTerm };
      const promise = { ...donor, recipient, remoteStorage: undefined, termFloor, membership: undefined };
      await installStaged(map, staged, promise, never);
    },
    isDone: (map, disk) => isWhole(map, disk, snapshot),
  };
}

/** Writes the snapshot over an existing archive file. */
export function archiveFileScenario(snapshot: RecordedSnapshot): Scenario {
  const [name, before] = ['timeline.tar', 'an older archive'];
  let attempts = 0;
  return {
    name: 'archive',
    prepare: (disk) => layFiles(disk, DATA, new Map([[name, Buffer.from(before)]])),
    act: (map) =>
      writeArchiveFile(
        `${DATA}/${name}`,
        { files: map.files, memory: map.memory, random: () => `attempt${++attempts}`, replace: true },
        async (sink) => {
          for await (const piece of bodyOf(snapshot.body)) await sink.write(piece);
        },
      ),
    isDone: (_map, disk) => {
      const content = readFiles(disk, DATA).get(name);
      if (content?.toString('latin1') === before) return false;
      require(content?.equals(snapshot.body) === true, 'the archive is cut');
      return true;
    },
  };
}

export function createScenario(membership = NO_MEMBERSHIP): Scenario {
  const id = CREATED;
  const startLsn = parseLsn('0/466DF60')!;
  const request = { ...id, pgVersion: 150020, systemId: 1n, walSegmentSize: 1024 * 1024, startLsn };
  return {
    name: 'creation',
    prepare: (disk) => layFiles(disk, DATA, new Map()),
    act: (map) => createTimeline(map, { ...request, membership, commitLsn: undefined }),
    isDone: (map, disk) => {
      requireClean(map, disk);
      const isThere = map.find(id).kind === 'Present';
      require(isThere || !exists(disk, liveDirectory(id)), 'a part of the timeline is live');
      return isThere;
    },
  };
}

/** Brings back an excluded timeline. The exclusion must count exactly until the timeline is there. */
export function returnScenario(): Scenario {
  const { act, isDone, ...creation } = createScenario(configuration(7, [RECIPIENT_ID]));
  const text = `${Date.now()} ${CREATED.tenantId} ${CREATED.timelineId} 6\n`;
  return {
    ...creation,
    name: 'return',
    prepare: (disk) => layFiles(disk, DATA, new Map([[TOMBSTONE_FILE_NAME, Buffer.from(text)]])),
    act,
    isDone: (map, disk) => {
      const isThere = isDone(map, disk);
      require(map.tombstones.blocks(CREATED, undefined) !== isThere, 'the tombstone is not what it should be');
      return isThere;
    },
  };
}

/** Deletes a live timeline, which needs its tombstone as soon as it is gone. */
export function deleteScenario(snapshot: RecordedSnapshot): Scenario {
  return {
    name: 'deletion',
    prepare: (disk) => layFiles(disk, liveDirectory(snapshot.id), snapshot.files),
    act: (map) => deleteTimeline(map, snapshot.id, never),
    isDone: (map, disk) => {
      if (isWhole(map, disk, snapshot)) return false;
      require(map.find(snapshot.id).kind === 'Deleted', 'the timeline is gone without a tombstone');
      return true;
    },
  };
}

export function termBumpScenario(snapshot: RecordedSnapshot): Scenario {
  const { id, status } = snapshot;
  const before = BigInt(String((status['acceptor_state'] as { term: unknown }).term));
  return {
    name: 'term bump',
    prepare: (disk) => layFiles(disk, liveDirectory(id), snapshot.files),
    act: (map) => map.get(id).bumpTerm(RAISED_TERM, never),
    isDone: (map, disk) => {
      requireClean(map, disk);
      const { controlFile, flushLsn } = map.get(id);
      require(flushLsn === parseLsn(String(status['flush_lsn'])), 'WAL is lost');
      require(controlFile.term === before || controlFile.term === RAISED_TERM, `the term is ${controlFile.term}`);
      return controlFile.term === RAISED_TERM;
    },
  };
}

/** Adds a tombstone behind others, across the boundary of two pages. */
export function tombstoneScenario(): Scenario {
  const now = Date.now();
  const earlier = Array.from({ length: 49 }, (_, index) => (index + 16).toString(16).repeat(16));
  const text = earlier.map((id) => `${now} ${id} ${id} -\n`).join('');
  return {
    name: 'tombstone',
    prepare: (disk) => layFiles(disk, DATA, new Map([[TOMBSTONE_FILE_NAME, Buffer.from(text)]])),
    act: (map) => map.tombstones.add(OTHER, undefined, never),
    isDone: (map) => {
      for (const id of earlier) {
        const isKnown = map.tombstones.blocks(timelineId(id, id), undefined);
        require(isKnown, 'an earlier tombstone is lost');
      }
      return map.tombstones.blocks(OTHER, undefined);
    },
  };
}

/** Starts twice: the first start drops an expired tombstone and keeps another one. */
export function startScenario(): Scenario {
  const text = `1000 ${'1'.repeat(32)} - -\n${Date.now()} ${OTHER.tenantId} ${OTHER.timelineId} -\n`;
  return {
    name: 'start',
    prepare: (disk) => layFiles(disk, DATA, new Map([[TOMBSTONE_FILE_NAME, Buffer.from(text)]])),
    act: (map) => openMap(DATA, { files: map.files }),
    isDone: (map) => map.tombstones.blocks(OTHER, undefined),
  };
}

export function identityScenario(): Scenario {
  return {
    name: 'identity',
    prepare: (disk) => layFiles(disk, DATA, new Map()),
    act: (map) => claimDataDirectory(map.files, DATA, map.safekeeperId),
    isDone: (_map, disk) => {
      const content = readFiles(disk, DATA).get('safekeeper.id')?.toString();
      require(content === undefined || content === RECIPIENT_ID.toString(), `the id is ${content}`);
      return content !== undefined;
    },
  };
}

const SILENT_METER = { expect: () => undefined, addBytes: () => undefined, addSegment: () => undefined };

function bodyOf(bytes: Uint8Array): SnapshotBody {
  const pieces = async function* () {
    for (let at = 0; at < bytes.length; at += 400_000) yield bytes.subarray(at, at + 400_000);
  };
  return Object.assign(pieces(), { destroy: () => undefined });
}

function liveDirectory(id: TenantTimelineId): string {
  return `${DATA}/${id.tenantId}/${id.timelineId}`;
}

/** True when the timeline has all its bytes, false when nothing of it exists. */
function isWhole(map: TimelineMap, disk: ModelledDisk, snapshot: RecordedSnapshot): boolean {
  requireClean(map, disk);
  if (!exists(disk, liveDirectory(snapshot.id))) return false;
  const live = readFiles(disk, liveDirectory(snapshot.id));
  for (const [name, content] of snapshot.files) {
    require(live.get(name)?.equals(content) === true, `${name} is not whole`);
  }
  const others = [...live.keys()].filter((name) => !snapshot.files.has(name));
  require(others.length === 0, `there is ${others.join()}, too`);
  require(map.find(snapshot.id).kind === 'Present', 'the timeline is not loaded');
  return true;
}

function requireClean(map: TimelineMap, disk: ModelledDisk): void {
  require(map.unloaded.length === 0, `a timeline cannot be loaded: ${map.unloaded[0]?.problem}`);
  require(listNames(disk, `${DATA}/tmp`).length === 0, 'something is left in tmp');
}

function require(condition: boolean, problem: string): asserts condition {
  if (!condition) throw new Error(problem);
}
