import type { RecoveryIntent } from '../../src/domain/recovery/recovery-intent.ts';
import type { Witness } from '../../src/domain/replicas/replica-state.ts';
import type { StatusValues } from '../support/domain/observations.ts';

export type Bend = (intent: RecoveryIntent, witnesses: readonly Witness[]) => RecoveryIntent;

/** How the world of a row behaves, and how the shipped functions are called or their results changed. */
export interface Variant {
  /** Seconds between a loss and the first plan for it. */
  readonly gracePeriod: number;
  /** Seconds by which the clocks of two operators may differ. */
  readonly clockDifference: number;
  /** `Kept`: a vote counts until the end of the connection is noticed, even if the voter has lost its disk. */
  readonly lostVotes: 'Kept' | 'Dropped';
  /** Whether an operator can distinguish a safekeeper's processes, which `servesFence` and `confirmIntent` rely on. */
  readonly processes: 'Told' | 'Alike';
  /** Which witnesses are raised before the final read: all, or only the first one, with or without the final read noticing. */
  readonly raised: 'All' | 'One' | 'OneUnnoticed';
  /** Whether the donor is chosen by the reads after the fence, or by those of the plan. */
  readonly look: 'BehindFence' | 'BeforeFence';
  /** `OneTooFew`: plans use one witness fewer than the bound, and count the answer of another one in its place. */
  readonly witnesses: 'All' | 'OneTooFew';
  /** Whether members may give no answer. Then the witness bound itself decides. */
  readonly silence: boolean;
  /** Whether a compute may create a lost timeline again, empty. In the model that member neither votes nor acknowledges. */
  readonly hollow: boolean;
  /**
   * Whether such a replica gets the timeline's configuration, and with it its vote: never, when the shipped rule allows it, or at
   * once. `AtFence`: it is raised to the fence's term alone.
   */
  readonly refill: 'None' | 'BehindFence' | 'AtFence' | 'AtOnce';
  /** Term of a restored replica: the donor's, which the fence has raised, or the last one in the copied log. */
  readonly floor: 'Fence' | 'None';
  /**
   * Whether an archive may be installed in place of a copy: never, when the shipped rule allows it, or always. It may be of
   * any member and any age. `Continued`: it is the prefix that was copied before the fence, and gets the rest of the donor's log
   * if the shipped rule confirms it; `ContinuedBlindly`: in any case.
   */
  readonly archives: 'None' | 'Compared' | 'Any' | 'Continued' | 'ContinuedBlindly';
  /**
   * Whether a replaced safekeeper never answers again, or goes on with its old disk for computes that have the old list.
   */
  readonly replaced: 'Silent' | 'Runs';
  /**
   * Whether a loss may be a repair, which sets a replica aside and can crash: the old one is then put back, only while its
   * new replica is not in place, or at any time.
   */
  readonly repairs: 'None' | 'Undone' | 'UndoneLate';
  /**
   * Whether the last replica is copied without a fence. `Level`: to one member, once a compute has sent it all that the lost
   * ones had acknowledged. The others leave out one of these conditions.
   */
  readonly survivor: 'None' | 'Level' | 'AtOnce' | 'WithoutCompute';
  /** `Again`: a repeated change also fills a new member that has lost its disk since, without a fence. */
  readonly filled: 'Once' | 'Again';
  /** The membership configuration of a restored replica. */
  readonly configuration: 'Newest' | 'Initial';
  /** What the decisions see of a replica's status. */
  readonly view: (values: StatusValues) => StatusValues;
  /** Changes a plan, given the witnesses that it was made from. */
  readonly bendPlan: Bend;
}

const SHIPPED: Variant = {
  gracePeriod: 4,
  clockDifference: 2,
  lostVotes: 'Kept',
  processes: 'Told',
  raised: 'All',
  look: 'BehindFence',
  witnesses: 'All',
  silence: false,
  hollow: false,
  refill: 'None',
  floor: 'Fence',
  archives: 'None',
  replaced: 'Silent',
  repairs: 'None',
  survivor: 'None',
  filled: 'Once',
  configuration: 'Newest',
  view: (values) => values,
  bendPlan: (intent) => intent,
};

/** The shipped rules with these changes. */
export function shipped(changes: Partial<Variant> = {}): Variant {
  return { ...SHIPPED, ...changes };
}
