import type { SafekeeperId } from '../domain/ids.ts';
import { lsn } from '../domain/lsn.ts';
import { generation } from '../domain/membership.ts';
import type { Baseline } from '../domain/history/record.ts';
import { TERMS_MAX } from '../domain/history/history.ts';
import { type KnownPosition, migrateBaseline, type Positions } from '../domain/replicas/timeline-facts.ts';
import { term, type TermLsn } from '../domain/term.ts';

// Positions as one line: in memory, in the ledger, in a status and in a roster. As objects they would take five times the space.

const NUMBERS = /^[0-9a-f]{1,16}$/;
const U32_MAX = 2n ** 32n - 1n;
const READ_TIME = /^((?:[0-9a-f]+:){5})[0-9a-f]+/;
const RESCUE_ID = /^[0-9a-f]{12}$/;

export function packPositions({ baseline, replicas }: Positions): string {
  const parts = [baseline === undefined ? '-' : packBaseline(baseline)];
  for (const [id, at] of replicas) {
    if ('term' in at) parts.push(pack(id, at.commitLsn ?? 0, at.flushLsn, at.term, at.lastLogTerm, at.generation));
    else if (at.commitLsn !== undefined) parts.push(pack(id, at.commitLsn));
  }
  // Earlier releases skip parts that have a name.
  const { conflict, decidedLsn, replacedEndLsn, resumedTerm, owedLsn } = baseline ?? {};
  if (decidedLsn !== undefined) parts.push(`d=${pack(decidedLsn)}`);
  if (replacedEndLsn !== undefined) parts.push(`r=${pack(replacedEndLsn)}`);
  if (resumedTerm !== undefined) parts.push(`t=${pack(resumedTerm)}`);
  if (owedLsn !== undefined) parts.push(`o=${pack(owedLsn)}`);
  if (conflict !== undefined) parts.push(`f=${pack(...conflict.flatMap((side) => [side.term, side.lsn]))}`);
  return parts.join(' ');
}

/** Leaves out what is malformed. */
export function unpackPositions(line: string): Positions {
  const parts = line.split(' ');
  const [first = [], ...rest] = parts.map(numbersOf);
  const replicas = new Map<SafekeeperId, KnownPosition>();
  for (const [id, commit, flush = 0n, voted = 0n, logTerm = 0n, configured] of rest) {
    if (id === undefined || commit === undefined) continue;
    const log =
      configured === undefined || configured > U32_MAX
        ? {}
        : {
            flushLsn: lsn(flush),
            term: term(voted),
            lastLogTerm: term(logTerm),
            generation: generation(Number(configured)),
          };
    replicas.set(id as SafekeeperId, { commitLsn: lsn(commit), ...log });
  }
  const baseline = unpackBaseline(first, replicas);
  return { baseline: baseline === undefined ? undefined : Object.assign(baseline, unpackNamed(parts)), replicas };
}

function unpackNamed(parts: readonly string[]): Partial<Baseline> {
  const named = (name: string) => numbersOf(parts.find((part) => part.startsWith(name))?.slice(name.length) ?? '');
  const [[decided], [replacedEnd], [resumed], sides] = [named('d='), named('r='), named('t='), named('f=')];
  const [owed] = named('o=');
  return {
    decidedLsn: decided === undefined ? undefined : lsn(decided),
    replacedEndLsn: replacedEnd === undefined ? undefined : lsn(replacedEnd),
    resumedTerm: resumed === undefined ? undefined : term(resumed),
    owedLsn: owed === undefined ? undefined : lsn(owed),
    conflict: sides.length === 4 ? termsOf(sides) : undefined,
  };
}

function numbersOf(part: string): bigint[] {
  const numbers = part.split(':');
  return numbers.every((digits) => NUMBERS.test(digits)) ? numbers.map((digits) => BigInt(`0x${digits}`)) : [];
}

function termsOf(pairs: readonly bigint[]): TermLsn[] {
  return pairs.flatMap((number, at) => (at % 2 === 0 ? [] : { term: term(pairs[at - 1] ?? 0n), lsn: lsn(number) }));
}

/** Whether two lines differ in more than the time of the last read, which also changes for a timeline at rest. */
export function havePositionsChanged(before: string, after: string): boolean {
  return before !== after && before.replace(READ_TIME, '$1') !== after.replace(READ_TIME, '$1');
}

function pack(...numbers: readonly (bigint | number)[]): string {
  return numbers.map((number) => number.toString(16)).join(':');
}

/** Earlier releases wrote, and read, only the first three numbers. Optional ones are 0 when absent, and otherwise one more. */
function packBaseline(baseline: Baseline): string {
  const { startLsn, commitLsn, endLsn, terms, readAtMs, rescue = '', replacedBytes } = baseline;
  return pack(
    startLsn,
    commitLsn,
    baseline.generation,
    endLsn,
    baseline.term,
    Math.max(0, Math.floor(readAtMs / 1_000)),
    RESCUE_ID.test(rescue) ? BigInt(`0x${rescue}`) + 1n : 0,
    replacedBytes === undefined ? 0 : replacedBytes + 1n,
    ...terms.flatMap((entry) => [entry.term, entry.lsn]),
  );
}

function unpackBaseline(numbers: readonly bigint[], replicas: Positions['replicas']): Baseline | undefined {
  const [start, committed, common = 0n, end, last = 0n, readAtS = 0n, rescue = 0n, replaced = 0n, ...pairs] = numbers;
  if (start === undefined || committed === undefined || common > U32_MAX) return undefined;
  const ofAll = { startLsn: lsn(start), commitLsn: lsn(committed), generation: generation(Number(common)) };
  if (end === undefined) return migrateBaseline(ofAll, replicas.values());
  const terms = termsOf(pairs.slice(0, 2 * TERMS_MAX));
  return {
    ...ofAll,
    endLsn: lsn(end),
    term: term(last),
    terms,
    readAtMs: readAtS > U32_MAX * 16n ? 0 : Number(readAtS) * 1_000,
    rescue: rescue === 0n ? undefined : (rescue - 1n).toString(16).padStart(12, '0'),
    replacedBytes: replaced === 0n ? undefined : replaced - 1n,
  };
}
