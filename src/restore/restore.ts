import { describeError, Failure } from '../base/failure.ts';
import { formatTenantTimelineId, type SafekeeperId, type TenantTimelineId } from '../domain/ids.ts';
import type { PeerPositions } from '../domain/start/peer-hints.ts';
import { type Circumstances, startsIncomplete } from '../domain/start/start-rule.ts';
import { type Contents, EVERYTHING, scopeOf } from './contents.ts';
import { Debts } from './debts.ts';
import type { Faults } from './disk-check.ts';
import { type FirstLook, takeFirstLook } from './first-look.ts';
import { keepTails } from './keep-tails.ts';
import { addOutdated } from './outdated.ts';
import { isComplete, type RestoreSummary } from './outcome.ts';
import { createListener } from './peer-server.ts';
import { openRepairRequest } from './repair-request.ts';
import { NOTHING_TOLD, type RestoreOptions } from './restore-options.ts';
import { RESCAN_MAX_MS, Run, type RunOptions } from './run.ts';
import { takeSecondLook } from './second-look.ts';
import { awaitStartOrder } from './start-order.ts';
import { type StoppedSafekeeper, stoppedSafekeeper } from './stopped-safekeeper.ts';
import { reportSeals } from './seal-report.ts';

export type RestoreResult =
  | { readonly kind: 'Done'; readonly summary: RestoreSummary }
  /** There are timelines, none is bad or missing, and no earlier restore was incomplete. */
  | {
      readonly kind: 'NotNeeded';
      readonly timelines: number;
      /** Replicas that were set aside, if any; see {@link RestoreSummary.departed}. */
      readonly departed?: number;
    };

type Start = RestoreOptions & { readonly own: StoppedSafekeeper; readonly debts: Debts };
type StartRules = Pick<RestoreOptions, 'onPartial' | 'isManaged' | 'holdsUpPeers'>;

const NAMES_SHOWN = 5;
const LOOK_AGAIN_MS = 10_000;
/**
 * How long a safekeeper whose disk has timelines waits for witnesses. The wait is short: while this safekeeper and a peer are
 * both down, its intact timelines have no majority either.
 */
const USED_DISK_WITNESS_TIMEOUT_MS = 5_000;
const USED_DISK_ATTEMPTS_MAX = 3;
/** An empty disk waits at most this long for witnesses, if its safekeeper may start with sealed timelines instead. */
const MANAGED_WITNESS_TIMEOUT_MS = 15_000;
/** The DNS server of a typical Kubernetes cluster caches an answer for this long, even the answer that a name does not exist. */
const DNS_CACHE_MS = 30_000;

/**
 * Prepares the start of a safekeeper that is not running: afterwards each timeline that it should have is complete or sealed, or
 * else the summary says that the safekeeper must not start. Throws a Failure when the restore cannot begin, or a seal cannot be
 * written: `DataDirectoryMissing`, `DataDirectoryLocked`, `DirectoryNotEmpty`, `DiskFull`, `DiskFailed`, and those of
 * `safekeeper.id` and of reading the list. After an interruption the next run continues.
 */
export async function restore(
  options: RestoreOptions,
  signal: AbortSignal,
  own: StoppedSafekeeper = stoppedSafekeeper(options),
): Promise<RestoreResult> {
  const { mode, dataDirectory } = options;
  const debts = new Debts();
  await using _lock = await own.lock();
  await using request = await openRepairRequest(options, own.lastRepair, debts);
  const start = { ...options, own, debts, repair: request.open };
  const look = await takeFirstLook(start, signal);
  const departed = look.departedCount === 0 ? {} : { departed: look.departedCount };
  const contents = await own.contents();
  if (mode === 'OnlyIfEmpty' && contents.kind === 'Foreign') throw notEmpty(dataDirectory, contents.names);
  if (mode === 'Missing' || contents.kind !== 'Timelines')
    return { kind: 'Done', summary: { ...(await refill(start, look, contents, signal)), ...departed } };
  const summary = await completeUsedDisk(start, look, signal);
  if (summary === undefined) return { kind: 'NotNeeded', timelines: contents.count, ...departed };
  return { kind: 'Done', summary: { ...summary, ...departed } };
}

/**
 * Restores the bad and missing replicas of a disk that has timelines. The safekeeper starts even if that fails. Returns undefined
 * when nothing is bad or missing, or no copy could even begin.
 */
async function completeUsedDisk(
  start: Start,
  look: FirstLook,
  signal: AbortSignal,
): Promise<RestoreSummary | undefined> {
  const { own, debts, log, onSealed } = start;
  await own.removeLeftovers();
  const faults = await findFaults(start, look.positions, signal);
  const list = look.missing.length === 0 ? undefined : await start.readList?.(signal);
  const wanted = list === undefined ? undefined : new Set(list.map(formatTenantTimelineId));
  for (const { id, hasGeneration } of look.missing)
    if (wanted?.has(formatTenantTimelineId(id)) !== false) debts.add(id, 'Missing', hasGeneration);
  const giveUp = (error: unknown) => {
    signal.throwIfAborted();
    log.error({ problem: describeError(error) }, 'bad and missing replicas cannot be restored');
    return undefined;
  };
  const hasDebts = debts.size > 0;
  const summary = hasDebts ? await settleAllDebts(start, look, faults, signal).catch(giveUp) : undefined;
  if (hasDebts && signal.aborted) return summary;
  const sealed = await prepareStart(start, look, { isManaged: start.isManaged === true, isOrdered: false }, signal);
  if (!hasDebts && sealed.length === 0) return undefined;
  onSealed?.(await reportSeals(own, sealed, signal));
  if (summary === undefined || isComplete(summary)) return summary;
  return { ...summary, keepingFromStart: 0, sealed: sealed.length, starts: 'Unrepaired' };
}

/**
 * The last step before every start: copies endangered tails to quarantine, and seals what must not vote. Returns the timelines
 * that are sealed now.
 */
async function prepareStart(start: Start, look: FirstLook, circumstances: Circumstances, signal: AbortSignal) {
  const { own, debts, log } = start;
  const staying = look.onDisk.filter((id) => debts.stays(id, circumstances));
  for (const id of staying.length === 0 ? [] : await keepTails(start, staying, look.heardUrls, signal))
    debts.condemn(
      id,
      "A compute would truncate the end of this replica's WAL, and that end could not be copied to quarantine.",
    );
  return await debts.seal(own, circumstances, log);
}

/**
 * Restores the bad and missing replicas (the debts), and then any further replica that has turned out to be hollow in
 * the meantime.
 */
async function settleAllDebts(
  start: Start,
  look: FirstLook,
  faults: Faults,
  signal: AbortSignal,
): Promise<RestoreSummary> {
  const { debts, tally, log } = start;
  const summary = await settleDebts(start, faults, signal);
  if (summary.stopped !== undefined) return summary;
  const staying = look.onDisk.filter((id) =>
    debts.stays(id, { isManaged: start.isManaged === true, isOrdered: false }),
  );
  const late = await takeSecondLook(start, look, staying, signal);
  if (late.size === 0) return summary;
  for (const { id, state, reason, problem } of late.values()) {
    debts.add(id, state);
    log.warn({ tenant: id.tenantId, timeline: id.timelineId, reason, problem }, 'bad replica found');
  }
  tally.restart();
  const last = await settleDebts(start, new Map([...faults, ...late]), signal);
  return { ...last, restored: summary.restored + last.restored };
}

async function settleDebts(start: Start, faults: Faults, signal: AbortSignal): Promise<RestoreSummary> {
  const { own, ownAddress, clock } = start;
  const disk = await own.load(await own.readId(start.safekeeperId), signal);
  await using _answers =
    ownAddress === undefined ? undefined : await own.listen(ownAddress, createListener(disk.map, start.debts.isSealed));
  await using order = awaitStartOrder(start, signal);
  return await new Run({
    ...start,
    ...disk,
    faults,
    told: (await start.readTold?.()) ?? NOTHING_TOLD,
    list: 'Debts',
    replaceHollow: true,
    unknownTimeoutMs: Math.min(start.unknownTimeoutMs, USED_DISK_WITNESS_TIMEOUT_MS),
    attemptsMax: Math.min(start.attemptsMax, USED_DISK_ATTEMPTS_MAX),
    isNewId: false,
    sinceMs: clock.monotonicMs(),
    fences: new Map(),
  }).run(order.signal);
}

/**
 * The bad replicas on the disk, and those whose repair was requested. Each is added to the debts, the timelines that have to be
 * restored.
 */
async function findFaults(
  start: Start,
  peers: ReadonlyMap<string, PeerPositions>,
  signal: AbortSignal,
): Promise<Faults> {
  const { own, debts } = start;
  const repair = await requestedRepairs(start);
  const faults = await own.findFaults(peers, signal);
  await addOutdated(start, faults, signal);
  const onDisk = new Set(repair.length === 0 ? [] : (await own.timelineIds()).map(formatTenantTimelineId));
  for (const id of repair) {
    const key = formatTenantTimelineId(id);
    const state = onDisk.has(key) ? 'Doubted' : 'Missing';
    if (!faults.has(key) || faults.get(key)?.reason === 'ReplicaHollow')
      faults.set(key, {
        id,
        state: faults.get(key)?.state ?? state,
        reason: 'ReplicaDamaged',
        problem: 'its repair was requested',
      });
  }
  for (const { id, state } of faults.values()) debts.add(id, state);
  return faults;
}

/**
 * The timelines whose repair was requested, except those that still wait for a seed. One restart creates only a limited
 * number of seeds, so the request may name a timeline whose rescue needs a seed, but not include that seed. Such a
 * timeline is left for the next restart. A copy from a peer would not help, because the peers have only WAL that the
 * rescue is about to replace.
 */
async function requestedRepairs({ repair = [], readTold }: Start): Promise<readonly TenantTimelineId[]> {
  const told = repair.length === 0 ? undefined : await readTold?.();
  return repair.filter((id) => {
    const { needsSeeds = false, acceptedLoss } = told?.timelines.get(formatTenantTimelineId(id)) ?? {};
    return !needsSeeds || acceptedLoss !== undefined;
  });
}

/** Restores all timelines that belong on the disk. `--on-partial` says what happens if some cannot be restored. */
async function refill(start: Start, look: FirstLook, contents: Contents, signal: AbortSignal): Promise<RestoreSummary> {
  const { own, debts, ownAddress, onPartial, isManaged = false, clock, tally } = start;
  const sinceMs = clock.monotonicMs();
  const list = await start.readList?.(signal);
  const safekeeperId = await own.readId(start.safekeeperId);
  requireItself(start.declared, safekeeperId);
  const isNewId = !(await own.hasId());
  const asked = scopeOf(list);
  // If an unfinished earlier run was asked for other timelines, finishing this run's list does not make the disk
  // complete. Only a run over all timelines may then remove the mark of an unfinished restore.
  const scope = contents.kind === 'Unfinished' && contents.scope !== asked ? EVERYTHING : asked;
  // Do not mark the restore as unfinished if the directory already has timelines, as in a manual restore. The
  // safekeeper was able to start before this restore, and must still be able to start afterwards.
  if (contents.kind !== 'Timelines') await own.markUnfinished(scope);
  const faults = await findFaults(start, new Map(), signal);
  const disk = await own.load(safekeeperId, signal);
  await using answers =
    ownAddress === undefined ? undefined : await own.listen(ownAddress, createListener(disk.map, debts.isSealed));
  await using order = awaitStartOrder(start, signal);
  const unknownTimeoutMs = Math.min(start.unknownTimeoutMs, witnessTimeoutMsMax(start));
  const run = { ...start, ...disk, faults, list, isNewId, sinceMs, unknownTimeoutMs, fences: new Map() };
  const summary = await runUntilStart(run, order.signal);
  const seal = async (): Promise<RestoreSummary> => {
    if (debts.countUnsealed({ isManaged, isOrdered: order.isGiven }) > 0) await own.claim(safekeeperId);
    const sealed = await prepareStart(start, look, { isManaged, isOrdered: order.isGiven }, signal);
    start.onSealed?.(await reportSeals(own, sealed, signal));
    return { ...summary, keepingFromStart: 0, ...(sealed.length === 0 ? {} : { sealed: sealed.length }) };
  };
  if (!order.isGiven && !isComplete(summary) && !mayStart(start, summary)) return summary;
  const started = await seal();
  if (order.isGiven || (!isComplete(summary) && onPartial === 'wait')) {
    await own.markFinished();
    return { ...started, starts: order.isGiven ? 'Ordered' : 'LeftToOperator' };
  }
  if (!isComplete(summary)) return started;
  // No safekeeper has listed any timeline. Keep answering for a moment, so that peers with empty disks can learn that
  // this disk is empty too. Once this safekeeper runs, it may get new timelines, and then no longer looks empty to
  // them.
  if (answers !== undefined && tally.known === 0)
    await clock.sleep(2 * RESCAN_MAX_MS, order.signal).catch(() => undefined);
  if (scope !== asked) return { ...started, leavesMark: true };
  await own.markFinished();
  return started;
}

/** Runs the restore once. With `--on-partial wait` it repeats the run until the safekeeper may start, or the time is up. */
async function runUntilStart(options: Omit<RunOptions, 'told'>, signal: AbortSignal): Promise<RestoreSummary> {
  const { onPartial, timeoutMs, sinceMs, clock, tally } = options;
  const endMs = sinceMs + timeoutMs;
  for (;;) {
    const leftMs = Math.max(1, endMs - clock.monotonicMs());
    const told = (await options.readTold?.()) ?? NOTHING_TOLD;
    const summary = await new Run({ ...options, told, timeoutMs: leftMs }).run(signal);
    const isOver = isComplete(summary) || mayStart(options, summary) || summary.stopped !== undefined;
    if (onPartial !== 'wait' || isOver || clock.monotonicMs() + 2 * LOOK_AGAIN_MS >= endMs) return summary;
    await clock.sleep(LOOK_AGAIN_MS, signal).catch(() => undefined);
    tally.restart();
  }
}

/** Whether the safekeeper starts after this incomplete restore. */
export function mayStart(options: StartRules, summary: RestoreSummary): boolean {
  return startsIncomplete(options.onPartial, { ...summary, stopped: summary.stopped?.reason }, prefersSeals(options));
}

/**
 * Whether the safekeeper should start with seals instead of waiting. It should if an operator replaces the seals later, or if the
 * peers that it would wait for start only after it.
 */
function prefersSeals({ isManaged, holdsUpPeers }: StartRules): boolean {
  return isManaged === true || holdsUpPeers === true;
}

/**
 * The longest time that an empty disk waits for witnesses. The wait is longer if some peer is reached only by its DNS
 * name, because DNS may still have a cached "no such name" for a running peer. It is not made longer if some peer
 * starts only after this safekeeper, because waiting would not help then.
 */
function witnessTimeoutMsMax(start: Start): number {
  if (!prefersSeals(start)) return Infinity;
  const awaitsDns = start.findsPeersByDns === true && start.holdsUpPeers !== true;
  return MANAGED_WITNESS_TIMEOUT_MS + (awaitsDns ? DNS_CACHE_MS : 0);
}

/**
 * Refuses a `--members` list that has forgotten this safekeeper. With such a list no timeline would belong here, and the
 * safekeeper would start empty. A timeline has an odd number of members, so a list of even length without this safekeeper is a
 * mistake. A list of odd length is taken to be complete.
 */
function requireItself(declared: readonly SafekeeperId[] | undefined, ownId: SafekeeperId): void {
  if (declared === undefined || declared.includes(ownId) || declared.length % 2 === 1) return;
  const all = [...declared, ownId].sort((a, b) => (a < b ? -1 : 1)).join(',');
  throw new Failure(
    'BadUsage',
    `--members ${declared.join(',')} does not name this safekeeper. If it is a member too, write --members ${all}`,
    { retry: 'never' },
  );
}

function notEmpty(dataDirectory: string, names: readonly string[]): Failure {
  const more = names.length > NAMES_SHOWN ? ` and ${names.length - NAMES_SHOWN} more` : '';
  return new Failure(
    'DirectoryNotEmpty',
    `${dataDirectory} has no timelines but is not empty either: it holds ${names.slice(0, NAMES_SHOWN).join(', ')}${more}, which looks like the data of a safekeeper or a database. Check --data-dir, move those files away, or restore with --missing`,
    { retry: 'after-change' },
  );
}
