import { createHash } from 'node:crypto';
import { expect, test } from 'vitest';
import { NEVER_ABORTED } from '../../../src/base/deadline.ts';
import { checkPageserverHistory } from '../../../src/controllers/timeline/pageserver-history.ts';
import { lsn, SEGMENT_BYTES } from '../../../src/domain/lsn.ts';
import { id } from '../../support/domain/observations.ts';
import { changed, baselineOf, situation, TIMELINE, written } from '../../support/domain/rescues.ts';

const GARBAGE = { kind: 'Read', sha256: createHash('sha256').update(Buffer.of(0x55)).digest('hex') };

test.each([
  ['an intact', [], true],
  ['a damaged', [id(1)], false],
])("bytes that are no record's start at the pageserver's position, in %s replica", async (_name, damaged, isProof) => {
  const replica = changed(written(5_000, [2, 100]), { walSegmentSize: SEGMENT_BYTES });
  const context = {
    timeline: TIMELINE,
    record: { positions: { baseline: baselineOf(replica) }, memberFacts: { damaged } },
    cluster: {
      safekeepers: new Map([[id(1), { client: { walDigest: async () => GARBAGE } }]]),
      pageservers: { positions: { standsUnchecked: () => true } },
    },
  };
  const { observation } = situation({ 1: replica, 2: replica, 3: replica }).input;
  const ingested = { lowestLsn: lsn(1_000n), highestLsn: lsn(1_000n) };
  const checked = await checkPageserverHistory(context as never, observation, ingested, NEVER_ABORTED);
  expect(checked?.isWithinRecord).toBe(isProof);
});
