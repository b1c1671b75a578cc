import { readFileSync } from 'node:fs';
import { createServer, type ServerResponse } from 'node:http';
import type { AddressInfo } from 'node:net';
import { join } from 'node:path';
import { json } from 'node:stream/consumers';
import { timelineIdAt } from './timeline-ids.ts';

// A safekeeper without files. It answers what a recovery of an idle timeline needs, with a recorded status that gets
// other ids. `POST /lose/<n>` removes timeline n, `POST /lose-first/<n>` the first n and starts the process anew.
// Arguments: id and number of timelines.
const [id = '1', count = '0'] = process.argv.slice(2);
const RECORDED = join(process.cwd(), 'test/fixtures/http/status/status_uninitialized.json');
const recorded = (JSON.parse(readFileSync(RECORDED, 'utf8')) as { response: { body_text: string } }).response.body_text;
const TENANT = 'b'.repeat(32);
const held = new Set(Array.from({ length: Number(count) }, (_, index) => timelineIdAt(index)));
/** Terms that were raised. */
const terms = new Map<string, number>();
let list: string | undefined;
let startedMs = Date.now();

const server = createServer((request, response) => {
  const path = request.url ?? '';
  const timeline = /^\/v1\/tenant\/\w+\/timeline\/(\w+)(?:\/term_bump)?$/.exec(path)?.[1];
  if (request.method === 'POST') {
    void json(request).then(
      (body) => post(path, timeline, body as Posted, response),
      () => response.destroy(),
    );
    return;
  }
  request.resume();
  if (path === '/v1/status') send(response, 200, JSON.stringify({ id: Number(id) }));
  else if (path === '/v1/tenant/timeline') send(response, 200, (list ??= listed()));
  else if (path.startsWith('/metrics')) send(response, 200, `\nprocess_start_time_seconds ${startedMs / 1_000}\n`);
  else if (timeline !== undefined && held.has(timeline)) send(response, 200, statusOf(timeline));
  else if (timeline === undefined) send(response, 404, 'Not Found');
  else send(response, 404, JSON.stringify({ msg: `NotFound: timeline ${TENANT}/${timeline} not found` }));
});

interface Posted {
  readonly term?: number;
  readonly timeline_id?: string;
  readonly http_hosts?: readonly string[];
}

async function post(path: string, timeline: string | undefined, body: Posted, response: ServerResponse): Promise<void> {
  const [, what, count] = /^\/(lose|lose-first)\/(\d+)$/.exec(path) ?? [];
  if (what !== undefined) {
    const all = what === 'lose' ? [Number(count)] : Array.from({ length: Number(count) }, (_, index) => index);
    for (const index of all) held.delete(timelineIdAt(index));
    if (what === 'lose-first') startedMs = Date.now();
    list = undefined;
    send(response, 200, 'null');
  } else if (timeline !== undefined && held.has(timeline)) {
    const previous = terms.get(timeline) ?? 0;
    terms.set(timeline, Math.max(previous, body.term ?? previous + 1));
    send(response, 200, JSON.stringify({ previous_term: previous, current_term: terms.get(timeline) }));
  } else if (path === '/v1/pull_timeline' && body.timeline_id !== undefined) {
    const [host = ''] = body.http_hosts ?? [];
    const donor = await fetch(`${host}/v1/tenant/${TENANT}/timeline/${body.timeline_id}`);
    const status = (await donor.json()) as { readonly acceptor_state: { readonly term: number } };
    terms.set(body.timeline_id, status.acceptor_state.term);
    held.add(body.timeline_id);
    list = undefined;
    send(response, 200, JSON.stringify({ safekeeper_host: host }));
  } else send(response, 404, 'Not Found');
}

server.listen(0, '127.0.0.1', () => {
  process.send?.({ kind: 'listening', url: `http://127.0.0.1:${(server.address() as AddressInfo).port}` });
});

function listed(): string {
  return JSON.stringify([...held].map((timeline) => ({ tenant_id: TENANT, timeline_id: timeline })));
}

function statusOf(timeline: string): string {
  return recorded
    .replace(/"tenant_id":"\w+"/, `"tenant_id":"${TENANT}"`)
    .replace(/"timeline_id":"\w+"/, `"timeline_id":"${timeline}"`)
    .replace('"acceptor_state":{"term":0', `"acceptor_state":{"term":${terms.get(timeline) ?? 0}`);
}

function send(response: ServerResponse, status: number, body: string): void {
  response.writeHead(status, { 'content-type': 'application/json', 'content-length': Buffer.byteLength(body) });
  response.end(body);
}
