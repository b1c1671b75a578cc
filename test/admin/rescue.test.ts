// @own-process
import { expect, test } from 'vitest';
import { annotations, labels, TIMELINE_RESOURCE } from '../../src/api/names.ts';
import type { SafekeeperTimeline } from '../../src/api/resources.ts';
import { runKubectlPlugin } from '../../src/cli/program.ts';
import { runHere } from '../support/cli/run-here.ts';
import type { ExampleCluster } from '../support/docs/example-cluster.ts';
import { beforeWorstHour } from '../support/docs/worst-hour.ts';

async function rescue({ kubeconfigPath }: ExampleCluster, ...flags: string[]) {
  const words = ['rescue', '-n', 'neon', '-o', 'json', ...flags];
  const { code, output, errors } = await runHere(words, { KUBECONFIG: kubeconfigPath }, runKubectlPlugin);
  return { code, errors, ...JSON.parse(output.toString() || '{}') };
}

const objectsOf = (cluster: ExampleCluster) =>
  cluster.list(TIMELINE_RESOURCE.plural) as unknown as SafekeeperTimeline[];
const decided = (cluster: ExampleCluster) =>
  objectsOf(cluster).filter(({ metadata }) => metadata.annotations?.[annotations.rescue] !== undefined).length;
const resultsOf = ({ timelines }) => timelines.map(({ result }) => result);

test('nothing is written for a healthy cluster, in a dry run, or without a confirmation', async () => {
  await using hour = await beforeWorstHour();
  const { cluster } = hour;
  expect(await rescue(cluster, '--yes')).toMatchObject({ code: 0, timelines: [], notes: [] });
  await cluster.loseDisks(1, 2, 3);
  await cluster.pass(5);
  const planned = await rescue(cluster, '--dry-run');
  expect([planned.code, resultsOf(planned)]).toEqual([0, ['Ready', 'Ready', 'Ready']]);
  expect(await rescue(cluster)).toMatchObject({ code: 3, errors: expect.stringContaining('--yes') });
  expect((await rescue(cluster, '--yes', '-l', '')).code).toBe(2);
  expect(decided(cluster)).toBe(0);
});

test('only the named timeline is rescued, and a second call follows what the first has left', async () => {
  await using hour = await beforeWorstHour();
  const { cluster } = hour;
  await cluster.loseDisks(1, 2, 3);
  await cluster.pass(60);
  const { name } = objectsOf(cluster)[0]!.metadata;
  const begun = await rescue(cluster, name, '--yes', '--timeout=2s');
  expect([begun.code, resultsOf(begun)]).toEqual([4, ['UnderWay']]);
  const ended = await rescue(cluster, name);
  expect([ended.code, resultsOf(ended), decided(cluster)]).toEqual([0, ['Rescued'], 1]);
});

test('an absent member has to be given up by the command that the refusal prints', async () => {
  await using hour = await beforeWorstHour();
  const { cluster } = hour;
  await cluster.change((world) => world.deletePod(world.neon.safekeeper(3)));
  await cluster.change(({ neon }) => (neon.timelines[0]!.compute = undefined));
  await cluster.loseDisks(2);
  await cluster.pass(90);
  const refused = await rescue(cluster, '--yes');
  expect(refused).toMatchObject({ code: 3 });
  expect(refused.timelines[0].command).toBe('kubectl safekeepers rescue -n neon --gone 3');
  expect(decided(cluster)).toBe(0);
  expect(resultsOf(await rescue(cluster, '--yes', '--gone', '3'))).toEqual(['Rescued', 'Rescued', 'Rescued']);
});

test('beside a safekeeper that is gone, the command waits for the objects that are not written yet', async () => {
  await using hour = await beforeWorstHour();
  const { cluster } = hour;
  await cluster.change((world) => world.deletePod(world.neon.safekeeper(3)));
  await cluster.change(({ neon }) => (neon.timelines[0]!.compute = undefined));
  await cluster.loseDisks(2);
  await cluster.pass(90);
  const { kubernetes, time } = cluster.world;
  const [list, untilMs] = [kubernetes.list.bind(kubernetes), time.nowMs + 10_000];
  kubernetes.list = (plural) => list(plural).slice(Number(plural === TIMELINE_RESOURCE.plural && time.nowMs < untilMs));
  expect(resultsOf(await rescue(cluster, '--dry-run', '--gone', '3'))).toEqual(['Ready', 'Ready', 'Ready']);
});

test('the rescue of some timelines is no success while the object of another lost one is not written', async () => {
  await using hour = await beforeWorstHour();
  const { cluster } = hour;
  await cluster.change(({ neon }) => (neon.timelines[0]!.compute = undefined));
  await cluster.loseDisks(1, 2);
  await cluster.pass(90);
  const { kubernetes } = cluster.world;
  const list = kubernetes.list.bind(kubernetes);
  kubernetes.list = (plural) => list(plural).slice(Number(plural === TIMELINE_RESOURCE.plural));
  const run = await rescue(cluster, '--yes');
  expect(resultsOf(run)).toEqual(['Rescued', 'Rescued']);
  expect(run.code).toBe(4);
  expect(run.errors).toContain('1 more timeline may need a rescue');
});

test('a plan from before the return of a safekeeper is not shown', async () => {
  await using hour = await beforeWorstHour();
  const { cluster } = hour;
  await cluster.change((world) => world.deletePod(world.neon.safekeeper(3)));
  await cluster.change(({ neon }) => (neon.timelines[0]!.compute = undefined));
  await cluster.loseDisks(2);
  await cluster.pass(90);
  const [outdated] = cluster.world.kubernetes.list(TIMELINE_RESOURCE.plural);
  expect(outdated).toMatchObject({ status: { rescue: { absent: [3] } } });
  await cluster.loseDisks(3);
  await cluster.pass(60);
  // As if the operator had not got to it yet, among many.
  const { kubernetes } = cluster.world;
  const list = kubernetes.list.bind(kubernetes);
  const untilMs = cluster.world.time.nowMs + 10_000;
  kubernetes.list = (plural) =>
    plural === TIMELINE_RESOURCE.plural && cluster.world.time.nowMs < untilMs
      ? list(plural).with(0, outdated!)
      : list(plural);
  expect(resultsOf(await rescue(cluster, '--dry-run'))).toEqual(['Ready', 'Ready', 'Ready']);
});

test.each([
  ['PageserverNotNamed', { pageservers: undefined }, /kubectl patch skc main -n neon .*pageservers/],
  ['PageserverUnreachable', { pageservers: { urls: ['http://elsewhere.invalid'] } }, /kubectl get skc main/],
])('%s is refused with the next command', async (refusal, spec, command) => {
  await using hour = await beforeWorstHour({ protection: { injectRestore: true }, ...spec });
  await hour.cluster.loseDisks(1, 2, 3);
  await hour.cluster.pass(60);
  const { code, timelines } = await rescue(hour.cluster, '--yes');
  expect([code, timelines[0].rescue.refusal]).toEqual([3, refusal]);
  expect(timelines[0].command).toMatch(command);
});

test('the command waits for a pageserver that is still starting', async () => {
  await using hour = await beforeWorstHour();
  const { cluster } = hour;
  const { pageserver, time } = cluster.world;
  pageserver!.isDown = true;
  await cluster.loseDisks(1, 2, 3);
  await cluster.pass(60);
  expect(objectsOf(cluster).map(({ status }) => status?.rescue?.refusal)).toContain('PageserverUnreachable');
  const backAtMs = time.nowMs + 5_000;
  time.every(500, () => void (pageserver!.isDown = time.nowMs < backAtMs));
  expect(resultsOf(await rescue(cluster, '--dry-run'))).toEqual(['Ready', 'Ready', 'Ready']);
});

test('a cluster without objects is told how to get them', async () => {
  await using hour = await beforeWorstHour({ protection: { injectRestore: true }, inventory: { timelines: 'None' } });
  await hour.cluster.loseDisks(1, 2, 3);
  await hour.cluster.pass(60);
  expect(await rescue(hour.cluster, '--yes')).toMatchObject({
    code: 3,
    notes: [{ command: expect.stringContaining('UnderReplicated') }],
  });
});

test('that no rescue is needed is not said while the pods of all lost disks are starting', async () => {
  await using hour = await beforeWorstHour();
  const { cluster } = hour;
  await cluster.change((world) => world.inService.forEach((each) => world.deletePod(each)));
  await cluster.pass(5);
  const { code, timelines, notes } = await rescue(cluster, '--yes');
  expect([code, timelines, notes[0].problem]).toEqual([3, [], expect.stringContaining('not known yet')]);
});

test('a rescue is cancelled, until its point of no return', async () => {
  await using hour = await beforeWorstHour();
  const { cluster } = hour;
  await cluster.loseDisks(1, 2, 3);
  await cluster.pass(60);
  const { name } = objectsOf(cluster)[0]!.metadata;
  const phase = () => objectsOf(cluster)[0]!.status!.rescue!.phase;
  await rescue(cluster, name, '--yes', '--timeout=2s');
  const cancelled = await rescue(cluster, '--cancel');
  expect([cancelled.code, resultsOf(cancelled), phase()]).toEqual([0, ['Cancelled'], 'Planned']);
  expect(await rescue(cluster, '--retire', '--yes')).toMatchObject({ code: 0, timelines: [] });
  await rescue(cluster, name, '--yes', '--timeout=2s');
  await cluster.until(() => phase() === 'Seeding');
  expect(await rescue(cluster, '--cancel')).toMatchObject({
    code: 3,
    timelines: [{ problem: expect.stringContaining('too far to be cancelled') }],
  });
});

const phasesOf = (cluster: ExampleCluster) => objectsOf(cluster).map(({ status }) => status!.rescue!.phase);
/** By uid, because the example cluster shows other names than it stores. */
const edit = (cluster: ExampleCluster, uid: string | undefined, metadata: object) =>
  cluster.change(({ kubernetes }) => {
    const stored = kubernetes.list(TIMELINE_RESOURCE.plural).find((each) => each.metadata.uid === uid)!;
    kubernetes.patch(TIMELINE_RESOURCE.plural, stored.metadata.name, { metadata });
  });

test.each(['a person', 'autoRescue'])('without an operator, --cancel withdraws what %s would begin', async (who) => {
  await using hour = await beforeWorstHour();
  const { cluster } = hour;
  await cluster.loseDisks(1, 2, 3);
  await cluster.pass(60);
  await cluster.change(({ operator }) => operator.kill());
  if (who === 'a person') await rescue(cluster, '--yes', '--timeout=2s');
  else await cluster.change(({ resources }) => resources.edit({ pageservers: { autoRescue: true } }));
  const cancelled = await rescue(cluster, '--cancel');
  expect([cancelled.code, resultsOf(cancelled)]).toEqual([0, ['Cancelled', 'Cancelled', 'Cancelled']]);
  await cluster.change(({ operator }) => operator.start());
  await cluster.pass(90);
  expect(phasesOf(cluster)).toEqual(['Planned', 'Planned', 'Planned']);
  expect(resultsOf(await rescue(cluster, '--yes'))).toEqual(['Rescued', 'Rescued', 'Rescued']);
});

test('a mistyped cancel begins no rescue, and holds one that is under way', async () => {
  await using hour = await beforeWorstHour();
  const { cluster } = hour;
  await cluster.loseDisks(1, 2, 3);
  await cluster.pass(60);
  const { metadata, status } = objectsOf(cluster)[0]!;
  const write = async (value: string | null) => {
    await edit(cluster, metadata.uid, { annotations: { [annotations.rescue]: value } });
    await cluster.pass(90);
    return objectsOf(cluster)[0]!.status!;
  };
  const typo = `${status!.rescue!.id} --cancel`;
  expect(await write(typo)).toMatchObject({
    rescue: { phase: 'Planned' },
    message: expect.stringContaining('its value is not understood'),
  });
  await rescue(cluster, metadata.name, '--yes', '--timeout=2s');
  const [phase] = phasesOf(cluster);
  expect((await write(typo)).rescue).toMatchObject({
    phase,
    problem: expect.stringContaining('may be meant to cancel the rescue'),
  });
  await write(null);
  await cluster.until(() => phasesOf(cluster)[0] === 'Done');
});

test('no selector is ignored, and one that selects nothing is no all-clear', async () => {
  await using hour = await beforeWorstHour();
  const { cluster } = hour;
  await cluster.loseDisks(1, 2, 3);
  await cluster.pass(60);
  const { metadata } = objectsOf(cluster)[0]!;
  for (const flags of [[], ['--cancel'], ['--retire'], ['-l', `${labels.cluster}=main`]])
    expect(await rescue(cluster, '--yes', '-l', `${labels.tenant}=typo`, ...flags)).toMatchObject({
      code: 1,
      errors: expect.stringContaining('with the labels'),
    });
  for (const words of [
    ['rescue', '--yes', '-l', ' '],
    ['rescue', '--yes', 'skt', ''],
    ['--field-selector', `metadata.name=${metadata.name}`, 'rescue', '--yes'],
    ['--limit=1', 'pause', '-l', `${labels.cluster}=main`],
    ['-l', 'a=b', 'repair', '3', '--yes'],
  ]) {
    const { code } = await runHere([...words, '-n', 'neon'], { KUBECONFIG: cluster.kubeconfigPath }, runKubectlPlugin);
    expect(code, words.join(' ')).toBe(2);
  }
  expect(decided(cluster)).toBe(0);
  const { timelineId } = objectsOf(cluster)[0]!.spec;
  // Like an object that a person has written.
  await edit(cluster, metadata.uid, { labels: null });
  const countOf = async (relation: string) =>
    (await rescue(cluster, '--dry-run', '-l', `${labels.timeline}${relation}${timelineId}`)).timelines.length;
  expect([await countOf('='), await countOf('!=')]).toEqual([1, 2]);
});
