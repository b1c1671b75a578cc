import type { Advice } from '../../domain/advice.ts';

/** One reason for each rule in gate.ts. */
export type BlockerReason =
  | 'NotPermitted'
  | 'NoController'
  | 'Unmanaged'
  | 'WouldUpdate'
  | 'WouldChange'
  | 'Doubted'
  | 'NotRefilled'
  | 'SuccessorRefused'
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
  /** The reason, worded so that it can follow "because". */
  readonly message: string;
  readonly advice: Advice;
}

/** A blocker that stays until a person acts. */
export interface LastingBlocker extends Objection {
  readonly reason: BlockerReason;
  readonly isPassing: false;
}

/**
 * A blocker without advice. Either it ends by itself, or its cause is an incident for which the status gives advice
 * elsewhere.
 */
interface PassingBlocker extends Pick<LastingBlocker, 'reason' | 'message'> {
  readonly isPassing: true;
  readonly advice?: undefined;
}

export type Blocker = LastingBlocker | PassingBlocker;
