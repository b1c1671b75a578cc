import type { Advice } from '../../domain/advice.ts';

/** The rules of gate.ts. */
export type BlockerReason =
  | 'NotPermitted'
  | 'NoController'
  | 'Unmanaged'
  | 'WouldUpdate'
  | 'Doubted'
  | 'NotRefilled'
  | 'SuccessorRefused'
  | 'NoRestore'
  | 'OutOfOrder'
  | 'Stranded'
  | 'MayStrand'
  | 'Paused'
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
  /** Follows "because". */
  readonly message: string;
  readonly advice: Advice;
}

/** It stays until a person acts. */
export interface LastingBlocker extends Objection {
  readonly reason: BlockerReason;
  readonly isPassing: false;
}

/** It ends by itself, or with an incident that has its own advice. */
interface PassingBlocker extends Pick<LastingBlocker, 'reason' | 'message'> {
  readonly isPassing: true;
  readonly advice?: undefined;
}

export type Blocker = LastingBlocker | PassingBlocker;
