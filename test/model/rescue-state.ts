import type { Baseline } from '../../src/domain/history/baseline.ts';
import type { SafekeeperId } from '../../src/domain/ids.ts';
import type { Lsn } from '../../src/domain/lsn.ts';
import type { Rescue } from '../../src/domain/rescue/rescue.ts';
import type { RescueStep } from '../../src/domain/rescue/steps.ts';

// The world of the rescue's model (rescue.ts). Positions count segments.

/** `winner` is the compute that was elected in the term. A seed's entry has none. */
export type History = ReadonlyArray<readonly [term: number, start: number, winner?: Author]>;
/** The `Old` compute wrote before the loss. The `New` one starts after it, and writes other bytes. */
export type Author = 'Old' | 'New';

export interface Replica {
  term: number;
  history: History;
  start: number;
  end: number;
  /** Whose bytes it has just before `COMPUTE_END`. Only a fingerprint shows this to the operator. */
  author?: Author;
  hasMetCompute: boolean;
  isBorrowed: boolean;
}

export interface Compute {
  /** Postgres survives only an election that finds this term at the end of the log. Undefined before its first election. */
  lastElected: number | undefined;
  /** It has WAL from here on. */
  walStart: number;
  hasStarted: boolean;
  /** Of its walproposer. Undefined until a majority has greeted. */
  term: number | undefined;
  /** Undefined during an election. */
  history: History | undefined;
  greeted: Record<number, number>;
  votes: Record<number, { history: History; end: number }>;
}

export interface State {
  replicas: Array<Replica | 'Absent' | 'Sealed' | 'Excluded' | 'Gone'>;
  computes: Partial<Record<Author, Compute>>;
  pageserver: { memory: number; uploaded: number; isHurried: boolean; mayCrash: boolean };
  baseline: Baseline | undefined;
  rescue: Rescue | undefined;
}

export interface Situation {
  /** With `restore` containers. */
  readonly isProtected: boolean;
  /** The old compute. `Known`: it is the one that the operator has last seen write. */
  readonly compute: 'None' | 'Known' | 'Unknown';
  readonly hasRemoteWal: boolean;
  /**
   * A new compute may start at any moment. `Prompt`: once it runs and a majority is up, it is elected before any timer of the planner
   * runs out, and before a pod has restarted. `Slow`: it may take any time.
   */
  readonly newCompute?: 'Prompt' | 'Slow';
  /** Safekeeper 3 never responds, and the decision gives it up. */
  readonly hasGoneMember?: boolean;
  /** Replicas and pageserver are not lost, but went back to before the old compute's election. So its term can be granted again. */
  readonly hasRolledBack?: boolean;
  /** A replica that has the baseline's highest commit says whether the bytes before it are the same. */
  readonly hasFingerprint?: boolean;
  /** Tells the planner that every position is uploaded. */
  readonly claimsUploads?: boolean;
  /** Changes the planner's steps, to show that the search notices a missing rule. */
  readonly alter?: (step: RescueStep, rescue: Rescue) => RescueStep;
}

/** The old compute was elected at `ELECTED`, and has committed up to `COMPUTE_END`. A new one writes as far. */
export const [ELECTED, UPLOADED, IN_MEMORY, REMOTE_END, COMPUTE_END] = [2, 3, 4, 5, 6];
export const OLD_TERM = 3;
export const HISTORY: History = [
  [1, 1],
  [OLD_TERM, ELECTED],
];
export const FENCE = 2_048;
export const INDEXES = [0, 1, 2];

export const lsnAt = (position: number) => (BigInt(position) << 24n) as Lsn;
export const positionOf = (lsn: Lsn) => Number(lsn >> 24n);
export const idOf = (index: number) => BigInt(index + 1) as SafekeeperId;
export const lastTermOf = ({ history, end }: Pick<Replica, 'history' | 'end'>) =>
  history.findLast(([, start]) => start <= end)?.[0] ?? 0;

export class Violation extends Error {}

export function holders({ replicas }: State): Replica[] {
  return replicas.filter((replica) => typeof replica === 'object');
}
