import { whyOutdated } from '../domain/start/outdated.ts';
import type { Faults } from './disk-check.ts';
import type { RestoreOptions } from './restore-options.ts';
import type { StoppedSafekeeper } from './stopped-safekeeper.ts';

type Options = Pick<RestoreOptions, 'readTold' | 'safekeeperId' | 'log'> & { readonly own: StoppedSafekeeper };

/** Adds the replicas on the disk that the roster proves to be outdated. */
export async function addOutdated(options: Options, faults: Faults, signal: AbortSignal): Promise<void> {
  const { own, readTold, log } = options;
  const told = [...((await readTold?.())?.timelines ?? [])];
  const ownId = told.length === 0 ? undefined : await own.readId(options.safekeeperId).catch(() => undefined);
  if (ownId === undefined) return;
  for (const [key, { id, positions }] of told) {
    const { baseline } = positions;
    if (baseline === undefined || (faults.get(key)?.state ?? 'Doubted') !== 'Doubted') continue;
    const status = await own.statusOf(id, baseline.endLsn, signal);
    const problem = status === undefined ? undefined : whyOutdated(status, ownId, positions);
    if (problem === undefined) continue;
    faults.set(key, { id, reason: faults.get(key)?.reason ?? 'ReplicaHollow', state: 'Unfit', problem });
    log.warn({ tenant: id.tenantId, timeline: id.timelineId, reason: 'ReplicaHollow', problem }, 'bad replica found');
  }
}
