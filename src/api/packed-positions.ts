import type { SafekeeperId } from '../domain/ids.ts';
import { lsn } from '../domain/lsn.ts';
import { generation } from '../domain/membership.ts';
import type { Baseline } from '../domain/history/baseline.ts';
import { completeBaseline, type KnownPosition, type Positions } from '../domain/replicas/timeline-facts.ts';
import { term } from '../domain/term.ts';
import { ROWS } from './baseline-fields.ts';

// Encodes a timeline's baseline and its replicas' positions as one line of text, a *packed line*. This form is used in memory, in the
// ledger, in a status and in a roster, because objects would take five times the space.

const NUMBERS = /^[0-9a-f]{1,16}$/;
const U32_MAX = 2n ** 32n - 1n;
const READ_TIME = /^((?:[0-9a-f]+:){5})[0-9a-f]+/;
const HEAD = ROWS.filter(([, { packed }]) => typeof packed === 'number');
const WORDS = ROWS.filter(([, { packed }]) => typeof packed === 'string');

export function packPositions({ baseline, replicas }: Positions): string {
  const parts = [baseline === undefined ? '-' : packBaseline(baseline)];
  for (const [id, at] of replicas) {
    if ('term' in at) parts.push(pack(id, at.commitLsn ?? 0, at.flushLsn, at.term, at.lastLogTerm, at.generation));
    else if (at.commitLsn !== undefined) parts.push(pack(id, at.commitLsn));
  }
  // Write the remaining fields as `letter=numbers`. Earlier releases skip such words, and so can still read the line.
  for (const [name, { codec, packed }] of WORDS)
    if (baseline?.[name] !== undefined) parts.push(`${packed}=${pack(...codec.toNumbers(baseline[name]))}`);
  return parts.join(' ');
}

/** Decodes a line that `packPositions` has written. Malformed parts are left out. */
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
  return { baseline: completeBaseline(unpackFields(first, parts), replicas.values()), replicas };
}

function numbersOf(part: string): bigint[] {
  const numbers = part.split(':');
  return numbers.every((digits) => NUMBERS.test(digits)) ? numbers.map((digits) => BigInt(`0x${digits}`)) : [];
}

/**
 * Whether two encoded lines differ in anything but the time of the last read. That time is ignored, because it changes even for an idle
 * timeline.
 */
export function havePositionsChanged(before: string, after: string): boolean {
  return before !== after && before.replace(READ_TIME, '$1') !== after.replace(READ_TIME, '$1');
}

function pack(...numbers: readonly (bigint | number)[]): string {
  return numbers.map((number) => number.toString(16)).join(':');
}

/**
 * Encodes the first word of the line, which has the baseline's main fields. The earliest releases write and read only the first three
 * numbers of that word.
 */
function packBaseline(baseline: Baseline): string {
  const numbers: bigint[] = [];
  for (const [name, { codec }] of HEAD) {
    const value = baseline[name];
    if (value === undefined) numbers.push(0n);
    else numbers.push(...codec.toNumbers(value));
  }
  return pack(...numbers);
}

function unpackFields(first: readonly bigint[], parts: readonly string[]): Partial<Baseline> {
  const fields: Record<string, unknown> = {};
  const words = parts.filter((part) => part[1] === '=');
  for (const [name, { codec, packed }] of ROWS) {
    const word = words.find((each) => each[0] === packed);
    const numbers =
      typeof packed === 'number' ? first.slice(packed) : word === undefined ? [] : numbersOf(word.slice(2));
    fields[name] = codec.fromNumbers(numbers);
  }
  return fields;
}
