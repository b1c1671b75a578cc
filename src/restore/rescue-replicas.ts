import { describeError } from '../base/failure.ts';
import { type Baseline, knowsWal } from '../domain/history/baseline.ts';
import { formatTenantTimelineId, type TenantTimelineId } from '../domain/ids.ts';
import { minLsn } from '../domain/lsn.ts';
import { isRelayFrom, isSeed, objectionToSeed, type Seed } from '../domain/rescue/seed.ts';
import { hasMoreThanIsLeft } from '../domain/start/outdated.ts';
import { REMOTE_WAL_UNREADABLE } from '../domain/start/restore-failure.ts';
import type { OwnRecovery } from '../recovery/own-recovery.ts';
import type { TimelineOutcome } from './outcome.ts';
import { ownStatus } from './own-replica.ts';
import type { RemoteTail } from './remote-tail.ts';
import type { RestoreContext } from './restore-context.ts';

// The replicas that `restore` provides without copying from a peer, after a person has accepted a loss.

/** The seed cannot be created yet, because a peer that may have later WAL has not responded. */
interface Unanswered {
  readonly kind: 'Unanswered';
  readonly message: string;
}

type Members = Pick<OwnRecovery, 'read'>;

const WITHOUT_DONOR = { kind: 'Restored', donor: undefined, setAside: undefined } as const;

/**
 * Puts the old replica back from quarantine, if a person has accepted a loss and that replica makes the loss smaller. Otherwise returns
 * undefined.
 */
export async function putBack(
  context: RestoreContext,
  id: TenantTimelineId,
  members: Members,
  signal: AbortSignal,
): Promise<TimelineOutcome | undefined> {
  const { map, own, log } = context;
  const told = context.told.timelines.get(formatTenantTimelineId(id));
  const baseline = told?.positions().baseline;
  if (told?.acceptedLoss === undefined || !knowsWal(baseline)) return undefined;
  const setAside = await own.findSetAside(id, signal);
  if (setAside === undefined) return undefined;
  if (!hasMoreThanIsLeft(setAside.status, baseline, told.seed, await members.read(signal))) return undefined;
  if (!(await setAside.putBack(map, minLsn(setAside.status.flushLsn, baseline.endLsn)))) return undefined;
  log.warn(
    { tenant: id.tenantId, timeline: id.timelineId },
    'an outdated replica is put back from quarantine, because no other replica has more WAL',
  );
  return { ...WITHOUT_DONOR, flushLsn: setAside.status.flushLsn };
}

/** Creates the seed that a rescue asks for. Undefined if no seed is wanted here, or if the timeline has meanwhile gone on without it. */
export async function plantSeed(
  context: RestoreContext,
  id: TenantTimelineId,
  members: Members,
  signal: AbortSignal,
): Promise<TimelineOutcome | Unanswered | undefined> {
  const { map, log } = context;
  const told = context.told.timelines.get(formatTenantTimelineId(id));
  if (told?.seed === undefined || told.isDeleted) return undefined;
  const { seed } = told;
  const lookup = map.find(id);
  const status = lookup.kind === 'Present' ? ownStatus(lookup.timeline) : undefined;
  if (status !== undefined && (isSeed(status, seed) || (seed.isProbe === true && isRelayFrom(status, seed))))
    return { ...WITHOUT_DONOR, flushLsn: status.flushLsn };
  const objection = objectionToSeed(
    seed,
    { id: map.safekeeperId, status },
    await members.read(signal),
    told.positions().baseline,
  );
  if (objection?.isFinal === false) return { kind: 'Unanswered', message: `The rescue waits: ${objection.message}.` };
  if (objection !== undefined) {
    log.info(
      { tenant: id.tenantId, timeline: id.timelineId, problem: objection.message },
      "the rescue's new, empty replica is not created",
    );
    return undefined;
  }
  return await probeAndPlant(context, id, seed, told.positions().baseline, signal);
}

/**
 * Creates the seed. With `seed.isProbe`, it first searches remote storage for WAL after the seed's position, and
 * creates a relay instead if it finds any. If that search fails, nothing is created, because remote storage may have
 * such WAL.
 */
async function probeAndPlant(
  { map, own, claimDirectory, findRemoteTail, probes }: RestoreContext,
  id: TenantTimelineId,
  seed: Seed,
  baseline: Baseline | undefined,
  signal: AbortSignal,
): Promise<TimelineOutcome> {
  if (seed.isProbe === true && findRemoteTail === undefined) {
    const message = 'The restore container has no access to remote storage.';
    return { kind: 'Failed', reason: REMOTE_WAL_UNREADABLE, message };
  }
  using _permit = seed.isProbe === true ? await probes.acquire(signal) : undefined;
  let tail: RemoteTail | undefined;
  try {
    if (seed.isProbe === true) tail = await findRemoteTail?.(id, seed, baseline, signal);
  } catch (error) {
    signal.throwIfAborted();
    return { kind: 'Failed', reason: REMOTE_WAL_UNREADABLE, message: `${describeError(error)}.` };
  }
  await claimDirectory();
  const relayUntilLsn = tail?.endLsn ?? seed.relayUntilLsn;
  const setAside = await own.plant(map, id, { ...seed, relayUntilLsn }, tail?.lastSegment);
  return { ...WITHOUT_DONOR, flushLsn: relayUntilLsn ?? seed.lsn, setAside };
}
