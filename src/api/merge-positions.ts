import type { Baseline } from '../domain/history/baseline.ts';
import { INVALID_LSN, maxLsn } from '../domain/lsn.ts';
import type { Positions } from '../domain/replicas/timeline-facts.ts';
import { type FieldName, ROWS } from './baseline-fields.ts';

/**
 * The fields that are compared first to decide which of two baselines is newer. The time of the read is compared before the LSNs, because a
 * rescue or `force-donor` can set a baseline's LSNs back.
 */
const LEADING: readonly FieldName[] = ['readAtMs', 'replacedBytes', 'conflict', 'endLsn', 'owedLsn'];
const BY_AGE = [
  ...LEADING.flatMap((leading) => ROWS.filter(([name]) => name === leading)),
  ...ROWS.filter(([name]) => !LEADING.includes(name)),
];

/**
 * Returns the newer of two stored copies of a timeline's positions. If their baselines are equal, `one` is returned, with the replicas'
 * positions that it has.
 */
export function mergePositions(one: Positions, other: Positions): Positions {
  const [first, second] = [one.baseline, other.baseline];
  if (first === undefined && second === undefined) return furthestCommit(other) > furthestCommit(one) ? other : one;
  if (first === undefined || second === undefined) return first === undefined ? other : one;
  if (continues(first, second)) return one;
  return continues(second, first) || isLater(second, first) ? other : one;
}

/**
 * Whether `later` describes the same history as `earlier`, with more WAL. If so, `later` is the newer baseline, because a baseline's WAL
 * only grows until the next rescue or `force-donor`. The stored times are ignored here, because a clock may have been set back.
 */
function continues(later: Baseline, earlier: Baseline): boolean {
  return (
    (later.conflict ?? earlier.conflict) === undefined &&
    ROWS.every(([name, { namesHistory }]) => namesHistory !== true || later[name] === earlier[name]) &&
    later.term >= earlier.term &&
    later.endLsn > earlier.endLsn
  );
}

/**
 * Whether `one` is newer than `other`, judged by the first field of `BY_AGE` in which they differ. A field that is set counts as newer than
 * an absent one.
 */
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
