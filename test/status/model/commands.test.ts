import { expect, test } from 'vitest';
import { type Action, describeAdvice } from '../../../src/domain/advice.ts';
import { connectionArguments, forReader, readFix } from '../../../src/status/model/commands.ts';
import { finding, storeFindings } from '../../../src/protection/findings/finding.ts';
import { storeMessage } from '../../../src/api/command.ts';

const READER = { connectionArguments: connectionArguments({ kubeconfig: "/it's $& mine", context: 'prod' }) };
const ADDRESS = { namespace: 'neon', cluster: 'main' };
const EXEC: Action = { kind: 'Exec', pod: 'p', container: 'c', words: ['sh', '-c', "a 'b' && kubectl c | d", ''] };

test.each<Action>([
  { kind: 'Repair', safekeeper: 2 },
  { kind: 'SetCluster', spec: { a: 'b -- c' } },
  { kind: 'Protect' },
  { kind: 'CopyPullSecret', secret: 's', from: 'other' },
  { kind: 'Sequence', steps: [EXEC, { kind: 'DeletePod', pod: 'p' }] },
  { kind: 'Quarantine' },
  { kind: 'Get', url: 'http://a.invalid' },
])('stored advice reads as if it was written for the reader: $kind', (action) => {
  const advice = { text: "It says: can't parse `. Do this", action };
  const expected = describeAdvice(advice, { ...ADDRESS, ...READER });
  expect(forReader(describeAdvice(advice, ADDRESS), READER)).toBe(expected);
  expect(forReader(expected, READER)).toBe(expected);
});

test.each(['`kubectl get $(a)`', '`kubectl get; a`', "`kubectl get 'a`", '`kubectl delete po…', '`kubectl`'])(
  'leaves %s as it is',
  (text) => expect(forReader(text, READER)).toBe(text),
);

test('gets through the longest message', () => {
  const text = `\`kubectl ${"a'' ".repeat(8_000)};\``;
  expect(forReader(text, READER)).toBe(text);
});

test('a fix is written from its values, or from the text that an earlier release has stored', () => {
  const found = finding('NoRestore', 'wrong', [
    { text: 'Wait' },
    { text: 'Run', action: { kind: 'Protect' }, rest: ' once', note: 'It is quick.' },
    { text: 'Then look', action: { kind: 'Status' } },
  ]);
  const stored = storeFindings([found], { name: 'main', namespace: 'neon' })[0]!;
  const reader = { connectionArguments: ' --context prod' };
  const expected =
    'Wait. Run `kubectl safekeepers check -n neon --context prod | kubectl apply -f - --context prod` once. It is quick. ' +
    'Then look: `kubectl safekeepers status -n neon --context prod`.';
  expect(readFix({ ...stored, fix: '' }, reader)).toBe(expected);
  expect(readFix({ ...stored, fixParts: undefined }, reader)).toBe(expected);
});

test('a message that is too long keeps its advice', () => {
  const message = storeMessage('a'.repeat(3_000), { text: 'Look', action: { kind: 'Status' } }, ADDRESS);
  expect(message).toHaveLength(2_048);
  expect(message).toMatch(/a… Look: `kubectl safekeepers status -n neon`\.$/);
});
