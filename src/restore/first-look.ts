import { mapBounded } from '../base/concurrency.ts';
import { startDeadline } from '../base/deadline.ts';
import { describeError, Failure } from '../base/failure.ts';
import { limits } from '../base/limits.ts';
import { detached } from '../base/text.ts';
import { formatTenantTimelineId, parseTypedTimeline, type SafekeeperId, type TenantTimelineId } from '../domain/ids.ts';
import { maxLsn } from '../domain/lsn.ts';
import { knownMembers } from '../domain/members/known-members.ts';
import type { Membership } from '../domain/membership.ts';
import type { Placement } from '../domain/observation.ts';
import { hasDeparted } from '../domain/members/ownership.ts';
import type { PeerPositions } from '../domain/start/peer-hints.ts';
import type { TimelineActivity } from '../safekeeper/http-api/activity.ts';
import { answerFromDisk, type DiskContents, RestoringPeerClient } from './peer-server.ts';
import { NOTHING_TOLD, type RestoreOptions } from './restore-options.ts';
import type { StoppedSafekeeper } from './stopped-safekeeper.ts';

/** How long a safekeeper with timelines waits for peers that are unreachable, and for the storage controller. */
const TIMEOUT_MS = 10_000;
/** How long the safekeeper waits if only one peer has not responded. */
const LAST_PEER_MS = 500;
const ASK_AGAIN_MS = 250;
/** How many requests go to the storage controller at once. The controller answers at most ten a second for each tenant. */
const LOCATE_CONCURRENCY = 8;

type Options = Pick<
  RestoreOptions,
  | 'safekeeperId'
  | 'ownAddress'
  | 'peerUrls'
  | 'storageController'
  | 'declared'
  | 'memberSets'
  | 'readTold'
  | 'http'
  | 'clock'
  | 'log'
> & { readonly own: StoppedSafekeeper };

type Identified = Options & { readonly ownId: SafekeeperId };

/**
 * The result of the *first look*, in which `restore` compares the timelines on its disk with each peer's list of
 * timelines.
 */
export interface FirstLook {
  /** How many replicas were moved to quarantine, because their timelines have moved to other safekeepers. */
  readonly departedCount: number;
  /** `onDisk`: the timelines that had a directory. `heardUrls`: the peers that have listed their timelines. */
  readonly onDisk: readonly TenantTimelineId[];
  readonly heardUrls: readonly string[];
  /** The peers' WAL positions of each timeline, by `tenant/timeline`. */
  readonly positions: ReadonlyMap<string, PeerPositions>;
  /** Timelines that may belong on the disk, and have no directory. */
  readonly missing: ReadonlyArray<{ readonly id: TenantTimelineId; readonly hasGeneration: boolean }>;
}

/** What all peers say of one timeline. */
interface Report extends PeerPositions {
  readonly newest: Placement;
  readonly listedBy: readonly SafekeeperId[];
  readonly isInUse: boolean;
}

const NOTHING: FirstLook = { departedCount: 0, onDisk: [], heardUrls: [], positions: new Map(), missing: [] };

interface Departure {
  readonly id: TenantTimelineId;
  readonly placement: Placement;
}

/**
 * Compares the disk with what peers and operator know. If a timeline has moved to other safekeepers while this one was down, its
 * replica is moved to quarantine ("Old disks" in docs/internals/recovery.md). If nobody responds about a timeline, its replica
 * stays. The caller holds the lock. Throws the signal's reason, or a Failure of the file system when a replica that must go
 * cannot be moved.
 */
export async function takeFirstLook(given: Options, signal: AbortSignal): Promise<FirstLook> {
  const { own, safekeeperId, log } = given;
  // The safekeeper itself refuses a directory whose id is unclear.
  const ownId = await own.readId(safekeeperId).catch(() => undefined);
  const ids = ownId === undefined ? [] : await own.timelineIds();
  if (ownId === undefined || ids.length === 0) return NOTHING;
  const options = { ...given, ownId };
  const { reports, heardUrls } = await readPeers(options, ids, signal);
  const departures = await findDepartures(options, ids, reports, signal);
  for (const { id, placement } of departures) {
    const to = await own.setAside(id);
    const { tenantId: tenant, timelineId: timeline } = id;
    const members = [...placement.members, ...(placement.newMembers ?? [])].join(', ');
    log.warn(
      { tenant, timeline, members, to },
      'the timeline has moved to other safekeepers, so its old replica was moved to quarantine',
    );
  }
  const missing = await findMissing(options, ids, reports);
  return { departedCount: departures.length, onDisk: ids, heardUrls, positions: reports, missing };
}

// oxlint-disable-next-line complexity
async function findMissing(
  { ownId, declared, memberSets = [], readTold }: Identified,
  ids: readonly TenantTimelineId[],
  reports: ReadonlyMap<string, Report>,
): Promise<FirstLook['missing']> {
  const told = (await readTold?.())?.timelines ?? NOTHING_TOLD.timelines;
  const onDisk = new Set(ids.map(formatTenantTimelineId));
  const missing = [];
  for (const key of new Set([...reports.keys(), ...told.keys()])) {
    const id = onDisk.has(key) ? undefined : parseTypedTimeline(...(key.split('/') as [string, string]));
    const [report, known] = [reports.get(key), told.get(key)];
    if (id === undefined || (known?.isDeleted === true && report?.isInUse !== true)) continue;
    const hasGeneration = report === undefined ? known?.hasGeneration === true : report.newest.generation > 0;
    const listing = { listedBy: report?.listedBy ?? [], isReported: true, hasGeneration };
    const members =
      report !== undefined && hasGeneration
        ? report.newest.members
        : (declared ?? known?.members ?? knownMembers(listing, memberSets, undefined));
    if (members?.includes(ownId) === false) continue;
    missing.push({ id, hasGeneration });
  }
  return missing;
}

async function findDepartures(
  options: Identified,
  ids: readonly TenantTimelineId[],
  reports: ReadonlyMap<string, Report>,
  signal: AbortSignal,
): Promise<readonly Departure[]> {
  const { own, ownId } = options;
  const unreported = ids.filter((id) => !reports.has(formatTenantTimelineId(id)));
  const departures: Departure[] = [];
  const judge = async (id: TenantTimelineId, placement: Placement | undefined) => {
    if (placement === undefined || !hasDeparted(undefined, placement, ownId)) return;
    const membership = await own.membershipOf(id);
    if (membership !== undefined && hasDeparted(membership.generation, placement, ownId))
      departures.push({ id, placement });
  };
  for (const id of ids) await judge(id, reports.get(formatTenantTimelineId(id))?.newest);
  await askController(options, unreported, judge, signal);
  return departures;
}

function addReport(known: Report | undefined, peer: SafekeeperId, activity: TimelineActivity): Report {
  const { membership, flushLsn, peerHorizonLsn, computes } = activity;
  const isNewest = known === undefined || membership.generation >= known.newest.generation;
  return {
    newest: isNewest ? toPlacement(membership) : known.newest,
    listedBy: [...(known?.listedBy ?? []), peer],
    flushLsn: maxLsn(flushLsn, known?.flushLsn ?? flushLsn),
    peerHorizonLsn: maxLsn(peerHorizonLsn, known?.peerHorizonLsn ?? peerHorizonLsn),
    isInUse: computes > 0 || known?.isInUse === true,
  };
}

/** Asks all peers for their timelines, and merges the responses into one report for each timeline. */
async function readPeers(
  options: Identified,
  ids: readonly TenantTimelineId[],
  signal: AbortSignal,
): Promise<Pick<Heard, 'reports'> & Pick<FirstLook, 'heardUrls'>> {
  const { peerUrls, http, ownId, clock, log } = options;
  const reports = new Map<string, Report>();
  const silent = new Map<string, string>(peerUrls.map((url) => [url, 'it did not respond']));
  const answered = new Set<string>();
  const heardUrls: string[] = [];
  using timeout = startDeadline(TIMEOUT_MS, 'the response of a peer', signal);
  const ask = async (url: string) => {
    const client = new RestoringPeerClient({ http, url });
    const { id } = await client.nodeStatus(timeout.signal);
    const activity = id === ownId ? [] : client.listActivity(timeout.signal);
    const isFirstAnswer = !answered.has(url);
    answered.add(url);
    for await (const batch of activity) {
      // Extend the deadline while the response arrives, because it may be long. Do that only for a peer's first response, or a
      // peer that breaks off every response could delay the start for ever.
      if (isFirstAnswer) timeout.extend();
      for (const timeline of batch) {
        const key = detached(formatTenantTimelineId(timeline));
        reports.set(key, addReport(reports.get(key), id, timeline));
      }
    }
    silent.delete(url);
    if (id !== ownId) heardUrls.push(url);
  };
  const askUntilAnswered = async (url: string) => {
    while (silent.has(url) && !timeout.signal.aborted) {
      await ask(url).catch((error: unknown) => silent.set(url, describeError(error)));
      if (silent.has(url)) await clock.sleep(ASK_AGAIN_MS, timeout.signal).catch(() => undefined);
    }
  };
  const asking = Promise.all(peerUrls.map(askUntilAnswered));
  const enough = awaitEnough(options, ids, { reports, silent }, timeout.signal);
  await Promise.race([asking, enough]);
  const unheard = [...silent].map(([url, problem]) => (problem.includes(url) ? problem : `${url}: ${problem}`));
  timeout.cancel(new Failure('Stopped', 'enough peers have responded'));
  // Wait until `awaitEnough` has stopped listening, so that this safekeeper's address is free again.
  await Promise.all([asking, enough]);
  signal.throwIfAborted();
  if (unheard.length > 0)
    log.info(
      { unheard },
      'some peers have not responded, so it is not certain that the timelines on this disk still belong here',
    );
  return { reports, heardUrls };
}

/** What the peers have said so far. */
interface Heard {
  readonly reports: ReadonlyMap<string, Report>;
  readonly silent: ReadonlyMap<string, string>;
}

/**
 * Waits until the first look can go on without the unreachable peers. A single unreachable peer can be left out: a
 * change of members begins with a configuration that a majority of the old members has, so another peer would report
 * the change. But if a change that removes this safekeeper is under way, only the unreachable peer may know that the
 * change has ended, so the wait goes on.
 *
 * A disk without membership configurations waits too, because an imported timeline gets its first configuration when a
 * storage controller moves it. During the wait, this function answers peers that are also starting and ask for this
 * disk's configurations.
 */
async function awaitEnough(
  options: Identified,
  ids: readonly TenantTimelineId[],
  { reports, silent }: Heard,
  signal: AbortSignal,
): Promise<void> {
  const { own, clock, ownAddress, ownId, peerUrls } = options;
  const pause = (durationMs: number) => clock.sleep(durationMs, signal).catch(() => undefined);
  await pause(ASK_AGAIN_MS);
  if (signal.aborted || silent.size === 0) return;
  const readOne = async (id: TenantTimelineId) => {
    const membership = await own.membershipOf(id);
    return membership === undefined ? [] : [{ ...id, membership }];
  };
  let reading: ReturnType<DiskContents['read']> | undefined;
  const read = () =>
    (reading ??= mapBounded(ids, limits.timelineLoadConcurrencyMax, readOne).then((all) => all.flat()));
  const listener = answerFromDisk({ safekeeperId: ownId, read });
  await using _answers = ownAddress === undefined ? undefined : await own.listen(ownAddress, listener);
  const isMovingAway = ({ newMembers }: Placement) => newMembers?.includes(ownId) === false;
  await pause(LAST_PEER_MS);
  while (!signal.aborted && silent.size > 0) {
    const placements = (await read()).map(({ membership }) => toPlacement(membership));
    const reported = ids.flatMap((id) => reports.get(formatTenantTimelineId(id))?.newest ?? []);
    const isLastSilent = silent.size === 1 && peerUrls.length > 1;
    if (isLastSilent && ![...placements, ...reported].some(isMovingAway)) return;
    await pause(ASK_AGAIN_MS);
  }
}

/** Asks the storage controller for the members of the timelines that no peer has reported. */
async function askController(
  { storageController, own, log }: Options,
  ids: readonly TenantTimelineId[],
  judge: (id: TenantTimelineId, placement: Placement | undefined) => Promise<void>,
  signal: AbortSignal,
): Promise<void> {
  if (storageController === undefined || ids.length === 0) return;
  using timeout = startDeadline(TIMEOUT_MS, "the storage controller's responses", signal);
  try {
    await mapBounded(ids, LOCATE_CONCURRENCY, async (id) => {
      // Skip a timeline without a readable control file, such as a sealed one. It has no replica to judge, and the
      // storage controller answers only ten requests a second for each tenant.
      if ((await own.membershipOf(id)) === undefined) return;
      const placement = await storageController.locate(id, timeout.signal);
      // Ignore generation 1. The controller also gives it to imported timelines, whichever safekeepers really have them.
      if (placement !== 'NotManaged' && placement.generation > 1) await judge(id, placement);
    });
  } catch (error) {
    signal.throwIfAborted();
    log.warn(
      { problem: describeError(error) },
      'could not ask the storage controller which safekeepers each timeline belongs to',
    );
  }
}

function toPlacement({ generation, members, newMembers }: Membership): Placement {
  const idsOf = (of: typeof members) => of.map(({ id }) => id);
  return { generation, members: idsOf(members), newMembers: newMembers === null ? undefined : idsOf(newMembers) };
}
