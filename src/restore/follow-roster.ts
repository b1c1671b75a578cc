import { isDeepStrictEqual } from 'node:util';
import { parseRoster, type Roster, type RosterPeer, withStableUrls } from '../api/roster.ts';
import { startDeadline } from '../base/deadline.ts';
import { describeError, Failure } from '../base/failure.ts';
import { formatTenantTimelineId, type SafekeeperId } from '../domain/ids.ts';
import type { HttpClient } from '../http/client.ts';
import { RestoringPeerClient } from './peer-server.ts';
import type { RestoreResult } from './restore.ts';
import type { RestoreOptions, Told } from './restore-options.ts';
import { awaitStartOrder } from './start-order.ts';
import {
  isForeign,
  isOutdated,
  planPodStart,
  type PodStart,
  type PodStartPlan,
  type RosterAddress,
  type ProbedPeer,
  ROSTER_TIMEOUT_MS,
} from '../domain/start/pod-start.ts';
import { BY_FLAGS, isAwaited, type Placement, placementOf } from './placement.ts';
import { type LedgerFiles, MountedLedger, NO_LEDGER } from './pod/mounted-ledger.ts';
import { toldBy, toldByLedger } from './told.ts';
import type { StoppedSafekeeper } from './stopped-safekeeper.ts';

export interface FollowRosterOptions extends Pick<RestoreOptions, 'startCommand' | 'timeoutMs' | 'clock' | 'log'> {
  readonly own: Pick<
    StoppedSafekeeper,
    'contents' | 'readId' | 'timelineIds' | 'markFinished' | 'isOrdered' | 'removeOrder'
  >;
  /** Reads the current text of the pod's roster annotation. The text is empty if the pod has no roster. */
  readonly readAnnotation: () => Promise<string>;
  readonly readLedger: () => Promise<LedgerFiles>;
  /** This pod's namespace, name and IP address, as far as the container knows them. */
  readonly address: RosterAddress;
  /** `--id`, for a pod that the operator does not know. */
  readonly id: SafekeeperId | undefined;
  /** Whether the command line names peers with `--peer`. Those peers can be used in place of a roster. */
  readonly hasPeerFlags: boolean;
  readonly connect: (placement: Placement) => Promise<HttpClient>;
  readonly restore: (placement: Placement, signal: AbortSignal) => Promise<RestoreResult>;
  /** Called with each problem that would keep this container from refilling a lost disk. */
  readonly onProblem: (problem: string) => void;
}

interface Options extends FollowRosterOptions {
  readonly ledger: MountedLedger;
  /**
   * The monotonic time at which `restore` stops waiting for the operator to update an outdated roster. From then on it
   * reaches the peers by their DNS names.
   */
  readonly usesNamesFromMs: number;
}

const POLL_MS = 250;
const PEER_CHANGES_MAX = 8;
const PROBE_TIMEOUT_MS = 2_000;
/** Failures that prevent the start, because a replica that must not vote may still be in its place. */
const DISK_REASONS: ReadonlySet<string | undefined> = new Set(['DiskFailed', 'DiskFull']);

/** Runs `restore` with the id and the peers that the operator names, and again when these change. */
export async function followRoster(given: FollowRosterOptions, signal: AbortSignal): Promise<RestoreResult> {
  const { own, clock, log } = given;
  const contents = await own.contents();
  const options = {
    ...given,
    ledger: new MountedLedger(given.readLedger, given.address.namespace, (configMap) =>
      log.warn({ configMap }, 'a ConfigMap of the ledger is damaged, so restore uses only the other ConfigMaps'),
    ),
    // A disk that has timelines never falls back to DNS names: it can start without peers, and DNS may not know a peer that is
    // not ready yet.
    usesNamesFromMs: contents.kind === 'Timelines' ? Infinity : clock.monotonicMs() + ROSTER_TIMEOUT_MS,
  };
  if (contents.kind === 'Timelines') return await checkUsedDisk(options, contents.count, signal);
  for (;;) {
    const { plan, roster } = await awaitPlan(options, false, signal);
    if (plan.kind !== 'Restore') {
      log.info({ why: plan.why }, 'the safekeeper starts with an empty disk');
      await own.markFinished();
      return { kind: 'NotNeeded', timelines: 0 };
    }
    const result = await restoreUntilChange(options, roster, signal);
    if (result !== undefined) return result;
  }
}

/**
 * Checks a disk that already has timelines. Only a failing disk keeps the safekeeper from starting. If the peers cannot be asked,
 * the disk is checked without them. If the roster asks for a repair or a seed, the check begins again whenever the roster's
 * peers change: both need responses from the peers, and peers that were restarted at the same time get their addresses later.
 */
async function checkUsedDisk(
  options: Options,
  count: number,
  signal: AbortSignal,
  changes = 0,
): Promise<RestoreResult> {
  const { plan, roster } = await awaitPlan(options, true, signal);
  if (plan.kind !== 'Restore')
    options.log.warn({ why: plan.why }, 'restore checks the disk without asking the other safekeepers');
  const placement = await place(options, roster);
  const alone = { options: { ...placement.options, peerUrls: [], repair: [] }, connection: undefined };
  const needsPeers = asksForReplicas(roster);
  for (const each of plan.kind === 'Restore' ? [placement, alone] : [alone]) {
    try {
      if (each === alone || !needsPeers || changes >= PEER_CHANGES_MAX) return await options.restore(each, signal);
      const result = await restoreUntilChange(options, roster, signal, true);
      return result ?? (await checkUsedDisk(options, count, signal, changes + 1));
    } catch (error) {
      const reason = error instanceof Failure ? error.reason : undefined;
      if (signal.aborted || DISK_REASONS.has(reason)) throw error;
      // Another process has locked the disk, such as the previous pod of a Deployment. A check without peers would fail
      // too.
      if (reason === 'DataDirectoryLocked') break;
      options.onProblem(describeError(error));
    }
  }
  return { kind: 'NotNeeded', timelines: count };
}

function asksForReplicas({ repair = [], acceptedLosses = [] }: Partial<Roster> = {}): boolean {
  return repair.length > 0 || acceptedLosses.some(({ seed }) => seed !== undefined);
}

/**
 * Waits until `planPodStart` no longer says to wait, or a person orders the start. Without a roster, the peers from `--peer` are
 * used if there are any.
 */
async function awaitPlan(options: Options, isUsed: boolean, stop: AbortSignal) {
  const { clock, timeoutMs, hasPeerFlags, startCommand } = options;
  const sinceMs = clock.monotonicMs();
  let wait: Extract<PodStartPlan, { kind: 'Wait' }> | undefined;
  const tally = { waitsFor: () => (wait === undefined ? [] : [wait.why]) };
  const offersStart = () => wait?.isForGood !== true;
  await using order = awaitStartOrder({ ...options, tally, offersStart }, stop);
  for (;;) {
    const roster = await readRoster(options);
    const waitedMs = clock.monotonicMs() - sinceMs;
    const plan: PodStartPlan =
      roster === undefined && hasPeerFlags
        ? { kind: 'Restore' }
        : await decide(options, roster, { isUsed, waitedMs }, stop);
    if (plan.kind !== 'Wait') return { plan, roster };
    if (order.isGiven) return { plan: { kind: 'Start', why: 'a user has ordered the start' } as const, roster };
    wait = plan;
    if (waitedMs >= timeoutMs)
      throw new Failure('DeadlineExceeded', offersStart() ? `${plan.why}. To start anyway: ${startCommand}` : plan.why);
    await clock.sleep(2 * POLL_MS, stop);
  }
}

async function decide(
  options: Options,
  roster: Roster | undefined,
  situation: Pick<PodStart, 'isUsed' | 'waitedMs'>,
  signal: AbortSignal,
): Promise<PodStartPlan> {
  const id = await idOf(options, roster);
  const start = { ...situation, roster, id, podIp: options.address.podIp };
  // If the disk has timelines, ask only whether an earlier pod of this same safekeeper still runs. `restore` asks the other peers
  // for their ids later anyway.
  const asked = roster?.peers.filter((peer) => !situation.isUsed || peer.id === id) ?? [];
  if (roster === undefined || asked.length === 0 || isOutdated(roster, start.podIp))
    return planPodStart({ ...start, peers: [] });
  const connecting = options.connect(placementOf(roster, id));
  // If the disk has timelines, ignore a failure to connect here. `restore` meets the same problem later, and reports it.
  await using http = await (situation.isUsed ? connecting.catch(() => undefined) : connecting);
  const peers =
    http === undefined ? [] : await Promise.all(asked.map((peer) => probe(http, peer, roster.isNew, signal)));
  signal.throwIfAborted();
  return planPodStart({ ...start, peers });
}

async function probe(http: HttpClient, peer: RosterPeer, isNew: boolean, stop: AbortSignal): Promise<ProbedPeer> {
  if (peer.url === undefined) return { ...peer, response: undefined };
  using deadline = startDeadline(PROBE_TIMEOUT_MS, 'the response of a peer', stop);
  const client = new RestoringPeerClient({ http, url: peer.url });
  const status = await client.nodeStatus(deadline.signal).catch(() => undefined);
  if (status === undefined) return { ...peer, response: undefined };
  const listsNothing = async () => {
    for await (const batch of client.listTimelines(deadline.signal)) if (batch.length > 0) return false;
    return true;
  };
  return { ...peer, response: { id: Number(status.id), isEmpty: isNew && (await listsNothing().catch(() => false)) } };
}

/**
 * Runs `restore`, and interrupts it if the roster's id or peers change. It then returns undefined, and the timelines that were
 * restored until then stay.
 */
async function restoreUntilChange(options: Options, roster: Roster | undefined, stop: AbortSignal, isUsed = false) {
  const ended = new AbortController();
  // Only changes of these fields interrupt the restore. A new pod that `restore` need not wait for is no reason to
  // begin a long copy again.
  const significant = (each: Roster | undefined) => [
    each?.id,
    each?.memberSets,
    each?.replaced,
    each?.isUnmanaged,
    each?.peers.filter((peer) => isAwaited(each, peer)),
  ];
  const watch = async () => {
    do await options.clock.sleep(POLL_MS, ended.signal);
    while (isDeepStrictEqual(significant(await readRoster(options)), significant(roster)));
    ended.abort('the peers have changed');
  };
  const watching = watch().catch(() => undefined);
  try {
    const result = await options.restore(await place(options, roster), AbortSignal.any([stop, ended.signal]));
    const isCut = result.kind === 'Done' && result.summary.stopped !== undefined && result.summary.starts === undefined;
    // If the disk already had timelines, always repeat an interrupted run. That run may have ended before it wrote the
    // seals, and its summary does not show that.
    return (isCut || isUsed) && ended.signal.aborted ? undefined : result;
  } catch (error) {
    if (ended.signal.aborted) return undefined;
    throw error;
  } finally {
    ended.abort();
    await watching;
  }
}

async function place(options: Options, given: Roster | undefined): Promise<Placement> {
  if (given === undefined) return await placeByFlags(options);
  const id = await idOf(options, given);
  const placement = placementOf((await withLedger(options, given)).roster, id);
  let last: { readonly roster: Roster; readonly ledger: unknown; readonly told: Told } | undefined;
  const readTold = async () => {
    const { roster, ledger } = await withLedger(options, (await readRoster(options)) ?? given);
    if (last?.ledger !== ledger || !isDeepStrictEqual(last.roster, roster))
      last = { roster, ledger, told: toldBy(roster, ledger, id) };
    return last.told;
  };
  return { ...placement, options: { ...placement.options, readTold } };
}

/** Reads the ledger. If a part of it cannot be read, the returned roster no longer claims that the ledger has all timelines. */
async function withLedger(options: Options, roster: Roster) {
  const ledger = await options.ledger.read(roster);
  return { ledger, roster: ledger.isWhole ? roster : { ...roster, storesAllTimelines: false } };
}

/**
 * The options for a pod without a usable roster, such as a pod that was created while no operator ran. The peers come
 * from the flags, and the baselines from the ledger.
 */
async function placeByFlags(options: Options): Promise<Placement> {
  const unused = parseRoster(await options.readAnnotation());
  const isCopy = unused !== undefined && isForeign(unused, options.address);
  const ledger = isCopy ? NO_LEDGER : await options.ledger.read(unused);
  const onDisk = ledger.entries.size === 0 ? [] : await options.own.timelineIds();
  const told = toldByLedger(ledger, onDisk.map(formatTenantTimelineId));
  return told.timelines.size === 0 ? BY_FLAGS : { ...BY_FLAGS, options: { readTold: async () => told } };
}

/** The safekeeper's id: from the disk, or else from the roster, or else from `--id`. */
async function idOf({ own, id }: Options, roster: Roster | undefined): Promise<number | undefined> {
  const known = (await own.readId(undefined).catch(() => undefined)) ?? roster?.id ?? id;
  return known === undefined ? undefined : Number(known);
}

/**
 * The pod's roster; undefined if it has none that can be used. `--peer` takes precedence over the roster if the operator has not
 * seen any timeline yet, or if the roster's addresses are out of date.
 */
async function readRoster(options: Options): Promise<Roster | undefined> {
  const { readAnnotation, hasPeerFlags, address, clock, usesNamesFromMs } = options;
  const roster = parseRoster(await readAnnotation());
  if (roster === undefined || isForeign(roster, address)) return undefined;
  if (!isOutdated(roster, address.podIp)) return hasPeerFlags && roster.isNew ? undefined : roster;
  if (hasPeerFlags) return undefined;
  const hasNames = !roster.isNew && roster.peers.every(({ stableUrl }) => stableUrl !== undefined);
  return hasNames && clock.monotonicMs() >= usesNamesFromMs ? withStableUrls(roster) : roster;
}
