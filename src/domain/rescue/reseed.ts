import type { SafekeeperId } from '../ids.ts';
import { mostAdvanced } from '../log-position.ts';
import { INVALID_LSN, type Lsn, maxLsn, minLsn, SEGMENT_BYTES } from '../lsn.ts';
import { answersOf, type ReplicaStatus } from '../observation.ts';
import { unmovedForMs } from '../recovery/recovery-memory.ts';
import { hasWal, relate, soundEnd } from '../history/history.ts';
import type { PageserverPosition } from './pageserver.ts';
import { reachesPageserver } from '../replicas/pageserver-position.ts';
import { differsFromPageserver, hasFed } from '../history/ingested.ts';
import { hasFilledSegment, mayStorageDiffer } from './remote-history.ts';
import { REFILL_STALL_MS } from './foreign-compute.ts';
import type { RescueInput } from './rescue-plan.ts';
import { hasWaited, isSilent, type Present, presentOf } from './present.ts';
import { hasReplayed, mayHaveSeeds, msInPhase, type PageserverRescueIn } from './rescue.ts';
import { hasGoneOn, isBeyond, isRelay, isRelayFrom, isSeed, type Seed } from './seed.ts';
import type { RescueStep } from './steps.ts';
import { COMPUTE_RECONNECT_MS, learnWriter, nameWriter } from './take-over.ts';
import { abandon, copyInstead, enter, returnToUpload, save, skipRemoteWal } from './transitions.ts';

// The phases of a rescue with seeds: the pageserver reads all WAL that is left and uploads it, and then the members get
// seeds.

type Reseeding = PageserverRescueIn<'Uploading' | 'Feeding' | 'Probing' | 'Replaying' | 'Finalizing' | 'Seeding'>;
type Upload = PageserverRescueIn<'Uploading' | 'Finalizing'>;

/** The input of each phase in this file, once the pageserver and all members have responded. */
interface Scene<Current extends Reseeding = Reseeding> {
  readonly input: RescueInput;
  readonly rescue: Current;
  readonly position: PageserverPosition;
  readonly present: readonly Present[];
  readonly replicas: readonly Holder[];
  /** The replica that this phase creates. */
  readonly seed: Seed;
}

interface Holder {
  readonly id: SafekeeperId;
  readonly status: ReplicaStatus;
}

/**
 * Within this time, a pageserver with the default `compaction_period` has flushed everything that it will ever flush.
 */
export const FLUSH_MS_MAX = 25_000;
/**
 * How long the rescue waits before it has the pageserver drop WAL records that change no data. Dropping them takes all
 * timelines of the tenant back to their last upload, so each of their rescues first gets time to store that it agrees.
 */
const DROP_AFTER_MS = FLUSH_MS_MAX + 5_000;
export const REPLAY_STALL_MS = 10_000;
/**
 * If the pageserver stops within this many bytes of the end of the remote WAL, it has reached an incomplete record. If
 * it stops earlier, it may only be slow.
 */
const LONG_RECORD_BYTES = 128n * 1024n;
const REPLAY_UNMOVED_MS = 60_000;
/** For this long after a restart, what the operator knows of a pod may still describe the previous pod. */
const POD_AGE_MAX_MS = 15_000;

/** The pageserver uploads its position, which has to be at least `keepLsn`. */
export const upload = phase<PageserverRescueIn<'Uploading'>>((scene) => {
  const { input, rescue, position } = scene;
  const { lowestLsn: lsn } = position;
  if (lsn < rescue.keepLsn) return feedFromSource(scene);
  if (!isSaved(scene)) return forceUpload(scene);
  if (isRemoteWalForeign(scene)) return skipRemoteWal(rescue);
  return awaitRefill(scene) ?? enter(input, rescue, { phase: 'Probing', lsn });
});

/**
 * The pageserver reads the WAL of the source, a replica that is not copied. The baseline proves that this WAL was
 * committed.
 */
export const feed = phase<PageserverRescueIn<'Feeding'>>((scene) => {
  const { input, rescue, position } = scene;
  const source = sourceOf(scene);
  if (source === undefined || position.lowestLsn >= rescue.keepLsn) return returnToUpload(input, rescue);
  const lsn = rescue.keepLsn;
  return source.status.commitLsn < lsn ? { kind: 'SetCommit', id: source.id, lsn } : { kind: 'Wait', on: 'Ingest' };
});

/**
 * One member gets a seed, and looks for later WAL in remote storage. `restore` finds partial segments too, whereas a
 * safekeeper finds only whole ones.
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

/** The pageserver reads remote WAL through a relay. The relay stays until that WAL is uploaded, because a crash would lose it again. */
export const replay = phaseWithSeed<PageserverRescueIn<'Replaying'>>((scene, relay) => {
  const { input, rescue, position } = scene;
  const { lowestLsn, uploadedLsn, isUploaded } = position;
  const planting = plant(scene, relay);
  // The relay has to be created again, and its WAL ends in a partial segment. Only a probe can fetch that segment, so
  // start over.
  if (planting !== undefined && rescue.readsPartialSegments && rescue.remoteLsn % BigInt(SEGMENT_BYTES) !== 0n)
    return enter(input, rescue, { phase: 'Uploading', remoteLsn: undefined });
  if (planting !== undefined) return planting;
  if (!hasReplayEnded(scene, relay)) return { kind: 'Wait', on: 'Replay' };
  if (isUploaded) return enter(input, rescue, { phase: 'Seeding', isReplayed: true, lsn: lowestLsn });
  if (input.emptyRecords === undefined) return { kind: 'ForceUpload' };
  const keepsEmptyRecords = input.emptyRecords === 'Needed';
  const lsn = keepsEmptyRecords ? lowestLsn : uploadedLsn;
  return enter(input, rescue, {
    phase: 'Finalizing',
    lsn,
    keepsEmptyRecords,
    keepLsn: minLsn(rescue.keepLsn, lsn),
  });
});

/** The pageserver uploads its final position, once the rescue is done with remote storage. */
export const finalize = phase<PageserverRescueIn<'Finalizing'>>((scene) => {
  const { input, rescue, position, present } = scene;
  const { lowestLsn: lsn } = position;
  if (lsn < rescue.keepLsn) return feedFromSource(scene);
  if (isSaved(scene)) return awaitRefill(scene) ?? enter(input, rescue, { phase: 'Seeding', isReplayed: true, lsn });
  // A seed replaces the relay first. The relay would otherwise send WAL records again that the pageserver has dropped.
  const relay = present.find(({ status }) => status !== undefined && isRelay(status));
  return plant(scene, relay) ?? forceUpload(scene);
});

/** Every member gets a seed at the final position. */
export const seed = phaseWithSeed<PageserverRescueIn<'Seeding'>>((scene, first) => {
  const { input, rescue, position, present } = scene;
  // The shards are at different positions. Only a running compute can bring them to the same one.
  if (position.lowestLsn !== position.highestLsn && rescue.compute !== 'Found') {
    const hasNone = hasWaited(input, first.id, COMPUTE_RECONNECT_MS);
    return (
      plant(scene, first) ?? (hasNone ? { kind: 'Refuse', refusal: 'ShardsDiffer' } : { kind: 'Wait', on: 'Compute' })
    );
  }
  const [planting] = [first, ...present].flatMap((member) => plant(scene, member) ?? []);
  if (planting?.kind === 'Restart' && planting.id !== first.id) return { ...planting, ...inAnyOrder(scene) };
  return planting ?? enter(input, rescue, { phase: 'Resuming', isReplayed: rescue.isReplayed });
});

/**
 * The members that still lack a seed, if they may get it in any order. They may if none has a replica, nor a seal whose
 * replica in quarantine may have later WAL.
 */
function inAnyOrder(scene: Scene): { readonly seedsOn?: readonly SafekeeperId[] } {
  const { input, rescue, present } = scene;
  const lacking = present.filter((member) => plant(scene, member) !== undefined);
  const hasNothing = (member: Present) =>
    plant(scene, member)?.kind === 'Restart' &&
    member.status === undefined &&
    (input.quarantined?.get(member.id) ?? INVALID_LSN) <= rescue.lsn &&
    input.uninspected?.includes(member.id) !== true;
  return lacking.length > 1 && lacking.every(hasNothing) ? { seedsOn: lacking.map(({ id }) => id) } : {};
}

/**
 * Wraps the step of each phase in this file. The step is taken only if the pageserver and all members have responded,
 * and no better WAL has turned up.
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
    const { lsn, term, foreignTerm, absent: gone } = rescue;
    const relayUntilLsn = rescue.phase === 'Replaying' ? rescue.remoteLsn : undefined;
    const planted = { lsn, relayUntilLsn, term, foreignTerm, membership, pgVersion: position.pgVersion, gone };
    const scene = { input, rescue, position, present, replicas, seed: planted };
    return followCompute(scene) ?? followNewWal(scene) ?? step(scene);
  };
}

/**
 * The order in which members get seeds. A waiting compute is elected by any majority, so members with an old replica
 * come first: it could form a majority with the first seed. Next is the sealed member whose replica in quarantine
 * reaches furthest, so that `restore` puts it back while no other member can vote. Then come members that may have an
 * unreported replica in quarantine.
 */
function inPlantingOrder(input: RescueInput, rescue: Reseeding): Present[] {
  const votes = ({ id, status }: Present) => Number(status !== undefined && input.managed.includes(id));
  const endOf = ({ id }: Present) => maxLsn(input.quarantined?.get(id) ?? INVALID_LSN, rescue.lsn);
  const mayHide = ({ id, status }: Present) => (status === undefined ? (input.uninspected ?? []).indexOf(id) : -1);
  return presentOf(input, rescue).sort(
    (a, b) => votes(b) - votes(a) || Number(endOf(b) - endOf(a)) || mayHide(b) - mayHide(a),
  );
}

/**
 * Wraps each phase that creates seeds, and chooses the member that gets the first. One replica is no majority, so no
 * compute starts while only `first` has a seed.
 */
function phaseWithSeed<Current extends Reseeding>(step: (scene: Scene<Current>, first: Present) => RescueStep) {
  return phase<Current>((scene) => {
    const { input, rescue, present, seed } = scene;
    const preparation = awaitRefill(scene) ?? uploadAgain(scene) ?? keepComputesAway(scene);
    if (preparation !== undefined) return preparation;
    const candidates = present.filter(({ status }) => status === undefined || !isBeyond(status, seed, input.baseline));
    const readers = candidates.filter(({ id }) => isProbedByRestore(rescue) && input.readers?.has(id) === true);
    const able = readers.length > 0 ? readers : candidates;
    // Give the first seed to the source, because its old replica would form a majority with a seed on another member.
    const source = able.find(({ id }) => id === rescue.source);
    const first = able.find(({ status }) => status?.timelineStartLsn === seed.lsn) ?? source ?? able[0];
    return first === undefined ? abandon(input, rescue) : step(scene, first);
  });
}

/**
 * Goes on to `Resuming` if a compute was elected on the seeds. Excluded members get their seeds first, because only the rescue
 * can undo its exclusions.
 */
function followCompute(scene: Scene): RescueStep | undefined {
  const { input, rescue, present, replicas } = scene;
  if (
    !mayHaveSeeds(rescue) ||
    !replicas.some(({ status }) => hasGoneOn(status, rescue) && !isFromBeforeLoss(scene, status))
  )
    return undefined;
  const excluded = present.find(({ isExcluded }) => isExcluded);
  return plant(scene, excluded) ?? enter(input, rescue, { phase: 'Resuming', isReplayed: hasReplayed(rescue) });
}

/**
 * Whether the replica is from before the loss, rather than a seed that a compute has written to. If the pageserver has
 * uploaded nothing, both kinds begin at the same position, and only their terms and the baseline tell them apart.
 */
function isFromBeforeLoss({ input: { baseline }, rescue }: Scene, status: ReplicaStatus): boolean {
  if (baseline === undefined || baseline.replacedBytes !== undefined) return false;
  return hasWal(status) && status.lastLogTerm <= rescue.term && relate(baseline, status).kind !== 'Other';
}

/**
 * Handles a replica that has more WAL than the plan knew of. If it is an outdated replica that `restore` has put back
 * from quarantine, it becomes the source, which loses nothing more. If a complete disk has come back, or a compute has
 * refilled a replica, the rescue is abandoned for a better plan.
 */
function followNewWal(scene: Scene): RescueStep | undefined {
  const { input, rescue, position, replicas } = scene;
  const { remoteLsn = INVALID_LSN, keepLsn, foreignTerm } = rescue;
  const isReplayed = hasReplayed(rescue);
  const fedLsn = maxLsn(position.highestLsn, keepLsn);
  const lsn = maxLsn(fedLsn, isReplayed ? INVALID_LSN : remoteLsn);
  // The pageserver's progress is no evidence for a foreign compute's log if that WAL came from the rescue's own source.
  const isFedBySource = rescue.source !== undefined && position.highestLsn <= keepLsn;
  const isBetter = ({ status }: Holder) =>
    isBeyond(status, { lsn, foreignTerm }, input.baseline) ||
    (status.lastLogTerm === foreignTerm && !isFedBySource && hasFed(status, input.ingested));
  const canFeed = ({ id, status }: Holder) =>
    input.managed.includes(id) &&
    isFromBeforeLoss(scene, status) &&
    status.lastLogTerm !== foreignTerm &&
    status.flushLsn < (input.baseline?.endLsn ?? INVALID_LSN) &&
    reachesPageserver(status, position);
  // If a replica is ahead of the pageserver, the pageserver reads its WAL first. A relay must not replace that replica,
  // and a relay on another member would form a majority with it, and could elect a compute.
  const feedsFirst = (each: Holder) =>
    canFeed(each) &&
    isBeyond(each.status, { lsn: fedLsn, foreignTerm }, input.baseline) &&
    !input.replicas.some(({ id, state }) => id === each.id && state === 'Damaged');
  const better = replicas.filter((each) => isBetter(each) || feedsFirst(each));
  const [best] = mostAdvanced(better.map(({ id, status }) => ({ ...status, id })));
  if (best === undefined) return feedAfterElection(scene, fedLsn);
  return better.every(canFeed)
    ? enter(input, rescue, { phase: 'Feeding', isReplayed, source: best.id, keepLsn: soundEnd(input.baseline, best) })
    : abandon(input, rescue);
}

/**
 * A replica that `restore` has put back forms a majority with the first seed, so a waiting compute can be elected before the operator
 * has read it. That compute commits nothing, and the WAL before its term is still the timeline's.
 */
function feedAfterElection({ input, rescue, position, replicas }: Scene, fedLsn: Lsn): RescueStep | undefined {
  const { baseline, managed } = input;
  if (rescue.phase !== 'Seeding' || baseline === undefined || baseline.replacedBytes !== undefined) return undefined;
  const [source] = replicas.flatMap(({ id, status }) => {
    const keepLsn = soundEnd(baseline, status);
    const elected = status.termHistory?.at(-1);
    const isElectedAtEnd = elected?.lsn === keepLsn && elected.term > baseline.term && status.commitLsn <= keepLsn;
    const isUsable = managed.includes(id) && reachesPageserver(status, position) && !differsFromPageserver(status);
    return isElectedAtEnd && isUsable && keepLsn > fedLsn ? { source: id, keepLsn } : [];
  });
  return source === undefined
    ? undefined
    : enter(input, rescue, { phase: 'Feeding', isReplayed: rescue.isReplayed, ...source });
}

function awaitRefill({ input: { memory, nowMs }, rescue, replicas }: Scene): RescueStep | undefined {
  const growing = replicas.find(
    ({ id, status }) =>
      hasWal(status) && status.lastLogTerm !== rescue.foreignTerm && unmovedForMs(memory, id, nowMs) < REFILL_STALL_MS,
  );
  return growing === undefined || growing.status.compute === 'None'
    ? undefined
    : { kind: 'Wait', on: 'Refill', id: growing.id };
}

function uploadAgain(scene: Scene): RescueStep | undefined {
  const { input, rescue, position, replicas, seed } = scene;
  // The pageserver may already be reading from a relay that `restore` has created, before the operator has seen that
  // relay.
  const isRelayed =
    isProbedByRestore(rescue) &&
    position.lowestLsn >= rescue.lsn &&
    replicas.some(({ status }) => isRelayFrom(status, seed));
  const isSettled = rescue.phase === 'Replaying' || isRelayed || (position.lowestLsn === rescue.lsn && isSaved(scene));
  return isSettled ? undefined : returnToUpload(input, rescue);
}

/**
 * Removes outdated replicas, and excludes members that have no replica, so that no compute is elected too early. A
 * majority of outdated replicas could elect one. And on a member that is neither sealed nor excluded, a compute would
 * create an empty replica. It could then win an election with that replica and the relay, or after a seed's temporary
 * generation has restarted its walproposer.
 */
function keepComputesAway(scene: Scene): RescueStep | undefined {
  const { input, rescue, present, replicas, seed } = scene;
  const outdated = replicas.find(
    ({ id, status }) => !input.managed.includes(id) && !isSeed(status, seed) && !isBeyond(status, seed, input.baseline),
  );
  if (outdated !== undefined) return remove(scene, outdated);
  const mayHaveRelay = rescue.phase === 'Replaying' || isProbedByRestore(rescue);
  const mustClose = seed.membership.generation === 0 && (mayHaveRelay || present.some(({ isExcluded }) => isExcluded));
  const open = present.find(({ answer }) => answer?.kind === 'NotFound' && !answer.isExcluded && !answer.seal);
  if (!mustClose || open === undefined) return undefined;
  if (input.hasLastingTombstones === true) return { kind: 'Refuse', refusal: 'SafekeeperTooOld' };
  return { kind: 'Exclude', id: open.id, seed: { ...seed, relayUntilLsn: undefined } };
}

function isProbedByRestore({ phase, readsPartialSegments }: Reseeding): boolean {
  return phase === 'Probing' && readsPartialSegments;
}

/**
 * Makes `restore` look for partial segments. `restore` creates a relay if it finds WAL, a seed if it finds none, and
 * nothing if it fails. Returns undefined if `restore` has found no WAL, or if the plan does not read partial segments.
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
  if (pageserverCommit === undefined) return { kind: 'Wait', on: 'Pageserver' };
  const lastCommitUs = pageserverCommit === 'None' ? undefined : pageserverCommit;
  if (reader !== undefined && !hasSeed) return { kind: 'Restart', id, seed: { ...seed, isProbe: true, lastCommitUs } };
  return hasWaited(input, id, POD_AGE_MAX_MS) ? { kind: 'CannotProbe', id } : { kind: 'Wait', on: 'Probe', id };
}

/**
 * The step when the pageserver is behind `keepLsn`: it reads the missing WAL from the source. If the source lacks that
 * WAL, less is left than the decision promised, and the rescue is abandoned.
 */
function feedFromSource(scene: Scene<Upload>): RescueStep {
  const { input, rescue } = scene;
  const source = sourceOf(scene);
  return source === undefined
    ? abandon(input, rescue)
    : enter(input, rescue, { phase: 'Feeding', source: source.id, isReplayed: hasReplayed(rescue) });
}

/** The plan's source replica, as long as it has all WAL up to `keepLsn`. */
function sourceOf({ input, rescue, replicas }: Scene): Holder | undefined {
  return replicas.find(({ id, status }) => id === rescue.source && soundEnd(input.baseline, status) >= rescue.keepLsn);
}

/**
 * Whether remote storage may have another history than the pageserver. Whole segments name no term. And if a foreign
 * compute has filled the segment with the pageserver's position, it has also overwritten that segment in remote
 * storage.
 */
function isRemoteWalForeign({ input, rescue, position, replicas }: Scene): boolean {
  if (rescue.replacedBytes > 0n || mayStorageDiffer(input.baseline)) return true;
  return hasFilledSegment(replicas, rescue.foreignTerm, position.lowestLsn);
}

function isSaved({ position, rescue }: Scene): boolean {
  return position.isUploaded || (rescue.keepsEmptyRecords && position.lowestLsn === rescue.lsn);
}

function forceUpload(scene: Scene<Upload>): RescueStep {
  const { input, rescue, position } = scene;
  if (input.emptyRecords === undefined) return { kind: 'ForceUpload' };
  // The pageserver never uploads WAL records that change no data, and a source would send them again if they were
  // dropped. So the source is copied instead, or the records are kept.
  const source = sourceOf(scene);
  // The source cannot be copied once a member is excluded, because only a seed can be created over a tombstone.
  const mayCopy = rescue.lostBranches.length === 0 && !scene.present.some(({ isExcluded }) => isExcluded);
  if (source?.status.flushLsn === rescue.keepLsn && mayCopy && (rescue.remoteLsn ?? INVALID_LSN) <= rescue.keepLsn)
    return copyInstead(rescue, source.id);
  if (input.emptyRecords === 'Needed' || source !== undefined)
    return save({ ...rescue, keepsEmptyRecords: true, lsn: position.lowestLsn });
  if (rescue.keepLsn > position.uploadedLsn) return save({ ...rescue, keepLsn: position.uploadedLsn });
  return msInPhase(input, rescue) < DROP_AFTER_MS
    ? { kind: 'ForceUpload' }
    : { kind: 'ForceUpload', dropsEmptyRecords: true };
}

function hasReplayEnded(
  { input, rescue, position: { lowestLsn } }: Scene<PageserverRescueIn<'Replaying'>>,
  relay: Present,
): boolean {
  const leftBytes = rescue.remoteLsn - lowestLsn;
  const isShort = leftBytes < LONG_RECORD_BYTES;
  const hasStopped =
    leftBytes < SEGMENT_BYTES &&
    // The pageserver must have read from the relay. If it is not connected, its standstill does not mean that the WAL
    // has ended.
    (relay.status?.isRead === true || (isShort && lowestLsn > rescue.lsn)) &&
    input.positionUnmovedMs >= (isShort ? REPLAY_STALL_MS : REPLAY_UNMOVED_MS) &&
    hasWaited(input, relay.id, lowestLsn > rescue.lsn ? 0 : REPLAY_UNMOVED_MS);
  return leftBytes <= 0n || input.isNextRecordCut === true || hasStopped;
}

/** The next step towards a seed on this member. Undefined when it has the seed, or there is no such member. */
function plant(scene: Scene, member: Present | undefined): RescueStep | undefined {
  if (member === undefined) return undefined;
  const { input, rescue, seed } = scene;
  const { id, answer, status, isExcluded } = member;
  if (status !== undefined && isSeed(status, seed))
    return seed.relayUntilLsn === undefined ? nameWriter(input, rescue, id, status) : undefined;
  if (isExcluded && input.hasLastingTombstones === true) return { kind: 'Reopen', id };
  if (answer?.kind === 'NotFound' && answer.seal === undefined) return { kind: 'Create', id, seed, isExcluded };
  if (input.managed.includes(id)) return { kind: 'Restart', id, seed };
  // Try to create the seed despite the seal. Only that attempt shows whether a person has lifted the seal.
  return status === undefined ? { kind: 'Create', id, seed, isExcluded } : remove(scene, { id, status });
}

function remove({ input, rescue }: Scene, { id, status }: Holder): RescueStep {
  const isAllowed = input.hasLastingTombstones !== true && (!hasWal(status) || rescue.deletes.includes(id));
  return { kind: isAllowed ? 'Exclude' : 'MoveAway', id };
}
