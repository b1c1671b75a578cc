import type { Action, Advice } from '../advice.ts';
import type { Alternative } from './way.ts';

/** Why a timeline cannot go on until a person accepts that commits may be lost. `note` is appended to the advice. */
export interface LostQuorum {
  readonly kind: 'DisksLost' | 'TwoHistories';
  readonly note?: string | undefined;
}

/** Returns the cause for a timeline that has lost its quorum because disks were lost. The advice for this cause offers a rescue. */
export function disksLost(note?: string): LostQuorum {
  return { kind: 'DisksLost', note };
}

export const KEEP_COPIES: Advice = {
  text: 'Keep all computes and pageservers running: they may have the last copy of some commits',
};

export const BRING_DISK_BACK: Advice = { text: 'If a lost disk still exists, bring it back, which loses nothing' };

export const RESCUE_TERMS = {
  onlyIf: 'no lost disk can come back',
  price: 'commits that only the lost disks had are lost',
} as const;

export const TWO_HISTORIES_TERMS = {
  onlyIf: "you agree with the rescue's plan",
  price: 'the commits of the other history are lost',
} as const;

/**
 * Advises `rescue` if its plan can be accepted without further options. Otherwise advises `rescue --dry-run`, which shows what
 * the plan needs.
 */
export function offerRescue(
  isRescuable: boolean,
  action: Action = { kind: 'Rescue' },
): Advice & { readonly action: Action } {
  return isRescuable
    ? { text: 'Rescue the timeline with the WAL that is left (the command shows its plan, and asks first)', action }
    : { text: 'See what is needed to rescue the timeline with the WAL that is left', action: { kind: 'ShowRescue' } };
}

export function rescueInstead(isRescuable: boolean, action?: Action): Alternative {
  return { ...RESCUE_TERMS, ...offerRescue(isRescuable, action) };
}
