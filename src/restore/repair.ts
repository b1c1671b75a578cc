import { join } from 'node:path';
import { describeError } from '../base/failure.ts';
import { formatTenantTimelineId } from '../domain/ids.ts';
import { CONTROL_FILE_NAME } from '../safekeeper/control-file/control-file-codec.ts';
import { readSafekeeperId } from '../transfer/timelines/safekeeper-identity.ts';
import { TimelineMap } from '../transfer/timelines/timeline-map.ts';
import { listTimelineIds } from './contents.ts';
import { checkDisk, type Faults } from './disk-check.ts';
import { isComplete, type RestoreSummary } from './outcome.ts';
import { servePeers } from './peer-server.ts';
import { readQuarantinedTerms, settleReplacements } from './quarantine.ts';
import type { PeerPositions } from './replica-check.ts';
import type { RestoreOptions } from './restore-options.ts';
import { Run } from './run.ts';
import { awaitStartOrder } from './start-rule.ts';

/** All other timelines of the disk lack a replica during a repair, and a peer may be waiting for them. */
const WITNESS_TIMEOUT_MS = 15_000;
const ATTEMPTS_MAX = 3;
/** A safekeeper panics at its start on a control file that is shorter than its checksum. */
const CONTROL_FILE_BYTES_MIN = 4;

/** The bad replicas on the disk, and those whose repair was requested. */
export async function findFaults(
  options: RestoreOptions,
  peers: ReadonlyMap<string, PeerPositions>,
  signal: AbortSignal,
): Promise<Faults> {
  const faults = await checkDisk(options, await listTimelineIds(options.files, options.dataDirectory), peers, signal);
  for (const id of options.repair ?? []) {
    faults.set(formatTenantTimelineId(id), { id, reason: 'ReplicaDamaged', problem: 'its repair was requested' });
  }
  return faults;
}

/**
 * Replaces the bad replicas of a disk that needs no restore. The safekeeper starts whatever comes of it, so a repair
 * that cannot even begin is only logged. Throws when a replica could not be put back in its place.
 */
export async function repair(
  options: RestoreOptions,
  faults: Faults,
  signal: AbortSignal,
): Promise<RestoreSummary | undefined> {
  const summary = await replace(options, faults, signal).catch((error: unknown) => {
    signal.throwIfAborted();
    options.log.error({ problem: describeError(error) }, 'bad replicas cannot be repaired');
    return undefined;
  });
  await prepareStart(options, faults);
  return summary === undefined || isComplete(summary) || signal.aborted
    ? summary
    : { ...summary, starts: 'Unrepaired' };
}

async function replace(options: RestoreOptions, faults: Faults, signal: AbortSignal): Promise<RestoreSummary> {
  const { files, dataDirectory, ownAddress: address, clock, log } = options;
  const safekeeperId = await readSafekeeperId(files, dataDirectory, options.safekeeperId);
  const map = await TimelineMap.open({ ...options, safekeeperId }, signal);
  await using _answers = address === undefined ? undefined : await servePeers({ address, map: () => map, log });
  await using order = awaitStartOrder(options, signal);
  return await new Run({
    ...options,
    map,
    faults,
    list: [...faults.values()].map(({ id }) => id),
    replaceHollow: true,
    unknownTimeoutMs: Math.min(options.unknownTimeoutMs, WITNESS_TIMEOUT_MS),
    attemptsMax: Math.min(options.attemptsMax, ATTEMPTS_MAX),
    quarantinedTerms: await readQuarantinedTerms(files, dataDirectory),
    isNewId: false,
    sinceMs: clock.monotonicMs(),
    fences: new Map(),
  }).run(order.signal);
}

/**
 * Lets the safekeeper start beside replicas that were not repaired. Their directories stay: a compute would create a
 * missing timeline again, and the empty replica would vote.
 */
export async function prepareStart({ files, dataDirectory }: RestoreOptions, faults: Faults): Promise<void> {
  await settleReplacements(files, dataDirectory);
  for (const { id } of faults.values()) {
    const path = join(dataDirectory, id.tenantId, id.timelineId, CONTROL_FILE_NAME);
    const status = await files.status(path);
    if (status?.kind === 'File' && status.sizeBytes < CONTROL_FILE_BYTES_MIN)
      await files.rename(path, `${path}.corrupt`);
  }
}
