import { readFile } from 'node:fs/promises';
import { isDeepStrictEqual } from 'node:util';
import { parseRoster, type Roster, type RosterPeer } from '../../api/roster.ts';
import { startDeadline } from '../../base/deadline.ts';
import { describeError, Failure } from '../../base/failure.ts';
import type { SafekeeperId } from '../../domain/ids.ts';
import type { HttpClient } from '../../http/client.ts';
import { markFinished, readContents } from '../../restore/contents.ts';
import { RestoringPeerClient } from '../../restore/peer-server.ts';
import type { RestoreResult } from '../../restore/restore.ts';
import type { RestoreOptions } from '../../restore/restore-options.ts';
import { awaitStartOrder } from '../../restore/start-rule.ts';
import { readSafekeeperId } from '../../transfer/timelines/safekeeper-identity.ts';
import { type EmptyDiskPlan, isOutdated, planEmptyDisk, type ProbedPeer } from './empty-disk.ts';
import { BY_FLAGS, type Placement, placementOf } from './placement.ts';

export interface FollowRosterOptions
  extends Pick<RestoreOptions, 'files' | 'dataDirectory' | 'startCommand' | 'timeoutMs' | 'clock' | 'log'> {
  readonly path: string;
  readonly podIp: string | undefined;
  /** `--id`, for a pod that the operator does not know. */
  readonly id: SafekeeperId | undefined;
  /** Whether `--peer` can stand in for a roster. */
  readonly hasPeerFlags: boolean;
  readonly connect: (placement: Placement) => Promise<HttpClient>;
  readonly restore: (placement: Placement, signal: AbortSignal) => Promise<RestoreResult>;
  /** Gets what would keep this container from refilling the disk. */
  readonly onProblem: (problem: string) => void;
}

const POLL_MS = 250;
const PROBE_TIMEOUT_MS = 2_000;
/** For the first roster of a pod that was created without the webhook. */
const FIRST_ROSTER_TIMEOUT_MS = 3_000;
const NO_ROSTER: EmptyDiskPlan = { kind: 'Wait', why: 'the operator has not named the peers of this pod' };

/** Runs `restore` with the id and the peers that the operator names, and again when these change. */
export async function followRoster(options: FollowRosterOptions, signal: AbortSignal): Promise<RestoreResult> {
  const { files, dataDirectory } = options;
  const contents = await readContents(files, dataDirectory);
  if (contents.kind === 'Timelines') return await checkUsedDisk(options, contents.count, signal);
  for (;;) {
    const next = await awaitPlan(options, signal);
    if (next === 'Start') {
      await markFinished(files, dataDirectory);
      return { kind: 'NotNeeded', timelines: 0 };
    }
    const result = await restoreUntilChange(options, next.roster, signal);
    if (result !== undefined) return result;
  }
}

/** Only a failing disk keeps the safekeeper from starting: an old replica that cannot be set aside must not run. */
async function checkUsedDisk(options: FollowRosterOptions, count: number, signal: AbortSignal): Promise<RestoreResult> {
  const { clock, hasPeerFlags } = options;
  const endMs = clock.monotonicMs() + (hasPeerFlags ? 0 : FIRST_ROSTER_TIMEOUT_MS);
  while ((await readRoster(options)) === undefined && clock.monotonicMs() < endMs) await clock.sleep(POLL_MS, signal);
  try {
    return await options.restore(await place(options, await readRoster(options)), signal);
  } catch (error) {
    const reason = error instanceof Failure ? error.reason : undefined;
    if (signal.aborted || reason === 'DiskFailed') throw error;
    // The previous pod of a Deployment may still be ending.
    if (reason !== 'DataDirectoryLocked') options.onProblem(describeError(error));
    return { kind: 'NotNeeded', timelines: count };
  }
}

/** Waits until the safekeeper may start empty, or there is something to restore from. */
async function awaitPlan(options: FollowRosterOptions, stop: AbortSignal) {
  const { clock, log, timeoutMs, hasPeerFlags, startCommand } = options;
  const sinceMs = clock.monotonicMs();
  let waitsFor: string[] = [];
  await using order = awaitStartOrder({ ...options, tally: { waitsFor: () => waitsFor } }, stop);
  while (!order.isGiven) {
    const roster = await readRoster(options);
    if (roster === undefined && hasPeerFlags) return { roster };
    const waitedMs = clock.monotonicMs() - sinceMs;
    const plan = roster === undefined ? NO_ROSTER : await decide(options, roster, waitedMs, stop);
    if (plan.kind === 'Restore') return { roster };
    if (plan.kind === 'Start') {
      log.info({ why: plan.why }, 'the safekeeper starts with an empty disk');
      return 'Start';
    }
    if (waitedMs >= timeoutMs) throw new Failure('DeadlineExceeded', `${plan.why}. To start anyway: ${startCommand}`);
    waitsFor = [plan.why];
    await clock.sleep(2 * POLL_MS, stop);
  }
  log.warn('a user forces the start of the safekeeper with an empty disk');
  return 'Start';
}

async function decide(options: FollowRosterOptions, roster: Roster, waitedMs: number, signal: AbortSignal) {
  const id = await idOf(options, roster);
  await using http = await options.connect(placementOf(roster, id));
  const peers = await Promise.all(roster.peers.map((peer) => probe(http, peer, roster.isNew, signal)));
  signal.throwIfAborted();
  return planEmptyDisk({ roster, peers, id, podIp: options.podIp, waitedMs });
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

/** Undefined when the roster changed first. Timelines that are restored by then stay. */
async function restoreUntilChange(options: FollowRosterOptions, roster: Roster | undefined, stop: AbortSignal) {
  const ended = new AbortController();
  // A pod that is being added is no reason to begin a long copy again.
  const significant = (each: Roster | undefined) => [
    each?.id,
    each?.memberSets,
    each?.replaced,
    each?.peers.filter(({ isSpare }) => isSpare !== true),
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
    return isCut && ended.signal.aborted ? undefined : result;
  } catch (error) {
    if (ended.signal.aborted) return undefined;
    throw error;
  } finally {
    ended.abort();
    await watching;
  }
}

async function place(options: FollowRosterOptions, roster: Roster | undefined): Promise<Placement> {
  return roster === undefined ? BY_FLAGS : placementOf(roster, await idOf(options, roster));
}

/** The disk knows best, then the operator. */
async function idOf({ files, dataDirectory, id }: FollowRosterOptions, roster: Roster): Promise<number | undefined> {
  const known = (await readSafekeeperId(files, dataDirectory, undefined).catch(() => undefined)) ?? roster.id ?? id;
  return known === undefined ? undefined : Number(known);
}

/** Flags know more than an operator that has not seen a timeline yet, or a roster with old addresses. */
async function readRoster({ path, hasPeerFlags, podIp }: FollowRosterOptions): Promise<Roster | undefined> {
  const roster = parseRoster(await readFile(path, 'utf8').catch(() => ''));
  return hasPeerFlags && roster !== undefined && (roster.isNew || isOutdated(roster, podIp)) ? undefined : roster;
}
