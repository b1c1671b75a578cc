import type { SafekeeperId } from '../ids.ts';
import type { Observation } from '../observation.ts';
import type { ReplicaStateKind } from '../replicas/replica-state.ts';

// "Complete or sealed" in docs/internals/starts.md: when a stopped safekeeper may start, and what must not vote then.

/** What is on the disk of a timeline that could not be made complete. */
export type OwnState =
  | 'Missing'
  | 'Sealed'
  /** It has lost votes or the end of its log: it is hollow, or its control file or last segment is bad. */
  | 'Unfit'
  /** It knows its votes and how far its log goes, but older WAL is damaged, or somebody wants it replaced. */
  | 'Doubted'
  /** Nothing is known against it, but it could not be read, or compared with its peers. */
  | 'Unjudged';

/** A timeline that the safekeeper owes, and that is not complete on its disk. */
export interface Debt {
  readonly own: OwnState;
  /** Undefined when nobody has said. */
  readonly hasGeneration: boolean | undefined;
  /** Reason of the last failed attempt; undefined before the first. */
  readonly refusal: string | undefined;
  /** The other members at that attempt; empty when they are not known. */
  readonly others: readonly ReplicaStateKind[];
}

export interface Circumstances {
  /** An operator restarts the safekeeper to replace its seals. */
  readonly isManaged: boolean;
  /** A person has ordered the start. */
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
    // Its vote loses no commit, so it is not given up for good. And it may be the best replica there is: all may share
    // the damage, and all may be asked to repair at once.
    const canBeReplaced =
      others.includes('Present') && others.every((state) => state === 'Present' || state === 'Unreachable');
    return isManaged && canBeReplaced && refusal !== 'WalDamaged';
  }
  // The order gives up what nobody has, so that a compute can begin again at the pageserver's position.
  if (isOrdered && refusal === 'AllReplicasLost') return false;
  if (own === 'Sealed' || hasGeneration !== true) return true;
  // What a compute creates lacks the generation, and has a vote only beside others of its kind. The operator can pull a
  // missing replica, but needs a restart for a sealed one. Members that are unknown or away may have lost it too.
  return isManaged && (others.length === 0 || others.some((state) => state !== 'Present' && state !== 'Damaged'));
}

/**
 * Whether the start waits for the timeline where nothing would lift its seal. `holderCount` peers have listed timelines,
 * and `isWatched` says that an operator names this one.
 */
export function isWorthWaiting(
  { own, hasGeneration, refusal, others }: Debt,
  holderCount: number,
  isWatched: boolean,
): boolean {
  // The operator pulls it while the safekeeper runs.
  if (own === 'Missing' && hasGeneration === true) return false;
  const isLost = (refusal === 'QuorumLost' || refusal === 'AllReplicasLost') && !others.includes('Unreachable');
  // A rescue needs running safekeepers. And members that lack it but have kept their disks have most likely deleted it.
  return !(isLost && (isWatched || holderCount >= Math.max(1, others.length)));
}

/** Long enough for a peer to give up its own wait, and for its safekeeper to start. */
export const YIELD_MS = 10_000;

/**
 * Whether this safekeeper waits longer for witnesses, so that a peer which is being restored starts first. Otherwise two that
 * wait for each other would both seal, and each would be needed while the other is repaired.
 */
export function yieldsToPeer(observation: Observation, ownId: SafekeeperId): boolean {
  return [...observation.values()].some(({ id, answer }) => id < ownId && 'isRestoring' in answer);
}

/** What the peers of a safekeeper have said about their timelines. */
export interface Hearsay {
  /** Peers that have listed at least one timeline, and all others. */
  readonly holderCount: number;
  readonly otherCount: number;
  /** Every peer that has a disk, or the complete list from elsewhere, was read. */
  readonly isComplete: boolean;
  /** The operator knows that there are timelines, and does not name them all. */
  readonly expectsTimelines: boolean;
}

/**
 * Whether every timeline that belongs on an empty disk is known. One that is unknown cannot be sealed. A timeline usually
 * has three members, so while only one peer is unreachable or empty, another member lists it.
 */
export function knowsWhatIsOwed({ holderCount, otherCount, isComplete, expectsTimelines }: Hearsay): boolean {
  // All disks are empty. That is more often a wrong volume than three lost ones.
  if (holderCount === 0) return isComplete && !expectsTimelines;
  return isComplete || otherCount <= 1;
}

/** `--on-partial`: what follows a refill that has not restored everything. */
export type OnPartial = 'fail' | 'continue' | 'wait';

export interface Refilled {
  readonly mayLackMore: boolean;
  /** Reason why it ended early, if it did. */
  readonly stopped: string | undefined;
  /** Complete timelines on the disk. */
  readonly onDisk: number;
  /** Timelines that are {@link isWorthWaiting}. */
  readonly keepingFromStart: number;
}

/** Reason of a stop by a person or by the parent process. */
export const INTERRUPTED = 'Interrupted';

/**
 * Whether the safekeeper starts after an incomplete refill, with its debts sealed. A disk that was in use always starts.
 * Unless it `prefersSeals`, it goes on trying: a peer that is late would otherwise cost a replica until a person comes.
 */
export function startsIncomplete(onPartial: OnPartial, refilled: Refilled, prefersSeals: boolean): boolean {
  const { mayLackMore, stopped, onDisk, keepingFromStart } = refilled;
  if (onPartial === 'fail' || stopped === INTERRUPTED || stopped === 'SafekeeperIdConflict') return false;
  // After a power cut safekeepers with timelines may all wait for each other.
  if (onPartial === 'continue' && onDisk > 0) return true;
  return !mayLackMore && stopped === undefined && (prefersSeals || keepingFromStart === 0);
}
