import type { SafekeeperId } from '../../domain/ids.ts';
import { lsn } from '../../domain/lsn.ts';
import { generation } from '../../domain/membership.ts';
import { term } from '../../domain/term.ts';
import type { KnownPosition, Positions } from '../../domain/replicas/timeline-facts.ts';

// Positions as one line, in memory and in a cluster's status. As objects they would take five times the space.

const NUMBERS = /^[0-9a-f]{1,16}$/;
const U32_MAX = 2n ** 32n - 1n;

export function packPositions({ baseline, replicas }: Positions): string {
  const pack = (...numbers: readonly (bigint | number)[]) => numbers.map((number) => number.toString(16)).join(':');
  const parts = [baseline === undefined ? '-' : pack(baseline.startLsn, baseline.commitLsn, baseline.generation)];
  for (const [id, at] of replicas) {
    if ('term' in at) parts.push(pack(id, at.commitLsn ?? 0, at.flushLsn, at.term, at.lastLogTerm, at.generation));
    else if (at.commitLsn !== undefined) parts.push(pack(id, at.commitLsn));
  }
  return parts.join(' ');
}

/** Leaves out what is malformed. */
export function unpackPositions(line: string): Positions {
  const [[start, committed, common = 0n] = [], ...rest] = line.split(' ').map((part) => {
    const numbers = part.split(':');
    return numbers.every((digits) => NUMBERS.test(digits)) ? numbers.map((digits) => BigInt(`0x${digits}`)) : [];
  });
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
  if (start === undefined || committed === undefined || common > U32_MAX) return { baseline: undefined, replicas };
  return {
    baseline: { startLsn: lsn(start), commitLsn: lsn(committed), generation: generation(Number(common)) },
    replicas,
  };
}
