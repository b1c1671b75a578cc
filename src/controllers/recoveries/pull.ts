import { abortLater, startDeadline } from '../../base/deadline.ts';
import { describeError } from '../../base/failure.ts';
import type { Logger } from '../../base/log.ts';
import { formatTenantTimelineId, type SafekeeperId, type TenantTimelineId } from '../../domain/ids.ts';
import { isUnwritten, membershipToSend, type RecoveryIntent } from '../../domain/recovery/recovery-intent.ts';
import type { Term } from '../../domain/term.ts';
import type { SafekeeperClient } from '../../safekeeper/http-api/client.ts';
import type { PullResult } from '../../safekeeper/http-api/pull-result.ts';
import type { SafekeeperHandle } from '../access/connection/safekeeper-handle.ts';
import type { Observer } from './replica-reads.ts';

export interface PullOrder extends Observer {
  readonly intent: RecoveryIntent;
  readonly pullTimeoutMs: number;
  readonly stallTimeoutMs: number;
  readonly log: Logger;
}

export interface PullListener {
  readonly onBytes: (bytes: number) => void;
  /** Called as soon as the recipient has the copy, so that the next pull can start while this recovery finishes its remaining steps. */
  readonly onPulled: () => void;
}

/**
 * How long a pull may continue after its recovery is cancelled. Small timelines arrive within this time. Letting a pull finish is safer: a
 * recipient that is interrupted while it installs the copy keeps the timeline in the state "being created" until its next restart.
 */
const PULL_END_MS = 3_000;
const DISOWN_TRIES = 3;

/** Has the recipient pull the timeline from `donor`, and from no other peer. The operator sets a deadline, because safekeepers set none. */
export async function pull(
  order: PullOrder,
  recipient: SafekeeperHandle,
  donor: SafekeeperHandle,
  { onBytes, onPulled }: PullListener,
  signal: AbortSignal,
): Promise<PullResult> {
  signal.throwIfAborted();
  using end = abortLater(signal, PULL_END_MS);
  using stall = startDeadline(order.stallTimeoutMs, 'a pull without progress on the recipient', end.signal);
  const watching = new AbortController();
  const watch = watchPull(order, recipient.client, { onAlive: () => stall.extend(), onBytes }, watching.signal);
  try {
    const membership = membershipToSend(order.intent);
    const pulled = await recipient.client.pullTimeline(
      { timeline: order.timeline, hosts: [donor.peerUrl], ...(membership === undefined ? {} : { membership }) },
      order.pullTimeoutMs,
      stall.signal,
    );
    if (pulled.kind !== 'Pulled') return pulled;
    onPulled();
    await clearInheritedUploads(order, recipient, stall.signal);
    return pulled;
  } finally {
    // Pass a string as the reason for the abort. Without a reason, Node creates a DOMException, and building its stack trace costs as much
    // CPU time as an HTTP request.
    watching.abort('ended');
    await watch;
  }
}

/**
 * Creates an empty replica on the recipient, for a timeline on which no compute has ever run. Such a timeline cannot be pulled, because the
 * donor has no WAL file to send. Returns undefined if the donor has received WAL by now.
 *
 * One request creates the replica, and a second one raises its term. In between, the replica could vote for a compute with an old term.
 * That is safe: the compute also needs the vote of one of the intact replicas, whose terms the recovery has already raised.
 */
export async function createUnwritten(
  { timeline, intent }: PullOrder,
  recipient: SafekeeperHandle,
  donor: SafekeeperHandle,
  floor: Term,
  signal: AbortSignal,
): Promise<PullResult | undefined> {
  const answer = await donor.client.timelineStatus(timeline, signal);
  if (answer.kind !== 'Status' || !isUnwritten(answer.status)) return undefined;
  const { server, timelineStartLsn: startLsn } = answer.status;
  const { membership } = intent.members;
  await recipient.client.createTimeline({ timeline, membership, server, startLsn, commitLsn: startLsn }, signal);
  await recipient.client.termBump(timeline, floor, signal);
  return { kind: 'AlreadyExists' };
}

/**
 * Keeps the recipient from deleting the donor's partial segments in remote storage. Each replica has a list of the partial segments that it
 * has uploaded, and deletes them after its next upload. A pull copies the donor's list too, so this function clears the new replica's list.
 * Call it right after the pull, because the recipient may upload at any time.
 */
async function clearInheritedUploads(
  { timeline, log }: { readonly timeline: TenantTimelineId; readonly log: Logger },
  recipient: { readonly id: SafekeeperId } & Pick<SafekeeperHandle, 'client'>,
  signal: AbortSignal,
): Promise<void> {
  const fields = { timeline: formatTenantTimelineId(timeline), safekeeper: recipient.id };
  for (let tries = 1; tries <= DISOWN_TRIES; tries++) {
    try {
      const names = await recipient.client.clearInheritedUploads(timeline, recipient.id, signal);
      if (names.length > 0)
        log.info({ ...fields, names }, 'Cleared the list of uploads that the new replica inherited from its donor');
      return;
    } catch (error) {
      signal.throwIfAborted();
      const message =
        "The new replica lists its donor's uploads as its own, and that list cannot be cleared. After its next upload, the recipient may delete the donor's partial segment in remote storage";
      if (tries === DISOWN_TRIES) log.warn({ ...fields, error: describeError(error) }, message);
    }
  }
}

/** Receives calls from {@link watchPull}. */
export interface PullWatcher {
  /** Called when the pull seems to make progress. */
  onAlive(): void;
  onBytes(bytes: number): void;
}

const INTERVAL_MS = 5_000;

/**
 * Polls the recipient for signs that a pull makes progress, until the signal is aborted. An agent (our stand-in for a safekeeper) reports
 * how many bytes have arrived. With a real safekeeper, the only sign is a change in the used space of its file system. If the safekeeper
 * does not report its used space, a stalled pull is ended only by the pull's deadline. Failed requests are ignored. Never throws.
 */
async function watchPull(
  { clock, stallTimeoutMs, timeline }: Pick<Observer, 'clock' | 'timeline'> & { readonly stallTimeoutMs: number },
  recipient: SafekeeperClient,
  watcher: PullWatcher,
  signal: AbortSignal,
): Promise<void> {
  let usedBytes: number | undefined;
  let arrivedBytes: number | undefined;
  while (!signal.aborted) {
    try {
      await clock.sleep(Math.min(stallTimeoutMs / 4, INTERVAL_MS), signal);
      const transfers = await recipient.runningTransfers(signal);
      if (transfers === undefined) {
        const usage = await recipient.filesystemUsage(signal);
        if (usage === undefined || usage.usageBytes !== usedBytes) watcher.onAlive();
        usedBytes = usage?.usageBytes;
        continue;
      }
      const pull = transfers.find(
        (transfer) => transfer.kind === 'Pull' && formatTenantTimelineId(transfer) === formatTenantTimelineId(timeline),
      );
      if (pull === undefined || pull.bytes !== arrivedBytes) watcher.onAlive();
      if (pull !== undefined) watcher.onBytes(pull.bytes);
      arrivedBytes = pull?.bytes;
    } catch {
      // Ignore the error. If a request for the progress fails, the pull itself may still be going well.
    }
  }
}
