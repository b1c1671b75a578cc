import type { SafekeeperId } from '../ids.ts';
import type { Observation } from '../observation.ts';
import type { ReplicaStateKind } from '../replicas/replica-state.ts';

// Decides whether a safekeeper may start while some of its timelines are still incomplete, and which of those timelines must be sealed
// ("Complete or sealed" in docs/internals/starts.md).

/** What the disk has of a timeline that `restore` could not make complete. */
export type OwnState =
  | 'Missing'
  | 'Sealed'
  /** The replica may have forgotten a vote or lost its last WAL: it is hollow, or its control file or last segment is bad. */
  | 'Unfit'
  /** The replica still has its votes and the end of its WAL. But its older WAL is damaged, or somebody has asked to replace the replica. */
  | 'Doubted'
  /** `restore` found no fault, but could not read the replica, or could not compare it with its peers. */
  | 'Unjudged';

/** A timeline that this safekeeper should have, but that is missing or incomplete on the safekeeper's disk. */
export interface Debt {
  readonly own: OwnState;
  /** Whether the timeline has a membership generation; undefined if neither a peer nor the operator has reported on it. */
  readonly hasGeneration: boolean | undefined;
  /** Why the last attempt to restore the timeline failed; undefined before the first attempt. */
  readonly refusal: string | undefined;
  /** The states of the other members at the last attempt; empty if they are not known. */
  readonly others: readonly ReplicaStateKind[];
}

export interface Circumstances {
  /** Whether an operator will restart the safekeeper to replace its seals. */
  readonly isManaged: boolean;
  /** Whether a person has ordered the start, with the file `safekeeper-operator.start-now`. */
  readonly isOrdered: boolean;
}

/** Whether the timeline has to be sealed before the safekeeper starts. */
export function mustSeal(
  { own, hasGeneration, refusal, others }: Debt,
  { isManaged, isOrdered }: Circumstances,
): boolean {
  if (own === 'Unjudged') return false;
  if (own === 'Unfit') return true;
  if (own === 'Doubted') {
    // This replica has damage in its older WAL, or somebody has asked to replace it. It still has its votes and its last WAL, so it can
    // safely go on voting. Seal it only if a good copy will soon replace it. There may be no good copy: all members may have the same
    // damage, or somebody may have asked to repair all of them at once.
    const canBeReplaced =
      others.includes('Present') && others.every((state) => state === 'Present' || state === 'Unreachable');
    // The other members may look intact only because their WAL files have not been checked yet. Do not seal the replica then, because there
    // may be no good copy. That happens in two cases:
    // - `spec.recovery.fencing` delays the copy, and with it the check, until no compute is connected (`WaitingForCompute`). That can take
    //   hours.
    // - All members respond, but `restore` has waited in vain for the check, or for the storage controller (`isUnchecked`).
    const isUnchecked = refusal === 'WaitingForWitnesses' && !others.includes('Unreachable');
    return isManaged && canBeReplaced && !isUnchecked && refusal !== 'WalDamaged' && refusal !== 'WaitingForCompute';
  }
  // If no member has the timeline, and a person has ordered the safekeeper to start, do not seal the timeline. A compute can then begin the
  // timeline again at the pageserver's position.
  if (isOrdered && refusal === 'AllReplicasLost') return false;
  if (own === 'Sealed' || hasGeneration !== true) return true;
  // The timeline is missing here, and has membership generations. Without a seal, a compute can create an empty replica of it. One such
  // replica is harmless, because it lacks the membership configuration, but two can elect a compute. So seal the timeline only if another
  // member may have lost it too, as after a lost quorum. Otherwise a seal just costs a restart: the operator can pull a missing replica
  // into a running safekeeper, but cannot replace a sealed one that way.
  if (refusal === 'QuorumLost' || refusal === 'AllReplicasLost') return true;
  // Also seal the timeline if its members are unknown, because all its replicas may then be lost. With membership generations, any
  // remaining replica would have reported the list of members.
  if (refusal === 'MembersUnknown') return true;
  return isManaged && (others.length === 0 || others.some((state) => state !== 'Present' && state !== 'Damaged'));
}

/**
 * Whether `restore` should keep trying to copy this timeline, instead of sealing it and letting the safekeeper start. This matters if no
 * operator will restart the pod later to replace the seal. `holderCount` is the number of peers that have any timelines. `isWatched` says
 * that an operator tracks this timeline.
 */
export function isWorthWaiting(
  { own, hasGeneration, refusal, others }: Debt,
  holderCount: number,
  isWatched: boolean,
): boolean {
  // Do not wait for a missing timeline with generations: the operator can pull it while the safekeeper runs.
  if (own === 'Missing' && hasGeneration === true) return false;
  const isLost = (refusal === 'QuorumLost' || refusal === 'AllReplicasLost') && !others.includes('Unreachable');
  // If the quorum is lost, `restore` cannot copy the timeline. Stop trying, and let the safekeeper start, in two cases:
  // - An operator tracks the timeline. The operator can rescue it, but needs running safekeepers for that.
  // - The other members still have other timelines, so they have not lost their disks. This timeline was then most likely deleted.
  return !(isLost && (isWatched || holderCount >= Math.max(1, others.length)));
}

/**
 * How much longer a safekeeper waits if it lets a peer start first (`yieldsToPeer`). This time is enough for the peer to finish its own
 * wait in `restore`, and to start.
 */
export const YIELD_MS = 10_000;

/**
 * Whether this safekeeper stays longer in `restore`, so that a peer with a lower id, which is also in `restore`, starts first.
 * Otherwise two safekeepers that wait for each other would give up together, and both seal the timeline. Neither could then be
 * restarted to replace its seal.
 */
export function yieldsToPeer(observation: Observation, ownId: SafekeeperId): boolean {
  return [...observation.values()].some(({ id, answer }) => id < ownId && 'isRestoring' in answer);
}

/** What the peers of a safekeeper have said about their timelines. */
export interface Hearsay {
  /** `holderCount`: peers that have listed at least one timeline. `otherCount`: all other peers. */
  readonly holderCount: number;
  readonly otherCount: number;
  /** Whether all peers that might have timelines have listed them. */
  readonly isComplete: boolean;
  /** Whether the operator knows that there are timelines, but has not named them all. */
  readonly expectsTimelines: boolean;
}

/**
 * Whether `restore` knows every timeline that belongs on an empty disk. That matters because `restore` can seal only the timelines that it
 * knows of. A timeline usually has three members: this safekeeper and two peers. If at most one peer is unreachable or empty, at least one
 * of those two peers lists the timeline.
 */
export function knowsWhatIsOwed({ holderCount, otherCount, isComplete, expectsTimelines }: Hearsay): boolean {
  // If no peer has any timeline, although the operator knows that timelines exist, make `restore` keep waiting. It is more likely that the
  // pods have mounted the wrong volumes than that three disks are lost.
  if (holderCount === 0) return isComplete && !expectsTimelines;
  return isComplete || otherCount <= 1;
}

/** The values of `--on-partial`, which says what `restore` does if it could not restore all timelines. */
export type OnPartial = 'fail' | 'continue' | 'wait';

export interface Refilled {
  readonly mayLackMore: boolean;
  /** Why the refill ended early, if it did. */
  readonly stopped: string | undefined;
  /** The number of complete timelines on the disk. */
  readonly onDisk: number;
  /** The number of timelines that `restore` should keep trying to copy before the safekeeper starts (see {@link isWorthWaiting}). */
  readonly keepingFromStart: number;
}

/** The value of `stopped` if a person or the parent process has ended the refill. */
export const INTERRUPTED = 'Interrupted';

/**
 * Whether the safekeeper starts after an incomplete refill, with the missing timelines sealed. With `--on-partial continue`, it starts as
 * soon as it has any complete timeline. Otherwise `restore` keeps trying while some timeline is worth waiting for. A peer may merely be
 * late, and a seal would stay until a person acts.
 *
 * The caller sets `prefersSeals` if waiting has no benefit: an operator will replace the seals later, or the awaited peers start only after
 * this safekeeper.
 */
export function startsIncomplete(onPartial: OnPartial, refilled: Refilled, prefersSeals: boolean): boolean {
  const { mayLackMore, stopped, onDisk, keepingFromStart } = refilled;
  if (onPartial === 'fail' || stopped === INTERRUPTED || stopped === 'SafekeeperIdConflict') return false;
  // Start without waiting for the missing timelines. Otherwise, after a power cut, all safekeepers might wait for each other.
  if (onPartial === 'continue' && onDisk > 0) return true;
  return !mayLackMore && stopped === undefined && (prefersSeals || keepingFromStart === 0);
}
