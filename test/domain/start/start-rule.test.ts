import { expect, test } from 'vitest';
import {
  type Debt,
  isWorthWaiting,
  knowsWhatIsOwed,
  mustSeal,
  type OnPartial,
  type Refilled,
  startsIncomplete,
} from '../../../src/domain/start/start-rule.ts';

const MISSING: Debt = { own: 'Missing', hasGeneration: false, refusal: undefined, others: ['Present', 'Unreachable'] };
const PLAIN = { isManaged: false, isOrdered: false };

test.each<[string, boolean, Partial<Debt>, Partial<typeof PLAIN>?]>([
  ['a missing replica', true, {}],
  ['one of which nobody has said whether it has a generation', true, { hasGeneration: undefined }],
  ['one with a generation', false, { hasGeneration: true, others: ['Present', 'Present'] }, { isManaged: true }],
  ['one with a generation beside a member that is away', true, { hasGeneration: true }, { isManaged: true }],
  ['one with a generation beside another loss', true, { hasGeneration: true, others: ['Lost'] }, { isManaged: true }],
  ['one with a generation and unknown members', true, { hasGeneration: true, others: [] }, { isManaged: true }],
  ['one with a generation and no quorum, wherever it runs', true, { hasGeneration: true, refusal: 'QuorumLost' }],
  ['a seal with a generation', true, { own: 'Sealed', hasGeneration: true }],
  ['a hollow one, even alone', true, { own: 'Unfit', hasGeneration: true, others: [] }, { isOrdered: true }],
  ['one that could not be compared', false, { own: 'Unjudged' }],
  ['a damaged one beside a healthy one', true, { own: 'Doubted' }, { isManaged: true }],
  ['a damaged one whose seal nothing would lift', false, { own: 'Doubted' }],
  [
    'a damaged one without peers',
    false,
    { own: 'Doubted', others: ['Unreachable', 'Unreachable'] },
    { isManaged: true },
  ],
  ['a damaged one that the quorum needs', false, { own: 'Doubted', others: ['Present', 'Lost'] }, { isManaged: true }],
  ['one whose damage all share', false, { own: 'Doubted', refusal: 'WalDamaged' }, { isManaged: true }],
  [
    'a damaged one whose copy waits for the storage controller',
    false,
    { own: 'Doubted', others: ['Present', 'Present'], refusal: 'WaitingForWitnesses' },
    { isManaged: true },
  ],
  [
    'one whose copy waits for the compute',
    false,
    { own: 'Doubted', refusal: 'WaitingForCompute' },
    { isManaged: true },
  ],
  ['what nobody has', true, { refusal: 'AllReplicasLost' }],
  ['what has generations, but no peer to name its members', true, { refusal: 'MembersUnknown', hasGeneration: true }],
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

const LOST = { refusal: 'QuorumLost', others: ['Present', 'Lost'] } as const;

test.each<[string, boolean, Partial<Debt>, number, boolean?]>([
  ['a member is away', true, { refusal: 'WaitingForWitnesses' }, 1, true],
  ['its copies have failed', true, { refusal: 'SnapshotBroken', others: ['Present', 'Present'] }, 2, true],
  ['the operator can pull it', false, { hasGeneration: true }, 1],
  ['a bad replica is in the way of that pull', true, { own: 'Unfit', hasGeneration: true }, 1],
  ['a second disk is empty', true, LOST, 1],
  ['a second disk is empty, and the operator can rescue it', false, LOST, 1, true],
  ['all disks are empty, and the operator can rescue it', false, { refusal: 'AllReplicasLost', others: [] }, 0, true],
  ['all disks are empty', true, { refusal: 'AllReplicasLost', others: [] }, 0],
  ['it is most likely the leftover of a deletion', false, LOST, 2],
  ['its quorum is lost, but a member is away', true, { ...LOST, others: ['Lost', 'Unreachable'] }, 2, true],
])('%s: it is waited for: %s', (_, isAwaited, debt, holderCount, isWatched = false) => {
  expect(isWorthWaiting({ ...MISSING, ...debt }, holderCount, isWatched)).toBe(isAwaited);
});

test.each<[OnPartial, Partial<Refilled>, boolean, boolean]>([
  ['wait', {}, false, false],
  ['wait', { onDisk: 1 }, false, false],
  ['wait', {}, true, true],
  ['wait', { keepingFromStart: 0 }, false, true],
  ['wait', { mayLackMore: true }, true, false],
  ['wait', { stopped: 'DeadlineExceeded' }, true, false],
  ['continue', {}, false, false],
  ['continue', { onDisk: 1 }, false, true],
  ['continue', { onDisk: 1, stopped: 'Interrupted' }, true, false],
  ['fail', { keepingFromStart: 0 }, true, false],
])('--on-partial=%s after %j, with seals preferred %s, starts: %s', (onPartial, changes, prefersSeals, starts) => {
  const refilled = { mayLackMore: false, stopped: undefined, onDisk: 0, keepingFromStart: 1, ...changes };
  expect(startsIncomplete(onPartial, refilled, prefersSeals)).toBe(starts);
});
