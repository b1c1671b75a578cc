import { hash } from 'node:crypto';
import { unpackPositions } from '../../../src/api/packed-positions.ts';
import type { TimelineRecord } from '../../../src/controllers/state/record.ts';
import type { TimelineTable } from '../../../src/controllers/state/table.ts';
import { NO_MEMBER_FACTS } from '../../../src/domain/replicas/timeline-facts.ts';

export interface Commit {
  /** Another round has other positions. */
  readonly round?: number;
  readonly readAtS?: number;
  readonly members?: readonly bigint[];
}

const THREE = [1n, 2n, 3n];

/**
 * Gives timeline `n` an entry that is as hard to compress as they get: a tenant of its own, four terms, replicas at different
 * positions, and a further word.
 */
export function commitTo(table: TimelineTable, n: number, commit: Commit = {}): TimelineRecord {
  const { round = 0, readAtS = 1_800_000_000 + n, members = THREE } = commit;
  const [name, digits] = [hash('sha256', `${n}`), hash('sha512', `${n} ${round}`)];
  const part = (at: number, length = 9) => digits.slice(10 * at, 10 * at + length);
  const [term, near] = [`1a${part(0, 8)}`, (at: number) => part(1, 5) + part(at, 4)];
  const terms = [1, 2, 3, 4].map((at) => `${term}${at}:${part(1 + at)}`).join(':');
  const replicas = members.map((id, at) => {
    const own =
      at < 3
        ? [near(6 + at), near(9 + at)]
        : hash('md5', digits + at)
            .match(/.{4}/g)!
            .slice(0, 2)
            .map((end) => part(1, 5) + end);
    return `${id.toString(16)}:${own.join(':')}:${term}4:${term}4:0`;
  });
  const further = hash('md5', digits).match(/.{8}/g)!.join(':');
  const line = `${part(12, 8)}:${near(6)}:0:${near(8)}:${term}4:${readAtS.toString(16)}:0:0:${terms} ${replicas.join(' ')} f=${further}`;
  const record = table.add({ tenantId: name.slice(0, 32), timelineId: name.slice(32) } as never);
  const memberFacts = { ...NO_MEMBER_FACTS, members, membersWhenWhole: members, holders: members };
  record.learn({ memberFacts: memberFacts as never, positions: unpackPositions(line) });
  return record;
}
