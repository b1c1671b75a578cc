import { createHash } from 'node:crypto';
import { expect, test } from 'vitest';
import { NEVER_ABORTED } from '../../../src/base/deadline.ts';
import { checkPageserverHistory } from '../../../src/controllers/timeline/pageserver-history.ts';
import { lsn, SEGMENT_BYTES } from '../../../src/domain/lsn.ts';
import { id } from '../../support/domain/observations.ts';
import { changed, baselineOf, situation, TIMELINE, written } from '../../support/domain/rescues.ts';

const GARBAGE = { kind: 'Read', sha256: createHash('sha256').update(Buffer.of(0x55)).digest('hex') };

test.each([
  ['an intact replica', { found: 1_000n }],
  ['a damaged replica', { damaged: [id(1)] }],
  ['a replica that has forgotten its commits', { commitLsn: 100n, found: 1_000n }],
  ['a replica, at the furthest shard', { lowestLsn: 100n, found: 1_000n }],
])("bytes that are no record's start at the pageserver's position, in %s", async (_name, changes) => {
  const { damaged = [], commitLsn = 5_000n, lowestLsn = 1_000n, found } = changes;
  const seen = written(5_000, [2, 100]);
  const replica = changed(seen, { walSegmentSize: SEGMENT_BYTES, commitLsn });
  const context = {
    timeline: TIMELINE,
    record: { positions: { baseline: baselineOf(seen) }, memberFacts: { damaged } },
    cluster: {
      safekeepers: new Map([[id(1), { client: { walDigest: async () => GARBAGE } }]]),
      pageservers: { positions: { standsUnchecked: () => true } },
    },
  };
  const { observation } = situation({ 1: replica, 2: replica, 3: replica }).input;
  const ingested = { lowestLsn: lsn(lowestLsn), highestLsn: lsn(1_000n) };
  const checked = await checkPageserverHistory(context as never, observation, ingested, NEVER_ABORTED);
  expect(checked?.withinRecordLsn).toBe(found);
});
