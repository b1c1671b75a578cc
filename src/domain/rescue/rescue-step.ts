import type { SafekeeperId } from '../ids.ts';
import { INVALID_LSN, maxLsn } from '../lsn.ts';
import { answersOf, type ReplicaStatus } from '../observation.ts';
import { hasWitnessBound, witnessesOf } from '../recovery/recovery-intent.ts';
import { unmovedForMs } from '../recovery/recovery-memory.ts';
import { isWitness } from '../replicas/replica-state.ts';
import { INITIAL_TERM } from '../term.ts';
import { hasFed, type PageserverPosition } from './pageserver.ts';
import { REFILL_STALL_MS, refusalOfPosition, type RescueInput } from './rescue-plan.ts';
import {
  awaitsCompute,
  hasWaited,
  KNOCK_MS,
  noteOf,
  type Present,
  presentOf,
  type Rescue,
  type RescuePhase,
  type RescueStep,
} from './rescue.ts';
import { hasWal } from '../replicas/history.ts';
import { hasGoneOn, isBeyond, isRelay, isSeed, type Seed, SEGMENT_BYTES } from './seed.ts';
import { findCompute, learnWriter, name, resume } from './take-over.ts';

// The next step of a rescue that was decided ("A rescue" in docs/internals/safety.md). Each follows from what is observed now
// and from what the status has stored, so another operator goes on where one has crashed.

const REPLAY_STALL_MS = 10_000;
/** The last record in remote storage is cut off. A pageserver that stops further from the end may only be slow. */
const LONG_RECORD_BYTES = 128n * 1024n;
const REPLAY_UNMOVED_MS = 60_000;

/** A pure function. Undefined when the rescue has ended, and nothing is left to do. */
export function nextRescueStep(input: RescueInput, rescue: Rescue): RescueStep | undefined {
  const step = stepOf(input, rescue);
  // An operator that has just started waits once more for the end of a replay, before it goes on with the upload.
  const isUploading = step?.kind === 'Hurry' || (step?.kind === 'Wait' && ['Pageserver', 'Replay'].includes(step.on));
  if (rescue.checkpointTimeout !== undefined && !isUploading && step?.kind !== 'GiveBack') return { kind: 'PutBack' };
  if (step?.kind !== 'Note' || step.rescue.phase !== 'Abandoned' || input.pageserver.kind === 'NoTimeline') return step;
  // Without this rescue its tombstones would pass for the timeline's deletion.
  const excluded = presentOf(input, rescue).find(({ isExcluded }) => isExcluded);
  return excluded === undefined ? step : { kind: 'Reopen', id: excluded.id };
}

function stepOf(input: RescueInput, rescue: Rescue): RescueStep | undefined {
  const enter = (phase: RescuePhase, more: Partial<Rescue> = {}) => noteOf(input, rescue, phase, more);
  const borrowed = answersOf(input.observation).find(({ status }) => status.hasBorrowedGeneration === true);
  if (borrowed !== undefined) {
    const writer = isRelay(borrowed.status) ? INITIAL_TERM : rescue.term;
    return { kind: 'GiveBack', id: borrowed.id, lsn: borrowed.status.timelineStartLsn, writer, vote: writer };
  }
  if (rescue.phase === 'Abandoned') return undefined;
  // A compute may reach the safekeepers long after the others, if it caches their addresses.
  if (rescue.phase === 'Done')
    return awaitsCompute(rescue) && findCompute(input, rescue) !== undefined
      ? enter('Resuming', { startedMs: input.wallTimeMs })
      : undefined;
  if (input.pageserver.kind === 'NoTimeline') return enter('Abandoned');
  if (rescue.survivor !== undefined) return copySurvivor(input, rescue, rescue.survivor);
  const news = learnWriter(input, rescue);
  if (news !== undefined) return { kind: 'Note', rescue: { ...rescue, ...news } };
  if (rescue.phase === 'Resuming') return resume(input, rescue);
  if (input.pageserver.kind !== 'Position') return { kind: 'Wait', on: 'Pageserver' };
  if (input.membership === undefined) return { kind: 'Refuse', refusal: 'ConfigurationUnknown' };
  return beginAgain(input, rescue, input.pageserver);
}

function copySurvivor(input: RescueInput, rescue: Rescue, survivorId: SafekeeperId): RescueStep {
  const { replicas, members, pageserver, managed, memory, nowMs } = input;
  const survivor = replicas.find(({ id }) => id === survivorId);
  const present = replicas.filter(({ id }) => !rescue.absent.includes(id));
  const hasQuorum = hasWitnessBound(members, witnessesOf(replicas));
  if (rescue.phase === 'Copying' && present.every(isWitness)) return noteOf(input, rescue, 'Done');
  if (rescue.phase === 'Copying' && hasQuorum) return { kind: 'Copy' };
  if (survivor?.state === 'Unreachable' || survivor?.state === 'Unknown')
    return { kind: 'Wait', on: 'Member', id: survivorId };
  if (survivor?.status === undefined || (rescue.phase === 'Copying' && !isWitness(survivor)))
    return noteOf(input, rescue, 'Abandoned');
  if (rescue.phase === 'Uploading') {
    if (pageserver.kind === 'Unknown') return { kind: 'Wait', on: 'Pageserver' };
    // A compute has created the timeline again, where the pageserver would not find it after a crash.
    const isExposed =
      pageserver.kind === 'Position' &&
      !pageserver.isUploaded &&
      pageserver.uploadedLsn < survivor.status.timelineStartLsn;
    return isExposed ? { kind: 'Hurry' } : noteOf(input, rescue, 'Copying', { lsn: survivor.status.flushLsn });
  }
  const silent = present.find(({ state }) => state === 'Unreachable' || state === 'Unknown');
  if (silent !== undefined) return { kind: 'Wait', on: 'Member', id: silent.id };
  const [bad] = present.filter((replica) => !isWitness(replica));
  if (bad === undefined || present.some(({ state }) => state === 'Lost')) return { kind: 'Copy' };
  if (unmovedForMs(memory, bad.id, nowMs) < REFILL_STALL_MS && bad.status !== undefined)
    return { kind: 'Wait', on: 'Refill', id: bad.id };
  return managed.includes(bad.id) ? { kind: 'Restart', id: bad.id, seed: undefined } : { kind: 'MoveAway', id: bad.id };
}

/** Goes on at the pageserver's position: upload, replay remote WAL, upload again, plant the seeds. */
function beginAgain(input: RescueInput, rescue: Rescue, position: PageserverPosition): RescueStep {
  const { remoteLsn, baseline, memory, nowMs } = input;
  const enter = (phase: RescuePhase, more: Partial<Rescue> = {}) => noteOf(input, rescue, phase, more);
  const present = presentOf(input, rescue);
  const silent = present.find(({ answer }) => answer?.kind !== 'Status' && answer?.kind !== 'NotFound');
  if (silent !== undefined) return { kind: 'Wait', on: 'Member', id: silent.id };
  const statuses = present.flatMap(({ id, status }) => (status === undefined ? [] : [{ id, status }]));
  const hasSeeds = rescue.phase !== 'Uploading';
  if (hasSeeds && statuses.some(({ status }) => hasGoneOn(status, rescue))) {
    // Only we can undo our exclusions.
    const excluded = present.find(({ isExcluded }) => isExcluded);
    return plant(input, rescue, excluded, seedOf(input, rescue, position)) ?? enter('Resuming');
  }
  const end = maxLsn(position.highestLsn, rescue.isReplayed ? INVALID_LSN : (rescue.remoteLsn ?? INVALID_LSN));
  // A disk has come back, or a compute has refilled a replica: there is a better plan.
  if (statuses.some(({ status }) => isBeyond(status, { ...rescue, lsn: end }, baseline))) return enter('Abandoned');
  const isSource = ({ status }: (typeof statuses)[number]) =>
    status.lastLogTerm === rescue.foreignTerm && hasFed(status, input.ingested);
  if (statuses.some(isSource)) return enter('Abandoned');
  const growing = statuses.find(
    ({ id, status }) =>
      hasWal(status) && status.lastLogTerm !== rescue.foreignTerm && unmovedForMs(memory, id, nowMs) < REFILL_STALL_MS,
  );
  const seed = seedOf(input, rescue, position);
  if (rescue.phase === 'Uploading' && !position.isUploaded) {
    // A relay would send the dropped records again.
    const relay = present.find(({ status }) => status !== undefined && isRelay(status));
    return plant(input, rescue, rescue.isReplayed ? relay : undefined, seed) ?? { kind: 'Hurry' };
  }
  if (growing !== undefined && growing.status.compute !== 'None') return { kind: 'Wait', on: 'Refill', id: growing.id };
  if (rescue.phase === 'Uploading') {
    const hasRemoteWal = (rescue.remoteLsn ?? INVALID_LSN) > position.lowestLsn;
    return enter(rescue.isReplayed ? 'Seeding' : hasRemoteWal ? 'Replaying' : 'Probing', { lsn: position.lowestLsn });
  }
  if (rescue.phase !== 'Replaying' && (position.lowestLsn !== rescue.lsn || !position.isUploaded))
    return enter('Uploading');

  // Outdated replicas that stay in a majority could elect a compute.
  const outdated = statuses.find(
    ({ id, status }) => !input.managed.includes(id) && !isSeed(status, seed) && !isBeyond(status, seed, baseline),
  );
  if (outdated !== undefined) return remove(rescue, outdated);
  // A compute must find no place for an empty replica: it could be elected beside the relay, or when a borrowed generation has
  // restarted its walproposer.
  const mustClose =
    seed.membership.generation === 0 && (rescue.phase === 'Replaying' || present.some(({ isExcluded }) => isExcluded));
  const open = present.find(({ answer }) => answer?.kind === 'NotFound' && !answer.isExcluded && !answer.seal);
  if (mustClose && open !== undefined)
    return { kind: 'Exclude', id: open.id, seed: { ...seed, relayUntilLsn: undefined } };
  // One replica is no majority, so that no compute starts before the position is final.
  const candidates = present.filter(({ status }) => status === undefined || !isBeyond(status, seed, baseline));
  const first = candidates.find(({ status }) => status?.timelineStartLsn === seed.lsn) ?? candidates[0];
  if (first === undefined) return enter('Abandoned');
  if (rescue.phase === 'Replaying') return plant(input, rescue, first, seed) ?? replay(input, rescue, position, first);
  const planting = plant(input, rescue, first, seed);
  if (rescue.phase === 'Probing') {
    if (planting !== undefined) return planting;
    if (remoteLsn === undefined) return { kind: 'Wait', on: 'Probe', id: first.id };
    return remoteLsn > seed.lsn ? enter('Replaying', { remoteLsn }) : enter('Seeding', { remoteLsn, isReplayed: true });
  }
  const refusal = refusalOfPosition({ ...position, kind: 'Position' }, rescue.compute === 'Found');
  if (refusal !== undefined)
    return (
      planting ?? (hasWaited(input, first.id, KNOCK_MS) ? { kind: 'Refuse', refusal } : { kind: 'Wait', on: 'Compute' })
    );
  for (const member of [first, ...present]) {
    const step = plant(input, rescue, member, seed);
    if (step !== undefined) return step;
  }
  return enter('Resuming');
}

/** The relay stays until the pageserver has uploaded what it took, because a crash would lose that again. */
function replay(input: RescueInput, rescue: Rescue, position: PageserverPosition, relay: Present): RescueStep {
  const { lowestLsn, uploadedLsn, isUploaded } = position;
  const leftBytes = (rescue.remoteLsn ?? lowestLsn) - lowestLsn;
  const isShort = leftBytes < LONG_RECORD_BYTES;
  const hasStopped =
    leftBytes < SEGMENT_BYTES &&
    // A pageserver that is not connected has not seen how the WAL ends.
    (relay.status?.isRead === true || (isShort && lowestLsn > rescue.lsn)) &&
    input.positionUnmovedMs >= (isShort ? REPLAY_STALL_MS : REPLAY_UNMOVED_MS) &&
    hasWaited(input, relay.id, lowestLsn > rescue.lsn ? 0 : REPLAY_UNMOVED_MS);
  if (leftBytes > 0n && !hasStopped) return { kind: 'Wait', on: 'Replay' };
  if (isUploaded) return noteOf(input, rescue, 'Seeding', { isReplayed: true, lsn: lowestLsn });
  const ifEmpty = {
    ...rescue,
    phase: 'Uploading',
    sinceMs: input.wallTimeMs,
    isReplayed: true,
    lsn: uploadedLsn,
  } as const;
  return { kind: 'Hurry', ifEmpty };
}

function seedOf({ membership, members }: RescueInput, rescue: Rescue, { pgVersion }: PageserverPosition): Seed {
  const { lsn, term, foreignTerm, absent, phase, remoteLsn } = rescue;
  const relayUntilLsn = phase === 'Replaying' ? remoteLsn : undefined;
  return {
    lsn,
    relayUntilLsn,
    term,
    foreignTerm,
    membership: membership ?? members.membership,
    pgVersion,
    gone: absent,
  };
}

/** Undefined when the member has the seed, or there is none. */
function plant(input: RescueInput, rescue: Rescue, member: Present | undefined, seed: Seed): RescueStep | undefined {
  if (member === undefined) return undefined;
  const { id, answer, status, isExcluded } = member;
  if (status !== undefined && isSeed(status, seed))
    return seed.relayUntilLsn === undefined ? name(input, rescue, id, status) : undefined;
  if (answer?.kind === 'NotFound' && answer.seal === undefined) return { kind: 'Create', id, seed, isExcluded };
  if (input.managed.includes(id)) return { kind: 'Restart', id, seed };
  return status === undefined ? { kind: 'MoveAway', id } : remove(rescue, { id, status });
}

function remove(
  { deletes }: Rescue,
  { id, status }: { readonly id: SafekeeperId; readonly status: ReplicaStatus },
): RescueStep {
  return { kind: hasWal(status) && !deletes.includes(id) ? 'MoveAway' : 'Exclude', id };
}
