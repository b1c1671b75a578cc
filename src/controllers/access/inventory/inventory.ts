import type { Clock } from '../../../base/clock.ts';
import { describeError, Failure } from '../../../base/failure.ts';
import type { SafekeeperId } from '../../../domain/ids.ts';
import type { ProcessStart } from '../../../domain/observation.ts';
import type { TimelineName, TimelineNames } from '../../../recovery/access/timeline-names.ts';
import { readProcess, type SafekeeperHandle } from '../connection/safekeeper-handle.ts';
import { isBeingRestored } from '../../../safekeeper/http-api/client.ts';
import type { IdConflict } from '../connection/access-causes.ts';

/**
 * What the last scan has found out about a safekeeper. If the safekeeper did not respond, some fields keep their values from its last
 * response.
 */
export interface SafekeeperView {
  readonly id: SafekeeperId;
  readonly url: string;
  readonly state:
    | { readonly kind: 'Reachable' }
    /** `hasTimedOut` means that the request took a long time to fail. Further requests would then be slow too. */
    | {
        readonly kind: 'Unreachable';
        readonly problem: string;
        readonly hasTimedOut: boolean;
        readonly isRestoring?: boolean;
      }
    /**
     * The safekeeper responds with a wrong id, or two addresses respond with this id. The operator does not use the safekeeper's responses
     * ("Verified ids" in docs/internals/recovery.md).
     */
    | ({ readonly kind: 'IdConflict' } & IdConflict)
    | { readonly kind: 'Refused'; readonly problem: string };
  /** The safekeeper's timelines, by `tenant/timeline`; undefined until it has sent its first list. */
  readonly timelines: ReadonlyMap<string, TimelineName> | undefined;
  readonly lastSeenMs: number | undefined;
  /** When the safekeeper's process started, if it has reported that. */
  readonly process?: ProcessStart | undefined;
  /** Monotonic time in ms at which the safekeeper's address stopped giving any response at all. */
  readonly downSinceMs?: number | undefined;
  /** Monotonic time in ms of the latest scan that found the safekeeper back after an outage. The first scan does not set this field. */
  readonly foundAtMs?: number | undefined;
}

/**
 * The error message, if the last scan of the safekeeper timed out. Reconciles send no requests to such a safekeeper, because those requests
 * would time out too.
 */
export function timeoutOf({ views }: Inventory, id: SafekeeperId): string | undefined {
  const state = views.get(id)?.state;
  return state?.kind === 'Unreachable' && state.hasTimedOut ? state.problem : undefined;
}

/** The last scan of a cluster. */
export interface Inventory {
  readonly views: ReadonlyMap<SafekeeperId, SafekeeperView>;
  /** Monotonic time in ms at which the scan began. */
  readonly startedMs: number;
}

export const EMPTY_INVENTORY: Inventory = { views: new Map(), startedMs: 0 };

/**
 * A request that takes at least this long to fail counts as timed out. A running safekeeper responds sooner, and a closed port refuses the
 * connection sooner.
 */
const SILENCE_MS = 1_000;

export interface ScanContext {
  readonly names: TimelineNames;
  readonly clock: Clock;
}

/**
 * Reads the id and the list of timelines of all safekeepers, in parallel. If a list cannot be read, it counts as
 * unknown, never as empty. `disputed` has the ids that several addresses claim, each with the reason.
 */
export async function scanCluster(
  safekeepers: Iterable<SafekeeperHandle>,
  disputed: ReadonlyMap<SafekeeperId, IdConflict>,
  before: Inventory,
  { names, clock }: ScanContext,
  signal: AbortSignal,
): Promise<Inventory> {
  const startedMs = clock.monotonicMs();
  /** The ids that turned up at the wrong address. If safekeeper 1's URL responds with id 2, this maps 2 to that URL. */
  const idsAtWrongAddress = new Map<SafekeeperId, string>();
  const scan = (safekeeper: SafekeeperHandle) =>
    scanSafekeeper(safekeeper, before.views.get(safekeeper.id), idsAtWrongAddress, { names, clock }, signal);
  const views = await Promise.all([...safekeepers].map(scan));
  signal.throwIfAborted();
  const distinct = views.map((view): SafekeeperView => {
    // In an id conflict, keep the earlier list of timelines, because the new list may have come from another safekeeper.
    const conflict = (why: IdConflict): SafekeeperView => ({
      ...view,
      timelines: before.views.get(view.id)?.timelines,
      state: { kind: 'IdConflict', ...why },
    });
    const dispute = disputed.get(view.id);
    if (dispute !== undefined) return conflict(dispute);
    const elsewhere = idsAtWrongAddress.get(view.id);
    if (elsewhere === undefined || view.state.kind !== 'Reachable') return view;
    return conflict({ problem: `${view.url} and ${elsewhere} both respond with id ${view.id}` });
  });
  const dated = distinct.map((view) => {
    const earlier = before.views.get(view.id);
    const isFound = before.views.size > 0 && view.state.kind === 'Reachable' && earlier?.state.kind !== 'Reachable';
    return [view.id, { ...view, foundAtMs: isFound ? clock.monotonicMs() : earlier?.foundAtMs }] as const;
  });
  return { views: new Map(dated), startedMs };
}

// oxlint-disable-next-line complexity
async function scanSafekeeper(
  safekeeper: SafekeeperHandle,
  before: SafekeeperView | undefined,
  idsAtWrongAddress: Map<SafekeeperId, string>,
  context: ScanContext,
  signal: AbortSignal,
): Promise<SafekeeperView> {
  const { id, url, peerUrl, client } = safekeeper;
  // Discard the earlier list if the address has changed.
  const known = before?.url === url ? before : undefined;
  const earlier = { id, url, timelines: known?.timelines, lastSeenMs: known?.lastSeenMs, process: before?.process };
  const conflict = (problem: string): SafekeeperView => ({ ...earlier, state: { kind: 'IdConflict', problem } });
  const startedMs = context.clock.monotonicMs();
  let hasAnswered = false;
  try {
    const node = await client.nodeStatus(signal);
    hasAnswered = true;
    if (node.id !== id) {
      idsAtWrongAddress.set(node.id, url);
      return conflict(`${url} responds with id ${node.id}, not ${id}`);
    }
    const [process = earlier.process, timelines, peer] = await Promise.all([
      readProcess(safekeeper, signal),
      listTimelines(client, known?.timelines, context, signal),
      // Also check which id responds at `peerUrl`, the address from which other safekeepers copy this safekeeper's timelines. If that
      // address led to a different safekeeper, they would copy the wrong replica.
      safekeeper.peerClient?.nodeStatus(signal).catch(() => undefined),
    ]);
    if (peer !== undefined && peer.id !== id)
      return conflict(`safekeeper ${id} responds at ${url}, but its peerUrl ${peerUrl} responds with id ${peer.id}`);
    return { ...earlier, state: { kind: 'Reachable' }, timelines, process, lastSeenMs: context.clock.wallTimeMs() };
  } catch (error) {
    const problem = describeError(error);
    if (error instanceof Failure && error.reason === 'CredentialsInvalid') {
      return { ...earlier, state: { kind: 'Refused', problem } };
    }
    const hasTimedOut = !hasAnswered && context.clock.monotonicMs() - startedMs >= SILENCE_MS;
    const isDown =
      !hasAnswered && error instanceof Failure && ['Unreachable', 'DeadlineExceeded'].includes(error.reason);
    const downSinceMs = isDown ? (before?.downSinceMs ?? context.clock.monotonicMs()) : undefined;
    return {
      ...earlier,
      state: { kind: 'Unreachable', problem, hasTimedOut, isRestoring: isBeingRestored(error) },
      downSinceMs,
    };
  }
}

/**
 * Reads a safekeeper's list of timelines. If the list is unchanged, returns the previous map (`known`), so that data derived from that map
 * need not be rebuilt.
 */
async function listTimelines(
  client: SafekeeperHandle['client'],
  known: SafekeeperView['timelines'],
  { names }: ScanContext,
  signal: AbortSignal,
): Promise<ReadonlyMap<string, TimelineName>> {
  const list: TimelineName[] = [];
  // To see whether the list of timelines has changed, walk through the old and the new list side by side. That is much cheaper than looking
  // each timeline up among 100,000 names. It works because a safekeeper always lists the same set of timelines in the same order.
  const expected = known?.values();
  let isSame = true;
  for await (const batch of client.listTimelines(signal)) {
    for (const timeline of batch) {
      const next: TimelineName | undefined = isSame ? expected?.next().value : undefined;
      isSame = next?.timelineId === timeline.timelineId && next.tenantId === timeline.tenantId;
      list.push(isSame && next !== undefined ? next : names.intern(timeline));
    }
  }
  return isSame && known?.size === list.length ? known : names.toMap(list, known);
}

/**
 * Compares two scans. `changed` has the safekeepers whose replicas must be read again, because the earlier reads are out of date.
 * `restarted` is the subset of `changed` whose process has restarted.
 */
export function compareScans(
  before: Inventory,
  now: Inventory,
): { changed: SafekeeperId[]; restarted: SafekeeperId[] } {
  const changed = [...before.views.keys()].filter((id) => !now.views.has(id));
  const restarted: SafekeeperId[] = [];
  for (const { id, state, url, process } of now.views.values()) {
    const earlier = before.views.get(id);
    const isBack = state.kind !== 'Unreachable' && (earlier?.state.kind !== state.kind || earlier.url !== url);
    if (earlier === undefined || isBack || earlier.process !== process) changed.push(id);
    if (earlier?.process !== undefined && earlier.process !== process) restarted.push(id);
  }
  return { changed, restarted };
}

/**
 * True if a safekeeper has stopped responding since the scan `before`, and at least one other safekeeper is unreachable too. Timelines may
 * then have lost their majority.
 */
export function hasSecondOutage(before: Inventory, now: Inventory): boolean {
  const down = [...now.views.values()].filter(({ state }) => state.kind === 'Unreachable');
  return down.length > 1 && down.some(({ id }) => before.views.get(id)?.state.kind !== 'Unreachable');
}

/** How soon a safekeeper that has just become unreachable is scanned again. The delay is short, because it is probably restarting. */
const RETURN_RECHECK_MS = 2_000;
const RETURN_EXPECTED_MS = 2 * 60_000;
/**
 * The interval between scans while a safekeeper is in a long outage and requests to it time out. Reconciles of timelines skip such a
 * safekeeper, so only a scan can notice that it is back. Timelines may be waiting for it.
 */
const UNREACHABLE_RECHECK_MS = 10_000;

/** The delay in ms before an extra scan that checks whether unreachable safekeepers are back. Infinite if no extra scan is needed. */
export function recheckMs(views: Iterable<Pick<SafekeeperView, 'state' | 'lastSeenMs'>>, wallTimeMs: number): number {
  const delays = [...views].map(({ state, lastSeenMs = 0 }) => {
    if (state.kind !== 'Unreachable') return Number.POSITIVE_INFINITY;
    if (wallTimeMs - lastSeenMs < RETURN_EXPECTED_MS) return RETURN_RECHECK_MS;
    return state.hasTimedOut ? UNREACHABLE_RECHECK_MS : Number.POSITIVE_INFINITY;
  });
  return Math.min(...delays);
}
