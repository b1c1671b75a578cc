// @own-process
import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { onTestFinished, test } from 'vitest';
import { DEMO_TIMELINES } from '../../demo/timelines.ts';
import { layTimelines } from '../../demo/wal-data.ts';
import { safekeeperId, startTestAgent } from '../support/agent/test-agent.ts';
import { expectSample } from '../support/docs/samples.ts';
import { type } from '../support/docs/terminal.ts';

/** Safekeeper 1 lacks its newest WAL. */
const TIMELINE = DEMO_TIMELINES.find(({ laggard }) => laggard?.safekeeperId === 1)!;
const NAME = `${TIMELINE.tenantId}/${TIMELINE.timelineId}`;
const PEERS = '--peer http://safekeeper-1:7676,http://safekeeper-2:7676';
/** Times, durations, the terms of fences, which follow the clock, and line breaks, which follow the temporary paths. */
const VARIES = /"time":"[^"]+"|"duration_ms":\d+|"term":"\d{10,}"|[\d.]+\s+s\b|\s+/g;

async function fill(path: string, id: number): Promise<void> {
  await layTimelines([TIMELINE], [{ safekeeperId: safekeeperId(id), path }], new AbortController().signal);
  writeFileSync(join(path, 'safekeeper.id'), `${id}`);
}

function emptyDirectory(): string {
  const path = mkdtempSync(join(tmpdir(), 'sample-'));
  onTestFinished(() => rmSync(path, { recursive: true }));
  return path;
}

/** Two running safekeepers, and the empty disk of the third. */
async function lostDisk() {
  const peer = async (id: number) => {
    const agent = await startTestAgent({ id, prepare: (path) => fill(path, id) });
    onTestFinished(async () => await agent[Symbol.asyncDispose]());
    return agent.url;
  };
  const directory = emptyDirectory();
  mkdirSync(join(directory, 'disk'));
  return {
    '/data': join(directory, 'disk'),
    'timeline.tar': join(directory, 'archive'),
    'http://safekeeper-1:7676': await peer(1),
    'http://safekeeper-2:7676': await peer(2),
    'TENANT/TIMELINE': NAME,
  };
}

test('restore refills an empty disk', async () => {
  const places = await lostDisk();
  const output = await type(`safekeeper-operator restore --data-dir /data --id 3 ${PEERS}`, { places });
  // Only a slow machine gets as far as a line of progress.
  expectSample('restore', output.replaceAll(/^.*"msg":"restoring"}\n/gm, ''), VARIES);
});

test('a timeline goes through a file', async () => {
  const places = await lostDisk();
  const snapshot = 'snapshot TENANT/TIMELINE --from http://safekeeper-2:7676 --for 3 --to timeline.tar';
  expectSample('snapshot', await type(`safekeeper-operator ${snapshot}`, { places }), VARIES);
  const install = `install timeline.tar --data-dir /data --id 3 ${PEERS}`;
  expectSample('install', await type(`safekeeper-operator ${install}`, { places }), VARIES);
});

test('inspect shows sound and damaged replicas', async () => {
  const whole = emptyDirectory();
  await fill(whole, 2);
  const inspect = (path: string, shown: string, flags = '') =>
    type(`safekeeper-operator inspect ${shown}${flags}`, { places: { [shown]: path } });
  expectSample('inspect-sound', await inspect(whole, '/data', ' --deep'), VARIES);
  rmSync(join(whole, NAME, '000000010000000000000050'));
  expectSample('inspect-damaged', await inspect(whole, '/data'), VARIES);
});
