import { readFile } from 'node:fs/promises';
import { dirname } from 'node:path';
import { Command } from 'commander';
import { systemClock } from '../base/clock.ts';
import { badUsage, describeError, Failure } from '../base/failure.ts';
import { createLogger, type Logger } from '../base/log.ts';
import { randomName } from '../base/random-name.ts';
import { RateLimit } from '../base/rate-limit.ts';
import { countOf } from '../base/text.ts';
import { nodeDiskUsage } from '../disk/disk-usage.ts';
import { nodeFileSystem, openDataFileSystem } from '../disk/node-file-system.ts';
import { HttpClient } from '../http/client.ts';
import { acknowledgeAtOnce } from '../http/quick-ack.ts';
import { openRemoteStorage } from '../remote-storage/open-remote-storage.ts';
import { restore, type RestoreResult } from '../restore/restore.ts';
import type { RestoreOptions } from '../restore/restore-options.ts';
import { StorageControllerClient } from '../safekeeper/storage-controller.ts';
import { TransferRegistry } from '../transfer/transfer-progress.ts';
import { openIncoming, openOutgoing } from './options/agent-credentials.ts';
import { print } from './process/output.ts';
import { canRedraw } from '../terminal/output.ts';
import { asRefusal, EXIT, exitCodeOf as exitCodeOfError, finalText, interrupted } from './process/errors.ts';
import { resolveDataDirectory } from './options/resolve-data-directory.ts';
import { addRestoreOptions, peerUrlsOf, type RestoreFlags } from './restore/options.ts';
import { describeDeparted, exitCodeOf, summaryJson, summaryLines } from './restore/summary.ts';
import { followRoster } from '../restore/follow-roster.ts';
import { BY_FLAGS, type Placement } from '../restore/placement.ts';
import { stoppedSafekeeper } from '../restore/stopped-safekeeper.ts';
import { inheritedStorage } from '../restore/pod/inherited-storage.ts';
import { readLedgerFiles } from '../restore/pod/mounted-ledger.ts';
import { isInPod, PodReport } from '../restore/pod/pod-report.ts';
import { prepareVolume } from '../restore/pod/pod-volume.ts';
import { startCommand } from '../restore/pod/start-command.ts';
import { createRestoreView, type RestoreView } from './restore/view.ts';
import { keepHeapSmall } from './process/v8-tuning.ts';
import { stopSignal } from './process/stop-signal.ts';

/**
 * Reasons of Failures that count as a refusal (exit code 3): the safekeeper is running, or the data directory belongs
 * to another safekeeper.
 */
const REFUSALS: ReadonlySet<string> = new Set(['DataDirectoryLocked', 'DirectoryNotEmpty', 'SafekeeperIdConflict']);

/** Extra connections to each peer, for reading its id and its list of timelines while the other connections copy. */
const SPARE_CONNECTIONS = 4;

/**
 * The time limit for checking the replicas on the disk, without `--deep`. The check delays every start of the
 * safekeeper.
 */
const CHECK_TIMEOUT_MS = 750;

/**
 * Modules that are loaded only if their option is given. They import further libraries, and loading those delays the
 * start of the safekeeper.
 */
const onDemand = {
  textfile: () => import('../restore/textfile.ts'),
  kube: () => import('./options/kube-options.ts'),
  peerClaims: () => import('../restore/pod/peer-claims.ts'),
  timelinesFile: () => import('../restore/timeline-list.ts'),
};

/** `restore`: refills a data directory from its peers before its safekeeper starts. */
export function restoreCommand(): Command {
  const command = new Command('restore').description(
    'refill the data directory of a stopped safekeeper from the other safekeepers, as init container or by hand',
  );
  return addRestoreOptions(command).action(async (flags: RestoreFlags, self: Command) => {
    process.exitCode = await run(flags, self.optsWithGlobals<{ debug?: boolean }>().debug === true);
  });
}

async function run(flags: RestoreFlags, isDebug: boolean): Promise<number> {
  const { roster } = flags;
  const peerUrls = roster !== undefined && flags.peer.length === 0 ? [] : peerUrlsOf(flags);
  if (flags.storageControllerTokenPath !== undefined && flags.storageController === undefined)
    throw badUsage('--storage-controller-token-path is the token for --storage-controller, which is not given');
  // Log nothing if the log would go to a terminal while the live progress display is being redrawn there.
  const tearsPicture = canRedraw(process.stdout, process.env) && process.stderr.isTTY;
  const log = createLogger(tearsPicture ? 'silent' : flags.logLevel);
  const stop = stopSignal();
  const transfers = new TransferRegistry(systemClock);
  const report = new PodReport(log);
  if (roster !== undefined && !(await prepareVolume(flags.dataDir, report.addProblem))) {
    await report.write(flags.dataDir, 0);
    return EXIT.done;
  }
  const dataDirectory = await resolveDataDirectory(flags.dataDir);
  keepHeapSmall();
  const { storageController: controllerUrl, timelinesFile } = flags;
  const common = { transfers, clock: systemClock, log };
  const view = createRestoreView({ output: process.stdout, environment: process.env, dataDirectory, ...common });
  const { tally } = view;
  const textfile =
    flags.textfile === undefined
      ? undefined
      : (await onDemand.textfile()).startTextfile({ path: flags.textfile, files: nodeFileSystem, tally, ...common });
  const { tlsCert, tlsKey } = flags;
  const ownTls = { ...(tlsCert === undefined ? {} : { tlsCert }), ...(tlsKey === undefined ? {} : { tlsKey }) };
  const connect = async ({ connection }: Placement) => {
    const outgoing = connection === undefined ? {} : await openOutgoing(flags, process.env, log);
    return new HttpClient({
      ...outgoing,
      ...connection,
      connectionsPerHostMax: flags.concurrency + SPARE_CONNECTIONS,
      onPooled: acknowledgeAtOnce,
    });
  };
  const restoreAs = async (placement: Placement, signal: AbortSignal): Promise<RestoreResult> => {
    await using http = await connect(placement);
    await using controllerHttp = placement.connection === undefined ? undefined : await openControllerHttp(flags, log);
    await using remoteStorage =
      flags.remoteStorage === undefined ? undefined : openRemoteStorage(flags.remoteStorage, randomName);

    const { ownUrl } = flags;
    await using claims = await openClaims(flags, log);
    const options: RestoreOptions = {
      dataDirectory,
      safekeeperId: flags.id,
      mode: flags.missing === true || flags.replaceHollow === true ? 'Missing' : 'OnlyIfEmpty',
      replaceHollow: flags.replaceHollow === true,
      peerUrls,
      hasDisk: claims?.hasDisk,
      ownAddress: ownUrl === undefined ? undefined : { url: ownUrl, ...(await openIncoming(ownTls, log)).server },
      onPartial: flags.onPartial,
      onSealed: (seals) => report.setSealed(seals, placement.options.readTold !== undefined),
      onFailure: report.setFailure,
      startCommand: startCommand(dataDirectory, process.env),
      storageController:
        controllerHttp === undefined
          ? undefined
          : new StorageControllerClient({ http: controllerHttp, url: controllerUrl ?? '' }),
      readList:
        timelinesFile === undefined
          ? undefined
          : async (signal) => (await onDemand.timelinesFile()).readTimelinesFile(timelinesFile, flags.timeout, signal),
      declared: flags.members,
      fencing: flags.fencing,
      concurrencyMax: flags.concurrency,
      perDonorMax: flags.perDonor,
      attemptsMax: flags.attempts,
      timeoutMs: flags.timeout,
      unknownTimeoutMs: flags.unknownTimeout,
      stallTimeoutMs: flags.stallTimeout,
      rate: flags.maxRate === undefined ? undefined : new RateLimit(flags.maxRate, systemClock),
      checkTimeoutMs: flags.deep === true ? undefined : CHECK_TIMEOUT_MS,
      repair: flags.repair,
      files: await openDataFileSystem(dataDirectory),
      diskUsage: nodeDiskUsage,
      http,
      remoteStorage,
      findRemoteTail: inheritedStorage(process.env),
      tally,
      random: randomName,
      ...common,
    };
    const placed = { ...options, ...placement.options };
    await using _proof =
      roster !== undefined || isInPod() ? report.prove({ ...placed, ownId: placed.safekeeperId }) : undefined;
    tally.restart();
    return await restore(placed, signal);
  };
  const work = async (): Promise<RestoreResult> => {
    await report.checkId(dataDirectory, flags.id);
    if (roster === undefined) return await restoreAs(BY_FLAGS, stop);
    const { POD_NAMESPACE: namespace, POD_NAME, POD_IP: podIp } = process.env;
    const readAnnotation = () => readFile(roster, 'utf8').catch(() => '');
    const pod = {
      readAnnotation,
      readLedger: () => readLedgerFiles(dirname(roster)),
      address: { namespace, pod: POD_NAME, podIp },
      id: flags.id,
      hasPeerFlags: peerUrls.length > 0,
    };
    const own = stoppedSafekeeper({ ...common, files: nodeFileSystem, dataDirectory, random: randomName });
    const disk = { own, startCommand: startCommand(dataDirectory, process.env) };
    const steps = { connect, restore: restoreAs, onProblem: report.addProblem };
    return await followRoster({ ...common, ...pod, ...disk, ...steps, timeoutMs: flags.timeout }, stop);
  };
  const reportError = (error: unknown): never => {
    report.setFailure({ reason: reasonOf(error), message: describeError(error), count: 0, timelines: [] });
    throw error;
  };
  let exitCode: number = EXIT.usage;
  try {
    exitCode = await tell(view, flags, isDebug, () => work().catch(reportError), stop);
  } finally {
    await textfile?.finish(exitCode);
    await report.write(dataDirectory, tally.restoredInAllRuns, transfers.totals('Pull').bytes);
  }
  return exitCode;
}

/**
 * Runs the restore, prints its result and returns the exit code. The result is text on a terminal, and otherwise one
 * line of JSON. In a pod, the text also follows on standard error, because people read the pod's log too. Throws only
 * for bad usage.
 */
async function tell(
  view: RestoreView,
  flags: RestoreFlags,
  isDebug: boolean,
  work: () => Promise<RestoreResult>,
  stop: AbortSignal,
): Promise<number> {
  const hasPodLog = (flags.roster !== undefined || isInPod()) && flags.logLevel !== 'silent';
  const printResult = (json: string, lines: readonly string[]) => {
    const text = `${lines.join('\n')}\n`;
    print(process.stdout, view.isTerminal ? text : `${json}\n`);
    if (hasPodLog && !view.isTerminal) print(process.stderr, text);
  };
  let result: RestoreResult;
  try {
    result = await work().finally(() => view[Symbol.dispose]());
  } catch (thrown) {
    const error = stop.aborted ? interrupted(stop, 'restored') : thrown;
    const refusal = asRefusal(error, REFUSALS);
    const exitCode = exitCodeOfError(refusal);
    if (exitCode === EXIT.usage) throw refusal;
    if (!view.isTerminal) {
      const result = exitCode === EXIT.refused ? 'Refused' : 'Nothing';
      print(process.stdout, `${JSON.stringify({ result, reason: reasonOf(error), message: describeError(error) })}\n`);
    }
    if (view.isTerminal || isDebug || hasPodLog) process.stderr.write(`${finalText(refusal, isDebug)}\n`);
    return exitCode;
  }
  if (result.kind === 'NotNeeded') {
    const { timelines, departed } = result;
    const text = `Nothing to restore: the disk has ${countOf(timelines, 'timeline')}, and none is known to be bad or missing.`;
    printResult(JSON.stringify({ result: 'NotNeeded', timelines, departed }), [text, ...describeDeparted(departed)]);
    return EXIT.done;
  }
  const { summary } = result;
  printResult(summaryJson(summary), summaryLines(summary));
  return exitCodeOf(summary, flags.onPartial);
}

function reasonOf(error: unknown): string {
  return error instanceof Failure ? error.reason : 'Failed';
}

async function openClaims({ peerClaim: template, ownUrl }: RestoreFlags, log: Logger) {
  if (template === undefined) return undefined;
  const [kube, { openPeerClaims }] = await Promise.all([onDemand.kube(), onDemand.peerClaims()]);
  return openPeerClaims({ template, ownUrl, access: kube.accessOf({}), runtime: kube.interactiveRuntime(), log });
}

/** Opens a separate HTTP client for the storage controller, which needs a different token than the safekeepers. */
async function openControllerHttp(flags: RestoreFlags, log: Logger): Promise<HttpClient | undefined> {
  if (flags.storageController === undefined) return undefined;
  const { STORAGE_CONTROLLER_TOKEN: token } = process.env;
  const { storageControllerTokenPath: authTokenPath, sslCaFile } = flags;
  const options = await openOutgoing(
    { ...(authTokenPath === undefined ? {} : { authTokenPath }), ...(sslCaFile === undefined ? {} : { sslCaFile }) },
    token === undefined ? {} : { SAFEKEEPER_AUTH_TOKEN: token },
    log,
  );
  return new HttpClient({
    ...options,
    settings: { ca: '--ssl-ca-file', token: '--storage-controller-token-path' },
  });
}
