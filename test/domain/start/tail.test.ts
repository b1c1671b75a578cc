import { expect, test } from 'vitest';
import { judgeTail } from '../../../src/domain/start/tail.ts';
import { changed, written } from '../../support/domain/rescues.ts';

const own = changed(written(1_000, [3, 100]), { commitLsn: 600n }).status;
const committing = (commitLsn: bigint, answer: ReturnType<typeof written>) => changed(answer, { commitLsn });

test.each([
  ['a peer has committed it', [written(1_000, [3, 100])], 'Committed'],
  ['a later term has gone on from it', [written(2_000, [3, 100], [4, 1_000])], 'Committed'],
  ['a peer has it, and has forgotten the commit too', [committing(600n, written(1_000, [3, 100]))], 'Unconfirmed'],
  ['a peer lags', [written(900, [3, 100])], 'Unconfirmed'],
  ['a peer has heard of commits that it lacks', [committing(1_000n, written(900, [3, 100]))], 'Unconfirmed'],
  ['no peer responds', [], 'Unconfirmed'],
  ['a later term begins within it', [written(2_000, [3, 100], [4, 700])], 'Contradicted'],
  ['a compute was elected within it, and has written nothing', [written(700, [3, 100], [4, 700])], 'Contradicted'],
  ['the timeline has begun again', [written(2_000, [1, 700])], 'Contradicted'],
  [
    'one peer contradicts it, and one guards it',
    [written(2_000, [3, 100], [4, 700]), written(1_000, [3, 100])],
    'Committed',
  ],
])('%s', (_name, peers, state) => {
  expect(
    judgeTail(
      own,
      peers.map(({ status }) => status),
    ),
  ).toBe(state);
});
