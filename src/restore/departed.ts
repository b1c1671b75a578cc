import { join } from 'node:path';
import { mapBounded } from '../base/concurrency.ts';
import { startDeadline } from '../base/deadline.ts';
import { describeError, Failure } from '../base/failure.ts';
import { limits } from '../base/limits.ts';
import { explainDiskFailures } from '../disk/disk-failure.ts';
import { readSmallFile } from '../disk/durable.ts';
import { formatTenantTimelineId, type SafekeeperId, type TenantTimelineId } from '../domain/ids.ts';
import type { Membership } from '../domain/membership.ts';
import type { Placement } from '../domain/observation.ts';
import { hasDeparted } from '../domain/members/ownership.ts';
import type { ControlFile } from '../safekeeper/control-file/control-file.ts';
import { CONTROL_FILE_NAME, decodeControlFile } from '../safekeeper/control-file/control-file-codec.ts';
import { readSafekeeperId } from '../transfer/timelines/safekeeper-identity.ts';
import { listTimelineIds } from './contents.ts';
import { answerFromDisk, RestoringPeerClient } from './peer-server.ts';
import { moveToQuarantine } from './quarantine.ts';
import type { PeerPositions } from './replica-check.ts';
import type { RestoreOptions } from './restore-options.ts';

/** How long a safekeeper with timelines waits for peers that are unreachable, and for the storage controller. */
const TIMEOUT_MS = 10_000;
/** How long it waits for the last one. */
const LAST_PEER_MS = 500;
const ASK_AGAIN_MS = 250;
/** The storage controller holds the requests for one tenant back to ten a second. */
const LOCATE_CONCURRENCY = 8;

export type DepartedOptions = Pick<
  RestoreOptions,
  | 'files'
  | 'dataDirectory'
  | 'safekeeperId'
  | 'ownAddress'
  | 'peerUrls'
  | 'storageController'
  | 'http'
  | 'clock'
  | 'log'
> & {
  /** Gets what the peers report about the timelines on this disk. */
  readonly onReport?: (key: string, positions: PeerPositions) => void;
};

type Options = DepartedOptions & { readonly ownId: SafekeeperId };

interface Departure {
  readonly id: TenantTimelineId;
  readonly placement: Placement;
}

/**
 * Moves replicas to quarantine whose timelines have moved to other safekeepers while this disk was away ("Old disks" in
 * docs/internals/safety.md), and returns their number. The caller holds the pid lock. Without a response a replica
 * stays. Throws the signal's reason, or a Failure of the file system when a replica that must go cannot be moved.
 */
export async function setDepartedAside(options: DepartedOptions, signal: AbortSignal): Promise<number> {
  const { files, dataDirectory, safekeeperId, clock, log } = options;
  // The safekeeper itself refuses a directory whose id is unclear.
  const ownId = await readSafekeeperId(files, dataDirectory, safekeeperId).catch(() => undefined);
  if (ownId === undefined) return 0;
  const ids = await explainDiskFailures('the data directory cannot be read', () =>
    listTimelineIds(files, dataDirectory),
  );
  const departures = await findDepartures({ ...options, ownId }, ids, signal);
  for (const { id, placement } of departures) {
    const to = await explainDiskFailures('the replica of a timeline that has moved cannot be quarantined', () =>
      moveToQuarantine(files, dataDirectory, id, clock.wallTimeMs()),
    );
    const { tenantId: tenant, timelineId: timeline } = id;
    const members = [...placement.members, ...(placement.newMembers ?? [])].join(', ');
    log.warn({ tenant, timeline, members, to }, 'the timeline has moved to other safekeepers: old replica set aside');
  }
  return departures.length;
}

async function findDepartures(
  options: Options,
  ids: readonly TenantTimelineId[],
  signal: AbortSignal,
): Promise<readonly Departure[]> {
  const { ownId } = options;
  if (ids.length === 0) return [];
  const newest = await readPeers(options, ids, signal);
  const unreported = ids.filter((id) => !newest.has(formatTenantTimelineId(id)));
  const departures: Departure[] = [];
  const judge = async (id: TenantTimelineId, placement: Placement | undefined) => {
    if (placement === undefined || !hasDeparted(undefined, placement, ownId)) return;
    const own = await readControlFile(options, id);
    if (own !== undefined && hasDeparted(own.membership.generation, placement, ownId))
      departures.push({ id, placement });
  };
  for (const id of ids) await judge(id, newest.get(formatTenantTimelineId(id)));
  await askController(options, unreported, judge, signal);
  return departures;
}

/** The newest configuration of each timeline that a peer reports. */
async function readPeers(
  options: Options,
  ids: readonly TenantTimelineId[],
  signal: AbortSignal,
): Promise<ReadonlyMap<string, Placement>> {
  const { peerUrls, http, ownId, clock, log } = options;
  const known = new Set(ids.map(formatTenantTimelineId));
  const newest = new Map<string, Placement>();
  const silent = new Map<string, string>(peerUrls.map((url) => [url, 'it did not respond']));
  const answered = new Set<string>();
  using timeout = startDeadline(TIMEOUT_MS, 'the response of a peer', signal);
  const ask = async (url: string) => {
    const client = new RestoringPeerClient({ http, url });
    const { id } = await client.nodeStatus(timeout.signal);
    const activity = id === ownId ? [] : client.listActivity(timeout.signal);
    const isFirstAnswer = !answered.has(url);
    answered.add(url);
    for await (const batch of activity) {
      // It may be long. Only one counts, because a peer could break off each of them.
      if (isFirstAnswer) timeout.extend();
      for (const { membership, ...timeline } of batch) {
        const key = formatTenantTimelineId(timeline);
        if (!known.has(key)) continue;
        options.onReport?.(key, timeline);
        if (membership.generation >= (newest.get(key)?.generation ?? 0)) newest.set(key, toPlacement(membership));
      }
    }
    silent.delete(url);
  };
  const askUntilAnswered = async (url: string) => {
    while (silent.has(url) && !timeout.signal.aborted) {
      await ask(url).catch((error: unknown) => silent.set(url, describeError(error)));
      if (silent.has(url)) await clock.sleep(ASK_AGAIN_MS, timeout.signal).catch(() => undefined);
    }
  };
  const asking = Promise.all(peerUrls.map(askUntilAnswered));
  const enough = awaitEnough(options, ids, { newest, silent }, timeout.signal);
  await Promise.race([asking, enough]);
  const unheard = [...silent].map(([url, problem]) => (problem.includes(url) ? problem : `${url}: ${problem}`));
  timeout.cancel(new Failure('Stopped', 'enough peers have responded'));
  // The address must be free again.
  await Promise.all([asking, enough]);
  signal.throwIfAborted();
  if (unheard.length > 0)
    log.info({ unheard }, 'not all peers say whether the timelines on this disk still belong here');
  return newest;
}

/** What the peers have said so far. */
interface Heard {
  readonly newest: ReadonlyMap<string, Placement>;
  readonly silent: ReadonlyMap<string, string>;
}

/**
 * Waits until the unreachable peers can be left out. A change of the members begins with a configuration that a
 * majority of the old ones have, so all but one of the others show it. One that is under way may have ended without
 * them. A disk without configurations waits, too: those of imported timelines get their first one when a storage
 * controller moves them. Meanwhile peers that ask the same get a response.
 */
async function awaitEnough(
  options: Options,
  ids: readonly TenantTimelineId[],
  { newest, silent }: Heard,
  signal: AbortSignal,
): Promise<void> {
  const { clock, ownAddress, ownId, peerUrls, log } = options;
  const pause = (durationMs: number) => clock.sleep(durationMs, signal).catch(() => undefined);
  await pause(ASK_AGAIN_MS);
  if (signal.aborted || silent.size === 0) return;
  const contents = { safekeeperId: ownId, read: async () => (await own()).filter((file) => file !== undefined) };
  let reading: Promise<Array<ControlFile | undefined>> | undefined;
  const own = () =>
    (reading ??= mapBounded(ids, limits.timelineLoadConcurrencyMax, (id) => readControlFile(options, id)));
  await using _answers = ownAddress === undefined ? undefined : await answerFromDisk(ownAddress, contents, log);
  const isMovingAway = ({ newMembers }: Placement) => newMembers?.includes(ownId) === false;
  await pause(LAST_PEER_MS);
  while (!signal.aborted && silent.size > 0) {
    const placements = (await own()).flatMap((file) => (file === undefined ? [] : [toPlacement(file.membership)]));
    const isLastSilent = silent.size === 1 && peerUrls.length > 1;
    if (isLastSilent && ![...placements, ...newest.values()].some(isMovingAway)) return;
    await pause(ASK_AGAIN_MS);
  }
}

/** Asks about timelines that no peer has reported. */
async function askController(
  { storageController, log }: Options,
  ids: readonly TenantTimelineId[],
  judge: (id: TenantTimelineId, placement: Placement | undefined) => Promise<void>,
  signal: AbortSignal,
): Promise<void> {
  if (storageController === undefined || ids.length === 0) return;
  using timeout = startDeadline(TIMEOUT_MS, "the storage controller's responses", signal);
  try {
    await mapBounded(ids, LOCATE_CONCURRENCY, async (id) => {
      const placement = await storageController.locate(id, timeout.signal);
      // Generation 1 is also what an imported timeline gets, whoever has it.
      if (placement !== 'NotManaged' && placement.generation > 1) await judge(id, placement);
    });
  } catch (error) {
    signal.throwIfAborted();
    log.warn({ problem: describeError(error) }, 'the storage controller does not say where all timelines belong');
  }
}

/** Undefined when it cannot be read: nothing is known about such a replica. */
async function readControlFile(
  { files, dataDirectory }: Options,
  { tenantId, timelineId }: TenantTimelineId,
): Promise<ControlFile | undefined> {
  try {
    const path = join(dataDirectory, tenantId, timelineId, CONTROL_FILE_NAME);
    const bytes = await readSmallFile(files, path, limits.controlFileBytesMax);
    return bytes === undefined ? undefined : decodeControlFile(bytes);
  } catch {
    return undefined;
  }
}

function toPlacement({ generation, members, newMembers }: Membership): Placement {
  const idsOf = (of: typeof members) => of.map(({ id }) => id);
  return { generation, members: idsOf(members), newMembers: newMembers === null ? undefined : idsOf(newMembers) };
}
