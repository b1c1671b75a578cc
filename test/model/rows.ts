import { type Membership, NO_MEMBERSHIP } from '../../src/domain/membership.ts';
import { term } from '../../src/domain/term.ts';
import { configuration, type StatusValues } from '../support/domain/observations.ts';
import type { Invariant } from './consensus.ts';
import { type Bounds, FINAL } from './layout.ts';
import {
  CHANGE_REPEATED,
  HALF_DONE_FENCE,
  MISSED_CHANGE,
  NEW_LEADER,
  NEW_MEMBER_LOST,
  OLD_LEADER,
  type OpeningStep,
  REPLACED_PREFIX,
} from './opening.ts';
import { type Bend, shipped, type Variant } from './variant.ts';
import type { WalkLimits } from './walk.ts';

/** One search and what it has to find. */
export interface Row {
  readonly name: string;
  readonly variant: Variant;
  readonly bounds: Bounds;
  /** One of these invariants must be violated. Empty when all must hold. */
  readonly violates: readonly Invariant[];
  /** Steps before a complete search, for rows that have too many states from the beginning. */
  readonly opening?: readonly OpeningStep[];
  /** Guided random walks in place of a complete search, for rows with too many states. */
  readonly walk?: WalkLimits;
}

/** Bounds of rows that have no reason for others. */
export const DEFAULT_BOUNDS: Bounds = {
  members: 3,
  proposers: 2,
  campaigns: 3,
  entries: 1,
  losses: 1,
  recoveries: 1,
};
const SHORT: Bounds = { ...DEFAULT_BOUNDS, campaigns: 2 };
/** The smallest bounds in which a stale plan does harm. */
export const TWICE: Bounds = { ...SHORT, losses: 2, recoveries: 2 };

/** Elections without records. */
const VOTES: Bounds = { ...DEFAULT_BOUNDS, entries: 0 };
const TWICE_VOTES: Bounds = { ...TWICE, entries: 0 };
const TWO_LOST: Bounds = { ...SHORT, losses: 2 };
const TWO_LOST_NO_FENCE: Bounds = { ...TWO_LOST, recoveries: 0 };

/** No copies. */
const REFILLED: Bounds = { ...DEFAULT_BOUNDS, recoveries: 0 };

const UNSAFE: readonly Invariant[] = ['I1', 'I2'];
/** Above every LSN of the model, so that terms multiplied by it decide first. */
const WEIGHT = 1n << 20n;

const byTermBeforeFlush = (values: StatusValues): StatusValues => ({
  ...values,
  flushLsn: BigInt(values.term ?? 0) * WEIGHT + BigInt(values.flushLsn ?? 0),
});
const byTermFirst = (values: StatusValues): StatusValues => ({
  ...values,
  lastLogTerm: BigInt(values.term ?? 0) * WEIGHT + BigInt(values.lastLogTerm ?? 0),
});
const raisedAsElected = (values: StatusValues): StatusValues => ({ ...values, lastLogTerm: values.term ?? 0 });
const hidingHollowness = (values: StatusValues): StatusValues =>
  values.flushLsn === 0n ? { ...values, flushLsn: 1_000n } : values;
const membershipAs =
  (change: (membership: Membership) => Partial<Membership>) =>
  (values: StatusValues): StatusValues => {
    const { membership = NO_MEMBERSHIP } = values;
    return { ...values, membership: { ...membership, ...change(membership) } };
  };
const oldSetOnly = membershipAs(() => ({ newMembers: null }));
const newSetOnly = membershipAs(({ members, newMembers }) => ({ members: newMembers ?? members, newMembers: null }));
const everybody = membershipAs(() => configuration(FINAL + 1, [1, 2, 3, 4]));
/** Puts the fence this far above the witnesses' highest term, whatever the clock says. */
const fenceAbove =
  (distance: bigint): Bend =>
  (intent, witnesses) => {
    const highest = witnesses.reduce((known, { status }) => (status.term > known ? status.term : known), term(0n));
    return { ...intent, fence: { ...intent.fence, term: term(highest + distance) } };
  };

/** The members change from A, B, C to A, B, D. */
const CHANGE: Bounds = { ...SHORT, members: 4, replaced: 1 };

const holds = (name: string, variant: Variant, bounds: Bounds): Row => ({ name, variant, bounds, violates: [] });
const unsafe = (name: string, variant: Variant, bounds: Bounds): Row => ({ name, variant, bounds, violates: UNSAFE });

const loses = (name: string, variant: Variant, bounds: Bounds): Row => ({ name, variant, bounds, violates: ['I1'] });

const ONE_CLOCK: Variant = shipped({ clockDifference: 0 });
const ANY_SILENT: Variant = { ...ONE_CLOCK, silence: true };
const duringChange = (opening: readonly OpeningStep[], row: Row): Row => ({ ...row, opening });

/** The shipped rules; the longest row first. */
export const SHIPPED: readonly Row[] = [
  holds('one loss', shipped({ clockDifference: 0 }), SHORT),
  {
    ...holds('after a half-done fence: two losses, two operators, one record', shipped(), TWICE),
    opening: HALF_DONE_FENCE,
  },
  holds('an archive in place of the copy', shipped({ archives: 'Compared', clockDifference: 0 }), SHORT),
  {
    ...holds('a prefix that a leader has replaced', shipped({ archives: 'Continued' }), DEFAULT_BOUNDS),
    opening: REPLACED_PREFIX,
  },
  holds('a repair that crashes at any step', shipped({ repairs: 'Undone', clockDifference: 0 }), SHORT),
  holds('a created replica gets its vote behind a fence', shipped({ hollow: true, refill: 'BehindFence' }), REFILLED),
  duringChange(OLD_LEADER, holds('members change: the old leader commits', ANY_SILENT, CHANGE)),
  duringChange(NEW_LEADER, holds('members change: two members know the joint set only', ANY_SILENT, CHANGE)),
  duringChange(MISSED_CHANGE, holds('members change: an old member has missed it', ONE_CLOCK, CHANGE)),
  duringChange(
    CHANGE_REPEATED,
    holds('members change: a new member is lost, the change repeated', ONE_CLOCK, { ...CHANGE, repeats: 1 }),
  ),
];

/** Wrong rules. The model proves something only because it finds their violations. */
export const WRONG: readonly Row[] = [
  loses('by grace: nobody is raised', shipped({ bendPlan: fenceAbove(0n) }), SHORT),
  loses(
    'by grace, because of acknowledgements alone',
    shipped({ bendPlan: fenceAbove(0n), lostVotes: 'Dropped' }),
    SHORT,
  ),
  unsafe('a fence one above the highest known term', shipped({ bendPlan: fenceAbove(1n) }), VOTES),
  loses('a half-done fence', shipped({ raised: 'OneUnnoticed' }), SHORT),
  loses('a donor chosen from reads before the raise', shipped({ look: 'BeforeFence' }), SHORT),
  loses('the survivor, while it lags', { ...ONE_CLOCK, survivor: 'AtOnce' }, TWO_LOST_NO_FENCE),
  unsafe('the survivor, without a compute', { ...ONE_CLOCK, survivor: 'WithoutCompute' }, TWO_LOST_NO_FENCE),
  loses('one witness of two', shipped({ witnesses: 'OneTooFew' }), SHORT),
  loses('an archive of any age in place of the copy', shipped({ archives: 'Any' }), SHORT),
  {
    ...loses('a prefix that is not confirmed', shipped({ archives: 'ContinuedBlindly' }), DEFAULT_BOUNDS),
    opening: REPLACED_PREFIX,
  },
  loses('a replaced safekeeper that runs again', shipped({ replaced: 'Runs', clockDifference: 0 }), SHORT),
  unsafe('an old replica put back over its successor', shipped({ repairs: 'UndoneLate', clockDifference: 0 }), SHORT),
  loses('a created replica gets its vote at once', shipped({ hollow: true, refill: 'AtOnce' }), REFILLED),
  loses(
    'a created replica gets its vote before an election after the fence',
    shipped({ hollow: true, refill: 'BehindFence', view: raisedAsElected }),
    REFILLED,
  ),
  unsafe('a created replica votes below the others', shipped({ hollow: true, refill: 'AtFence' }), REFILLED),
  unsafe("a replica without the fence's term", shipped({ floor: 'None' }), SHORT),
  {
    ...unsafe('clocks that differ by the grace period', shipped({ clockDifference: 4 }), TWICE),
    opening: HALF_DONE_FENCE,
  },
  duringChange(
    OLD_LEADER,
    loses('members change: the witness bound in the new set only', { ...ANY_SILENT, view: newSetOnly }, CHANGE),
  ),
  duringChange(
    NEW_LEADER,
    loses('members change: the witness bound in the old set only', { ...ANY_SILENT, view: oldSetOnly }, CHANGE),
  ),
  duringChange(
    NEW_LEADER,
    loses('members change: an old member counted in the new set', { ...ANY_SILENT, view: everybody }, CHANGE),
  ),
  duringChange(
    MISSED_CHANGE,
    loses('members change: a copy with the old configuration', { ...ONE_CLOCK, configuration: 'Initial' }, CHANGE),
  ),
  // What the storage controller does when it is asked again before the member is restored.
  duringChange(
    CHANGE_REPEATED,
    loses(
      'members change: repeated while a new member is lost',
      { ...ONE_CLOCK, filled: 'Again' },
      { ...CHANGE, repeats: 1, recoveries: 0 },
    ),
  ),
  // Safe, but nothing is ever restored: this is how the final read treats a half-done fence.
  { ...holds('a half-done fence, noticed', shipped({ raised: 'One' }), SHORT), violates: ['I3'] },
];

/** Only for `make model`, because they take minutes and gigabytes. */
export const DEEP: readonly Row[] = [
  duringChange(NEW_MEMBER_LOST, holds('members change: a new member is lost', ONE_CLOCK, { ...CHANGE, repeats: 1 })),
  holds('one loss, three campaigns', shipped(), DEFAULT_BOUNDS),
  holds('a created replica, four campaigns', shipped({ hollow: true, refill: 'BehindFence' }), {
    ...REFILLED,
    campaigns: 4,
  }),
  holds('one loss, two records', shipped(), { ...DEFAULT_BOUNDS, entries: 2 }),
  holds('one loss, three proposers', shipped(), { ...DEFAULT_BOUNDS, proposers: 3 }),
  loses('donor by (last_log_term, term, flush_lsn)', shipped({ view: byTermBeforeFlush }), DEFAULT_BOUNDS),
  loses('donor by (term, last_log_term, flush_lsn)', shipped({ view: byTermFirst }), DEFAULT_BOUNDS),
  holds('a prefix of any member and any age', shipped({ archives: 'Continued', clockDifference: 0 }), SHORT),
  holds('an archive, three campaigns', shipped({ archives: 'Compared' }), DEFAULT_BOUNDS),
  holds('two losses, two operators, no records', shipped(), TWICE_VOTES),
  holds('the survivor, once it is level', { ...ONE_CLOCK, survivor: 'Level' }, TWO_LOST),
  holds('a hollow replica is no witness', shipped({ hollow: true }), TWO_LOST),
  loses('a hollow replica counted as witness', shipped({ hollow: true, view: hidingHollowness }), TWO_LOST),
];

export const ALL_ROWS: readonly Row[] = [...SHIPPED, ...WRONG, ...DEEP];
