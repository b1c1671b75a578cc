import { isConnected } from '../../domain/recovery/fence.ts';
import type { SafekeeperId } from '../../domain/ids.ts';
import { answersOf, type Observation, type Reading } from '../../domain/observation.ts';
import { DISK_RECHECK_MS } from '../../recovery/known-disks.ts';
import { isReconcileRequested } from './decisions.ts';
import { recheckDamage, scrub } from './scrub.ts';
import type { ReconcileContext } from './steps.ts';

// Replicas whose WAL is gone although their safekeepers respond would count as redundancy until a recovery needs them.

/** Each check has the safekeepers download a segment, and keep it for a while. */
export const OFFLOADED_INTERVAL_MS = 7 * 24 * 60 * 60_000;

/** Reads a little WAL if it is the timeline's `fileRound`, and checks known damage again from time to time. */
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
    // Damage ends when the replica is gone, because a later one is new.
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
  // Each further request would block a thread of a safekeeper whose disk hangs.
  const haveAllResponded = respondedCount === answersOf(observation).length;
  if (fileRound !== undefined && haveAllResponded) await scrub(context, observation, fileRound, signal);
  clearDamageMarks(context, observation);
  if (isOffloadedTurn(context)) await readOffloaded(context, observation, signal);
}

/**
 * A member with wrong bytes counts as a witness while another one is worse off: the copy compares them anyway. And a
 * person can end the doubt about an uploaded segment.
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

/** Every timeline has its own time in each interval, which restarts of the operator do not move. */
function isOffloadedTurn({ record, timeline, tracking, clock }: ReconcileContext): boolean {
  if (tracking.rereadsOffloadedAtMs !== undefined) return clock.monotonicMs() >= tracking.rereadsOffloadedAtMs;
  const share = Number.parseInt(timeline.timelineId.slice(-8), 16) / 2 ** 32;
  const turnAt = (wallTimeMs: number) => Math.floor(wallTimeMs / OFFLOADED_INTERVAL_MS - share);
  const nowMs = clock.wallTimeMs();
  return record.verdict !== undefined && turnAt(nowMs) > turnAt(nowMs - (clock.monotonicMs() - record.readAtMs));
}

/**
 * Has the members of an idle timeline read the end of its WAL, if they have offloaded it: nothing else shows that remote
 * storage still has it. A member counts as damaged when it fails twice, so that a short outage raises no alarm.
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
