import { writeFile } from 'node:fs/promises';
import type { ServerResponse } from 'node:http';
import { join } from 'node:path';
import { afterEach, beforeEach, describe, expect, test } from 'vitest';
import { nodeFileSystem } from '../../../src/disk/node-file-system.ts';
import { HttpClient } from '../../../src/http/client.ts';
import { readOnlyFiles } from '../../../src/inspect/read-only-files.ts';
import { PeerClient } from '../../../src/safekeeper/http-api/peer-client.ts';
import {
  openDirectorySnapshot,
  requestSnapshot,
  type SnapshotSource,
} from '../../../src/transfer/archive/snapshot-source.ts';
import { TransferMemory } from '../../../src/transfer/transfer-memory.ts';
import { placeTimeline, readTar, safekeeperId, startTestAgent } from '../../support/agent/test-agent.ts';
import { collect } from '../../support/transfer/donor.ts';
import {
  layTimeline,
  never,
  type RecordedSnapshot,
  recordedSnapshot,
  type ScriptedDonor,
  silentLog,
  startRecordedDonor,
  startScriptedDonor,
  statusText,
  temporaryDirectory,
} from '../../support/transfer/harness.ts';

const RECIPIENT = safekeeperId(4);

let http: HttpClient;

beforeEach(() => {
  http = new HttpClient();
});

afterEach(() => http[Symbol.asyncDispose]());

function request(donor: Pick<ScriptedDonor, 'url'>, { id }: RecordedSnapshot): Promise<SnapshotSource> {
  const client = new PeerClient({ http, url: donor.url });
  return requestSnapshot(client, id, RECIPIENT, { memory: new TransferMemory(), log: silentLog }, never);
}

test("reports the donor's status, and returns the body as sent", async () => {
  const snapshot = await recordedSnapshot('resident_partial');
  // Like old safekeepers it has no checkpoint route, so only its persisted state is sent.
  await using donor = await startRecordedDonor(snapshot);
  const { claims, body, sizeBytes } = await request(donor, snapshot);
  expect(claims).toMatchObject({ id: snapshot.id, donor: donor.url, flushLsn: 0x4800030n, lastLogTerm: 1n });
  expect(sizeBytes).toBe(3 * 1024 * 1024);
  expect((await collect(body)).bytes.equals(snapshot.body)).toBe(true);
});

test('returns the same archive from an agent that leaves out runs of zeros', async () => {
  const snapshot = await recordedSnapshot('resident_partial');
  await using agent = await startTestAgent({
    prepare: async (data) => {
      await placeTimeline(data, { snapshot: 'resident_partial' });
    },
  });
  const { body } = await request(agent, snapshot);
  const decoded = await collect(body);
  const { tenantId, timelineId } = snapshot.id;
  const wire = await fetch(`${agent.url}/v1/tenant/${tenantId}/timeline/${timelineId}/snapshot/4`);
  expect(decoded.bytes.equals(Buffer.from(await wire.arrayBuffer()))).toBe(true);
});

test('does not request a snapshot from the recipient itself', async () => {
  const snapshot = await recordedSnapshot('resident_partial');
  await using donor = await startRecordedDonor(snapshot, { id: 4 });
  await expect(request(donor, snapshot)).rejects.toMatchObject({ reason: 'SnapshotToItself' });
  expect(donor.snapshotsServed()).toBe(0);
});

describe('a donor that', () => {
  const answer = (status: number, message: string) => (response: ServerResponse) =>
    void response.writeHead(status).end(JSON.stringify({ msg: message }));

  test.each([
    ['does not have it', 404, 'NotFound: timeline NAME not found', 'TimelineNotFound', 'has no timeline NAME'],
    ['deleted it', 404, 'NotFound: timeline NAME deleted', 'TimelineNotFound', 'says that timeline NAME was deleted'],
    [
      'is not well',
      500,
      'no idea',
      'StatusUnknown',
      'does not report the state of the timeline: responded 500: no idea',
    ],
  ])('%s is not asked for a snapshot', async (_what, status, message, reason, problem) => {
    const snapshot = await recordedSnapshot('resident_partial');
    const name = `${snapshot.id.tenantId}/${snapshot.id.timelineId}`;
    await using donor = await startScriptedDonor({
      status: answer(status, message.replace('NAME', name)),
      sendSnapshot: (response) => response.end(),
    });
    await expect(request(donor, snapshot)).rejects.toMatchObject({
      reason,
      message: `${donor.url} ${problem.replace('NAME', name)}`,
    });
    expect(donor.snapshotsServed()).toBe(0);
  });

  test('cuts its snapshot short is reported, with the reason if the status shows it', async () => {
    const long = { flush_lsn: '0/48000030' };
    for (const [name, change, hint] of [
      ['resident_partial', {}, /^http:\S+ cut its snapshot short: [^;]+$/],
      ['flush_lsn_at_segment_boundary', {}, /cut its snapshot short: .*; its WAL ends exactly on a segment boundary/],
      ['resident_partial', long, /; it has 1083 segments .*: stop the safekeeper, and name its data directory/],
    ] as const) {
      const snapshot = await recordedSnapshot(name);
      await using donor = await startScriptedDonor({
        status: statusText(snapshot.status, change),
        sendSnapshot: (response) => void response.write(snapshot.body, () => response.destroy()),
      });
      const { body, explain } = await request(donor, snapshot);
      const { error } = await collect(body);
      expect(explain(error)).toMatchObject({
        reason: 'SnapshotBroken',
        message: expect.stringMatching(hint) as string,
      });
    }
  });
});

test('only reads a data directory: a failed disk refuses even to sync', async () => {
  await using data = await temporaryDirectory();
  const { id, files } = await recordedSnapshot('resident_partial');
  await layTimeline(data.path, id, files);
  await writeFile(join(data.path, 'safekeeper.id'), '1');
  const options = { files: readOnlyFiles(nodeFileSystem), memory: new TransferMemory(), remoteStorage: undefined };
  const source = await openDirectorySnapshot(data.path, id, RECIPIENT, options, never);
  const entries = await readTar((await collect(source.body)).bytes);
  expect([...entries.keys()]).toEqual([...files.keys()]);
});
