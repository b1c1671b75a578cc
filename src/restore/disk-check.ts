import { join } from 'node:path';
import { setImmediate } from 'node:timers/promises';
import { describeError, errorCode } from '../base/failure.ts';
import { limits } from '../base/limits.ts';
import { openBlocking } from '../disk/blocking-directory.ts';
import type { FileSystem } from '../disk/file-system.ts';
import { isSeal } from '../disk/seal.ts';
import { formatTenantTimelineId, type TenantTimelineId } from '../domain/ids.ts';
import type { PeerPositions } from '../domain/start/peer-hints.ts';
import { allocateWalBuffers } from '../safekeeper/wal/verify-wal.ts';
import { readSafekeeperId } from '../transfer/timelines/safekeeper-identity.ts';
import { inspectInTime, type RecordCheckOptions } from './record-check.ts';
import { type Fault, faultAmong, ReplicaCheck } from './replica-check.ts';
import type { RestoreOptions } from './restore-options.ts';

/** Replicas that have to be replaced, by `tenant/timeline`. */
export type Faults = Map<string, Fault & { readonly id: TenantTimelineId }>;

type Options = Pick<RestoreOptions, 'files' | 'dataDirectory' | 'checkTimeoutMs' | 'clock' | 'log'>;

const SEALED: Fault = { reason: 'ReplicaSealed', state: 'Sealed', problem: 'it is sealed' };

const DEPTHS = ['Ends', 'Segments', 'Records'] as const;
/**
 * Findings of `inspect` that are ignored. The quicker checks (`Ends` and `Segments`) have already found these files, perhaps
 * through symbolic links, which `inspect` does not follow.
 */
const SEEN_BEFORE: ReadonlySet<string> = new Set(['ControlFileInvalid', 'SegmentsMissing']);

/**
 * How often the check yields, so that signals can be handled. It reads synchronously, because Node's thread pool would cost more
 * time than the reads themselves.
 */
const YIELD_INTERVAL_MS = 50;

/**
 * Finds bad replicas on our own disk ("Repairs" in docs/guides/restore.md). Control files and last segments, which the safekeeper
 * reads at its start anyway, are always checked. As long as time is left, all other segments are checked briefly, and then every
 * WAL record is checked as by `inspect`. Throws only the signal's reason.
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
  const safekeeperId = await readSafekeeperId(files, dataDirectory, undefined).catch(() => undefined);
  const check = checkerFor({ files, safekeeperId, isThorough: checkTimeoutMs === Infinity, hasTime, signal });
  // The time may run out before all replicas are checked. So begin at another timeline at each start, which covers a
  // large disk over several starts.
  const first = Math.floor(clock.wallTimeMs()) % ids.length;
  const open = new Set([...ids.slice(first), ...ids.slice(0, first)]);
  for (const depth of DEPTHS) {
    for (const id of open) {
      if (!(await hasTime()) && depth !== 'Ends') return faults;
      const key = formatTenantTimelineId(id);
      const directory = join(dataDirectory, id.tenantId, id.timelineId);
      const names = { tenant: id.tenantId, timeline: id.timelineId };
      let fault: Fault | undefined;
      try {
        fault = await check(id, directory, depth, peers.get(key));
        if (fault === undefined) continue;
      } catch (error) {
        signal.throwIfAborted();
        const problem = describeError(error);
        // Only an I/O error counts as damage. A missing permission or a newer file format does not.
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

/** Whether the replica in a directory has all its committed records. This check has no time limit. */
export async function isIntact(
  files: FileSystem,
  id: TenantTimelineId,
  directory: string,
  signal: AbortSignal,
): Promise<boolean> {
  const check = checkerFor({ files, safekeeperId: undefined, isThorough: false, hasTime: async () => true, signal });
  for (const depth of DEPTHS) if ((await check(id, directory, depth)) !== undefined) return false;
  return true;
}

interface CheckerOptions extends Pick<RecordCheckOptions, 'files' | 'safekeeperId' | 'hasTime' | 'signal'> {
  /** See {@link faultAmong}. */
  readonly isThorough: boolean;
}

/** Returns a function that checks one replica to the given depth. Its calls share buffers, so they must not overlap. */
function checkerFor(options: CheckerOptions) {
  const buffer = Buffer.allocUnsafeSlow(Math.max(limits.controlFileBytesMax, limits.walSegmentSizeMin) + 1);
  const buffers = allocateWalBuffers();
  return async (id: TenantTimelineId, directory: string, depth: (typeof DEPTHS)[number], peers?: PeerPositions) => {
    // Follow symbolic links, as a safekeeper does.
    const replica = { ...options, id, source: openBlocking(directory, true) };
    if (depth !== 'Records') return await new ReplicaCheck({ ...replica, buffer }).find(depth, peers);
    const findings = await inspectInTime({ ...replica, directory, buffers });
    return faultAmong(
      findings.filter(({ kind }) => !SEEN_BEFORE.has(kind)),
      options.isThorough,
    );
  };
}
