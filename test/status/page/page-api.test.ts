import { expect, test } from 'vitest';
import { statusPages } from '../../../src/status/page/serve.ts';
import { listen } from '../../../src/http/server.ts';
import { EVENTS } from '../../../src/kube/reporting/events.ts';
import { createHealthHandler } from '../../../src/observability/health-server.ts';
import { createRegistry } from '../../../src/observability/metrics.ts';
import { FakeClock } from '../../support/fake-clock.ts';
import { NEVER, ObjectsWorld } from '../../support/cli/api-objects.ts';
import { redundantStatus, timelineObject } from '../../support/status/objects.ts';
import { healthy, lostDisk, type Scene } from '../../support/status/scenes.ts';

async function serve(world: ObjectsWorld, { cluster, timelines }: Scene, namespace = world.namespace) {
  for (const object of [cluster, ...timelines]) await world.put(object);
  const clock = new FakeClock();
  const pages = statusPages(world.client, clock, namespace, NEVER);
  return { clock, pages, get: (query: string) => pages(new URLSearchParams(query)) };
}

test('every link leads to a page, and every timeline is behind one', async () => {
  await using world = await ObjectsWorld.open();
  const { pages } = await serve(world, lostDisk(14));
  const handler = createHealthHandler({
    registry: createRegistry(),
    liveness: {},
    readiness: {},
    pages: { '/': pages },
  });
  await using server = await listen(handler, { host: '127.0.0.1', port: 0 });
  const links = new Set(['?']);
  for (const link of links) {
    const response = await fetch(`${server.url}/${link}`);
    const text = await response.text();
    expect(response.status, link).toBe(200);
    expect(text, link).not.toContain('No timeline found');
    for (const [, href = ''] of text.matchAll(/href="([^"]*)"/g)) links.add(href.replaceAll('&amp;', '&'));
  }
  expect([...links].filter((link) => link.startsWith('?timeline='))).toHaveLength(14);
});

test('objects outside of the operator’s namespace are not found', async () => {
  await using world = await ObjectsWorld.open();
  const { get } = await serve(world, healthy(1), 'another');
  for (const query of [`timeline=${world.namespace}/safe-0`, `cluster=${world.namespace}/main`, 'timeline=']) {
    expect((await get(query)).status, query).toBe(404);
  }
});

test('readers share what was read for five seconds, and cause a bounded number of requests', async () => {
  await using world = await ObjectsWorld.open();
  const scene = healthy(21);
  const { get, clock } = await serve(world, scene);
  const open = async (name: string) => (await get(`timeline=${world.namespace}/${name}`)).status;
  const codes = await Promise.all(scene.timelines.map(({ metadata }) => open(metadata.name)));
  expect(codes.filter((code) => code !== 200)).toEqual([429]);
  await world.put(timelineObject('new', redundantStatus()));
  expect(await open('new')).toBe(404);
  await clock.advance(5_000);
  expect(await open('new')).toBe(200);
});

test('a cluster shows its last events and those of its timelines, and a timeline only its own', async () => {
  await using world = await ObjectsWorld.open();
  const { namespace } = world;
  const { get } = await serve(world, healthy(2));
  const about = [
    ['SafekeeperCluster', 'main', 'First'],
    ['SafekeeperTimeline', 'safe-0', 'Second'],
    ['SafekeeperTimeline', 'main-pruned', 'Third'],
    ['SafekeeperCluster', 'another', 'Foreign'],
  ];
  for (const [at, [kind, name, reason]] of about.entries()) {
    const involvedObject = { apiVersion: 'safekeeper.dev/v1alpha1', kind, name, namespace };
    const event = { involvedObject, type: 'Normal', reason, message: '<i>', lastTimestamp: `2026-01-01T00:00:0${at}Z` };
    await world.client.create(
      EVENTS,
      { apiVersion: 'v1', kind: 'Event', metadata: { namespace, name: `e${at}` }, ...event },
      NEVER,
    );
  }
  const reasonsOn = async (query) => (await get(query)).text.match(/(?<=>)(First|Second|Third|Foreign)(?=<)/g);
  expect(await reasonsOn('')).toEqual(['Third', 'Second', 'First']);
  expect(await reasonsOn(`timeline=${namespace}/safe-0`)).toEqual(['Second']);
  expect(await reasonsOn(`timeline=${namespace}/safe-1`)).toBeNull();
  expect((await get('')).text).not.toContain('<i>');
});
