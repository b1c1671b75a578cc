import { describe, expect, test } from 'vitest';
import { parseTenantId, parseTimelineId } from '../../src/domain/ids.ts';
import { HttpClient } from '../../src/http/client.ts';
import { StorageControllerClient } from '../../src/safekeeper/storage-controller.ts';
import {
  parseOwnedTimelines,
  parsePlacement,
  parseTenantTimelines,
} from '../../src/safekeeper/storage-controller-answers.ts';
import { safekeeperId } from '../support/agent/test-agent.ts';
import { startHttpStub } from '../support/http-stub.ts';
import { REFUSING_URL } from '../support/refusing-url.ts';
import { error } from '../support/safekeeper/controller-answer.ts';
import { TestStorageController } from '../support/safekeeper/storage-controller.ts';

const never = new AbortController().signal;
const [A, B] = ['a'.repeat(32), 'b'.repeat(32)];
const TIMELINE = { tenantId: parseTenantId(A)!, timelineId: parseTimelineId(B)! };

test('reads a list of the storage controller, whatever its unused fields contain', () => {
  const text = `{"timelines": [
    {"tenant_id": "${A.toUpperCase()}", "timeline_id": "${B}", "peers": [1, 18446744073709551615]},
    {"tenant_id": "${B}", "timeline_id": "${A}"}
  ], "safekeeper_peers": [{"node_id": 1, "listen_http_addr": "sk-1", "http_port": 7676}]}`;
  expect(parseOwnedTimelines(text)).toEqual([
    { tenantId: A, timelineId: B },
    { tenantId: B, timelineId: A },
  ]);
});

test.each([
  ['{"timelines": [{"tenant_id": "a", "timeline_id": "b"}]}', 'timelines.0: must be a timeline'],
  ['{"timelines": [null]}', 'timelines.0: must be a timeline'],
  ['{"timelines": {}}', 'timelines: must be a list'],
  ['{"timelines": [', 'not valid JSON'],
  ['{"timelines": [], "__proto__": {}}', '__proto__'],
])('%s is no list', (text, problem) => {
  expect(() => parseOwnedTimelines(text)).toThrow(problem);
});

test('reads the safekeepers of a timeline, with ids up to 64 bits', () => {
  expect(parsePlacement('{"generation": 2, "sk_set": [3, 18446744073709551615], "new_sk_set": [4]}')).toEqual({
    generation: 2,
    members: [3n, 18_446_744_073_709_551_615n],
    newMembers: [4n],
  });
  expect(() => parsePlacement('{"generation": -1, "sk_set": []}')).toThrow('generation: must be');
  expect(() => parsePlacement('{"generation": 1}')).toThrow('sk_set: is missing');
});

test('reads the timelines of a tenant, offloaded ones included', () => {
  const both = `{"timelines": [{"tenant_id": "${A}-0102", "timeline_id": "${A}"}], "offloaded": [{"timeline_id": "${B}"}]}`;
  expect(parseTenantTimelines(both, true)).toEqual(new Set([A, B]));
  expect(parseTenantTimelines(`[{"timeline_id": "${B}"}]`, false)).toEqual(new Set([B]));
  expect(() => parseTenantTimelines('{"timelines": []}', true)).toThrow('offloaded: is missing');
});

test.each([
  [401, 'CredentialsInvalid'],
  [403, 'CredentialsInvalid'],
  [404, 'StorageControllerRefused'],
  [503, 'StorageControllerRefused'],
] as const)('status %i is a Failure %s with its words', async (status, reason) => {
  await using stub = await startHttpStub((_, response) => response.writeHead(status).end('{"msg": "no such thing"}'));
  await using http = new HttpClient();
  const client = new StorageControllerClient({ http, url: `${stub.url}/` });
  const asked = client.timelinesOf(safekeeperId(7), never);
  await expect(asked).rejects.toMatchObject({ reason, message: expect.stringContaining('no such thing') });
  expect(stub.requests[0]?.path).toBe('/control/v1/safekeeper/7/timelines');
});

describe('the open-source controller', () => {
  async function rig() {
    const controller = await TestStorageController.start();
    const http = new HttpClient();
    const client = new StorageControllerClient({ http, url: controller.url });
    const dispose = async () => {
      await http[Symbol.asyncDispose]();
      await controller[Symbol.asyncDispose]();
    };
    return { controller, client, [Symbol.asyncDispose]: dispose };
  }

  test('has no list of the timelines of a safekeeper', async () => {
    await using world = await rig();
    expect(await world.client.timelinesOf(safekeeperId(1), never)).toBe('NotOffered');
  });

  test('locates the timelines that it manages', async () => {
    await using world = await rig();
    expect(await world.client.locate(TIMELINE, never)).toBe('NotManaged');
    world.controller.add(A, B, { generation: 2, members: [1, 2, 3], newMembers: [1, 2, 4] });
    expect(await world.client.locate(TIMELINE, never)).toEqual({
      generation: 2,
      members: [1n, 2n, 3n],
      newMembers: [1n, 2n, 4n],
    });
  });

  test.each([true, false])('lists the timelines of a tenant (recent pageserver: %s)', async (isRecent) => {
    await using world = await rig();
    world.controller.isRecent = isRecent;
    expect(await world.client.timelinesOfTenant(TIMELINE.tenantId, never)).toBe('Detached');
    world.controller.add(A, B);
    expect(await world.client.timelinesOfTenant(TIMELINE.tenantId, never)).toEqual(new Set([B]));
    world.controller.failure = error(409, 'Conflict: Cannot call timeline API on non-attached tenant');
    expect(await world.client.timelinesOfTenant(TIMELINE.tenantId, never)).toBe('Detached');
  });

  test('takes a path that nobody knows for no answer', async () => {
    await using stub = await startHttpStub((_, response) => response.writeHead(404).end('Not Found'));
    await using http = new HttpClient();
    const client = new StorageControllerClient({ http, url: stub.url });
    await expect(client.locate(TIMELINE, never)).rejects.toMatchObject({ reason: 'StorageControllerRefused' });
    await expect(client.timelinesOfTenant(TIMELINE.tenantId, never)).rejects.toMatchObject({
      reason: 'StorageControllerRefused',
    });
  });
});

test('a storage controller that is only a candidate does not answer migrations', async () => {
  await using http = new HttpClient();
  await using controller = await TestStorageController.start();
  const client = new StorageControllerClient({ http, url: controller.url });
  controller.failure = error(503, 'Current leadership status is candidate');
  const unreachable = { reason: 'Unreachable', message: expect.stringContaining('is candidate') };
  await expect(client.migrate(TIMELINE, [safekeeperId(1)], never)).rejects.toMatchObject(unreachable);
  await expect(client.abortMigration(TIMELINE, never)).rejects.toMatchObject(unreachable);
  controller.failure = error(500, 'pull_timeline failed');
  await expect(client.abortMigration(TIMELINE, never)).rejects.toMatchObject({ reason: 'StorageControllerRefused' });
});

test('repeats a migration that is under way in the order of its beginning', async () => {
  await using http = new HttpClient();
  await using controller = await TestStorageController.start();
  for (const id of [1, 2, 3, 4]) controller.migrations.safekeepers.set(id, REFUSING_URL);
  controller.add(A, B, { generation: 2, members: [1, 2, 3], newMembers: [4, 2, 1] });
  const client = new StorageControllerClient({ http, url: controller.url });
  const safekeepers = [1, 2, 4].map(safekeeperId);
  expect(await client.migrate(TIMELINE, safekeepers, never)).toEqual({ underWay: [4, 2, 1].map(safekeeperId) });
  await expect(client.migrate(TIMELINE, [4, 2, 1].map(safekeeperId), never)).rejects.toThrow(
    'not enough successful reconciliations to reach quorum size: 0 of 2 of total 3',
  );
  await expect(client.migrate(TIMELINE, [1, 2, 9].map(safekeeperId), never)).rejects.toThrow('9 does not exist');
  await client.abortMigration(TIMELINE, never);
  expect(controller.managed.get(B)).toEqual({ generation: 3, members: [1, 2, 3] });
});
