import { expect, test } from 'vitest';
import { type Action, describeAdvice } from '../../../src/domain/advice.ts';
import { connectionArguments, forReader } from '../../../src/status/model/commands.ts';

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
