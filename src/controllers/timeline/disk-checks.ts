import { isConnected } from '../../domain/recovery/fence.ts';
import type { SafekeeperId } from '../../domain/ids.ts';
import { answersOf, type Observation, type Reading } from '../../domain/observation.ts';
import { DISK_RECHECK_MS } from '../../recovery/known-disks.ts';
import { isReconcileRequested } from './decisions.ts';
import { recheckDamage, scrub } from './scrub.ts';
import type { ReconcileContext } from './steps.ts';

// Periodic checks of WAL files. Without these checks, a replica whose WAL files are gone would count as intact, and nobody would notice
// until a recovery needs that replica.

/**
 * How often offloaded WAL is checked. The interval is long, because each check makes the safekeepers download a segment, and keep the
 * segment on disk for a while.
 */
export const OFFLOADED_INTERVAL_MS = 7 * 24 * 60 * 60_000;

/**
 * Checks some of the replicas' WAL files if a periodic check is due (`fileRound` is set). From time to time, it also checks whether
 * replicas that are marked as damaged are still damaged.
 */
export async function checkDisks(
  context: ReconcileContext,
  observation: Observation,
  fileRound: number | undefined,
  signal: AbortSignal,
): Promise<void> {
  const {
    cluster,
    timeline,
    tracking: { disks },
  } = context;
  let respondedCount = 0;
  const check = async ({ id, answer }: Reading) => {
    const disk = cluster.safekeepers.get(id)?.disk;
    // If the replica is gone, forget that it was damaged. Any replica that appears there later is a new copy.
    if (answer.kind === 'NotFound' || answer.kind === 'Deleted') disks.forget(id);
    if (answer.kind !== 'Status' || disk === undefined) return;
    if (fileRound !== undefined && !disks.valid().has(id)) {
      const sampled = await disk.askForSome(timeline, fileRound, signal);
      if (sampled !== undefined) respondedCount++;
      if (sampled?.kind === 'Missing') disks.suspect(id, sampled);
    }
    const damage = disks.valid().get(id);
    if (damage?.kind !== 'Missing' || !disks.isDue(id)) return;
    const files = await disk.ask(timeline, signal, true);
    const isFinal = files === undefined || files.kind === 'Missing';
    disks.note(id, observation, isFinal ? files : await recheckDamage(context, observation, id, damage, signal));
  };
  await Promise.all([...observation.values()].map(check));
  // Compare the members' WAL only if every safekeeper has answered the check of its files. A safekeeper that has not answered may have a
  // hanging disk, and each further request would block one more of that safekeeper's threads.
  const haveAllResponded = respondedCount === answersOf(observation).length;
  if (fileRound !== undefined && haveAllResponded) await scrub(context, observation, fileRound, signal);
  clearDamageMarks(context, observation);
  if (isOffloadedTurn(context)) await readOffloaded(context, observation, signal);
}

/**
 * A replica whose WAL has wrong bytes is marked as damaged. This function removes the mark in two cases:
 * - Another replica is lost or lacks WAL, and needs a recovery. The mark could leave too few intact replicas for that recovery to start.
 *   The wrong bytes do not spread, because a recovery compares the replicas' WAL before it copies.
 * - The damaged segment is already in remote storage, and a person has asked for a new check with the annotation `reconcile-at`.
 */
function clearDamageMarks(context: ReconcileContext, observation: Observation): void {
  const { disks } = context.tracking;
  const damages = [...disks.valid()].flatMap(([id, disk]) => (disk.kind === 'Missing' ? [{ id, ...disk }] : []));
  if (damages.length === 0) return;
  const { members, hollow } = context.record.memberFacts;
  const isGone = (id: SafekeeperId) => ['NotFound', 'NotLoaded'].includes(observation.get(id)?.answer.kind ?? '');
  const isNeeded = members.some(isGone) || hollow.length > 0 || damages.some(({ differs }) => !differs);
  for (const { id, differs, isUploaded = false } of damages) {
    if (differs && (isNeeded || (isUploaded && isReconcileRequested(context)))) disks.forget(id);
  }
}

/**
 * Whether the timeline's offloaded WAL is due for a check. Each timeline has a fixed time within the interval, derived
 * from its id, so that restarts of the operator do not move the check.
 */
function isOffloadedTurn({ record, timeline, tracking, clock }: ReconcileContext): boolean {
  if (tracking.rereadsOffloadedAtMs !== undefined) return clock.monotonicMs() >= tracking.rereadsOffloadedAtMs;
  const share = Number.parseInt(timeline.timelineId.slice(-8), 16) / 2 ** 32;
  const turnAt = (wallTimeMs: number) => Math.floor(wallTimeMs / OFFLOADED_INTERVAL_MS - share);
  const nowMs = clock.wallTimeMs();
  return record.verdict !== undefined && turnAt(nowMs) > turnAt(nowMs - (clock.monotonicMs() - record.readAtMs));
}

/**
 * Makes the members of an idle timeline read the end of its WAL from remote storage, if they have offloaded that WAL. Only such a read
 * shows that remote storage still has the WAL. If a read fails, the check is repeated later. A member counts as damaged only if its read
 * fails in that second check. So a short outage of remote storage raises no alarm.
 */
async function readOffloaded(
  { cluster, timeline, tracking, clock }: ReconcileContext,
  observation: Observation,
  signal: AbortSignal,
): Promise<void> {
  const present = answersOf(observation);
  const idle = present.some(isConnected) ? [] : present;
  const read = async ({ id }: { readonly id: SafekeeperId }) => ({
    id,
    evidence: await cluster.safekeepers.get(id)?.disk.ask(timeline, signal, true),
  });
  const failed = (await Promise.all(idle.map(read))).filter(({ evidence }) => evidence?.kind === 'Missing');
  const isSecond = tracking.rereadsOffloadedAtMs !== undefined;
  tracking.rereadOffloaded(failed.length > 0 && !isSecond ? clock.monotonicMs() + DISK_RECHECK_MS : undefined);
  if (isSecond) for (const { id, evidence } of failed) tracking.disks.note(id, observation, evidence);
}
