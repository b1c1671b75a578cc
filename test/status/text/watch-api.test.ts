import { stripVTControlCharacters } from 'node:util';
import { afterEach, beforeEach, expect, test } from 'vitest';
import { CLUSTER_RESOURCE } from '../../../src/api/names.ts';
import { LiveStore } from '../../../src/status/reading/live-store.ts';
import type { OperatorNotice } from '../../../src/status/model/operator-notice.ts';
import { type Scope, wantsDetails } from '../../../src/status/model/scope.ts';
import { newListOf } from '../../../src/status/model/timeline.ts';
import { watchStatus } from '../../../src/status/text/watch.ts';
import { parseTargets } from '../../../src/status/objects/targets.ts';
import type { Output } from '../../../src/terminal/output.ts';
import { NEVER, ObjectsWorld } from '../../support/cli/api-objects.ts';
import {
  absentNotice,
  clusterObject,
  proposedStatus,
  PULLING,
  pullingStatus,
  RECOVERED,
  redundantStatus,
  timelineObject,
  viewContext,
} from '../../support/status/objects.ts';

/** On a busy machine, and for a reflector that backs off. */

let world: ObjectsWorld;
let stop: AbortController;
let watching: Promise<void> | undefined;
let written: string;
let notices: readonly OperatorNotice[];

beforeEach(async () => {
  world = await ObjectsWorld.open();
  stop = new AbortController();
  written = '';
  notices = [];
  await world.put(clusterObject('main', PULLING));
  await world.put(timelineObject('a', redundantStatus()));
  await world.put(timelineObject('b', pullingStatus()));
});

afterEach(async () => {
  stop.abort();
  await watching;
  await world[Symbol.asyncDispose]();
});

function output(isTTY: boolean): Output {
  return {
    isTTY,
    columns: 80,
    rows: 24,
    write: (text) => {
      written += text;
      return true;
    },
  };
}

async function start(isTTY: boolean, args: string[] = [], more: Partial<Scope> = {}, connectionArguments = '') {
  const scope: Scope = { namespace: world.namespace, targets: parseTargets(args), ...more };
  const store = new LiveStore(world.access, world.runtime, scope);
  await store.start([], NEVER);
  const options = {
    store,
    operators: {
      get notices() {
        return notices;
      },
    },
    limit: 20,
    namespace: world.namespace,
    contextOf: (width: number) =>
      viewContext({
        width,
        connectionArguments,
        nowMs: Date.now(),
        isDetailed: (timeline) => wantsDetails(scope, timeline),
      }),
    output: output(isTTY),
    environment: { TERM: 'xterm', LANG: 'C.UTF-8' },
    clock: world.runtime.clock,
  };
  watching = (async () => {
    await using _store = store;
    await watchStatus(options, stop.signal);
  })();
}

/** The current text on the terminal, without colours. */
function picture(): string {
  const start = written.lastIndexOf('\u001B[J', written.length - 4);
  return stripVTControlCharacters(written.slice(start + 3));
}

test('redraws a terminal, and says when the API server does not answer', async () => {
  await start(true);
  await expect.poll(picture).toMatch(/▲ 2\/3 {2}b {2}Pulling\n(.|\n)*● 3\/3 {2}a\n/);
  expect(written.startsWith('\u001B[?25l')).toBe(true);
  await world.writeStatus('b', redundantStatus());
  await expect.poll(picture).toMatch(/● 3\/3 {2}a\n● 3\/3 {2}b\n/);
  {
    using _closed = world.api.door.close();
    await expect.poll(picture).toMatch(/No news for [0-9]+s, trying again: /);
    expect(picture()).toContain('● 3/3  a');
  }
  await expect.poll(picture).not.toContain('No news for');
  await world.writeStatus('a', { ...proposedStatus(), message: 'Needs you: look.' });
  await expect.poll(picture).toMatch(/✖ 2\/3 {2}a {2}ApprovalNeeded/);
  stop.abort();
  await watching;
  expect(written.endsWith('\u001B[?25h')).toBe(true);
  for (const frame of written.split('\u001B[J')) expect(frame.split('\n').length).toBeLessThanOrEqual(24);
});

test('prints a line for each relevant change without a terminal, also for an outage', async () => {
  await start(false);
  await expect.poll(() => written).toContain('● 3/3  a\n');
  expect(written).not.toContain('\u001B');
  const initial = written;
  const lines = () =>
    written
      .slice(initial.length)
      .split('\n')
      .filter((line) => line !== '');
  await world.writeStatus('b', { recovery: { ...pullingStatus().recovery, bytesDone: 100_000_000 } });
  await world.writeStatus('a', proposedStatus());
  await expect.poll(lines).toHaveLength(1);
  expect(lines()[0]).toMatch(
    new RegExp(`^[0-9T:-]+Z {2}✖ 2/3 {2}${world.namespace}/a {2}ApprovalNeeded {2}Needs you: Restore `),
  );
  {
    using _closed = world.api.door.close();
    await expect.poll(lines).toHaveLength(2);
    expect(lines()[1]).toContain('No news from the API server: ');
  }
  await expect.poll(lines).toContainEqual(expect.stringContaining('The API server responds again.'));
  await world.client.delete(CLUSTER_RESOURCE, { namespace: world.namespace, name: 'main' }, {}, NEVER);
  await expect.poll(() => lines().at(-1)).toMatch(/main {2}deleted$/);
});

test('reports at once when no operator is running any more, and when one is back', async () => {
  await start(true);
  notices = [absentNotice()];
  await expect.poll(picture).toMatch(/\n\n✖ No operator manages cluster neon\/main: /);
  notices = [];
  await expect.poll(picture).not.toContain('Nobody');
  stop.abort();
  await watching;
  stop = new AbortController();
  await start(false);
  notices = [absentNotice()];
  await expect.poll(() => written).toMatch(/Z {2}✖ No operator manages cluster neon\/main: .*\n$/);
  notices = [];
  await expect.poll(() => written).toMatch(/Z {2}An operator is running again.\n$/);
});

test('watches only what was requested', async () => {
  await start(false, ['skt/b']);
  await expect.poll(() => written).toContain('1 timeline: 1 at risk');
  await world.writeStatus('a', proposedStatus());
  await world.writeStatus('b', { ...redundantStatus(), recovery: null });
  await expect.poll(() => written).toMatch(/b {2}AllReplicasPresent\n$/);
  expect(written).not.toMatch(/\/a /);
});

test('with a selector, reports changes of the clusters of the selected timelines, and of no others', async () => {
  await world.put(clusterObject('other', PULLING));
  await world.put(timelineObject('c', redundantStatus()), { team: 'blue' });
  await start(false, [], { labelSelector: 'team=blue' });
  await expect.poll(() => written).toContain('● 3/3  c\n');
  for (const name of ['other', 'main'])
    await world.client.delete(CLUSTER_RESOURCE, { namespace: world.namespace, name }, {}, NEVER);
  await expect.poll(() => written).toMatch(/main {2}deleted\n$/);
  expect(written).not.toContain('other');
});

test('names a healthy timeline whose compute needs the new list of safekeepers, as status without --watch does', async () => {
  const replacement = { safekeepers: [3], hasMoved: true, computeHasList: false, neonSafekeepers: 'sk-4:5454' };
  await world.writeStatus('a', { replacement });
  await using store = new LiveStore(world.access, world.runtime, {
    namespace: world.namespace,
    targets: parseTargets([]),
  });
  await store.start([], NEVER);
  expect(store.overview(20).timelines.map(newListOf)).toEqual([undefined, "neon.safekeepers = 'sk-4:5454'"]);
});

test.each([
  ['asked for by name', ['skt/a'], false],
  ['wide', [], true],
])('all that is known of a redundant timeline is shown when it is %s', async (_how, args, isWide) => {
  await world.writeStatus('a', { history: [RECOVERED] });
  await start(false, args, { isWide });
  await expect
    .poll(() => written)
    .toMatch(/● 3\/3 {2}a\n(.|\n)* term 7 (.|\n)* Recovered safekeeper 2 from safekeeper 1 in 12s, /);
});

test('starts again when the first list has expired on the server', async () => {
  let refusals = 1;
  const body = { kind: 'Status', code: 410, reason: 'Expired', message: 'too old' };
  world.api.door.react = ({ path }) =>
    path.includes('/safekeepertimelines?') && refusals-- > 0 ? { kind: 'Answer', status: 410, body } : undefined;
  await start(false);
  await expect.poll(() => written).toContain('● 3/3  a\n');
  expect(refusals).toBeLessThan(1);
});

test('fails at once when nothing can be read', async () => {
  world.api.door.react = () => ({
    kind: 'Answer',
    status: 403,
    body: { kind: 'Status', code: 403, reason: 'Forbidden', message: 'not you' },
  });
  await expect(start(true)).rejects.toMatchObject({ reason: 'Forbidden' });
  world.api.door.react = () => undefined;
  await expect(start(true, ['skt/c'])).rejects.toMatchObject({ reason: 'NotFound' });
});

test("a command in the line of a change has the reader's context", async () => {
  await start(false, [], {}, ' --context prod');
  await world.writeStatus('a', { ...proposedStatus(), message: 'Needs you: run `kubectl get pods -n neon`.' });
  await expect
    .poll(() => written)
    .toContain('ApprovalNeeded  Needs you: run `kubectl get pods -n neon --context prod`.');
});
