import { expect, test } from 'vitest';
import { exploreRescue, type Situation } from './rescue.ts';

const SITUATIONS = [true, false].flatMap((isProtected) =>
  (['None', 'Known', 'Unknown'] as const).flatMap((compute) =>
    [false, true].map((hasRemoteWal) => ({ isProtected, compute, hasRemoteWal })),
  ),
);

test.each(SITUATIONS)('a rescue harms nothing, and can end: %o', (situation) => {
  const { violation, healed } = exploreRescue(situation);
  expect(violation).toBeUndefined();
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
    'the compute panics',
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
  expect(exploreRescue({ ...TYPICAL, ...change }).violation?.what).toBe(what);
});
