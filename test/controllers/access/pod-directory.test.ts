import { expect, test } from 'vitest';
import { type Place, PodDirectory } from '../../../src/controllers/access/discovery/pod-directory.ts';
import { listPods, type SafekeeperPod } from '../../../src/controllers/access/discovery/pods.ts';
import { formatSelector } from '../../../src/api/pod-selection.ts';
import type { SafekeeperId } from '../../../src/domain/ids.ts';
import type { KubeClient } from '../../../src/kube/kube-client.ts';
import { safekeeperId } from '../../support/agent/test-agent.ts';

const never = new AbortController().signal;
const HOUR_MS = 60 * 60_000;

/** Pods by name: `uid@url`, or `uid` without an address. */
function pods(given: Readonly<Record<string, string>>): SafekeeperPod[] {
  return Object.entries(given).map(([name, where]) => {
    const [uid = '', url] = where.split('@');
    return { name, uid, url };
  });
}

function rig(known: Readonly<Record<number, string | Place>> = {}) {
  /** Ids by address. */
  const at: Record<string, number> = {};
  const asked: string[] = [];
  const state = { nowMs: 0, isEmpty: false };
  const ask = (url: string) => {
    asked.push(url);
    const id = at[url];
    return id === undefined ? Promise.reject(new Error('connection refused')) : Promise.resolve(safekeeperId(id));
  };
  /** UIDs of pods by address, of all clusters. */
  const holders: Record<string, string[]> = {};
  const podsAt = (url: string) => Promise.resolve(holders[url] ?? []);
  const before = Object.entries(known).map(([id, place]): [SafekeeperId, Place] => [
    safekeeperId(Number(id)),
    typeof place === 'string' ? { url: place, podUid: undefined } : place,
  ]);
  const directory = new PodDirectory({ ask, podsAt }, new Map(before));
  const refresh = async (given: Readonly<Record<string, string>>) => {
    asked.length = 0;
    const seen = await directory.refresh(pods(given), () => state.isEmpty, state.nowMs, never);
    return {
      found: seen.safekeepers.map(({ id, url, isGone }) => `${id} ${isGone ? 'gone' : url}`),
      conflicts: [...seen.conflicts.keys()].map(Number),
      why: [...seen.conflicts.values()].map(({ problem }) => problem).join(),
      unidentified: seen.unidentified.map(({ pod }) => pod),
      moved: seen.moved.map(({ id }) => Number(id)),
      isComplete: seen.isComplete,
    };
  };
  return { at, asked, refresh, state, holders };
}

const THREE = { a: 'u1@A', b: 'u2@B', c: 'u3@C' };
async function three() {
  const world = rig();
  Object.assign(world.at, { A: 1, B: 2, C: 3 });
  await world.refresh(THREE);
  return world;
}

test('each pod is asked once, and a pod that does not answer keeps its place', async () => {
  const { at, asked, refresh } = await three();
  delete at.B;
  expect(await refresh(THREE)).toEqual({
    found: ['1 A', '2 B', '3 C'],
    conflicts: [],
    why: '',
    unidentified: [],
    moved: [],
    isComplete: true,
  });
  expect(asked).toEqual([]);
});

test('a pod without an id is none of the known safekeepers, and the size of the cluster is unknown', async () => {
  const { at, refresh } = rig();
  Object.assign(at, { A: 1, B: 2, C: 3 });
  const seen = await refresh({ ...THREE, d: 'u4@D', e: 'u5' });
  expect(seen).toMatchObject({ found: ['1 A', '2 B', '3 C'], unidentified: ['d', 'e'], isComplete: false });
  at.D = 4;
  expect(await refresh({ ...THREE, d: 'u4@D' })).toMatchObject({ unidentified: [], isComplete: true });
});

test('a third pod that is deleted before it has an id counts for five minutes', async () => {
  const { at, refresh, state } = rig();
  Object.assign(at, { A: 1, B: 2 });
  await refresh(THREE);
  expect(await refresh({ a: 'u1@A', b: 'u2@B' })).toMatchObject({ unidentified: ['c'], isComplete: false });
  state.nowMs = 5 * 60_000;
  expect(await refresh({ a: 'u1@A', b: 'u2@B' })).toMatchObject({ unidentified: [], isComplete: true });
});

test('a surge and a restart leave no doubt about a cluster of two', async () => {
  const { at, refresh } = rig();
  Object.assign(at, { A: 1, B: 2 });
  await refresh({ a: 'u1@A', b: 'u2@B', x: 'u9@X' });
  delete at.B;
  await refresh({ a: 'u1@A', b: 'u2', x: 'u9@X' });
  at.X = 2;
  expect(await refresh({ a: 'u1@A', x: 'u9@X' })).toMatchObject({ unidentified: [], isComplete: true });
  expect(await refresh({ a: 'u1@A' })).toMatchObject({ unidentified: [], isComplete: true });
});

test('a replaced pod is used at its new address when the old pod is gone', async () => {
  const { at, refresh } = await three();
  delete at.B;
  expect(await refresh({ a: 'u1@A', c: 'u3@C' })).toMatchObject({ found: ['1 A', '2 gone', '3 C'], isComplete: true });
  const starting = await refresh({ a: 'u1@A', b: 'u9@X', c: 'u3@C' });
  expect(starting).toMatchObject({ found: ['1 A', '2 gone', '3 C'], unidentified: ['b'], isComplete: true });
  at.X = 2;
  expect(await refresh({ a: 'u1@A', b: 'u9@X', c: 'u3@C' })).toMatchObject({
    found: ['1 A', '2 X', '3 C'],
    moved: [2],
  });
});

test('two pods with one id are a conflict, and neither is used until one of them is gone', async () => {
  const { at, refresh } = await three();
  at.X = 2;
  delete at.B;
  const both = await refresh({ ...THREE, x: 'u9@X' });
  expect(both).toMatchObject({ found: ['1 A', '2 B', '3 C'], conflicts: [2], moved: [], isComplete: true });
  expect(both.why).toBe('B and X both respond with id 2');
  const { b: _, ...without } = THREE;
  expect(await refresh({ ...without, x: 'u9@X' })).toMatchObject({
    found: ['1 A', '2 X', '3 C'],
    conflicts: [],
    moved: [2],
  });
});

test('two new pods with one id are both refused', async () => {
  const { at, refresh } = rig();
  Object.assign(at, { A: 1, B: 2, C: 2 });
  const seen = await refresh(THREE);
  expect(seen).toMatchObject({ found: ['1 A', '2 B'], conflicts: [2], isComplete: true });
  delete at.C;
  expect(await refresh(THREE)).toMatchObject({
    found: ['1 A', '2 B'],
    conflicts: [],
    unidentified: ['c'],
    isComplete: false,
  });
});

test('an address that still answers is in use, even if the list of pods lacks it', async () => {
  const { at, refresh } = await three();
  at.X = 2;
  const seen = await refresh({ a: 'u1@A', x: 'u9@X', c: 'u3@C' });
  expect(seen).toMatchObject({
    conflicts: [2],
    moved: [],
    why: 'X responds with id 2, but the old process of that safekeeper may still run at B',
  });
  at.B = 7;
  expect(await refresh({ a: 'u1@A', x: 'u9@X', c: 'u3@C' })).toMatchObject({ conflicts: [], moved: [2] });
});

test('a pod that returns at another address is the same safekeeper, whoever answers at the old one', async () => {
  const { at, refresh } = await three();
  // B belongs to a pod of another cluster now, whose safekeeper has the same id.
  at.X = 2;
  expect(await refresh({ ...THREE, b: 'u2@X' })).toMatchObject({
    found: ['1 A', '2 X', '3 C'],
    conflicts: [],
    moved: [2],
  });
});

test('the id at an old address counts only as long as no other pod has that address', async () => {
  const { at, refresh, holders } = await three();
  at.X = 2;
  const replaced = { ...THREE, b: 'u9@X' };
  holders.B = ['u2'];
  expect(await refresh(replaced)).toMatchObject({ conflicts: [2], moved: [] });
  holders.B = ['u2', 'other'];
  expect(await refresh(replaced)).toMatchObject({ conflicts: [2], moved: [] });
  holders.B = ['other'];
  expect(await refresh(replaced)).toMatchObject({ found: ['1 A', '2 X', '3 C'], conflicts: [], moved: [2] });
});

test('after a restart the pod of the status tells whether an address is still that of its safekeeper', async () => {
  const known = { 2: { url: 'B', podUid: 'u2' } };
  const pods = { b: 'u2@X' };
  const moved = rig(known);
  Object.assign(moved.at, { B: 2, X: 2 });
  expect(await moved.refresh(pods)).toMatchObject({ found: ['2 X'], conflicts: [], moved: [2] });

  const unknown = rig({ 2: 'B' });
  Object.assign(unknown.at, { B: 2, X: 2 });
  unknown.holders.B = ['other'];
  expect(await unknown.refresh(pods)).toMatchObject({ conflicts: [2], moved: [] });
});

test('an address that belongs to another safekeeper now says nothing about the former one', async () => {
  const { at, refresh } = await three();
  Object.assign(at, { B: 5 });
  const seen = await refresh({ a: 'u1@A', n: 'u9@B', c: 'u3@C' });
  expect(seen).toMatchObject({ found: ['1 A', '2 gone', '3 C', '5 B'], conflicts: [] });
  Object.assign(at, { X: 2 });
  const later = await refresh({ a: 'u1@A', n: 'u9@B', c: 'u3@C', m: 'u8@X' });
  expect(later).toMatchObject({ found: ['1 A', '2 X', '3 C', '5 B'], conflicts: [], moved: [2] });
});

test('after a restart the safekeepers of the status are members, and their addresses are in use', async () => {
  const { at, refresh } = rig({ 1: 'A', 2: 'B', 3: 'C' });
  Object.assign(at, { A: 1, C: 3, X: 2 });
  // The former pod is unknown, so a silent one at that address may be it.
  const seen = await refresh({ ...THREE, x: 'u9@X' });
  expect(seen).toMatchObject({ found: ['1 A', '2 gone', '3 C'], conflicts: [2], isComplete: false });
  expect(await refresh({ a: 'u1@A', x: 'u9@X', c: 'u3@C' })).toMatchObject({
    conflicts: [],
    moved: [2],
    isComplete: true,
  });
});

test('a safekeeper without a pod is forgotten after an hour if it has no timelines', async () => {
  const { refresh, state } = await three();
  const two = { a: 'u1@A', c: 'u3@C' };
  await refresh(two);
  state.nowMs = HOUR_MS;
  expect((await refresh(two)).found).toEqual(['1 A', '2 gone', '3 C']);
  state.isEmpty = true;
  state.nowMs = HOUR_MS - 1;
  expect((await refresh(two)).found).toHaveLength(3);
  state.nowMs = HOUR_MS;
  expect((await refresh(two)).found).toEqual(['1 A', '3 C']);
});

test('selectors have the syntax of the API', () => {
  const selector = {
    matchLabels: { app: 'safekeeper', tier: '' },
    matchExpressions: [
      { key: 'zone', operator: 'In' as const, values: ['a', 'b'] },
      { key: 'zone', operator: 'NotIn' as const, values: ['c'] },
      { key: 'disk', operator: 'Exists' as const, values: [] },
      { key: 'canary', operator: 'DoesNotExist' as const, values: [] },
    ],
  };
  expect(formatSelector(selector)).toBe('app=safekeeper,tier=,zone in (a,b),zone notin (c),disk,!canary');
});

test('terminated pods are ignored, an address counts once, and the spec determines addresses', async () => {
  const item = (name: string, created: string, status: object) => ({
    metadata: { name, uid: name, creationTimestamp: `2026-01-01T00:00:0${created}Z` },
    status,
  });
  const items = [
    item('old', '1', { podIP: '10.0.0.1' }),
    item('new', '2', { podIP: '10.0.0.1' }),
    item('six', '1', { podIP: 'fd00::1', phase: 'Running' }),
    item('done', '1', { podIP: '10.0.0.3', phase: 'Succeeded' }),
    item('wait', '1', { phase: 'Pending' }),
  ];
  const client = { list: () => Promise.resolve({ items, metadata: {} }) } as unknown as Pick<KubeClient, 'list'>;
  const settings = { selector: { matchLabels: { a: 'b' } }, port: 7676, scheme: 'HTTP' as const };
  const urls = async (more: object) => {
    const list = await listPods(client, 'neon', { ...settings, ...more }, never);
    return list.kind === 'Pods' ? list.pods.map(({ name, url }) => [name, url]) : list.kind;
  };
  expect(await urls({})).toEqual([
    ['new', 'http://10.0.0.1:7676'],
    ['six', 'http://[fd00::1]:7676'],
    ['wait', undefined],
  ]);
  expect((await urls({ scheme: 'HTTPS', host: '{pod}.sk.{namespace}.svc' }))[0]).toEqual([
    'new',
    'https://new.sk.neon.svc:7676',
  ]);
  items.push(...Array.from({ length: 128 }, (_, n) => item(`n${n}`, '1', {})));
  expect(await urls({})).toBe('TooMany');
});
