import type { Advice } from '../../domain/advice.ts';

/** Why a pod may not be removed. Each value is the name of one rule in gate.ts. */
export type BlockerReason =
  | 'NotPermitted'
  | 'NoController'
  | 'Unmanaged'
  | 'WouldUpdate'
  | 'WouldChange'
  | 'Doubted'
  | 'NotRefilled'
  | 'RefillFailed'
  | 'NextPodRefused'
  | 'NoRestore'
  | 'OutOfOrder'
  | 'HoldsUpOthers'
  | 'Stranded'
  | 'MayStrand'
  | 'Paused'
  | 'PodMissing'
  | 'Needed'
  | 'Unidentified'
  | 'DiskNeeded'
  | 'WitnessAway'
  | 'BudgetClosed'
  | 'RestartUnderWay'
  | 'Unproven'
  | 'Untried'
  | 'Unlocked'
  | 'SiteUnread';

export interface Objection {
  /** Why the pod may not be removed. The text is a clause that fits after the word "because". */
  readonly message: string;
  readonly advice: Advice;
}

/** A reason against removing a pod. Unlike a `PassingBlocker`, it does not go away until a person acts. */
export interface LastingBlocker extends Objection {
  readonly reason: BlockerReason;
  readonly isPassing: false;
}

/**
 * A temporary reason against removing a pod, for example that another safekeeper is down. It carries no advice for the user: either the
 * problem ends by itself, or another part of the status already says what to do.
 */
interface PassingBlocker extends Pick<LastingBlocker, 'reason' | 'message'> {
  readonly isPassing: true;
  readonly advice?: undefined;
}

export type Blocker = LastingBlocker | PassingBlocker;
