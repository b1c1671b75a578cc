import { join } from 'node:path';
import { setImmediate } from 'node:timers/promises';
import { describeError, errorCode } from '../base/failure.ts';
import { limits } from '../base/limits.ts';
import { openBlocking } from '../disk/blocking-directory.ts';
import { openInDirectory } from '../disk/directory-reads.ts';
import { isSeal } from '../disk/seal.ts';
import { formatTenantTimelineId, type TenantTimelineId } from '../domain/ids.ts';
import type { PeerPositions } from '../domain/start/peer-hints.ts';
import type { WalSource } from '../safekeeper/wal/wal-walk.ts';
import { type Fault, ReplicaCheck } from './replica-check.ts';
import type { RestoreOptions } from './restore-options.ts';

/** Replicas that have to be replaced, by `tenant/timeline`. */
export type Faults = Map<string, Fault & { readonly id: TenantTimelineId }>;

type Options = Pick<RestoreOptions, 'files' | 'dataDirectory' | 'checkTimeoutMs' | 'clock' | 'log'>;

const SEALED: Fault = { reason: 'ReplicaSealed', state: 'Sealed', problem: 'it is sealed' };

/** Reads block, because Node's thread pool would cost more than they do. Signals get their turn this often. */
const YIELD_INTERVAL_MS = 50;

/**
 * Finds bad replicas on our own disk ("Repairs" in docs/guides/restore.md). Control files and last segments, which the
 * safekeeper reads at its start anyway, are always checked. All segments and then all records follow while there is
 * time. Throws only the signal's reason.
 */
export async function checkDisk(
  { files, dataDirectory, checkTimeoutMs = Infinity, clock, log }: Options,
  ids: readonly TenantTimelineId[],
  peers: ReadonlyMap<string, PeerPositions>,
  signal: AbortSignal,
): Promise<Faults> {
  let yieldedMs = clock.monotonicMs();
  const endMs = yieldedMs + checkTimeoutMs;
  const hasTime = async () => {
    if (clock.monotonicMs() - yieldedMs > YIELD_INTERVAL_MS) yieldedMs = await setImmediate(clock.monotonicMs());
    signal.throwIfAborted();
    return clock.monotonicMs() < endMs;
  };
  const faults: Faults = new Map();
  const buffer = Buffer.allocUnsafeSlow(Math.max(limits.controlFileBytesMax, limits.walSegmentSizeMin) + 1);
  // Each start begins elsewhere, so that a large disk is covered over time.
  const first = Math.floor(clock.wallTimeMs()) % ids.length;
  const open = new Set([...ids.slice(first), ...ids.slice(0, first)]);
  for (const depth of ['Ends', 'Segments', 'Records'] as const) {
    for (const id of open) {
      if (!(await hasTime()) && depth !== 'Ends') return faults;
      const key = formatTenantTimelineId(id);
      const directory = join(dataDirectory, id.tenantId, id.timelineId);
      const names = { tenant: id.tenantId, timeline: id.timelineId };
      const check = (source: WalSource, goesOn: typeof hasTime) =>
        new ReplicaCheck({ id, source, buffer, hasTime: goesOn, signal }).find(depth, peers.get(key));
      let fault: Fault | undefined;
      try {
        if ((await check(openBlocking(directory), hasTime)) === undefined) continue;
        // Blocking reads take a symbolic link for a missing file.
        fault = await check(openInDirectory(files, directory), async () => true);
      } catch (error) {
        signal.throwIfAborted();
        const problem = describeError(error);
        // A missing permission or a newer format is no damage.
        if (errorCode(error) === 'EIO')
          fault = { reason: 'ReplicaDamaged', state: depth === 'Ends' ? 'Unfit' : 'Doubted', problem };
        else log.debug({ ...names, problem }, 'replica cannot be checked');
      }
      open.delete(id);
      if (fault === undefined) continue;
      const isSealed = fault.reason === 'ReplicaCorrupt' && (await isSeal(files, directory));
      faults.set(key, { ...(isSealed ? SEALED : fault), id });
      if (!isSealed) log.warn({ ...names, reason: fault.reason, problem: fault.problem }, 'bad replica found');
    }
  }
  return faults;
}
