import type { Baseline } from '../domain/history/baseline.ts';
import { INVALID_LSN, maxLsn } from '../domain/lsn.ts';
import type { Positions } from '../domain/replicas/timeline-facts.ts';
import { type FieldName, ROWS } from './baseline-fields.ts';

/** These say best which baseline is the later one. The time comes before the LSNs, because a decision takes a baseline back. */
const LEADING: readonly FieldName[] = ['readAtMs', 'replacedBytes', 'conflict', 'endLsn', 'owedLsn'];
const BY_AGE = [
  ...LEADING.flatMap((leading) => ROWS.filter(([name]) => name === leading)),
  ...ROWS.filter(([name]) => !LEADING.includes(name)),
];

/**
 * Of two stored copies of a timeline's positions, the later one. The order of the arguments counts only if their baselines are equal:
 * then the first one wins, with its replicas.
 */
export function mergePositions(one: Positions, other: Positions): Positions {
  const [first, second] = [one.baseline, other.baseline];
  if (first === undefined && second === undefined) return furthestCommit(other) > furthestCommit(one) ? other : one;
  if (first === undefined || second === undefined) return first === undefined ? other : one;
  if (continues(first, second)) return one;
  return continues(second, first) || isLater(second, first) ? other : one;
}

/** A baseline only grows between two decisions. That holds whatever the times say, because a clock may have been set back. */
function continues(later: Baseline, earlier: Baseline): boolean {
  return (
    (later.conflict ?? earlier.conflict) === undefined &&
    ROWS.every(([name, { namesHistory }]) => namesHistory !== true || later[name] === earlier[name]) &&
    later.term >= earlier.term &&
    later.endLsn > earlier.endLsn
  );
}

/** By the first field that differs. One that is set counts as later than one that is not. */
function isLater(one: Baseline, other: Baseline): boolean {
  for (const [name, { codec }] of BY_AGE) {
    const numbersOf = (value: unknown) => (value === undefined ? [] : codec.toNumbers(value));
    const [own, theirs] = [numbersOf(one[name]), numbersOf(other[name])];
    if (own.length !== theirs.length) return own.length > theirs.length;
    const at = own.findIndex((number, index) => number !== theirs[index]);
    if (at >= 0) return (own[at] ?? 0n) > (theirs[at] ?? 0n);
  }
  return false;
}

function furthestCommit({ replicas }: Positions): bigint {
  return [...replicas.values()].reduce((far, { commitLsn = far }) => maxLsn(far, commitLsn), INVALID_LSN);
}
