import { mapBounded } from '../base/concurrency.ts';
import { formatTenantTimelineId } from '../domain/ids.ts';
import { whyOutdated } from '../domain/start/outdated.ts';
import type { Faults } from './disk-check.ts';
import { NOTHING_TOLD, type RestoreOptions } from './restore-options.ts';
import type { StoppedSafekeeper } from './stopped-safekeeper.ts';

type Options = Pick<RestoreOptions, 'readTold' | 'safekeeperId' | 'log'> & { readonly own: StoppedSafekeeper };

const READ_CONCURRENCY = 8;

/** Adds to `faults` the replicas on the disk that the operator's baseline proves to be outdated. */
export async function addOutdated(options: Options, faults: Faults, signal: AbortSignal): Promise<void> {
  const { own, readTold, log } = options;
  const told = ((await readTold?.()) ?? NOTHING_TOLD).timelines;
  const ownId = told.size === 0 ? undefined : await own.readId(options.safekeeperId).catch(() => undefined);
  if (ownId === undefined) return;
  await mapBounded(await own.timelineIds(), READ_CONCURRENCY, async (id) => {
    const key = formatTenantTimelineId(id);
    const positions = told.get(key)?.positions();
    if (positions?.baseline === undefined || (faults.get(key)?.state ?? 'Doubted') !== 'Doubted') return;
    const status = await own.statusOf(id, positions.baseline.endLsn, signal);
    const { members, needsSeeds } = told.get(key) ?? {};
    const problem = status === undefined ? undefined : whyOutdated(status, ownId, positions, members, needsSeeds);
    if (problem === undefined) return;
    faults.set(key, { id, reason: faults.get(key)?.reason ?? 'ReplicaHollow', state: 'Unfit', problem });
    log.warn({ tenant: id.tenantId, timeline: id.timelineId, reason: 'ReplicaHollow', problem }, 'bad replica found');
  });
}
