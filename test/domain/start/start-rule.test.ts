import { expect, test } from 'vitest';
import { type Debt, knowsWhatIsOwed, mustSeal } from '../../../src/domain/start/start-rule.ts';

const MISSING: Debt = { own: 'Missing', hasGeneration: false, refusal: undefined, others: ['Present', 'Unreachable'] };
const PLAIN = { isManaged: false, isOrdered: false };

test.each<[string, boolean, Partial<Debt>, Partial<typeof PLAIN>?]>([
  ['a missing replica', true, {}],
  ['one of which nobody has said whether it has a generation', true, { hasGeneration: undefined }],
  ['one with a generation', false, { hasGeneration: true }, { isManaged: true }],
  ['one with a generation beside another loss', true, { hasGeneration: true, others: ['Lost'] }, { isManaged: true }],
  ['a seal with a generation', true, { own: 'Sealed', hasGeneration: true }],
  ['a hollow one, even alone', true, { own: 'Unfit', hasGeneration: true, others: [] }, { isOrdered: true }],
  ['one that could not be compared', false, { own: 'Unjudged' }],
  ['a damaged one beside a healthy one', true, { own: 'Doubted' }],
  ['a damaged one without peers', false, { own: 'Doubted', others: ['Unreachable', 'Unreachable'] }],
  ['a damaged one that the quorum needs', false, { own: 'Doubted', others: ['Present', 'Lost'] }],
  ['one whose damage all share', false, { own: 'Doubted', refusal: 'WalDamaged' }],
  ['what nobody has', true, { refusal: 'AllReplicasLost' }],
  ['what nobody has, after start-now', false, { refusal: 'AllReplicasLost' }, { isOrdered: true }],
  ['a lost quorum, after start-now', true, { refusal: 'QuorumLost' }, { isOrdered: true }],
])('%s: sealed is %s', (_, isSealed, debt, circumstances) => {
  expect(mustSeal({ ...MISSING, ...debt }, { ...PLAIN, ...circumstances })).toBe(isSealed);
});

test.each([
  ['one peer lists, and one is silent', true, 1, 1, false, true],
  ['one peer lists, and two are silent', false, 1, 2, false, true],
  ['all peers are empty in a new cluster', true, 0, 2, true, false],
  ['all peers are empty, but there were timelines', false, 0, 2, true, true],
  ['no peer lists, and one is silent', false, 0, 2, false, false],
])('%s: what is owed is known: %s', (_, isKnown, holderCount, otherCount, isComplete, expectsTimelines) => {
  expect(knowsWhatIsOwed({ holderCount, otherCount, isComplete, expectsTimelines })).toBe(isKnown);
});
