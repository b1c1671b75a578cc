import { expect, test } from 'vitest';
import type { Situation } from './rescue-state.ts';
import { exploreRescue } from './rescue.ts';

const SITUATIONS = [true, false].flatMap((isProtected) =>
  (['None', 'Known', 'Unknown'] as const).flatMap((compute) =>
    [false, true].map((hasRemoteWal) => ({ isProtected, compute, hasRemoteWal })),
  ),
);

const SEALED = { isProtected: true, compute: 'None', hasRemoteWal: false } as const;
const WITH_NEW_COMPUTE = { ...SEALED, newCompute: 'Prompt' } as const;
const REPEATED_TERM = { ...WITH_NEW_COMPUTE, hasRolledBack: true } as const;

const violationsIn = (situation: Situation) => Object.keys(exploreRescue(situation).violations);

test.each<Situation>([
  ...SITUATIONS,
  WITH_NEW_COMPUTE,
  { ...WITH_NEW_COMPUTE, hasRemoteWal: true },
  { ...REPEATED_TERM, hasFingerprint: true },
  { ...SEALED, compute: 'Known', hasRolledBack: true, hasFingerprint: true },
])('a rescue harms nothing, and can end: %o', (situation) => {
  const { violations, healed } = exploreRescue(situation);
  expect(violations).toEqual({});
  expect(healed).toBeGreaterThan(0);
});

const TYPICAL = { isProtected: true, compute: 'Unknown', hasRemoteWal: false } as const;

test.each<[string, string, Partial<Situation>]>([
  ['the upload', 'a crash of the pageserver leaves a gap', { claimsUploads: true }],
  [
    'the look at remote storage',
    'remote WAL is given up',
    {
      hasRemoteWal: true,
      alter: (step) =>
        step.kind === 'SaveState' && step.rescue.phase === 'Replaying'
          ? { ...step, rescue: { ...step.rescue, phase: 'Seeding', isReplayed: true } }
          : step,
    },
  ],
  [
    'naming the compute before the fence',
    'the old compute panics',
    { alter: (step) => (step.kind === 'SetTermHistory' ? { kind: 'Fence', ids: [], term: step.vote } : step) },
  ],
  [
    'putting the setting back',
    'a changed setting is forgotten',
    {
      alter: (step, rescue) =>
        step.kind === 'ResetCheckpointTimeout'
          ? { kind: 'SaveState', rescue: { ...rescue, checkpointTimeout: undefined } }
          : step,
    },
  ],
])('without %s, %s', (_rule, what, change) => {
  expect(violationsIn({ ...TYPICAL, ...change })).toEqual([what]);
});

test('a new compute does not pass for the old one where the last seed completes the majority', () => {
  expect(violationsIn({ ...WITH_NEW_COMPUTE, hasGoneMember: true })).toEqual([]);
});

test('without the fingerprint, a repeated term passes for Safe', () => {
  expect(violationsIn(REPEATED_TERM)).toEqual(['the status says Safe without the commits']);
});

test.each<[string, Partial<Situation>]>([
  ['its election outlasts the timers', { newCompute: 'Slow' }],
  ['it wins the election after the fence', { compute: 'Known' }],
])('a new compute does not pass for the old one if %s', (_when, change) => {
  expect(violationsIn({ ...WITH_NEW_COMPUTE, ...change })).toEqual([]);
});
