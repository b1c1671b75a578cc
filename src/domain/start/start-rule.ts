import type { SafekeeperId } from '../ids.ts';
import type { Observation } from '../observation.ts';
import type { ReplicaStateKind } from '../replicas/replica-state.ts';

// Decides when a safekeeper may start although `restore` has not completed all timelines, and which of them must then be sealed ("Complete
// or sealed" in docs/internals/starts.md).

/** What the disk has of a timeline that `restore` could not make complete. */
export type OwnState =
  | 'Missing'
  | 'Sealed'
  /** The replica may have forgotten a vote or lost its last WAL: it is hollow, or its control file or last segment is bad. */
  | 'Unfit'
  /**
   * The replica knows its votes and where its log ends, but its older WAL is damaged, or somebody wants it replaced.
   */
  | 'Doubted'
  /** `restore` found no fault, but could not read the replica, or could not compare it with its peers. */
  | 'Unjudged';

/** A timeline that this safekeeper should have, and that is not complete on its disk. */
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
    // This replica has its votes and its last WAL, so its vote cannot lose a commit. It is therefore sealed only if it will soon be
    // replaced. It may even be the best replica there is: all members may have the same damage, or a repair may have been requested for all
    // at once.
    const canBeReplaced =
      others.includes('Present') && others.every((state) => state === 'Present' || state === 'Unreachable');
    // Do not seal if `fencing` delays the copy until no compute is connected. That wait can last for hours, and the other
    // members' files have not been checked yet.
    return isManaged && canBeReplaced && refusal !== 'WalDamaged' && refusal !== 'WaitingForCompute';
  }
  // If a person has ordered the start, a timeline that no member has stays unsealed, so that a compute can begin it
  // again at the pageserver's position.
  if (isOrdered && refusal === 'AllReplicasLost') return false;
  if (own === 'Sealed' || hasGeneration !== true) return true;
  // With generations, a missing timeline is sealed only if other members may have lost it too. If a compute creates the replica again, that
  // replica lacks the generation, and could win an election only together with a second such replica. So for a single loss a seal is not
  // needed, and it has a cost: the operator can pull a missing replica, but has to restart the pod for a sealed one. After a lost quorum a
  // seal is always needed, because the operator then pulls nothing by itself, and there may be two such replicas.
  if (refusal === 'QuorumLost' || refusal === 'AllReplicasLost') return true;
  return isManaged && (others.length === 0 || others.some((state) => state !== 'Present' && state !== 'Damaged'));
}

/**
 * Whether the safekeeper's start should wait for this timeline, in a setup where nothing would replace a seal later.
 * `holderCount` is the number of peers that have any timelines. `isWatched` says that an operator tracks this timeline.
 */
export function isWorthWaiting(
  { own, hasGeneration, refusal, others }: Debt,
  holderCount: number,
  isWatched: boolean,
): boolean {
  // Do not wait for a missing timeline with generations: the operator can pull it while the safekeeper runs.
  if (own === 'Missing' && hasGeneration === true) return false;
  const isLost = (refusal === 'QuorumLost' || refusal === 'AllReplicasLost') && !others.includes('Unreachable');
  // Do not wait if the quorum is lost. If an operator tracks the timeline, its rescue needs running safekeepers. And if
  // the other members have kept their disks but lack the timeline, it was most likely deleted.
  return !(isLost && (isWatched || holderCount >= Math.max(1, others.length)));
}

/**
 * How much longer a safekeeper waits if it lets a peer start first (`yieldsToPeer`). That is enough for the peer to end its own
 * wait, and to start.
 */
export const YIELD_MS = 10_000;

/**
 * Whether this safekeeper waits longer for intact peers, so that a peer which is also still in `restore` starts first.
 * Otherwise two safekeepers that wait for each other would both seal the timeline, and neither could then be restarted
 * for its repair.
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
 * Whether `restore` knows every timeline that belongs on an empty disk. That matters because an unknown timeline cannot be sealed. A
 * timeline usually has three members, so two peers have it. If at most one peer is unreachable or empty, the timeline is therefore on
 * some peer's list.
 */
export function knowsWhatIsOwed({ holderCount, otherCount, isComplete, expectsTimelines }: Hearsay): boolean {
  // No peer has a timeline. If the operator expects some, wait: wrong volumes are more likely than three lost disks.
  if (holderCount === 0) return isComplete && !expectsTimelines;
  return isComplete || otherCount <= 1;
}

/** `--on-partial`: what follows a refill that has not restored everything. */
export type OnPartial = 'fail' | 'continue' | 'wait';

export interface Refilled {
  readonly mayLackMore: boolean;
  /** Why the refill ended early, if it did. */
  readonly stopped: string | undefined;
  /** The number of complete timelines on the disk. */
  readonly onDisk: number;
  /** The number of timelines that the start should wait for (see {@link isWorthWaiting}). */
  readonly keepingFromStart: number;
}

/** The value of `stopped` if a person or the parent process has ended the refill. */
export const INTERRUPTED = 'Interrupted';

/**
 * Whether the safekeeper starts after an incomplete refill, with the missing timelines sealed. A safekeeper whose disk was in use
 * always starts. On an empty disk, `restore` keeps trying unless `prefersSeals` is set: otherwise a peer that is merely late
 * would leave a replica sealed until a person acts.
 */
export function startsIncomplete(onPartial: OnPartial, refilled: Refilled, prefersSeals: boolean): boolean {
  const { mayLackMore, stopped, onDisk, keepingFromStart } = refilled;
  if (onPartial === 'fail' || stopped === INTERRUPTED || stopped === 'SafekeeperIdConflict') return false;
  // Start with the timelines that are there. Otherwise, after a power cut, all safekeepers might wait for each other.
  if (onPartial === 'continue' && onDisk > 0) return true;
  return !mayLackMore && stopped === undefined && (prefersSeals || keepingFromStart === 0);
}
