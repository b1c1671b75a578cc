import type { Generation, Member } from './layout.ts';
import type { ModelTerm } from './logs.ts';

/** The part of a planned recovery that a task keeps. */
export interface PlannedRecovery {
  /** The fence's term. */
  readonly floor: ModelTerm;
  /** Mask of the members that are raised, and must stay witnesses until the copy. */
  readonly witnesses: number;
  /** Mask of lost members that a new fence covers; undefined when the remembered fence serves. */
  readonly covers: number | undefined;
  /** Generation of the configuration that it is made for. */
  readonly generation: Generation;
}

/** Result of the final read. */
export interface ConfirmedRecovery {
  readonly donor: Member;
  /** End of the donor's log, as a number of `Decisions`. */
  readonly expected: number;
}
