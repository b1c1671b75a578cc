import { afterEach, beforeEach, describe, expect, test } from 'vitest';
import { annotations, labels, TIMELINE_RESOURCE } from '../../src/api/names.ts';
import { EXIT, exitCodeOf, finalText } from '../../src/cli/process/errors.ts';
import { approve } from '../../src/admin/approve.ts';
import { APPROVE, decide, openProposal } from '../../src/admin/decide.ts';
import { findSelected } from '../../src/admin/find.ts';
import { forceDonor } from '../../src/admin/force-donor.ts';
import { pause, resume } from '../../src/admin/pause.ts';
import { forEachTarget } from '../../src/cli/verbs/several.ts';
import { parseNamed, parseOne, type Target } from '../../src/status/objects/targets.ts';
import { FakeClock } from '../support/fake-clock.ts';
import { FakeConsole, NEVER, ObjectsWorld } from '../support/cli/api-objects.ts';
import {
  clusterObject,
  conditions,
  PROPOSED,
  proposedStatus,
  PULLING,
  quorumLostStatus,
  redundantStatus,
  timelineObject,
} from '../support/status/objects.ts';

let world: ObjectsWorld;
let console: FakeConsole;

beforeEach(async () => {
  world = await ObjectsWorld.open();
  console = new FakeConsole();
});

afterEach(() => world[Symbol.asyncDispose]());

function approveIt(name: string, id?: string) {
  return approve(world.session(console), parseOne([name]), id);
}

function forceIt(name: string, flags: { yes?: boolean; proposal?: string } = {}) {
  return forceDonor(world.session(console), parseOne([name]), flags);
}

async function annotationOf(name: string, annotation: string): Promise<string | undefined> {
  return (await world.timeline(name)).metadata.annotations?.[annotation];
}

describe('approve', () => {
  test('writes the id of the open proposal once', async () => {
    await world.put(timelineObject('a', proposedStatus('abc')));
    await approveIt('skt/a', 'abc');
    expect(await annotationOf('a', annotations.approve)).toBe('abc');
    expect(console.printed).toEqual([
      'safekeepertimeline.safekeeper.dev/a approved: safekeeper 2 is restored from safekeeper 1',
    ]);
    const { resourceVersion } = (await world.timeline('a')).metadata;
    await approveIt('a');
    expect(console.printed[1]).toMatch(/unchanged: it is already approved/);
    expect((await world.timeline('a')).metadata.resourceVersion).toBe(resourceVersion);
  });

  test('reports a pause that holds the recovery back', async () => {
    const paused = conditions({ ...PROPOSED, Paused: ['True', 'Paused'] });
    await world.put(timelineObject('a', { ...proposedStatus(), conditions: paused }));
    await approveIt('a');
    expect(console.warned).toEqual([expect.stringContaining('a is paused')]);
  });

  test('reports the storm brake of the cluster', async () => {
    const braked = clusterObject('main', PULLING);
    const brake = conditions({ Stalled: ['True', 'StormBrake'] }, { Stalled: 'Look first.' });
    await world.put({ ...braked, status: { ...braked.status, conditions: brake } });
    await world.put(timelineObject('a', proposedStatus()));
    await approveIt('a');
    expect(console.warned).toEqual(['The cluster starts no recovery at present. Look first.']);
  });

  test.each([
    [
      'there is no proposal',
      redundantStatus(),
      undefined,
      /has no open proposal \(.*\)\. Its status: Safe: every member/,
    ],
    [
      'the operator has not read it',
      undefined,
      undefined,
      /has no open proposal \(.*\)\. Its status: the operator has not read it yet/,
    ],
    ['it may lose WAL', quorumLostStatus(), undefined, /may lose WAL, so an approval is not enough/],
    ['another one is open', proposedStatus('new'), 'old', /the open proposal for timeline a is new, not old/],
  ])('is refused when %s', async (_what, status, id, message) => {
    await world.put(timelineObject('a', status));
    const error = await approveIt('a', id).catch((refusal: unknown) => refusal);
    expect(error).toMatchObject({ reason: 'Refused', message: expect.stringMatching(message) });
    expect(await annotationOf('a', annotations.approve)).toBeUndefined();
  });

  test('accepts changes of the object, but not of the proposal, between reading and writing', async () => {
    await world.put(timelineObject('a', proposedStatus('abc')));
    const look = () => openProposal(world.session(console), parseOne(['a']), APPROVE, undefined);
    const shown = await look();
    await world.writeStatus('a', { message: 'Needs you: in other words.' });
    expect(await decide(world.session(console), shown, APPROVE)).toBe(true);
    expect(await annotationOf('a', annotations.approve)).toBe('abc');

    const again = await look();
    await world.writeStatus('a', { proposal: proposedStatus('def').proposal });
    await expect(
      decide(world.session(console), { ...again, proposal: { ...again.proposal, id: 'abd' } }, APPROVE),
    ).rejects.toMatchObject({
      reason: 'Refused',
      message: expect.stringContaining('the current proposal is def'),
    });
    expect(await annotationOf('a', annotations.approve)).toBe('abc');
    await world.writeStatus('a', { proposal: null });
    await expect(
      decide(world.session(console), { ...again, proposal: { ...again.proposal, id: 'abd' } }, APPROVE),
    ).rejects.toMatchObject({
      message: expect.stringContaining('there is none any more'),
    });
  });

  test('refuses an object that was created again', async () => {
    await world.put(timelineObject('a', proposedStatus('abc')));
    const shown = await openProposal(world.session(console), parseOne(['a']), APPROVE, undefined);
    await world.client.delete(TIMELINE_RESOURCE, { namespace: world.namespace, name: 'a' }, {}, NEVER);
    await world.put(timelineObject('a', proposedStatus('abc')));
    await expect(decide(world.session(console), shown, APPROVE)).rejects.toMatchObject({ reason: 'Refused' });
    expect(await annotationOf('a', annotations.approve)).toBeUndefined();
  });

  test('needs a new approval when a proposal returns, after the operator has seen the old one go', async () => {
    await world.put(timelineObject('a', { ...proposedStatus('abc'), lastHandledApprove: 'abc' }));
    const at = { namespace: world.namespace, name: 'a' };
    await world.client.mergePatch(
      TIMELINE_RESOURCE,
      at,
      { metadata: { annotations: { [annotations.approve]: 'abc' } } },
      NEVER,
    );
    const done = approveIt('a');
    await expect.poll(() => annotationOf('a', annotations.approve)).toBeUndefined();
    await world.writeStatus('a', { lastHandledApprove: null });
    await done;
    expect(await annotationOf('a', annotations.approve)).toBe('abc');
  });

  test('reports an operator that does not react', async () => {
    await world.put(timelineObject('a', { ...proposedStatus('abc'), lastHandledApprove: 'abc' }));
    const clock = new FakeClock();
    const outcome = approve(world.session(console, clock), parseOne(['a']), undefined).catch((error: unknown) => error);
    let error: unknown;
    void outcome.then((value) => (error = value));
    await expect
      .poll(async () => {
        await clock.advance(10_000);
        return error;
      })
      .toMatchObject({ reason: 'DeadlineExceeded', message: expect.stringContaining('is it running?') });
    expect(await annotationOf('a', annotations.approve)).toBeUndefined();
  });
});

describe('several timelines', () => {
  const select = (labels: string, selected: 'proposed' | 'all') =>
    findSelected(world.session(console), labels, selected);
  const approveAll = (targets: readonly Target[]) =>
    forEachTarget(targets, (target) => approve(world.session(console), target, undefined));

  test('are approved one after the other, whatever happens to one of them', async () => {
    for (const name of ['a', 'c']) await world.put(timelineObject(name, proposedStatus(`id-${name}`)));
    const error = await approveAll(parseNamed(['skt', 'a', 'nobody', 'c'])).catch((thrown: unknown) => thrown);
    expect(console.printed).toEqual([expect.stringMatching(/\/a approved: /), expect.stringMatching(/\/c approved: /)]);
    expect(await annotationOf('c', annotations.approve)).toBe('id-c');
    expect(exitCodeOf(error)).toBe(EXIT.failed);
    expect(finalText(error, false)).toBe(`error: there is no timeline "nobody" in namespace ${world.namespace}`);
  });

  test('do not wait for each other when they are many', async () => {
    const targets = parseNamed(['a', 'b', 'c']);
    let waiting: Array<() => void> = [];
    const work = () =>
      new Promise<void>((resolve) => {
        waiting.push(resolve);
        if (waiting.length < targets.length) return;
        for (const end of waiting) end();
        waiting = [];
      });
    await forEachTarget(targets, work, targets.length);
  });

  test('a single refusal has its own exit code, one of several is a failure', async () => {
    await world.put(timelineObject('a', redundantStatus()));
    for (const [names, code] of [
      [['a'], EXIT.refused],
      [['a', 'a'], EXIT.failed],
    ] as const) {
      const error = await approveAll(parseNamed(names)).catch((thrown: unknown) => thrown);
      expect(exitCodeOf(error)).toBe(code);
      expect(finalText(error, false).match(/^refused: timeline a has no open proposal/gm)).toHaveLength(names.length);
    }
  });

  test('are found by their labels; those without a proposal are skipped', async () => {
    await world.put(timelineObject('a', proposedStatus()), { tier: 'paid' });
    await world.put(timelineObject('b', redundantStatus()), { tier: 'paid' });
    await world.put(timelineObject('c', redundantStatus()), { tier: 'free' });
    expect(await select('tier=paid', 'all')).toEqual(parseNamed(['skt', 'a', 'b']));
    expect(await select('tier=paid', 'proposed')).toEqual(parseNamed(['skt', 'a']));
    await expect(select('tier=free', 'proposed')).rejects.toMatchObject({ reason: 'Refused' });
    await expect(select('tier=none', 'all')).rejects.toMatchObject({ reason: 'NotFound' });
  });
});

describe('labels of the operator', () => {
  const namesOf = async (labels: string) => {
    const found = await findSelected(world.session(console), labels, 'all');
    return found.map(({ name }) => name).sort();
  };

  test('also select timelines written by people, by their specs', async () => {
    const own = timelineObject('own', proposedStatus());
    const { clusterRef, tenantId } = own.spec;
    await world.put(own, { tier: 'paid' });
    await world.put(timelineObject('found', proposedStatus()), { [labels.cluster]: clusterRef.name, tier: 'free' });
    const cluster = `${labels.cluster}=${clusterRef.name}`;
    expect(await namesOf(cluster)).toEqual(['found', 'own']);
    expect(await namesOf(`${cluster},tier=paid`)).toEqual(['own']);
    expect(await namesOf(`tier in (paid, free), ${labels.cluster} in (other, ${clusterRef.name})`)).toHaveLength(2);
    expect(await namesOf(`${labels.tenant}==${tenantId}`)).toEqual(['found', 'own']);
    expect(await namesOf(`!${labels.cluster}`)).toEqual(['own']);
    await expect(namesOf(`${labels.cluster}!=${clusterRef.name}`)).rejects.toMatchObject({ reason: 'NotFound' });
    await expect(namesOf(`${labels.cluster}=other`)).rejects.toMatchObject({ reason: 'NotFound' });
  });
});

describe('a name', () => {
  test('that does not exist is answered with similar ones', async () => {
    await world.put(timelineObject('shop-main', redundantStatus()));
    await world.put(timelineObject('billing', redundantStatus()));
    await expect(approveIt('shop-mian')).rejects.toMatchObject({
      reason: 'NotFound',
      message: expect.stringMatching(/shop-mian.*shop-main/),
    });
  });

  test('of a cluster has no proposal', async () => {
    await world.put(clusterObject('main', PULLING));
    for (const name of ['main', 'skc/main']) {
      await expect(approveIt(name)).rejects.toMatchObject({
        reason: 'BadUsage',
        message: expect.stringContaining('is a cluster'),
      });
    }
  });
});

describe('force-donor', () => {
  const shownLoss = '  at least 16777216 bytes of WAL (16.0 MiB).';

  test('prints the loss and asks for the typed id', async () => {
    await world.put(timelineObject('a', quorumLostStatus('abc')));
    const questions: string[] = [];
    console = new FakeConsole((question) => {
      expect(console.warned).toContain(shownLoss);
      questions.push(question);
      return Promise.resolve('abc');
    });
    await forceIt('a');
    expect(questions).toEqual(["Type the proposal's id, abc, to go on: "]);
    expect(await annotationOf('a', annotations.forceDonor)).toBe('abc');
    expect(console.warned).toContain('  safekeeper 2: Lost');
    expect(console.printed).toEqual([
      'safekeepertimeline.safekeeper.dev/a forced: safekeeper 2 is restored from safekeeper 1',
    ]);
  });

  test.each([
    ['another answer', new FakeConsole(() => Promise.resolve('yes')), 'not confirmed, nothing was written'],
    ['the end of the input', new FakeConsole(() => Promise.resolve(undefined)), 'not confirmed, nothing was written'],
    [
      'nobody to ask',
      new FakeConsole(),
      'standard input is not a terminal, so nobody can confirm: add --yes if you mean it',
    ],
  ])('%s is a refusal', async (_what, answering, message) => {
    await world.put(timelineObject('a', quorumLostStatus('abc')));
    console = answering;
    await expect(forceIt('a')).rejects.toMatchObject({ reason: 'Refused', message });
    expect(console.warned).toContain(shownLoss);
    expect(await annotationOf('a', annotations.forceDonor)).toBeUndefined();
  });

  test('--yes does not ask, but still prints the loss', async () => {
    await world.put(timelineObject('a', quorumLostStatus('abc')));
    await forceIt('a', { yes: true, proposal: 'abc' });
    expect(console.warned).toContain(shownLoss);
    expect(await annotationOf('a', annotations.forceDonor)).toBe('abc');
  });

  test('refuses a loss that has grown since it was shown', async () => {
    await world.put(timelineObject('a', quorumLostStatus('abc')));
    console = new FakeConsole(async () => {
      await world.writeStatus('a', { proposal: quorumLostStatus('abc', 33_554_432).proposal });
      return 'abc';
    });
    await expect(forceIt('a')).rejects.toMatchObject({
      reason: 'Refused',
      message: expect.stringContaining('changed meanwhile'),
    });
    expect(await annotationOf('a', annotations.forceDonor)).toBeUndefined();
  });

  test('is refused when nothing has to be forced', async () => {
    await world.put(timelineObject('a', proposedStatus()));
    await expect(forceIt('a', { yes: true })).rejects.toMatchObject({
      reason: 'Refused',
      message: expect.stringContaining('approve it'),
    });
  });
});

describe('pause and resume', () => {
  const pauseIt = (name: string, durationMs?: number, clock = new FakeClock()) =>
    pause(world.session(console, clock), parseOne([name]), durationMs);
  const resumeIt = (name: string, clock = new FakeClock()) => resume(world.session(console, clock), parseOne([name]));

  test('change the spec of a timeline', async () => {
    await world.put(timelineObject('a', redundantStatus()));
    await pauseIt('a');
    expect((await world.timeline('a')).spec.paused).toBe(true);
    await resumeIt('a');
    expect((await world.timeline('a')).spec.paused).toBe(false);
    expect(console.printed).toEqual(['paused', 'resumed'].map((what) => `safekeepertimeline.safekeeper.dev/a ${what}`));
  });

  test('pause a cluster for a time with an annotation that expires', async () => {
    await world.put(clusterObject('main', PULLING));
    await pauseIt('main', 2 * 60 * 60_000);
    expect(console.printed).toEqual(['safekeepercluster.safekeeper.dev/main paused until 2026-01-01T02:00:00Z']);
    const paused = await world.cluster('main');
    expect(paused.spec.paused).not.toBe(true);
    expect(paused.metadata.annotations?.[annotations.pausedUntil]).toBe('2026-01-01T02:00:00Z');
    await resumeIt('skc/main');
    expect((await world.cluster('main')).metadata.annotations?.[annotations.pausedUntil]).toBeUndefined();
  });

  test('have nothing to do after a pause that has expired, or without one', async () => {
    await world.put(timelineObject('a', redundantStatus()));
    await pauseIt('a', 60_000);
    await resumeIt('a', new FakeClock('2026-01-01T00:02:00Z'));
    expect(console.printed.at(-1)).toBe('safekeepertimeline.safekeeper.dev/a is not paused');
  });

  test('report what stays paused', async () => {
    await world.put(clusterObject('main', PULLING));
    await world.put(timelineObject('a', redundantStatus(), { paused: true }));
    await pauseIt('a', 60_000);
    expect(console.warned).toEqual([expect.stringContaining('spec.paused')]);
    await pauseIt('main');
    await resumeIt('a');
    expect(console.warned.at(-1)).toMatch(
      /^Its cluster is paused, so nothing is restored yet: `kubectl safekeepers resume skc\/main -n \S+`\./,
    );
  });

  test('refuse an ambiguous name', async () => {
    await world.put(clusterObject('main', PULLING));
    await world.put(timelineObject('main', redundantStatus()));
    await expect(pauseIt('main')).rejects.toMatchObject({
      reason: 'BadUsage',
      message: expect.stringContaining('skc/main or skt/main'),
    });
    await pauseIt('safekeepertimelines.v1alpha1.safekeeper.dev/main');
    expect((await world.timeline('main')).spec.paused).toBe(true);
    expect((await world.cluster('main')).spec.paused).not.toBe(true);
  });
});
