import { expect, test } from 'vitest';
import type { TenantId, TimelineId } from '../../../src/domain/ids.ts';
import { HttpClient } from '../../../src/http/client.ts';
import { parseLosslessJson } from '../../../src/http/json.ts';
import { SafekeeperClient } from '../../../src/safekeeper/http-api/client.ts';
import { safekeeperId } from '../../support/agent/test-agent.ts';
import { bodyOf, readExchange } from '../../support/safekeeper/http-fixtures.ts';
import { startHttpStub } from '../../support/http-stub.ts';

const RECORDED = bodyOf(readExchange('debug_dump', 'debug_dump_offloaded'));
const TIMELINE = { tenantId: '1'.repeat(32) as TenantId, timelineId: `d${'1'.padStart(31, '0')}` as TimelineId };
const [UPLOADED = ''] = /\{"status":"Uploaded"[^}]*\}/.exec(RECORDED) ?? [];
const OWN = UPLOADED.replace('"term":1', '"term":18446744073709551615');
const UNDER_WAY = UPLOADED.replace('Uploaded', 'InProgress').replace('_sk1', '_sk2');

test.each([
  ['of its donor', UNDER_WAY, ['000000010000000000000048_1_0000000004800030_0000000004800030_sk2.partial']],
  ['of its own that is under way', UNDER_WAY.replace('_sk2', '_sk1'), []],
])('a new replica and an upload %s', async (_whose, upload, names) => {
  const dump = RECORDED.replace(UPLOADED, `${upload},${OWN}`);
  await using stub = await startHttpStub((_, response) => response.end(dump));
  await using http = new HttpClient();
  const client = new SafekeeperClient({ http, url: stub.url });
  expect(await client.clearInheritedUploads(TIMELINE, safekeeperId(1), new AbortController().signal)).toEqual(names);
  const patches = stub.requests
    .filter(({ method }) => method === 'PATCH')
    .map((request) => ({ ...request, body: parseLosslessJson(request.body) }));
  const path = `/v1/tenant/${TIMELINE.tenantId}/timeline/${TIMELINE.timelineId}/control_file`;
  // What stays is sent as it came.
  const updates = { partial_backup: { segments: [parseLosslessJson(OWN)] } };
  const body = { updates, apply_fields: ['partial_backup'] };
  expect(patches).toEqual(names.length === 0 ? [] : [{ method: 'PATCH', path, body }]);
});
