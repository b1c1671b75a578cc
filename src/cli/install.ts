import { realpath } from 'node:fs/promises';
import { resolve } from 'node:path';
import { Command } from 'commander';
import { systemClock } from '../base/clock.ts';
import { NEVER_ABORTED } from '../base/deadline.ts';
import { badUsage, describeError, Failure } from '../base/failure.ts';
import { limits } from '../base/limits.ts';
import { createLogger } from '../base/log.ts';
import { randomName } from '../base/random-name.ts';
import { nodeDiskUsage } from '../disk/disk-usage.ts';
import { nodeFileSystem, openDataFileSystem } from '../disk/node-file-system.ts';
import { acquirePidLock } from '../disk/pid-lock.ts';
import { formatTenantTimelineId, type SafekeeperId, type TenantTimelineId } from '../domain/ids.ts';
import { formatLsn } from '../domain/lsn.ts';
import type { RecoveryPolicy } from '../domain/recovery/recovery-policy.ts';
import { INITIAL_TERM, type Term } from '../domain/term.ts';
import { HttpClient } from '../http/client.ts';
import { localSpace } from '../recovery/access/disk-space.ts';
import { OwnRecovery } from '../recovery/own-recovery.ts';
import { describeUnreachablePeer, Peers } from '../recovery/access/peers.ts';
import type { RemoteStorageLocation } from '../remote-storage/location.ts';
import { openRemoteStorage } from '../remote-storage/open-remote-storage.ts';
import { installArchive, type InstallOutcome, introduceTo, requireTimeline } from '../restore/install-archive.ts';
import { readQuarantinedTerms } from '../restore/quarantine.ts';
import { PeerClient } from '../safekeeper/http-api/peer-client.ts';
import { offloadedWalKey } from '../safekeeper/control-file/uploaded-segment.ts';
import { openArchiveFile } from '../transfer/archive/archive-file.ts';
import { SavedArchive } from '../transfer/archive/saved-archive.ts';
import { ArchiveSorter } from '../transfer/archive/sorted-archive.ts';
import { openArchive, type OpenedArchive } from '../transfer/recipient/receive.ts';
import { readSafekeeperId } from '../transfer/timelines/safekeeper-identity.ts';
import { TimelineMap } from '../transfer/timelines/timeline-map.ts';
import { TransferMemory } from '../transfer/transfer-memory.ts';
import type { BodyWatch, SnapshotBody } from '../transfer/stream/watched-body.ts';
import { addOutgoingOptions, openOutgoing, type OutgoingFlags } from './options/agent-credentials.ts';
import {
  durationOption,
  fencingOption,
  parseSafekeeperIdArgument,
  parseTimelineArgument,
  remoteStorageOption,
} from './options/values.ts';
import { canRedraw } from '../terminal/output.ts';
import { asRefusal, interrupted } from './process/errors.ts';
import { collectUrls, parseIds, peerUrlsOf } from './restore/options.ts';
import { resolveDataDirectory } from './options/resolve-data-directory.ts';
import { stopSignal } from './process/stop-signal.ts';
import { openStretchChecker, recordCheckBy } from './inspect/stretch-checker.ts';
import { createTransferView, type TransferView } from '../terminal/transfer-view.ts';
import { type Example, withExamples } from './process/help.ts';

interface InstallFlags extends OutgoingFlags {
  readonly dataDir: string;
  readonly id?: SafekeeperId;
  readonly peer: readonly string[];
  readonly members?: readonly SafekeeperId[];
  readonly timeline?: TenantTimelineId;
  /** In milliseconds. */
  readonly unknownTimeout: number;
  readonly fencing: RecoveryPolicy['fencing'];
  readonly remoteStorage?: RemoteStorageLocation;
  readonly allLost?: true;
}

const PIPE = '-';
const UNKNOWN_TIMEOUT_MS = 5 * 60_000;

/** Reasons of Failures that count as a refusal for safety (exit code 3). */
const REFUSALS: ReadonlySet<string> = new Set([
  'Refused',
  'DataDirectoryLocked',
  'TimelineExists',
  'TimelineNotLoaded',
  'TimelineDeleted',
  'GenerationConflict',
  'SafekeeperIdConflict',
]);

/**
 * `safekeeper-operator install`: puts an archived timeline into a data directory whose safekeeper is not running. Exits
 * with code 3, and changes nothing, if the peers do not show that this is safe, or if something is in the way, such as
 * an existing replica of the timeline.
 */
export function installCommand(): Command {
  const command = new Command('install')
    .description('put a timeline from a tar file into a data directory, if the peers show that it is safe')
    .argument('<file>', `tar file written by the snapshot command; ${PIPE} reads standard input`)
    .requiredOption('--data-dir <directory>', 'data directory of a safekeeper that is not running')
    .option('--peer <url...>', 'the other safekeepers: repeated, or separated by commas', collectUrls, [])
    .option(
      '--id <number>',
      'safekeeper id, needed while the directory has no safekeeper.id',
      parseSafekeeperIdArgument,
    )
    .option(
      '--members <ids>',
      'ids of the safekeepers that have the timeline, such as 1,2,3; needed if the timeline has no membership ' +
        'configuration, unless this safekeeper has exactly two peers',
      parseIds,
    )
    .option(
      '--all-lost',
      'install an archive of any age when every member reports that it does not have the timeline any more',
    )
    .option('--timeline <tenant/timeline>', 'refuse an archive of any other timeline', parseTimelineArgument)
    .addOption(durationOption('--unknown-timeout', 'how long to wait for unreachable peers', UNKNOWN_TIMEOUT_MS))
    .addOption(fencingOption())
    .addOption(remoteStorageOption());
  return withExamples(addOutgoingOptions(command).action(install), EXAMPLES, EXIT_CODES);
}

const EXAMPLES: readonly Example[] = [
  [
    'safekeeper-operator install timeline.tar --data-dir /data --peer http://safekeeper-1:7676 --peer ' +
      'http://safekeeper-2:7676',
    'install a snapshot file in the data directory /data',
  ],
];
const EXIT_CODES = 'Exit codes: 0 installed, 1 failed, 2 bad usage or no data directory, 3 refused for safety.';

async function install(file: string, flags: InstallFlags): Promise<void> {
  const stop = stopSignal();
  try {
    await run(file, flags, stop);
  } catch (thrown) {
    throw asRefusal(stop.aborted ? interrupted(stop, 'installed') : thrown, REFUSALS);
  }
}

async function run(file: string, flags: InstallFlags, signal: AbortSignal): Promise<void> {
  const urls = peerUrlsOf(flags);
  const log = createLogger(canRedraw(process.stderr, process.env) ? 'silent' : 'info');
  const dataDirectory = await resolveDataDirectory(flags.dataDir);
  const memory = new TransferMemory();
  using view = createTransferView(process.stderr, process.env, systemClock, log);
  const { watch, ...archive } = await openInput(file, memory);
  if (archive.sizeBytes !== undefined) view.meter.expect(archive.sizeBytes);
  await using _lock = await acquirePidLock(dataDirectory);
  const sinceMs = systemClock.monotonicMs();
  const ownId = await readSafekeeperId(nodeFileSystem, dataDirectory, flags.id);
  const map = await TimelineMap.open(
    {
      files: await openDataFileSystem(dataDirectory),
      dataDirectory,
      safekeeperId: ownId,
      clock: systemClock,
      random: randomName,
      log,
    },
    signal,
  );
  await using sorter = new ArchiveSorter(map, signal);
  using opened = await openArchive(archive.body, watch, signal, (chunks) => sorter.sort(new SavedArchive(chunks)));
  requireTimeline(opened, flags.timeline);
  await using http = new HttpClient(await openOutgoing(flags, process.env, log));
  await using remoteStorage =
    flags.remoteStorage === undefined ? undefined : openRemoteStorage(flags.remoteStorage, randomName);
  const peers = new Peers({ urls, ownId, clock: systemClock, connect: (url) => new PeerClient({ http, url }) });
  await using checker = openStretchChecker();
  const quarantinedTerms = await readQuarantinedTerms(nodeFileSystem, dataDirectory);
  const ownTerm = quarantinedTerms.get(formatTenantTimelineId(opened.controlFile)) ?? INITIAL_TERM;
  const recovery = await openRecovery(opened, flags, { peers, ownId, sinceMs, dataDirectory, ownTerm });
  const outcome = await installArchive(
    map,
    opened,
    {
      ...watch,
      meter: view.meter,
      recovery,
      beforeRound: introduceTo(peers),
      checkRecords: recordCheckBy(checker),
      onWait: (message) => view.waiting(message),
      remoteStorage,
      ownTerm,
      acceptsAllLost: flags.allLost === true,
      clock: systemClock,
    },
    signal,
  );
  report(outcome, { peers, view, isUploadChecked: remoteStorage !== undefined });
}

interface Input {
  readonly body: SnapshotBody;
  readonly watch: BodyWatch;
  readonly sizeBytes: number | undefined;
}

async function openInput(file: string, memory: TransferMemory): Promise<Input> {
  const isPipe = file === PIPE;
  if (isPipe && process.stdin.isTTY) {
    throw badUsage('an archive is not read from a terminal: give a file, or a pipe');
  }
  const watch: BodyWatch = {
    stallTimeoutMs: limits.snapshotStallTimeoutMs,
    sender: isPipe ? 'standard input' : file,
    explain: (cause) =>
      cause instanceof Failure
        ? cause
        : new Failure('ArchiveUnreadable', `standard input cannot be read: ${describeError(cause)}`, { cause }),
  };
  if (isPipe) return { body: process.stdin, watch, sizeBytes: undefined };
  // If symbolic links cannot be resolved, go on with the given path, so that the error from opening it names that path.
  const path = await realpath(file).catch(() => resolve(file));
  return { ...(await openArchiveFile(nodeFileSystem, path, memory)), watch };
}

async function openRecovery(
  { controlFile: { tenantId, timelineId, membership } }: OpenedArchive,
  { members, unknownTimeout, fencing }: InstallFlags,
  own: {
    readonly peers: Peers;
    readonly ownId: SafekeeperId;
    readonly sinceMs: number;
    readonly dataDirectory: string;
    readonly ownTerm: Term;
  },
): Promise<OwnRecovery> {
  // Measure the free space once, before the archive is unpacked.
  const space = await localSpace(() => nodeDiskUsage(own.dataDirectory), systemClock).measure(NEVER_ABORTED);
  const timeline = { tenantId, timelineId };
  return new OwnRecovery({
    timeline,
    ...own,
    declared: members,
    archived: [...membership.members, ...(membership.newMembers ?? [])].map(({ id }) => id),
    unknownTimeoutMs: unknownTimeout,
    fencing,
    measureSpace: () => Promise.resolve(space),
    readOwnership: () => Promise.resolve('NotConfigured'),
    clock: systemClock,
  });
}

function report(
  outcome: InstallOutcome,
  {
    peers,
    view,
    isUploadChecked,
  }: { readonly peers: Peers; readonly view: TransferView; readonly isUploadChecked: boolean },
): void {
  if (outcome.kind === 'Refused') {
    const { silent } = peers;
    const unanswered = silent.length === 0 ? '' : ` Unreachable: ${silent.map(describeUnreachablePeer).join('; ')}.`;
    throw new Failure('Refused', `refused: ${outcome.message}${unanswered}`, { retry: 'after-change' });
  }
  const { id, flushLsn, controlFile } = outcome.timeline;
  const flush = formatLsn(flushLsn);
  const key = isUploadChecked ? undefined : offloadedWalKey(controlFile);
  const warning =
    key === undefined
      ? undefined
      : `the WAL was not in the archive: the timeline is offloaded, and the end of its WAL is only in remote storage. Before the safekeeper is started, check that ${key} is still there (with --remote-storage, install checks that itself). If it is gone, move the timeline's directory away, make a new archive with snapshot --from and the URL of the remote storage, and install that (docs/guides/snapshot-files.md)`;
  view.done(
    `${formatTenantTimelineId(id)} is installed: WAL up to ${flush}, term ${controlFile.term}; ${warning ?? 'the safekeeper may be started'}`,
    'timeline installed',
    {
      tenant: id.tenantId,
      timeline: id.timelineId,
      flushLsn: flush,
      term: controlFile.term.toString(),
      generation: controlFile.membership.generation,
      fencing: 'ByTerms',
      ...(warning === undefined ? {} : { warning }),
    },
  );
}
