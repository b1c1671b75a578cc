import { expect, test } from 'vitest';
import { NAMED_TIMELINES_MAX } from '../../../src/api/protection.ts';
import { toldTimelines } from '../../../src/controllers/state/told-timelines.ts';
import { NO_MEMBER_FACTS, NO_POSITIONS } from '../../../src/domain/replicas/timeline-facts.ts';

const lacking = (key: string, verdict = {}) => ({
  name: { key },
  wasSeen: true,
  memberFacts: NO_MEMBER_FACTS,
  positions: NO_POSITIONS,
  losses: new Map([[3n, {}]]),
  verdict,
});

test('a full roster still names the timelines that a restart is for', () => {
  const records = [
    ...Array.from({ length: NAMED_TIMELINES_MAX }, (_, at) => lacking(`waiting/${at}`)),
    lacking('x/repaired', { repair: 3n }),
    lacking('x/decided', { acceptedLoss: 'a' }),
  ];
  const { groups } = toldTimelines({ values: () => records, unnamedCount: 0, unseenCount: 0 });
  const named = groups.flatMap(({ names }) => names);
  expect(named).toHaveLength(NAMED_TIMELINES_MAX);
  expect(named).toEqual(expect.arrayContaining(['x/repaired', 'x/decided']));
});
