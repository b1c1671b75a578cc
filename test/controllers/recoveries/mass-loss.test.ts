import { expect, onTestFinished, test, vi } from 'vitest';
import { Trackings } from '../../../src/controllers/state/tracking.ts';
import { Stage } from '../../support/controllers/stage.ts';

/** Every loss counts as a mass loss: the referee would be slow for more than 100 timelines. */
async function ready(timelines: number, spec = {}): Promise<Stage> {
  const spy = vi.spyOn(Trackings.prototype, 'isMassLoss', 'get').mockReturnValue(true);
  onTestFinished(() => spy.mockRestore());
  return await Stage.ready({ generations: 'Everywhere', timelines }, spec);
}

test('a mass loss begins with the scan that shows it, and lasts until its recoveries have ended', () => {
  const trackings = new Trackings();
  const after = (length: number, isBusy: boolean) => (
    trackings.followScan(Array.from({ length }), isBusy), trackings.isMassLoss
  );
  expect([after(100, true), after(101, false), after(0, true), after(0, false)]).toEqual([false, true, true, false]);
});

test('a status shows the loss and its end, and in between only a fence that interrupts a compute', async () => {
  const stage = await ready(2);
  stage.neon.copyMs = () => 100;
  await stage.startCompute(2);
  const writesOf = (number: number) =>
    stage.api
      .asked(new RegExp(`^PATCH .*/${stage.timeline(number).metadata.name}/status`))
      .map(({ body }) => JSON.parse(body!).status);
  const earlierCount = writesOf(1).length;
  stage.wipe(2);
  await stage.untilTimelines('restored', 2, ({ status }) => status?.history?.[0]?.outcome === 'Recovered');
  expect(writesOf(1).slice(earlierCount)).toMatchObject([
    { state: 'GracePeriod' },
    { redundancy: '3/3', fencedTerm: String(stage.replica(2, 1).term) },
  ]);
  expect(writesOf(2).some(({ fence }) => fence !== undefined)).toBe(true);
});

test('a copy that takes long is shown, and so are the timelines that wait for it', async () => {
  const stage = await ready(3, { recovery: { maxConcurrent: 1, stallTimeout: '10m' } });
  stage.proxy(2).react = ({ path }) => (path.includes('pull_timeline') ? { kind: 'Stall' } : undefined);
  stage.wipe(2);
  await stage.pass(100);
  const states = stage.timelines().map(({ status }) => status?.state ?? '');
  expect(states.sort()).toEqual(['Pulling', 'Queued', 'Queued']);
  expect(stage.cluster().status?.timelines?.recovering).toBe(3);
});

test('a recovery that no status shows gives way to that of another operator', async () => {
  const stage = await ready(1);
  const rewrite = (body: string) => body.replace('"state":"GracePeriod"', '"state":"Pulling"');
  stage.api.react = ({ method, path }) =>
    method === 'GET' && path.includes('safekeepertimelines/') ? { kind: 'Rewrite', rewrite } : undefined;
  stage.wipe(2);
  await stage.untilTimeline(1, 'given up', ({ status }) => status?.history?.[0]?.message?.includes('another operator'));
  expect(stage.askedFor(1, /term_bump/)).toBe(0);
});
