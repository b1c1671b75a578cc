import { formatTenantTimelineId } from '../../domain/ids.ts';
import type { SafekeeperClient } from '../../safekeeper/http-api/client.ts';
import type { Observer } from './replica-reads.ts';

/** Receives calls from {@link watchPull}. */
export interface PullWatcher {
  /** Called when the pull seems to make progress. */
  onAlive(): void;
  onBytes(bytes: number): void;
}

const INTERVAL_MS = 5_000;

/**
 * Checks from time to time whether a pull makes progress, until the signal is aborted. Agents report the bytes that
 * have arrived. For safekeepers the only sign is the used space of their file system; without that only the pull's own
 * deadline is left. A missing response means nothing. Never throws.
 */
export async function watchPull(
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
      // A missing response means nothing.
    }
  }
}
