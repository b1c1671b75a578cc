import { expect, test } from 'vitest';
import { type Cause, CAUSE_KINDS, listSteps, nextSteps } from '../../../src/domain/next-steps/cluster-steps.ts';
import type { NodeOutage } from '../../../src/domain/next-steps/outage-steps.ts';

const QUOTE = { text: 'Do that', command: 'kubectl get pods' };
const REMEDIES = [
  'Wait',
  'NewDisk',
  'GiveUpDisk',
  'TaintOutOfService',
  'AddNode',
  'RemoveFinalizer',
  'BringBack',
] as const;
const down = (changes: Partial<NodeOutage>): Cause => ({
  kind: 'NodeDown',
  outage: { safekeepers: [3], nodes: ['c'], fact: 'Node c is down', offered: 3, ...changes } as NodeOutage,
});
const consent = (isDiskExpected: boolean): Cause => ({
  kind: 'RescueNeedsConsent',
  text: 'Say so',
  gone: [3],
  deletesOutdated: false,
  isDiskExpected,
});

const CAUSES: Cause[] = [
  { kind: 'NoOperator', webhook: 'hook', retry: { key: 'retry', value: '1' } },
  { kind: 'NoPods', wereSeen: true },
  ...REMEDIES.flatMap((remedy) =>
    [{}, { isCordoned: true }, { isBack: true }, { signOfLife: 'it responds' }].map((each) =>
      down({ remedy, ...each }),
    ),
  ),
  { kind: 'Unreachable', ids: [3], pods: [] },
  { kind: 'Unlisted', id: 3 },
  { kind: 'ReplacedSafekeeperStarts', id: 3 },
  { kind: 'NoAccess', problem: { kind: 'ControllerRefuses' } },
  { kind: 'DisksLost', isRescuable: true },
  { kind: 'DisksLost', isRescuable: false },
  { kind: 'TwoHistories', isRescuable: true },
  { kind: 'TwoHistories', isRescuable: false },
  consent(true),
  consent(false),
  { kind: 'RescueRepeats', alternative: { onlyIf: 'it repeats', price: 'commits', text: 'Branch' } },
  { kind: 'RestoreWaits', ids: [3], pod: 'sk-3' },
  { kind: 'ApprovalNeeded', who: 'a', selector: undefined },
  { kind: 'TimelinePaused', who: 'a', count: 1 },
  ...(
    [
      'PodUnknown',
      'RescueRefused',
      'RescueBlocked',
      'RescueStalled',
      'ClusterStalled',
      'TimelineBlocked',
      'MemberAwaited',
      'Notice',
    ] as const
  ).map((kind) => ({ kind, ...QUOTE })),
  ...(['TimelinesMissing', 'BlockedNotShown', 'ComputesNeedList'] as const).map((kind) => ({ kind, count: 2 })),
  ...(
    [
      'AllDisksEmpty',
      'PlannedRestart',
      'PodsStart',
      'RescueUnderWay',
      'RescuesBlocked',
      'PageserverStuck',
      'OnlySealsLeft',
      'StormBrake',
      'NoObjects',
      'ClusterPaused',
      'Unprotected',
      'Unexplained',
    ] as const
  ).map((kind) => ({ kind })),
];
/** Every one, two and three of them. */
const TROUBLES = CAUSES.flatMap((a, i) => [
  [a],
  ...CAUSES.slice(i + 1).flatMap((b, j) => [[a, b], ...CAUSES.slice(i + j + 2).map((c) => [a, b, c])]),
]);
const COSTLY = ['Repair', 'GiveUpDisk', 'Rescue', 'RescueWithout', 'TaintOutOfService', 'DeleteWebhook'];

test('every row has a cause here', () => {
  expect(new Set(CAUSES.map(({ kind }) => kind))).toEqual(new Set(CAUSE_KINDS));
});

test('what gives something up is only an alternative, and follows the one recommended step', () => {
  const wrong = TROUBLES.find((causes) => {
    const steps = nextSteps(causes);
    const { recommended, alternatives, later } = steps;
    const marks = listSteps(steps).flatMap(({ text }) => /^(Recommended|Alternative|Afterwards)/.exec(text)?.[0] ?? []);
    const expected = [...alternatives.map(() => 'Alternative'), ...later.map(() => 'Afterwards')];
    return (
      [recommended, ...later].some((step) => COSTLY.includes(step?.action?.kind ?? '')) ||
      marks.join() !== (expected.length === 0 ? '' : ['Recommended', ...expected].join())
    );
  });
  expect(wrong).toBeUndefined();
});

test('a lost quorum always has a step, and a way to go on without the disks', () => {
  const wrong = TROUBLES.filter((causes) => causes.some(({ kind }) => kind === 'DisksLost')).find((causes) => {
    const { caution, recommended, alternatives } = nextSteps(causes);
    const isBlocked = causes.some(({ kind }) => kind === 'RescueBlocked');
    return caution === undefined || recommended === undefined || (alternatives.length === 0 && !isBlocked);
  });
  expect(wrong).toBeUndefined();
});

test('a dead node is brought back first, in whatever order the causes come', () => {
  const causes: Cause[] = [consent(false), { kind: 'DisksLost', isRescuable: false }, down({ remedy: 'GiveUpDisk' })];
  const { recommended, alternatives, later } = nextSteps(causes);
  expect(recommended?.text).toContain('Bring the node back');
  expect([alternatives.map(({ action }) => action?.kind), later]).toEqual([['GiveUpDisk', 'RescueWithout'], []]);
  expect(nextSteps(causes.toReversed())).toEqual(nextSteps(causes));
});

test('nobody is asked to declare a safekeeper gone whose disk is expected back', () => {
  expect(listSteps(nextSteps([consent(true), down({ remedy: 'Wait' })]))).toEqual([]);
});

test('dead nodes are brought back in one step, whatever holds up the new disk of each', () => {
  const other = { safekeepers: [2], nodes: ['b'], fact: 'Node b is down', offered: 2 };
  const { recommended, alternatives, later } = nextSteps([
    down({ remedy: 'BringBack', heldBy: 'it is needed' }),
    down({ remedy: 'GiveUpDisk', ...other }),
  ]);
  expect(recommended?.text).toBe('Node c is down. Node b is down. Bring the nodes back, which loses nothing');
  expect([alternatives.map(({ action }) => action), later]).toEqual([[{ kind: 'GiveUpDisk', safekeeper: 2 }], []]);
});

test('timelines that wait for a safekeeper get a step only if no other step names it', () => {
  const awaited: Cause = { kind: 'MemberAwaited', ...QUOTE };
  expect(nextSteps([awaited]).recommended).toMatchObject(QUOTE);
  expect(nextSteps([awaited, down({ remedy: 'BringBack' })]).later).toEqual([]);
  expect(nextSteps([awaited, { kind: 'PodsStart' }]).recommended).toBeUndefined();
});

test('a command that helps several groups of timelines is one step', () => {
  const causes = ['a', 'b'].map((text) => ({ kind: 'TimelineBlocked', ...QUOTE, text }) as const);
  expect(listSteps(nextSteps(causes))).toEqual([{ ...QUOTE, text: 'a' }]);
});

test.each(['TimelineBlocked', 'RescueBlocked', 'RescueStalled'] as const)(
  "%s: a timeline's step and its alternative each keep their command",
  (kind) => {
    const alternative = { onlyIf: 'that fails', price: 'commits', text: 'Branch', command: 'curl' };
    expect(nextSteps([{ kind, ...QUOTE, alternative }])).toMatchObject({
      recommended: QUOTE,
      alternatives: [alternative],
    });
  },
);

test("a rescue's own obstacle comes before the disks that it has given up", () => {
  const causes: Cause[] = [
    down({ remedy: 'BringBack' }),
    { kind: 'RescueUnderWay' },
    { kind: 'RescueStalled', ...QUOTE },
  ];
  const { caution, recommended } = nextSteps(causes);
  expect([caution?.text, recommended]).toEqual([expect.stringContaining('Keep all computes'), QUOTE]);
});

test.each(['NewDisk', 'GiveUpDisk'] as const)('%s names the taint first if the kind of volume is unknown', (remedy) => {
  const textOf = (isPlaceUnchecked: boolean) => nextSteps([down({ remedy, isPlaceUnchecked })]).alternatives[0]!.text;
  expect(textOf(true)).toMatch(/out-of-service.*safekeeper 3/);
  expect(textOf(false)).not.toContain('out-of-service');
});
