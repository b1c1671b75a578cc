import { join } from 'node:path';
import { describeError, Failure } from '../base/failure.ts';
import { detached } from '../base/text.ts';
import { SAFEKEEPER_ID_FILE_NAME } from '../disk/data-directory.ts';
import { acquirePidLock } from '../disk/pid-lock.ts';
import { sweepTempDirectories } from '../disk/temp-directory.ts';
import { formatTenantTimelineId, type SafekeeperId } from '../domain/ids.ts';
import { maxLsn } from '../domain/lsn.ts';
import { readSafekeeperId } from '../transfer/timelines/safekeeper-identity.ts';
import { TimelineMap } from '../transfer/timelines/timeline-map.ts';
import { EVERYTHING, markFinished, markUnfinished, readContents, scopeOf } from './contents.ts';
import { isComplete, type RestoreSummary } from './outcome.ts';
import { setDepartedAside } from './departed.ts';
import { servePeers } from './peer-server.ts';
import { readQuarantinedTerms, settleReplacements } from './quarantine.ts';
import { findFaults, prepareStart, repair } from './repair.ts';
import type { PeerPositions } from './replica-check.ts';
import type { RestoreOptions } from './restore-options.ts';
import { RESCAN_MAX_MS, Run, type RunOptions } from './run.ts';
import { awaitStartOrder, canBeLeftToOperator } from './start-rule.ts';

export type RestoreResult =
  | { readonly kind: 'Done'; readonly summary: RestoreSummary }
  /** There are timelines, none needs a repair, and no earlier restore was incomplete. */
  | {
      readonly kind: 'NotNeeded';
      readonly timelines: number;
      /** Replicas that were set aside, if any; see {@link RestoreSummary.departed}. */
      readonly departed?: number;
    };

const NAMES_SHOWN = 5;
const LOOK_AGAIN_MS = 10_000;
/** Reasons of replicas on this disk that a person may move away meanwhile. */
const BROKEN_REASONS: ReadonlySet<string> = new Set(['ReplicaCorrupt', 'ReplicaDamaged', 'ReplicaHollow']);

/**
 * Refills the data directory of a safekeeper that is not running. The summary lists what could not be restored. Throws
 * a Failure only when nothing could be started: `DataDirectoryMissing`, `DataDirectoryLocked`, `DirectoryNotEmpty`,
 * `DiskFull`, `DiskFailed`, and those of `safekeeper.id` and of reading the list. After an interruption the next run
 * continues.
 */
export async function restore(options: RestoreOptions, signal: AbortSignal): Promise<RestoreResult> {
  const { files, dataDirectory, mode, clock, random, log, tally } = options;
  await using _lock = await acquirePidLock(dataDirectory);
  await settleReplacements(files, dataDirectory);
  const { departedCount, positions } = await askPeers(options, signal);
  // All waits of the restore are counted from here.
  const sinceMs = clock.monotonicMs();
  const departed = departedCount === 0 ? {} : { departed: departedCount };
  const contents = await readContents(files, dataDirectory);
  if (mode === 'OnlyIfEmpty' && contents.kind === 'Timelines') {
    await removeLeftovers(options);
    const faults = await findFaults(options, positions, signal);
    const summary = faults.size === 0 ? undefined : await repair(options, faults, signal);
    if (summary !== undefined) return { kind: 'Done', summary: { ...summary, ...departed } };
    return { kind: 'NotNeeded', timelines: contents.count, ...departed };
  }
  if (mode === 'OnlyIfEmpty' && contents.kind === 'Foreign') throw notEmpty(dataDirectory, contents.names);
  const list = await options.readList?.(signal);
  const safekeeperId = await readSafekeeperId(files, dataDirectory, options.safekeeperId);
  requireItself(options.declared, safekeeperId);
  const isNewId = (await files.status(join(dataDirectory, SAFEKEEPER_ID_FILE_NAME))) === undefined;
  const asked = scopeOf(list);
  // When an earlier run covered another list, only a run over everything can tell that nothing is missing.
  const scope = contents.kind === 'Unfinished' && contents.scope !== asked ? EVERYTHING : asked;
  // A directory with timelines was restored by hand: its safekeeper could start, and must still be able to afterwards.
  if (contents.kind !== 'Timelines') await markUnfinished(files, dataDirectory, scope);
  const read = async (requested: RestoreOptions['repair']) => ({
    faults: await findFaults({ ...options, repair: requested }, new Map(), signal),
    map: await TimelineMap.open({ files, dataDirectory, safekeeperId, clock, random, log }, signal),
    quarantinedTerms: await readQuarantinedTerms(files, dataDirectory),
  });
  let disk = await read(options.repair);
  const load = async () =>
    (disk = await read(options.repair?.filter((id) => disk.faults.has(formatTenantTimelineId(id)))));
  const map = () => disk.map;
  const { ownAddress } = options;
  await using answers = ownAddress === undefined ? undefined : await servePeers({ address: ownAddress, map, log });
  await using order = awaitStartOrder(options, signal);
  const run = { ...options, ...disk, list, isNewId, sinceMs, fences: new Map() };
  const summary: RestoreSummary = { ...(await runUntilStart(run, load, order.signal)), ...departed };
  await prepareStart(options, disk.faults);
  if (order.isGiven) {
    await markFinished(files, dataDirectory);
    return { kind: 'Done', summary: { ...summary, starts: 'Ordered' } };
  }
  if (options.waitsForStart === true && canBeLeftToOperator(summary)) {
    await markFinished(files, dataDirectory);
    return { kind: 'Done', summary: { ...summary, starts: 'LeftToOperator' } };
  }
  if (!isComplete(summary)) return { kind: 'Done', summary };
  // Gives peers with empty disks time to learn that ours is empty, too: once our safekeeper runs it may get new
  // timelines.
  if (answers !== undefined && tally.known === 0)
    await clock.sleep(2 * RESCAN_MAX_MS, order.signal).catch(() => undefined);
  if (scope !== asked) return { kind: 'Done', summary: { ...summary, leavesMark: true } };
  await markFinished(files, dataDirectory);
  return { kind: 'Done', summary };
}

/** One request to each peer serves both to set old replicas aside and to find hollow ones. */
async function askPeers(options: RestoreOptions, signal: AbortSignal) {
  const positions = new Map<string, PeerPositions>();
  const onReport = (key: string, reported: PeerPositions) => {
    const known = positions.get(key) ?? reported;
    positions.set(detached(key), {
      flushLsn: maxLsn(known.flushLsn, reported.flushLsn),
      peerHorizonLsn: maxLsn(known.peerHorizonLsn, reported.peerHorizonLsn),
    });
  };
  return { departedCount: await setDepartedAside({ ...options, onReport }, signal), positions };
}

/**
 * People easily name only the others. Then no timeline would be ours, and the safekeeper would start empty. Members are an
 * odd number, so an even one without us is a mistake, and an odd one names other safekeepers.
 */
function requireItself(declared: readonly SafekeeperId[] | undefined, ownId: SafekeeperId): void {
  if (declared === undefined || declared.includes(ownId) || declared.length % 2 === 1) return;
  const all = [...declared, ownId].sort((a, b) => (a < b ? -1 : 1)).join(',');
  throw new Failure(
    'BadUsage',
    `--members ${declared.join(',')} lacks this safekeeper: if all of them are members, write --members ${all}`,
    { retry: 'never' },
  );
}

/**
 * A safekeeper that is killed during a pull leaves what it has received, and removes that at no later start: each time a
 * part of the disk is lost. Never throws, because the safekeeper can start all the same.
 */
async function removeLeftovers({ files, dataDirectory, log }: RestoreOptions): Promise<void> {
  try {
    const directories = await sweepTempDirectories(files, dataDirectory);
    if (directories > 0) log.info({ directories }, 'removed the leftovers of interrupted pulls');
  } catch (error) {
    log.warn({ problem: describeError(error) }, 'cannot remove the leftovers of interrupted pulls');
  }
}

/**
 * Runs once, or with `waitsForStart` until the safekeeper may start: peers return, and people bring disks back or move
 * broken replicas away. Then `load` reads the data directory again.
 */
export async function runUntilStart(
  options: RunOptions,
  load: () => Promise<Pick<RunOptions, 'map' | 'faults' | 'quarantinedTerms'>>,
  signal: AbortSignal,
): Promise<RestoreSummary> {
  const { waitsForStart = false, timeoutMs, sinceMs, clock, tally } = options;
  const endMs = sinceMs + timeoutMs;
  const awaited = new Set<string>();
  for (let disk = {}; ; ) {
    const leftMs = Math.max(1, endMs - clock.monotonicMs());
    const summary = await new Run({ ...options, ...disk, awaited, timeoutMs: leftMs }).run(signal);
    const isOver = isComplete(summary) || canBeLeftToOperator(summary) || summary.stopped !== undefined;
    if (!waitsForStart || isOver || clock.monotonicMs() + 2 * LOOK_AGAIN_MS >= endMs) return summary;
    await clock.sleep(LOOK_AGAIN_MS, signal).catch(() => undefined);
    if (summary.lacking.some(({ outcome }) => BROKEN_REASONS.has(outcome.reason))) disk = await load();
    tally.restart();
  }
}

function notEmpty(dataDirectory: string, names: readonly string[]): Failure {
  const more = names.length > NAMES_SHOWN ? ` and ${names.length - NAMES_SHOWN} more` : '';
  return new Failure(
    'DirectoryNotEmpty',
    `${dataDirectory} has no timelines but is not empty either: it holds ${names.slice(0, NAMES_SHOWN).join(', ')}${more}, which looks like the data of a safekeeper or a database. Check --data-dir, move that away, or restore with --missing`,
    { retry: 'after-change' },
  );
}
