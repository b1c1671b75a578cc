import { compareLogEnds } from '../log-position.ts';
import { type Lsn, maxLsn } from '../lsn.ts';
import type { ReplicaStatus } from '../observation.ts';
import { hasWitnessBound, witnessesOf } from '../recovery/recovery-intent.ts';
import { unmovedForMs } from '../recovery/recovery-memory.ts';
import { forkBetween, type Log, relate } from '../history/history.ts';
import { differsFromPageserver } from '../history/ingested.ts';
import { isUnheard, isWitness, type Replica, type Witness } from '../replicas/replica-state.ts';
import { branchesBeyond } from './branches.ts';
import { REFILL_STALL_MS } from './foreign-compute.ts';
import type { RescueInput } from './rescue-plan.ts';
import type { SurvivorRescue, SurvivorRescueIn } from './rescue.ts';
import type { RescueStep } from './steps.ts';
import { abandon, enterWithSurvivor, save } from './transitions.ts';

// The phases of a rescue that copies a survivor.

export function uploadBeforeCopy(input: RescueInput, rescue: SurvivorRescueIn<'Uploading'>): RescueStep {
  const { pageserver, emptyRecords } = input;
  const survivor = survivorOf(input, rescue);
  if (survivor !== undefined && isUnheard(survivor)) return { kind: 'Wait', on: 'Member', id: survivor.id };
  const status = survivor?.status;
  if (status === undefined || status.flushLsn < rescue.keepLsn) return abandon(input, rescue);
  if (pageserver.kind === 'Unknown') return { kind: 'Wait', on: 'Pageserver' };
  const lsn = forgottenBranchPoint(input, rescue, status);
  if (lsn !== undefined) return { kind: 'SetCommit', id: rescue.survivor, lsn };
  if (!isExposedToCrash(input, status) || emptyRecords === 'Needed')
    return enterWithSurvivor(input, rescue, { phase: 'Copying', hadQuorum: false, lsn: status.flushLsn });
  return emptyRecords === undefined ? { kind: 'ForceUpload' } : { kind: 'ForceUpload', dropsEmptyRecords: true };
}

/**
 * The furthest branch point that the survivor (the replica that the rescue copies) has in its WAL, but does not report as committed.
 * Undefined if there is none. The rescue has to raise the survivor's commit position to this LSN.
 *
 * Say that the survivor has WAL up to 0/500, and a branch begins at 0/400, after the pageserver's last upload. The survivor may report only
 * 0/300 as committed, because a safekeeper can forget its latest commit position in a restart. The pageserver reads only committed WAL. So
 * if it lacks the WAL up to 0/400, now or after its next crash, the branch is unusable until the survivor's commit position is raised.
 */
function forgottenBranchPoint(
  { pageserver }: RescueInput,
  { lostBranches }: SurvivorRescue,
  survivor: ReplicaStatus,
): Lsn | undefined {
  if (pageserver.kind !== 'Position' || survivor.compute === 'Streaming') return undefined;
  const points = branchesBeyond(pageserver, maxLsn(pageserver.uploadedLsn, survivor.commitLsn))
    .filter(({ timelineId, lsn }) => lsn <= survivor.flushLsn && !lostBranches.includes(timelineId))
    .map(({ lsn }) => lsn);
  return points.length === 0 ? undefined : points.reduce(maxLsn);
}

/**
 * Whether a crash of the pageserver before its next upload would do harm. A crash takes the pageserver back to the LSN of its last upload,
 * which is harmful in two cases:
 * - The survivor's WAL begins after that LSN, so the pageserver could not read the missing WAL again.
 * - Another replica diverges from the survivor after that LSN, so the pageserver could read the wrong WAL.
 */
function isExposedToCrash({ pageserver, replicas }: RescueInput, survivor: Log): boolean {
  if (pageserver.kind !== 'Position' || pageserver.isUploaded) return false;
  const { uploadedLsn, highestLsn } = pageserver;
  const forks = replicas.flatMap(({ status }) => (status === undefined ? [] : (forkBetween(survivor, status) ?? [])));
  return uploadedLsn < survivor.timelineStartLsn || forks.some(({ lsn }) => uploadedLsn <= lsn && lsn < highestLsn);
}

export function copySurvivor(input: RescueInput, rescue: SurvivorRescueIn<'Copying'>): RescueStep {
  const { replicas, members } = input;
  const survivor = survivorOf(input, rescue);
  const present = replicas.filter(({ id }) => !rescue.absent.includes(id));
  if (present.every(isWitness)) return enterWithSurvivor(input, rescue, { phase: 'Done', hadQuorum: rescue.hadQuorum });
  if (hasWitnessBound(members, witnessesOf(replicas))) return copyFromQuorum(input, rescue, present);
  if (survivor === undefined || !(isWitness(survivor) || isUnheard(survivor))) return abandon(input, rescue);
  const silent = [survivor, ...present].find(isUnheard);
  if (silent !== undefined) return { kind: 'Wait', on: 'Member', id: silent.id };
  if (rescue.hadQuorum) return abandon(input, rescue);
  const rival = present.find((replica) => outranks(input, replica, survivor));
  if (rival !== undefined) return remove(input, rival);
  const [bad] = present.filter((replica) => !isWitness(replica));
  if (bad === undefined || present.some(({ state }) => state === 'Lost')) return { kind: 'Copy' };
  if (isBeingRefilled(input, bad)) return { kind: 'Wait', on: 'Refill', id: bad.id };
  return remove(input, bad);
}

/** Whether a compute is still sending missing WAL to the replica. False for a damaged replica, because new WAL does not mend old files. */
function isBeingRefilled({ memory, nowMs }: RescueInput, { id, state, status }: Replica): boolean {
  return status !== undefined && state !== 'Damaged' && unmovedForMs(memory, id, nowMs) < REFILL_STALL_MS;
}

function copyFromQuorum(
  input: RescueInput,
  rescue: SurvivorRescueIn<'Copying'>,
  present: readonly Replica[],
): RescueStep {
  if (!rescue.hadQuorum) return save({ ...rescue, hadQuorum: true });
  return clearBarredRival(input, present) ?? clearGivenUp(input, present) ?? { kind: 'Copy' };
}

/**
 * Removes a replica that has another history, and could win an election after the next recovery. Its WAL is more advanced than an intact
 * replica's, but it also has a higher membership generation, which keeps it out of their elections for now. The next recovery would give
 * the intact replicas that generation too, and the other history could then win.
 */
function clearBarredRival(input: RescueInput, present: readonly Replica[]): RescueStep | undefined {
  const isRivalOf = (replica: Replica, witness: Witness) =>
    outranks(input, replica, witness) &&
    (replica.status?.membership.generation ?? 0) > witness.status.membership.generation;
  const rival = present.find((replica) => witnessesOf(present).some((witness) => isRivalOf(replica, witness)));
  return rival === undefined ? undefined : remove(input, rival);
}

/**
 * Asks a person to move away a replica that has a history which the rescue has given up. This is needed only on safekeepers where a person
 * runs `restore` by hand. Run that way, `restore` does not know of the rescue, and refuses to repair any member while a peer still has the
 * other history.
 */
function clearGivenUp(input: RescueInput, present: readonly Replica[]): RescueStep | undefined {
  const { baseline, managed } = input;
  if (baseline === undefined || present.some(({ status }) => status === undefined)) return undefined;
  // To recognize another history, compare the replica with each intact replica as well as with the baseline. An intact replica has the
  // whole term history, whereas the baseline has only the last few terms.
  const isOther = (log: Log) =>
    relate(baseline, log).kind === 'Other' ||
    witnessesOf(present).some(({ status }) => forkBetween(status, log) !== undefined);
  const [first, second] = present.filter(({ status }) => status !== undefined && isOther(status));
  const isRepairedNext = second === undefined && first === present.find(({ state }) => state === 'Hollow');
  return first === undefined || isRepairedNext || managed.includes(first.id) ? undefined : remove(input, first);
}

/**
 * Whether the replica has another history that would win an election against the survivor. Such a replica has to be
 * removed before the first copy.
 */
function outranks({ baseline }: RescueInput, { status }: Replica, { status: survivor }: Replica): boolean {
  if (baseline === undefined || status === undefined || survivor === undefined) return false;
  return relate(baseline, status).kind === 'Other' && compareLogEnds(status, survivor) > 0;
}

function remove({ managed }: RescueInput, { id }: Replica): RescueStep {
  return managed.includes(id) ? { kind: 'Restart', id, seed: undefined } : { kind: 'MoveAway', id };
}

/** The plan's survivor; undefined if its WAL has turned out to differ from the pageserver's since the plan was made. */
function survivorOf({ replicas }: RescueInput, { survivor }: SurvivorRescue): Replica | undefined {
  return replicas.find(({ id, status }) => id === survivor && (status === undefined || !differsFromPageserver(status)));
}
