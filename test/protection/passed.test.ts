import { expect, test } from 'vitest';
import { notesOnVolumes } from '../../src/protection/check/local-volumes.ts';
import { describePassed } from '../../src/protection/check/passed.ts';
import { finding } from '../../src/protection/findings/finding.ts';
import { viewOf } from '../support/protection/views.ts';

test.each([
  ['EqualIds', 'own id'],
  ['NoPersistentVolume', 'persistent volume'],
  ['MajorityOnOneNode', 'No node'],
  ['TooMuchWal', 'too much WAL'],
  ['Undetermined', 'versions'],
] as const)('with the finding %s, check does not list "%s" as passed', (reason, words) => {
  expect(describePassed(viewOf(), []).join()).toContain(words);
  expect(describePassed(viewOf(), [finding(reason, 'wrong', { text: 'Mend it' })]).join()).not.toContain(words);
});

test('nothing has passed without pods', () => {
  expect(describePassed({ ...viewOf(), pods: [] }, [])).toEqual([]);
});

test('check names the pods that keep replicas in quarantine', async () => {
  const view = viewOf([]);
  const protection = { quarantines: [{ pod: 'sk-1', entries: 2, bytes: 1 }] };
  const notes = await notesOnVolumes({}, { ...view, status: { protection } }, new AbortController().signal);
  expect(notes).toEqual([expect.stringContaining('Pod sk-1 started with 2 replicas in quarantine/')]);
});
