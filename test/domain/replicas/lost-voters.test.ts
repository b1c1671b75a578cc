import { expect, test } from 'vitest';
import { acceptLog } from '../../../src/domain/history/baseline.ts';
import { NO_EVIDENCE } from '../../../src/domain/observation.ts';
import { judgeByElection } from '../../../src/domain/replicas/lost-voters.ts';
import { judgeReplicas } from '../../../src/domain/replicas/replica-state.ts';
import { ids, LOST, observe, SILENT } from '../../support/domain/observations.ts';
import { changed, written } from '../../support/domain/rescues.ts';

/** A compute whose term begins at 900 has written its term history here, and is not listed as connected. */
const endingAt = (end: number, more = {}) =>
  changed(written(end, [2, 100], [3, 900]), { term: 3n, lastLogTerm: 2n, peerHorizonLsn: 0n, computes: 0, ...more });

const stateOf = ([first, second, third], baseline?) =>
  judgeByElection(
    baseline,
    judgeReplicas(ids(1, 2, 3), observe({ 1: first, 2: second, 3: third }), new Map(), NO_EVIDENCE),
  )[0]!.state;

test.each([
  ['empty replicas', [endingAt(100), endingAt(100), LOST], 'Hollow'],
  ['rolled-back replicas', [endingAt(500), endingAt(400), LOST], 'Hollow'],
  ['a peer has the WAL', [endingAt(500), endingAt(900), LOST], 'Present'],
  ['a silent peer may have it', [endingAt(500), endingAt(500), SILENT], 'Present'],
  ['a peer was read before the election', [endingAt(500), written(500, [2, 100]), LOST], 'Present'],
  ['a fence has ended the term', [endingAt(500, { term: 9n }), endingAt(500, { term: 9n }), LOST], 'Present'],
  ['a survivor', [endingAt(500), LOST, LOST], 'Present'],
])('a term that begins after the end of a replica: %s', (_name, answers, state) => {
  expect(stateOf(answers)).toBe(state);
});

test('a person can accept the loss of the WAL before that term', () => {
  const kept = endingAt(500);
  expect(stateOf([kept, kept, LOST], acceptLog(undefined, kept.status, 0))).toBe('Present');
});
