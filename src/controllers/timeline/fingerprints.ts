import { describeError, Failure } from '../../base/failure.ts';
import { limits } from '../../base/limits.ts';
import { hashOf } from '../../safekeeper/http-api/wal-digest.ts';
import { type Fingerprint, fingerprintOf, type WalWindow } from '../../domain/fingerprint.ts';
import { hasWindow, type Holder, type Remembered, windowsToRead } from '../../domain/history/windows.ts';
import { type Answer, answersOf, type Observation } from '../../domain/observation.ts';
import { recall } from '../../domain/replicas/timeline-facts.ts';
import { awaitedCommits, isUnderWay } from '../../domain/rescue/rescue.ts';
import { keeps } from '../../recovery/compare-wal.ts';
import { findDamaged } from './fingerprint-damage.ts';
import type { ReconcileContext } from './steps.ts';

// Asks the safekeepers for digests of parts of their WAL, to tell histories apart ("The fingerprint" in docs/internals/histories.md).

/**
 * Adds fingerprints (digests of the last committed WAL) to the replicas' statuses. If a safekeeper cannot compute a digest of WAL that is
 * on its disk, the safekeeper is treated as if it had not responded at all.
 */
export async function withFingerprints(
  context: ReconcileContext,
  observation: Observation,
  signal: AbortSignal,
): Promise<Observation> {
  const { record, rescue } = context;
  const holders = answersOf(observation);
  const known = {
    ...recall(record.memberFacts, record.positions),
    isRescued: hasOpenRescue(context),
    awaited: awaitedCommits(rescue),
    mayHaveOtherDisk: mayHaveOtherDisk(context, holders),
  };
  const windows = windowsToRead(known, holders);
  if (windows.length === 0) return observation;

  const answers = new Map<Holder['id'], Answer>();
  const markSilent = ({ id }: Holder, error: unknown): undefined => {
    signal.throwIfAborted();
    if (!(error instanceof Failure)) throw error;
    answers.set(id, {
      kind: 'Unknown',
      problem: `the request for a digest of its WAL failed: ${describeError(error)}`,
    });
  };
  const read = async (holder: Holder): Promise<Holder[]> => {
    const fingerprints = await readFingerprints(context, known, holder, windows, signal).catch((error: unknown) =>
      markSilent(holder, error),
    );
    return fingerprints === undefined ? [] : [{ ...holder, status: { ...holder.status, fingerprints } }];
  };
  const all = (await Promise.all(holders.map(read))).flat();
  for (const holder of all) {
    const damaged = await findDamaged(context, known, holder, all, signal).catch((error: unknown) =>
      markSilent(holder, error),
    );
    if (damaged === undefined) continue;
    const fingerprints = (holder.status.fingerprints ?? []).filter((each) => !damaged.includes(each));
    answers.set(holder.id, { kind: 'Status', status: { ...holder.status, fingerprints } });
  }
  return new Map([...observation].map(([id, each]) => [id, { ...each, answer: answers.get(id) ?? each.answer }]));
}

/** Whether a rescue is planned or under way. */
export function hasOpenRescue({ status, rescue }: ReconcileContext): boolean {
  return status.rescue?.phase === 'Planned' || isUnderWay(rescue);
}

/**
 * Whether a safekeeper has restarted since the timeline's stored fingerprint was taken. It may then have come back with another disk, such
 * as an old snapshot, so the fingerprint has to be checked.
 *
 * To avoid a check at every read, the result is true only while the timeline is marked as out of date (`record.isStale`). A restart of a
 * safekeeper or of the operator sets that mark.
 */
function mayHaveOtherDisk({ cluster, record }: ReconcileContext, holders: readonly Holder[]): boolean {
  const takenAtMs = record.positions.baseline?.fingerprint?.readAtMs ?? Number.POSITIVE_INFINITY;
  return record.isStale && holders.some(({ id }) => (cluster.inventory.views.get(id)?.process ?? 0) > takenAtMs);
}

async function readFingerprints(
  { cluster, timeline, clock }: ReconcileContext,
  { baseline }: Remembered,
  { id, status }: Holder,
  windows: readonly WalWindow[],
  signal: AbortSignal,
): Promise<Fingerprint[]> {
  const client = cluster.safekeepers.get(id)?.client;
  // After a timeline has given up WAL and written new WAL at the same LSNs (`replacedEndLsn` is set), remote storage may still have the old
  // segments. A digest of those would be misleading. So for such a timeline, ask only about WAL that is on the safekeeper's own disk.
  const readable = windows.filter(
    (each) => hasWindow(status, each) && (keeps(status, each.fromLsn) || baseline?.replacedEndLsn === undefined),
  );
  if (client === undefined || readable.length === 0) return [];
  const timeoutMs = limits.fingerprintTimeoutMs;
  // Skip an offloaded replica, because the safekeeper would have to download the WAL to compute a digest. A replica with a connected
  // compute is never offloaded.
  if (status.computes === 0 && (await client.walPlacement(timeline, signal, timeoutMs))?.isOffloaded !== false)
    return [];
  const read = async ({ fromLsn, lsn }: WalWindow): Promise<Fingerprint[]> => {
    const range = { from: fromLsn, until: lsn };
    const answer = await client.walDigest(timeline, range, timeoutMs, signal).catch((error: unknown) => {
      // Ignore the error if the WAL had to be read from remote storage. Slow storage must not make a healthy replica
      // count as unreachable.
      if (signal.aborted || keeps(status, fromLsn)) throw error;
    });
    if (answer?.kind !== 'Read') return [];
    return [fingerprintOf({ fromLsn, lsn }, hashOf(answer), clock.wallTimeMs())];
  };
  return (await Promise.all(readable.map(read))).flat();
}
