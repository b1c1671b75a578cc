import type { SafekeeperId } from '../ids.ts';
import { INVALID_LSN, minLsn, SEGMENT_BYTES } from '../lsn.ts';
import { answersOf } from '../observation.ts';
import { isRelay, soundEnd } from '../history/history.ts';
import { differsFromPageserver } from '../history/ingested.ts';
import { invitesForeignCompute } from './foreign-compute.ts';
import { isRemoteWalForeign, mayStorageDiffer } from './remote-history.ts';
import type { RescueInput } from './rescue-plan.ts';
import { hasWaited, isSilent, type Present } from './present.ts';
import { hasReplayed, msInPhase, type PageserverRescueIn } from './rescue.ts';
import { isBeyond, isRelayFrom, isSeed, NO_COMMIT } from './seed.ts';
import type { RescueStep } from './steps.ts';
import { COMPUTE_RECONNECT_MS, learnWriter } from './take-over.ts';
import { abandon, copyInstead, enter, returnToUpload, save, skipRemoteWal } from './transitions.ts';
import type { Reseeding, Scene } from './scene.ts';
import type { Holder } from '../history/windows.ts';
import {
  clearForProbe,
  inPlantingOrder,
  inAnyOrder,
  keepComputesAway,
  isProbedByRestore,
  nextPlanting,
  plant,
} from './planting.ts';
import { followCompute, followNewWal, awaitRefill, unlessRefusedByRestore, yieldToQuorum } from './new-wal.ts';

// The phases of a rescue with seeds. The pageserver reads all remaining WAL and uploads the resulting data. Then the members get seeds.

type Upload = PageserverRescueIn<'Uploading' | 'Finalizing'>;

/** Within this time, a pageserver with the default `compaction_period` writes out all WAL in its memory that changes data. */
export const FLUSH_MS_MAX = 25_000;
/**
 * How long a rescue waits before it makes the pageserver drop WAL records that change no data, which a pageserver never uploads. The drop
 * affects all timelines of the tenant. Another of them may be in a rescue that has promised to keep such records, and would fail if they
 * vanished. The wait gives that rescue time to withdraw the promise, by lowering its `keepLsn`.
 */
const DROP_AFTER_MS = FLUSH_MS_MAX + 5_000;
export const REPLAY_STALL_MS = 10_000;
/**
 * If the pageserver stops within this many bytes of the end of the WAL in remote storage, the rest is probably one incomplete record. If it
 * stops earlier, it may merely be slow, so the rescue waits longer.
 */
const LONG_RECORD_BYTES = 128n * 1024n;
const REPLAY_UNMOVED_MS = 60_000;
/** For this long after a pod's restart, what the operator knows of the pod may still describe the old pod. */
const POD_AGE_MAX_MS = 15_000;

/** The step of the phase `Uploading`: makes the pageserver upload all that it has read, once it has read at least up to `keepLsn`. */
export const upload = phase<PageserverRescueIn<'Uploading'>>((scene) => {
  const { input, rescue, position } = scene;
  const { lowestLsn: lsn } = position;
  if (lsn < rescue.keepLsn) return feedFromSource(scene);
  if (!isSaved(scene)) return forceUpload(scene);
  if (isRemoteWalForeign({ ...input, replicas: scene.replicas }, rescue, lsn)) return skipRemoteWal(rescue);
  return awaitRefill(scene) ?? clearForProbe(scene) ?? enter(input, rescue, { phase: 'Probing', lsn });
});

/**
 * The step of the phase `Feeding`: the pageserver reads the WAL of the source replica. A pageserver reads only committed WAL, so the rescue
 * marks that WAL as committed. That is safe, because the baseline proves that no later term has replaced it.
 */
export const feed = phase<PageserverRescueIn<'Feeding'>>((scene) => {
  const { input, rescue, position } = scene;
  const source = sourceOf(scene);
  if (source === undefined || position.lowestLsn >= rescue.keepLsn) return returnToUpload(input, rescue);
  const lsn = rescue.keepLsn;
  return source.status.commitLsn < lsn ? { kind: 'SetCommit', id: source.id, lsn } : { kind: 'Wait', on: 'Ingest' };
});

/**
 * The step of the phase `Probing`: one member gets a seed, and looks for later WAL in remote storage. `restore` finds both whole and
 * partial segments there, whereas a safekeeper finds only whole segments.
 */
export const probe = phaseWithSeed<PageserverRescueIn<'Probing'>>((scene, first) => {
  const { input, rescue, seed } = scene;
  const { remoteLsn } = input;
  const planting = probeByRestore(scene, first) ?? plant(scene, first);
  if (planting !== undefined) return planting;
  if (remoteLsn === undefined) return { kind: 'Wait', on: 'Probe', id: first.id };
  const seeding = { phase: 'Seeding', isReplayed: true } as const;
  if (remoteLsn <= seed.lsn) return enter(input, rescue, { ...seeding, remoteLsn });
  return {
    kind: 'CompareRemoteWal',
    id: first.id,
    lsn: seed.lsn,
    remoteLsn,
    ifSame: enter(input, rescue, { phase: 'Replaying', remoteLsn, unusedRemoteLsn: undefined }).rescue,
    otherwise: enter(input, rescue, { ...seeding, remoteLsn: INVALID_LSN, unusedRemoteLsn: remoteLsn }).rescue,
  };
});

/**
 * The step of the phase `Replaying`: the pageserver reads WAL from remote storage through a relay. The relay stays until the pageserver has
 * uploaded what it read, because the pageserver would need that WAL again after a crash.
 */
export const replay = phaseWithSeed<PageserverRescueIn<'Replaying'>>((scene, relay) => {
  const { input, rescue, position } = scene;
  const { lowestLsn, uploadedLsn, isUploaded } = position;
  const planting = plant(scene, relay);
  // The relay (the temporary replica that serves WAL from remote storage) is missing, and has to be created again. If its WAL ends in a
  // partial segment, `restore` has to fetch that segment again, which it does only in the phase `Probing`. So go back to `Uploading`, the
  // phase before `Probing`.
  if (planting !== undefined && rescue.readsPartialSegments && rescue.remoteLsn % BigInt(SEGMENT_BYTES) !== 0n)
    return enter(input, rescue, { phase: 'Uploading', remoteLsn: undefined });
  if (planting !== undefined) return planting;
  if (!hasReplayEnded(scene, relay)) return { kind: 'Wait', on: 'Replay' };
  if (isUploaded) return enter(input, rescue, { phase: 'Seeding', isReplayed: true, lsn: lowestLsn });
  if (input.emptyRecords === undefined) return { kind: 'ForceUpload' };
  const keepsEmptyRecords = rescue.keepsEmptyRecords || input.emptyRecords === 'Needed';
  const lsn = keepsEmptyRecords ? lowestLsn : uploadedLsn;
  return enter(input, rescue, {
    phase: 'Finalizing',
    lsn,
    keepsEmptyRecords,
    keepLsn: minLsn(rescue.keepLsn, lsn),
  });
});

/** The step of the phase `Finalizing`: makes the pageserver upload its data up to the position at which the seeds will begin. */
export const finalize = phase<PageserverRescueIn<'Finalizing'>>((scene) => {
  const { input, rescue, position, present } = scene;
  const { lowestLsn: lsn } = position;
  if (lsn < rescue.keepLsn) return feedFromSource(scene);
  if (isSaved(scene)) return awaitRefill(scene) ?? enter(input, rescue, { phase: 'Seeding', isReplayed: true, lsn });
  // If the only WAL that is not uploaded consists of records that change no data (`emptyRecords`), the pageserver will never upload it. The
  // rescue may then tell the pageserver to drop those records. But the relay, the temporary replica that serves WAL from remote storage,
  // would send them again. So first replace the relay with an empty replica (a seed).
  if (input.emptyRecords === undefined) return forceUpload(scene);
  const relay = present.find(({ status }) => status !== undefined && isRelay(status));
  return plant(scene, relay) ?? forceUpload(scene);
});

/** The step of the phase `Seeding`: every member gets a seed at the pageserver's final position. */
export const seed = phaseWithSeed<PageserverRescueIn<'Seeding'>>((scene, first) => {
  const { input, rescue, position, present } = scene;
  // If the pageserver's shards have read up to different LSNs, only the compute from before the loss can still send the WAL that the slower
  // shards lack. To find out whether that compute is running, create a single empty replica (a seed), and wait for a compute to connect.
  //
  // A newly started compute cannot be mistaken for the old one. A connection counts only once the compute has sent its Postgres system id.
  // A new compute sends the id only after `postgres --sync-safekeepers`, which cannot finish without a majority of the members.
  if (position.lowestLsn !== position.highestLsn && !hasOldComputeCome(scene)) {
    const hasNone = hasWaited(input, first.id, COMPUTE_RECONNECT_MS);
    return (
      plant(scene, first) ?? (hasNone ? { kind: 'Refuse', refusal: 'ShardsDiffer' } : { kind: 'Wait', on: 'Compute' })
    );
  }
  const planting = nextPlanting(scene, [first, ...present]);
  if (planting?.kind === 'Restart' && planting.id !== first.id) return { ...planting, ...inAnyOrder(scene) };
  return planting ?? enter(input, rescue, { phase: 'Resuming', isReplayed: rescue.isReplayed });
});

/**
 * Whether the compute from before the loss has connected to one of the seeds that exist now. It is not enough that the rescue found the
 * compute earlier: the compute may have died since, and the seed to which it connected may be gone too. The connection need not be open
 * now: a seed rejects that compute's WAL, so the compute is connected only for a moment each second.
 */
function hasOldComputeCome({ rescue, replicas, seed }: Scene): boolean {
  const isMet = ({ status }: Holder) => isSeed(status, seed) && status.hasMetCompute === true;
  return rescue.compute === 'Found' && replicas.some(isMet);
}

/**
 * Wraps a phase's `step` in the checks that every phase in this file needs. The step is taken only if the pageserver and all members have
 * responded, no compute was elected on the seeds, and no replica has more WAL than the plan knew of.
 */
function phase<Current extends Reseeding>(step: (scene: Scene<Current>) => RescueStep) {
  return (input: RescueInput, rescue: Current): RescueStep => {
    const { pageserver: position, observation, membership } = input;
    const news = learnWriter(input, rescue);
    if (news !== undefined) return save({ ...rescue, ...news });
    if (position.kind !== 'Position') return { kind: 'Wait', on: 'Pageserver' };
    if (membership === undefined) return { kind: 'Refuse', refusal: 'ConfigurationUnknown' };
    const present = inPlantingOrder(input, rescue);
    const silent = present.find(isSilent);
    if (silent !== undefined) return { kind: 'Wait', on: 'Member', id: silent.id };
    const replicas = answersOf(observation).filter(({ id }) => present.some((each) => each.id === id));
    const { lsn, term, foreignTerm } = rescue;
    const gone = [...rescue.absent, ...replacedFormerMembers(input)];
    const relayUntilLsn = rescue.phase === 'Replaying' ? rescue.remoteLsn : undefined;
    const planted = { lsn, relayUntilLsn, term, foreignTerm, membership, pgVersion: position.pgVersion, gone };
    const scene = { input, rescue, position, present, replicas, seed: planted };
    return followCompute(scene) ?? followNewWal(scene) ?? yieldToQuorum(scene, step(scene));
  };
}

/**
 * Former members that a person has declared gone (`spec.replace`), but that a replica still lists as members. Such a replica dates from
 * before the storage controller migrated the timeline. `restore` takes its list of members from that replica, and would wait for these
 * safekeepers for ever unless the seed names them as gone.
 */
function replacedFormerMembers({ observation, members, replaced = [] }: RescueInput): SafekeeperId[] {
  const listed = answersOf(observation).flatMap(({ status: { membership } }) =>
    [...membership.members, ...(membership.newMembers ?? [])].map(({ id }) => id),
  );
  return replaced.filter((id) => listed.includes(id) && !members.all.includes(id));
}

/**
 * Wraps the `step` of a phase that creates seeds. The wrapper runs the checks that all such phases need, and chooses `first`, the member
 * that gets the first seed. One replica is no majority, so no compute can start while only `first` has a seed.
 */
function phaseWithSeed<Current extends Reseeding>(step: (scene: Scene<Current>, first: Present) => RescueStep) {
  return phase<Current>((scene) => {
    const { input, rescue, present, seed } = scene;
    const preparation =
      leaveOverwrittenWal(scene) ?? awaitRefill(scene) ?? uploadAgain(scene) ?? keepComputesAway(scene);
    if (preparation !== undefined) return preparation;
    const candidates = present.filter(({ status }) => status === undefined || !isBeyond(status, seed, input.baseline));
    const readers = candidates.filter(({ id }) => isProbedByRestore(rescue) && input.readers?.has(id) === true);
    const able = readers.length > 0 ? readers : candidates;
    // Give the first seed to the member that has the source replica. Otherwise the source replica and a seed on another member would form a
    // majority, and could elect a compute.
    const source = able.find(({ id }) => id === rescue.source);
    const first = able.find(({ status }) => status?.timelineStartLsn === seed.lsn) ?? source ?? able[0];
    return first === undefined ? abandon(input, rescue) : unlessRefusedByRestore(scene, step(scene, first));
  });
}

/**
 * Stops the use of remote storage if its WAL has become doubtful since the search began. A compute can start on outdated replicas in the
 * middle of a rescue, and its uploads then replace the segments that the rescue has checked. The phase `Uploading` skips such WAL.
 */
function leaveOverwrittenWal({ input, rescue }: Scene): RescueStep | undefined {
  const usesRemoteWal = rescue.phase === 'Probing' || rescue.phase === 'Replaying';
  return usesRemoteWal && mayStorageDiffer(input.baseline)
    ? enter(input, rescue, { phase: 'Uploading', remoteLsn: undefined })
    : undefined;
}

function uploadAgain(scene: Scene): RescueStep | undefined {
  const { input, rescue, position, replicas, seed } = scene;
  // Seeds must begin at a position up to which the pageserver has uploaded its data. So if the pageserver's position is no longer the one
  // that the rescue has chosen (`rescue.lsn`), the rescue returns to the upload step. The exception is a pageserver that is reading WAL
  // from remote storage through a temporary replica (a relay), because its position is expected to advance. That can already happen in the
  // phase `Probing`, once `restore` has created the relay.
  const isRelayed =
    isProbedByRestore(rescue) &&
    position.lowestLsn >= rescue.lsn &&
    replicas.some(({ status }) => isRelayFrom(status, seed));
  const isSettled = rescue.phase === 'Replaying' || isRelayed || (position.lowestLsn === rescue.lsn && isSaved(scene));
  return isSettled ? undefined : returnToUpload(input, rescue);
}

/**
 * The next step in the search for partial segments in remote storage, which `restore` does on one member. The member's replica shows the
 * outcome: a relay means that `restore` has found WAL, a seed that it has found none, and no replica that it has failed.
 *
 * Returns undefined if the search has found no WAL, or if the plan does not include the search.
 */
function probeByRestore(
  { input, rescue, seed }: Scene<PageserverRescueIn<'Probing'>>,
  { id, status }: Present,
): RescueStep | undefined {
  const { decision, readers, pageserverCommit } = input;
  if (!rescue.readsPartialSegments) return undefined;
  if (status !== undefined && isRelayFrom(status, seed))
    return enter(input, rescue, { phase: 'Replaying', remoteLsn: status.flushLsn, unusedRemoteLsn: undefined });
  const reader = readers?.get(id);
  const hasSeed = status !== undefined && isSeed(status, seed);
  if (hasSeed && reader?.hasAccess === true) return undefined;
  if (pageserverCommit === 'Unknown' || (decision?.order === 'SkipPartialSegments' && decision.id === rescue.id))
    return save({ ...rescue, readsPartialSegments: false });
  if (pageserverCommit === undefined) return { kind: 'Wait', on: 'LastCommit' };
  const lastCommitUs = pageserverCommit === 'None' ? NO_COMMIT : pageserverCommit;
  if (reader !== undefined && !hasSeed) return { kind: 'Restart', id, seed: { ...seed, isProbe: true, lastCommitUs } };
  return hasWaited(input, id, POD_AGE_MAX_MS) ? { kind: 'CannotProbe', id } : { kind: 'Wait', on: 'Probe', id };
}

/**
 * The step for a pageserver that is behind `keepLsn`: the rescue enters `Feeding`, so that the pageserver reads the missing WAL from the
 * source replica. If no source has that WAL, less is left than the plan promised, and the rescue is abandoned.
 */
function feedFromSource(scene: Scene<Upload>): RescueStep {
  const { input, rescue } = scene;
  const source = sourceOf(scene);
  return source === undefined
    ? abandon(input, rescue)
    : enter(input, rescue, { phase: 'Feeding', source: source.id, isReplayed: hasReplayed(rescue) });
}

/**
 * The plan's source replica. Undefined if that replica lacks WAL up to `keepLsn`, or if its WAL is known to differ from the pageserver's.
 */
function sourceOf({ input, rescue, replicas }: Scene): Holder | undefined {
  return replicas.find(
    ({ id, status }) =>
      id === rescue.source && soundEnd(input.baseline, status) >= rescue.keepLsn && !differsFromPageserver(status),
  );
}

function isSaved({ position, rescue }: Scene): boolean {
  return position.isUploaded || (rescue.keepsEmptyRecords && position.lowestLsn === rescue.lsn);
}

function forceUpload(scene: Scene<Upload>): RescueStep {
  const { input, rescue, position } = scene;
  if (input.emptyRecords === undefined) return { kind: 'ForceUpload' };
  // The pageserver will never upload its last WAL records, because they change no data. Normally the rescue tells the pageserver to drop
  // them. But if a remaining replica (the source) has these records, the pageserver would just read them again. In that case, either copy
  // the source to the other members, or go on without the upload.
  const source = sourceOf(scene);
  // Copying the remaining replica is no option once the rescue has excluded a member. The exclusion has left a tombstone there, which
  // blocks a copy. Only a new, empty replica (a seed) can be created despite a tombstone.
  const mayCopy = rescue.lostBranches.length === 0 && !scene.present.some(({ isExcluded }) => isExcluded);
  const isIntact = input.replicas.some(({ id, state }) => id === source?.id && state !== 'Damaged');
  // Do not copy the source if it lacks known commits and remote storage has yet to be searched for them. A rescue that copies the source
  // skips that search.
  const mayFindCommits = rescue.readsPartialSegments && !hasReplayed(rescue) && rescue.committedLsn > rescue.keepLsn;
  if (
    source?.status.flushLsn === rescue.keepLsn &&
    // Do not copy a source with an outdated generation: the copies would get its list of members, which may be from before a migration.
    source.status.membership.generation >= scene.seed.membership.generation &&
    !invitesForeignCompute(source.status, rescue.foreignTerm) &&
    isIntact &&
    mayCopy &&
    !mayFindCommits &&
    (rescue.remoteLsn ?? INVALID_LSN) <= rescue.keepLsn
  )
    return copyInstead(rescue, source.id);
  if (input.emptyRecords === 'Needed' || source !== undefined || wouldSendAgain(scene))
    return save({ ...rescue, keepsEmptyRecords: true, lsn: position.lowestLsn });
  if (rescue.keepLsn > position.uploadedLsn) return save({ ...rescue, keepLsn: position.uploadedLsn });
  return msInPhase(input, rescue) < DROP_AFTER_MS
    ? { kind: 'ForceUpload' }
    : { kind: 'ForceUpload', dropsEmptyRecords: true };
}

/**
 * Whether it would be useless to make the pageserver drop the WAL that it has not uploaded, because a replica would send that WAL again. A
 * relay does not count, because the rescue replaces it before the drop.
 */
function wouldSendAgain({ replicas, position: { uploadedLsn } }: Scene): boolean {
  return replicas.some(
    ({ status }) =>
      !isRelay(status) &&
      !differsFromPageserver(status) &&
      status.timelineStartLsn <= uploadedLsn &&
      minLsn(status.commitLsn, status.flushLsn) > uploadedLsn,
  );
}

function hasReplayEnded(
  { input, rescue, position: { lowestLsn, highestLsn } }: Scene<PageserverRescueIn<'Replaying'>>,
  relay: Present,
): boolean {
  const leftBytes = rescue.remoteLsn - lowestLsn;
  const isShort = leftBytes < LONG_RECORD_BYTES;
  const readForMs = input.nowMs - (input.memory.positions.get(relay.id)?.readSinceMs ?? input.nowMs);
  const hasStopped =
    leftBytes < SEGMENT_BYTES &&
    // The slowest shard may have stopped at an incomplete last record, or it may merely be slow. If another shard has read further in the
    // same WAL, the record is complete, so keep waiting. A shard that is past the end of the WAL in remote storage proves nothing.
    (lowestLsn === highestLsn || highestLsn > rescue.remoteLsn) &&
    // A position that stands still does not prove that the pageserver has read all that it can. The pageserver may not have connected to
    // the relay (the replica that serves the WAL from remote storage) yet, or only a moment ago. So check that it has had time to read.
    ((relay.status?.isRead === true && readForMs >= REPLAY_STALL_MS) || (isShort && lowestLsn > rescue.lsn)) &&
    input.positionUnmovedMs >= (isShort ? REPLAY_STALL_MS : REPLAY_UNMOVED_MS) &&
    hasWaited(input, relay.id, lowestLsn > rescue.lsn ? 0 : REPLAY_UNMOVED_MS);
  return leftBytes <= 0n || input.isNextRecordCut === true || hasStopped;
}
