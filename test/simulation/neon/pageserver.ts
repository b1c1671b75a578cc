import { json, type Network, NO_ROUTE, type Server } from '../machine/network.ts';
import type { Neon } from './neon.ts';
import { TENANT_ID, type Timeline } from './timeline.ts';
import { bytesAt, formatPosition, refusal, SEGMENT_BYTES, positionAt } from './wire.ts';

export const PAGESERVER_URL = 'http://pageserver.invalid:9898';

/** Of Neon: `compaction_period`, at the end of which layers are flushed. */
const HOUSEKEEPING_MS = 20_000;

/** One pageserver with one tenant. It uploads only when it is hurried: by itself it would after ten minutes. */
export class Pageserver {
  isDown = false;
  /** As in front of another history. */
  takesNoWal = false;
  /** The tenant's own `checkpoint_timeout`. */
  checkpointTimeout: string | undefined = '9m';
  private readonly neon: Neon;
  private readonly positions = new Map<Timeline, { memory: number; uploaded: number }>();

  /** It responds at {@link PAGESERVER_URL}. */
  constructor({ neon, network }: { readonly neon: Neon; readonly network: Network }) {
    this.neon = neon;
    network.proxyOf = (origin) =>
      origin === PAGESERVER_URL ? { serve: async (request) => await this.serve(request) } : undefined;
    neon.time.every(500, () => this.ingest());
    neon.time.every(HOUSEKEEPING_MS, () => this.checkpointTimeout?.startsWith('1s') && this.upload());
  }

  of(timeline: Timeline) {
    if (!this.positions.has(timeline)) this.positions.set(timeline, { memory: 1, uploaded: 1 });
    return this.positions.get(timeline)!;
  }

  upload(): void {
    for (const position of this.positions.values()) position.uploaded = position.memory;
  }

  crash(): void {
    for (const position of this.positions.values()) position.memory = position.uploaded;
  }

  readonly serve: Server = ({ method, path, body = '' }) => {
    if (this.isDown) return 'Dropped';
    const tenant = `/v1/tenant/${TENANT_ID}`;
    if (path === '/v1/tenant') return json([{ id: TENANT_ID, generation: 1, state: { slug: 'Active' } }]);
    if (path === `${tenant}/timeline`) return json(this.neon.liveTimelines.map((timeline) => this.infoOf(timeline)));
    if (path === `${tenant}/config`)
      return json({ tenant_specific_overrides: { checkpoint_timeout: this.checkpointTimeout } });
    if (path.endsWith('/layer')) return json({ in_memory_layers: [{}] });
    if (method !== 'PATCH' || path !== '/v1/tenant/config')
      return method === 'GET' ? NO_ROUTE : refusal(400, 'unexpected');
    this.checkpointTimeout = JSON.parse(body).checkpoint_timeout ?? undefined;
    return json(null);
  };

  private infoOf(timeline: Timeline) {
    const { memory, uploaded } = this.of(timeline);
    return {
      timeline_id: timeline.id,
      state: 'Active',
      last_record_lsn: formatPosition(memory),
      prev_record_lsn: formatPosition(memory - 1),
      disk_consistent_lsn: formatPosition(uploaded),
      remote_consistent_lsn: formatPosition(uploaded),
      pg_version: 17,
    };
  }

  /** Committed records, from a replica that begins early enough. Safekeepers upload whole segments of them. */
  private ingest(): void {
    for (const timeline of this.isDown || this.takesNoWal ? [] : this.neon.liveTimelines) {
      const position = this.of(timeline);
      for (const safekeeper of this.neon.safekeepers.filter(({ isReachable }) => isReachable)) {
        const { commit = 0, start = 0, log } = safekeeper.replica(timeline) ?? {};
        if (start <= position.memory) position.memory = Math.max(position.memory, Math.floor(commit));
        const whole = positionAt(bytesAt(commit) - (bytesAt(commit) % SEGMENT_BYTES));
        if (timeline.remoteEnd !== undefined && log?.history.at(-1)?.term)
          timeline.remoteEnd = Math.max(timeline.remoteEnd, whole);
      }
    }
  }
}
