import { expect, test } from 'vitest';
import { packPositions } from '../../src/api/packed-positions.ts';
import { NO_MEMBER_FACTS } from '../../src/domain/replicas/timeline-facts.ts';
import { toldBy } from '../../src/restore/told.ts';

const NAME = `${'a'.repeat(32)}/${'b'.repeat(32)}`;
const RECORD = { startLsn: 40n, commitLsn: 100n, endLsn: 100n, term: 1n, terms: [], generation: 0, readAtMs: 9_000 };
const pack = (change: object) => packPositions({ baseline: { ...RECORD, ...change }, replicas: new Map() } as never);

test.each([
  ['the ledger counts after a clock was set back', {}, 200n],
  ['the roster counts after a rescue', { rescue: '0123456789ab' }, 100n],
  ['the roster counts after a forced donor', { decidedLsn: 100n }, 100n],
  ['the roster counts if it reaches further', { endLsn: 300n }, 300n],
])('of two records, %s', (_, inRoster, endLsn) => {
  const roster = { id: 1, timelines: [{ names: [NAME], positions: [pack(inRoster)] }] };
  const entry = { memberFacts: NO_MEMBER_FACTS, packed: pack({ endLsn: 200n, readAtMs: 1_000 }) };
  const { timelines } = toldBy(roster as never, { entries: new Map([[NAME, entry]]) } as never, 1);
  expect(timelines.get(NAME)!.positions().baseline!.endLsn).toBe(endLsn);
});

test.each([
  ['the new safekeeper', [4], 4, true],
  ['an old member', [4], 2, false],
  ['a safekeeper that spec.replace no longer names', [], 4, false],
  ['any of them, with a roster of release 0.3.0', undefined, 2, true],
])(
  'of the members that were never seen with a replica, may %s start without one?',
  (_, successors, id, isSuccessor) => {
    const memberFacts = { ...NO_MEMBER_FACTS, members: [2n, 3n, 4n], holders: [3n], replaced: [1n] };
    const ledger = { entries: new Map([[NAME, { memberFacts, packed: '' }]]) };
    for (const timelines of [[], [{ names: [NAME], members: [2, 3, 4], successors: [2, 4] }]])
      expect(toldBy({ id, successors, timelines } as never, ledger as never, id).timelines.get(NAME)).toMatchObject({
        isSuccessor,
      });
  },
);
