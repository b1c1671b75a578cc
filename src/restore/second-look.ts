import { startDeadline } from '../base/deadline.ts';
import { detached } from '../base/text.ts';
import { formatTenantTimelineId, type TenantTimelineId } from '../domain/ids.ts';
import { INVALID_LSN, type Lsn, maxLsn } from '../domain/lsn.ts';
import type { Faults } from './disk-check.ts';
import type { FirstLook } from './first-look.ts';
import { RestoringPeerClient } from './peer-server.ts';
import { hollowAt } from './replica-check.ts';
import type { RestoreOptions } from './restore-options.ts';
import type { StoppedSafekeeper } from './stopped-safekeeper.ts';

type Options = Pick<RestoreOptions, 'peerUrls' | 'http'> & { readonly own: StoppedSafekeeper };

/**
 * The timeout for the peers' responses. It is short, because `takeFirstLook` has already waited for unreachable peers.
 */
const TIMEOUT_MS = 500;

/**
 * Finds the replicas among `ids` that look hollow now, but did not at the first look. While `restore` works on other timelines, a peer may
 * start, or learn a higher `peer_horizon_lsn`. Throws only the signal's reason.
 */
export async function takeSecondLook(
  options: Options,
  first: FirstLook,
  ids: readonly TenantTimelineId[],
  signal: AbortSignal,
): Promise<Faults> {
  const faults: Faults = new Map();
  if (ids.length === 0) return faults;
  const horizons = await readHorizons(options, signal);
  for (const id of ids) {
    const key = formatTenantTimelineId(id);
    const horizonLsn = horizons.get(key) ?? INVALID_LSN;
    if (horizonLsn <= (first.positions.get(key)?.peerHorizonLsn ?? INVALID_LSN)) continue;
    const status = await options.own.statusOf(id, horizonLsn, signal);
    if (status !== undefined && status.flushLsn < horizonLsn) faults.set(key, { ...hollowAt(status.flushLsn), id });
  }
  return faults;
}

/** The highest `peer_horizon_lsn` of each timeline, by `tenant/timeline`. Each peer is asked once. */
async function readHorizons({ peerUrls, http }: Options, signal: AbortSignal): Promise<ReadonlyMap<string, Lsn>> {
  const horizons = new Map<string, Lsn>();
  using timeout = startDeadline(TIMEOUT_MS, 'the response of a peer', signal);
  const ask = async (url: string) => {
    for await (const batch of new RestoringPeerClient({ http, url }).listActivity(timeout.signal)) {
      timeout.extend();
      for (const timeline of batch) {
        const key = detached(formatTenantTimelineId(timeline));
        horizons.set(key, maxLsn(timeline.peerHorizonLsn, horizons.get(key) ?? INVALID_LSN));
      }
    }
  };
  await Promise.allSettled(peerUrls.map(ask));
  signal.throwIfAborted();
  return horizons;
}
