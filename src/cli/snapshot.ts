import { existsSync } from 'node:fs';
import { resolve } from 'node:path';
import { Command } from 'commander';
import { systemClock } from '../base/clock.ts';
import { badUsage, Failure } from '../base/failure.ts';
import { limits } from '../base/limits.ts';
import { createLogger } from '../base/log.ts';
import { randomName } from '../base/random-name.ts';
import { countOf } from '../base/text.ts';
import { nodeFileSystem } from '../disk/node-file-system.ts';
import { acquireReadLock } from '../disk/pid-lock.ts';
import { formatTenantTimelineId, type SafekeeperId, type TenantTimelineId } from '../domain/ids.ts';
import { formatLsn, type Lsn, maxLsn } from '../domain/lsn.ts';
import { INITIAL_TERM, maxTerm } from '../domain/term.ts';
import { HttpClient } from '../http/client.ts';
import { type RemoteWal, readRemoteWal } from '../inspect/remote-wal.ts';
import { isRemoteStorage, parseRemoteStorageLocation, type RemoteStorageLocation } from '../remote-storage/location.ts';
import { openRemoteStorage } from '../remote-storage/open-remote-storage.ts';
import type { RemoteStorage } from '../remote-storage/remote-storage.ts';
import { PeerClient } from '../safekeeper/http-api/peer-client.ts';
import { offloadedWalKey } from '../safekeeper/control-file/uploaded-segment.ts';
import { segmentCount } from '../safekeeper/wal/wal-segment.ts';
import { writeArchiveFile } from '../transfer/archive/archive-file.ts';
import { ArchivePipe } from '../transfer/archive/archive-pipe.ts';
import { type ArchiveSink, passArchive, type PassedArchive } from '../transfer/archive/pass-archive.ts';
import { openRemoteSnapshot } from '../transfer/archive/remote-snapshot.ts';
import { openDirectorySnapshot, requestSnapshot, type SnapshotSource } from '../transfer/archive/snapshot-source.ts';
import { TransferMemory } from '../transfer/transfer-memory.ts';
import { addOutgoingOptions, openOutgoing, type OutgoingFlags } from './options/agent-credentials.ts';
import { canRedraw } from '../terminal/output.ts';
import { asRefusal, interrupted } from './process/errors.ts';
import {
  lacksScheme,
  parseLsnArgument,
  parseSafekeeperIdArgument,
  parseServerUrl,
  parseTimelineArgument,
  remoteStorageOption,
} from './options/values.ts';
import { resolveDataDirectory } from './options/resolve-data-directory.ts';
import { stopSignal } from './process/stop-signal.ts';
import { createTransferView } from '../terminal/transfer-view.ts';
import { type Example, withExamples } from './process/help.ts';
import { print } from './process/output.ts';

interface SnapshotFlags extends OutgoingFlags {
  readonly from: string;
  readonly to: string;
  readonly for: SafekeeperId;
  readonly id?: SafekeeperId;
  readonly force?: boolean;
  readonly since?: Lsn;
  readonly remoteStorage?: RemoteStorageLocation;
}

const PIPE = '-';

/**
 * Reasons of Failures that count as a refusal (exit code 3). A safekeeper that runs on the data directory would keep
 * writing while the snapshot is read.
 */
const REFUSALS: ReadonlySet<string> = new Set(['DataDirectoryLocked']);

/**
 * `safekeeper-operator snapshot`: writes one timeline to a tar file, from a safekeeper, an agent, a data directory or
 * remote storage. The file is written completely or not at all. Throws if it cannot be written.
 */
export function snapshotCommand(): Command {
  const command = new Command('snapshot')
    .description('write one timeline of a safekeeper or a data directory to a tar file')
    .argument('<tenant/timeline>', 'ids of the tenant and the timeline, 32 hex digits each', parseTimelineArgument)
    .requiredOption(
      '--from <url or directory>',
      'safekeeper or agent (http://host:port), data directory of a safekeeper that is not running, or remote storage ' +
        '(s3://…, azure://… or file:///…, as with --remote-storage)',
    )
    .requiredOption('--to <file>', `tar file to write; ${PIPE} writes to standard output`)
    .requiredOption(
      '--for <safekeeper>',
      "id of the safekeeper that will get the timeline; the timeline's partial segment in remote storage, if any, " +
        'is copied for that safekeeper',
      parseSafekeeperIdArgument,
    )
    .option(
      '--id <number>',
      'id of the safekeeper whose data directory is given, needed while the directory has no safekeeper.id',
      parseSafekeeperIdArgument,
    )
    .option(
      '--since <lsn>',
      'for a snapshot from remote storage: begin with the segment that contains this LSN; by default the newest 16 ' +
        'segments are taken',
      parseLsnArgument,
    )
    .option('--force', 'replace the file when it exists')
    .addOption(remoteStorageOption());
  return withExamples(addOutgoingOptions(command).action(snapshot), EXAMPLES, ...NOTES);
}

const EXAMPLES: readonly Example[] = [
  [
    'safekeeper-operator snapshot TENANT/TIMELINE --from http://safekeeper-1:7676 --for 3 --to timeline.tar',
    'from a running safekeeper, for safekeeper 3',
  ],
  [
    'safekeeper-operator snapshot TENANT/TIMELINE --from /data --for 3 --to - | ssh safekeeper-3 ' +
      'safekeeper-operator install - --data-dir /data --peer http://safekeeper-1:7676 --peer http://safekeeper-2:7676',
    'from a data directory straight into the data directory of safekeeper 3',
  ],
  [
    'safekeeper-operator snapshot TENANT/TIMELINE --from s3://bucket/safekeeper --for 3 --to timeline.tar',
    'what remote storage still has, when no safekeeper has the timeline any more',
  ],
];
const NOTES = [
  'The file appears when it is complete and checked.',
  'Exit codes: 0 written, 1 failed, 2 bad usage or no data directory, 3 refused, because a safekeeper runs on the ' +
    'directory.',
];

async function snapshot(id: TenantTimelineId, flags: SnapshotFlags): Promise<void> {
  if (flags.to === PIPE && process.stdout.isTTY) {
    throw badUsage('an archive is not written to a terminal: give a file with --to, or a pipe');
  }
  if (flags.to.endsWith('/')) {
    throw badUsage(`--to ${flags.to} is a directory: name a file in it, for example ${flags.to}${id.timelineId}.tar`);
  }
  const stop = stopSignal();
  try {
    await run(id, flags, stop);
  } catch (error) {
    throw asRefusal(stop.aborted ? interrupted(stop, 'written') : error, REFUSALS);
  }
}

async function run(id: TenantTimelineId, flags: SnapshotFlags, signal: AbortSignal): Promise<void> {
  const log = createLogger(canRedraw(process.stderr, process.env) ? 'silent' : 'info');
  const memory = new TransferMemory();
  await using remoteStorage =
    flags.remoteStorage === undefined ? undefined : openRemoteStorage(flags.remoteStorage, randomName);
  await using http = new HttpClient(await openOutgoing(flags, process.env, log));
  using view = createTransferView(process.stderr, process.env, systemClock, log);
  const pass = async (source: SnapshotSource, sink: ArchiveSink) => {
    view.meter.expect(source.sizeBytes);
    const options = {
      meter: view.meter,
      recipient: flags.for,
      remoteStorage,
      stallTimeoutMs: limits.snapshotStallTimeoutMs,
      explain: source.explain,
    };
    return await passArchive(source.body, sink, source.claims, options, signal);
  };
  const produce = async (sink: ArchiveSink): Promise<PassedRemote> => {
    const location = remoteLocationOf(flags.from);
    const url = location === undefined ? urlOf(flags.from) : undefined;
    if (flags.id !== undefined && (location ?? url) !== undefined)
      print(process.stderr, 'warning: --id is for a data directory, and is not checked here\n');
    if (location !== undefined) {
      await using storage = openRemoteStorage(location, randomName);
      return await passRemote(storage, id, flags.since, (source) => pass(source, sink), signal);
    }
    if (flags.since !== undefined) throw badUsage('--since can be used only for a snapshot from remote storage');
    if (url !== undefined) {
      const client = new PeerClient({ http, url });
      return await pass(await requestSnapshot(client, id, flags.for, { memory, log }, signal), sink);
    }
    const dataDirectory = await resolveDataDirectory(flags.from);
    await using _lock = await acquireReadLock(dataDirectory);
    const options = { files: nodeFileSystem, memory, remoteStorage, safekeeperId: flags.id };
    return await pass(await openDirectorySnapshot(dataDirectory, id, flags.for, options, signal), sink);
  };
  const written = await (flags.to === PIPE
    ? writeToPipe(produce, signal)
    : writeArchiveFile(
        resolve(flags.to),
        { files: nodeFileSystem, memory, random: randomName, replace: flags.force === true },
        produce,
      ));
  const { sentence, fields } = summarize(id, written, flags.to);
  view.done(sentence, 'snapshot written', fields);
}

interface PassedRemote extends PassedArchive {
  readonly left?: {
    readonly fromLsn: Lsn;
    /** Descriptions of the WAL that the file lacks, for people. */
    readonly missing: string[];
  };
}

async function passRemote(
  storage: RemoteStorage,
  id: TenantTimelineId,
  sinceLsn: Lsn | undefined,
  pass: (source: SnapshotSource) => Promise<PassedArchive>,
  signal: AbortSignal,
): Promise<PassedRemote> {
  const wal = await readRemoteWal(storage, id, signal);
  if (wal.last === undefined) {
    const problem = `${storage.description} has no WAL of ${formatTenantTimelineId(id)}`;
    throw new Failure('TimelineNotFound', problem, { retry: 'after-change' });
  }
  const knownTerm = wal.partials.map(({ term }) => term).reduce(maxTerm, INITIAL_TERM);
  const options = { sinceLsn, knownTerm, wallTimeMs: systemClock.wallTimeMs() };
  const source = await openRemoteSnapshot(storage, id, wal.last, options, signal);
  const { fromLsn } = source;
  const passed = await pass(source);
  return { ...passed, left: { fromLsn, missing: describeMissing(wal, wal.last.fromLsn, fromLsn, passed.flushLsn) } };
}

function describeMissing({ ranges, partials }: RemoteWal, storedFromLsn: Lsn, fromLsn: Lsn, endLsn: Lsn): string[] {
  const stored = formatLsn(storedFromLsn);
  const committedLsn = partials.map(({ commitLsn }) => commitLsn).reduce(maxLsn, endLsn);
  return [
    ...(committedLsn > endLsn ? [`WAL up to ${formatLsn(committedLsn)} was committed, but is gone`] : []),
    ...(storedFromLsn < fromLsn ? [`WAL from ${stored} to ${formatLsn(fromLsn)} is in remote storage only`] : []),
    ...(ranges.length > 1 ? [`before ${stored} remote storage has gaps`] : []),
  ];
}

async function writeToPipe(
  produce: (sink: ArchiveSink) => Promise<PassedRemote>,
  signal: AbortSignal,
): Promise<PassedRemote> {
  const pipe = new ArchivePipe(process.stdout, signal);
  const passed = await produce(pipe);
  await pipe.finish();
  return passed;
}

/**
 * Parses `--from` if it names remote storage, and otherwise returns undefined. Throws a Failure `InvalidRemoteStorage`
 * if it names remote storage but is malformed.
 */
function remoteLocationOf(from: string): RemoteStorageLocation | undefined {
  return isRemoteStorage(from) ? parseRemoteStorageLocation(from) : undefined;
}

/**
 * Parses `--from` as a server's URL, without a trailing slash. Returns undefined if it names a directory. Throws a
 * Failure `BadUsage` if it looks like an address, but is not a valid URL.
 */
function urlOf(from: string): string | undefined {
  const url = parseServerUrl(from);
  if (url !== undefined || (!from.includes('://') && !(lacksScheme(from) && !existsSync(from)))) return url;
  const example = lacksScheme(from) ? `http://${from}` : 'http://host:port, https://host:port or a directory';
  throw badUsage(`--from ${from}: it must be ${example}`);
}

function summarize(id: TenantTimelineId, { controlFile, segments, flushLsn, left }: PassedRemote, file: string) {
  const count = segments === undefined ? 0n : segmentCount(segments);
  const flush = formatLsn(flushLsn);
  const where = file === PIPE ? 'standard output' : file;
  const key = offloadedWalKey(controlFile);
  const warning =
    key === undefined
      ? undefined
      : `the WAL is not in the file: the timeline is offloaded, and the end of its WAL is only in remote storage, in ${key}. The safekeeper deletes that object after its next upload. To get a file with the WAL, use --from with the URL of the remote storage (docs/guides/snapshot-files.md)`;
  return {
    sentence: `${formatTenantTimelineId(id)} is in ${where}: ${countOf(Number(count), 'segment')}, WAL up to ${flush}${left === undefined ? '' : `, from ${formatLsn(left.fromLsn)}`}, term ${controlFile.term}${[...(left?.missing ?? []), ...(warning === undefined ? [] : [warning])].map((what) => `; ${what}`).join('')}`,
    fields: {
      tenant: id.tenantId,
      timeline: id.timelineId,
      file: where,
      segments: Number(count),
      flushLsn: flush,
      term: controlFile.term.toString(),
      ...(left === undefined ? {} : { fromLsn: formatLsn(left.fromLsn), missing: left.missing }),
      ...(warning === undefined ? {} : { warning }),
    },
  };
}
