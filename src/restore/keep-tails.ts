import { mapBounded } from '../base/concurrency.ts';
import { startDeadline } from '../base/deadline.ts';
import { describeError } from '../base/failure.ts';
import { formatTenantTimelineId, type TenantTimelineId } from '../domain/ids.ts';
import { formatLsn } from '../domain/lsn.ts';
import { contains, judgeTail, type TailState } from '../domain/start/tail.ts';
import { askReplica } from '../recovery/access/safekeeper-access.ts';
import { RestoringPeerClient } from './peer-server.ts';
import type { RestoreOptions } from './restore-options.ts';
import type { StoppedSafekeeper } from './stopped-safekeeper.ts';
import type { Spare, Tail } from './tail-files.ts';

type Options = Pick<RestoreOptions, 'http' | 'log'> & { readonly own: StoppedSafekeeper };

const CONCURRENCY = 8;
/** The timeout for all requests to the peers together. A tail about which no peer has responded is copied. */
const TAILS_TIMEOUT_MS = 3_000;

/**
 * Copies each tail to quarantine, unless a peer knows that the tail is committed. A compute may truncate any other tail
 * ("The last copy stays" in docs/internals/starts.md). `ids` are the replicas that the safekeeper starts with. Returns
 * the replicas that must be sealed, because a peer has other WAL in place of their tail, and the tail could not be
 * copied. Throws only the signal's reason.
 */
export async function keepTails(
  options: Options,
  ids: readonly TenantTimelineId[],
  peerUrls: readonly string[],
  signal: AbortSignal,
): Promise<TenantTimelineId[]> {
  const { own, log } = options;
  const spares = await own.tails.listSpares();
  const judged = await judge(options, await own.tails.find(ids, signal), peerUrls, signal);
  const endangered = judged.filter(({ state }) => state !== 'Committed');
  const uncopied = await mapBounded(endangered, CONCURRENCY, async (tail) => {
    signal.throwIfAborted();
    try {
      const to = await own.tails.copy(tail, tail.state === 'Unconfirmed');
      if (tail.state === 'Contradicted') log.warn({ ...fieldsOf(tail), to }, CONTRADICTED);
      return [];
    } catch (error) {
      log.warn(
        { ...fieldsOf(tail), problem: describeError(error) },
        "could not copy the end of the replica's WAL to quarantine, and a compute may truncate it",
      );
      return [tail];
    }
  }).then((all) => all.flat());
  // A *spare* is the copy of a tail that no peer could confirm. A spare from an earlier start is still needed if the
  // tail is unchanged and still unconfirmed, or if the replica's tail could not be copied now.
  const needed = new Set(endangered.filter(({ state }) => state === 'Unconfirmed').map(keyOf));
  const failed = new Set(uncopied.map(({ id }) => formatTenantTimelineId(id)));
  for (const spare of spares)
    if (!needed.has(keyOf(spare)) && !failed.has(formatTenantTimelineId(spare.id)))
      await settle(options, spare, signal);
  return uncopied.flatMap(({ id, state }) => (state === 'Contradicted' ? id : []));
}

const CONTRADICTED = "the end of this replica's WAL differs from a peer's WAL, so that end is copied to quarantine";

async function judge({ http }: Options, tails: readonly Tail[], peerUrls: readonly string[], signal: AbortSignal) {
  if (tails.length === 0) return [];
  const clients = peerUrls.map((url) => new RestoringPeerClient({ http, url }));
  using deadline = startDeadline(TAILS_TIMEOUT_MS, 'the response of a peer', signal);
  const judged = await mapBounded(tails, CONCURRENCY, async (tail): Promise<Tail & { state: TailState }> => {
    const asked = clients.map((client) => askReplica({ client }, tail.id, deadline.signal).catch(() => undefined));
    const peers = (await Promise.all(asked)).flatMap((answer) => (answer?.kind === 'Status' ? answer.status : []));
    return { ...tail, state: judgeTail(tail.status, peers) };
  });
  signal.throwIfAborted();
  return judged;
}

/**
 * Deletes the copy of a tail that an earlier start has made, if the replica still has that WAL. Otherwise the copy is kept,
 * because it may be the last one.
 */
async function settle({ own, log }: Options, spare: Spare, signal: AbortSignal): Promise<void> {
  const replica = await own.statusOf(spare.id, spare.status.flushLsn, signal);
  try {
    if (replica !== undefined && contains(replica, spare.status)) return await spare.remove();
    const to = await spare.keep();
    log.warn(
      { ...fieldsOf(spare), to },
      "an earlier start copied the end of this replica's WAL to quarantine. The replica has lost that WAL since, so the copy is kept",
    );
  } catch (error) {
    log.warn({ ...fieldsOf(spare), problem: describeError(error) }, 'cannot tidy up the quarantine');
  }
}

function keyOf({ id, status }: Tail): string {
  return [formatTenantTimelineId(id), status.lastLogTerm, status.commitLsn, status.flushLsn].join();
}

function fieldsOf({ id, status }: Tail) {
  const wal = `${formatLsn(status.commitLsn)} to ${formatLsn(status.flushLsn)}`;
  return { tenant: id.tenantId, timeline: id.timelineId, wal };
}
