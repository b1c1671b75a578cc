import { Failure } from '../base/failure.ts';
import { limits } from '../base/limits.ts';
import { printable } from '../base/text.ts';
import { parseTenantId, type TenantId, type TenantTimelineId, type TimelineId } from '../domain/ids.ts';
import { formatLsn, INVALID_LSN, type Lsn, maxLsn } from '../domain/lsn.ts';
import type { BranchPoint } from '../domain/history/ingested.ts';
import type { HttpRequest, HttpResponse, HttpSender } from '../http/client.ts';
import { parseErrorMessage } from './http-api/api.ts';
import { anything, type Decode, list, optional, record, scalar, text } from './http-api/decode.ts';
import { decodeResponse, decoders } from './http-api/wire.ts';

/** A tenant, or one of its shards, that is attached to a pageserver. */
export interface Shard {
  /** The id as it appears in API paths: `TENANT` without shards, or `TENANT-0102` for the second of two shards. */
  readonly id: string;
  readonly tenantId: TenantId;
  readonly number: number;
  /** At least 1. */
  readonly count: number;
  /**
   * The attachment's generation. If two pageservers have the shard attached, the one with the higher generation counts.
   */
  readonly generation: number;
  readonly isActive: boolean;
}

/** What one shard has of a timeline. */
export interface ShardTimeline {
  readonly timelineId: TimelineId;
  readonly isActive: boolean;
  /** Whether the shard has read no WAL since the timeline was created. */
  readonly isUnwritten: boolean;
  readonly lastRecordLsn: Lsn;
  readonly flushedLsn: Lsn;
  readonly uploadedLsn: Lsn;
  /**
   * Whether Postgres can start at `lastRecordLsn`: the pageserver knows the previous record, or the timeline is a
   * branch that begins there.
   */
  readonly isStartable: boolean;
  readonly pgVersion: number;
  readonly ancestor: BranchPoint | undefined;
  /** Wall time at which the pageserver started, if its response reports that. */
  readonly startedMs?: number | undefined;
}

export type Lineage = Pick<ShardTimeline, 'timelineId' | 'ancestor'>;

const { lsn, timelineId, u32 } = decoders;
const SHORT_BODY_BYTES_MAX = 64 * 1024;
/** A tar archive without files is two blocks of zeros. */
const EMPTY_TAR = '\0'.repeat(1024);

const shardId = scalar('a tenant id, with or without a shard', (json) => {
  const [id, tenant = '', number = '0', count = '0'] =
    (typeof json === 'string' ? /^([0-9a-f]{32})(?:-([0-9a-f]{2})([0-9a-f]{2}))?$/.exec(json) : null) ?? [];
  const tenantId = parseTenantId(tenant);
  if (id === undefined || tenantId === undefined) return undefined;
  return { id, tenantId, number: Number.parseInt(number, 16), count: Math.max(1, Number.parseInt(count, 16)) };
});

const stateName = record((field) => field('slug', text));

const shards = list(
  record<Shard>((field) => ({
    ...field('id', shardId),
    generation: field('generation', optional(u32, 0)),
    isActive: field('state', stateName) === 'Active',
  })),
);

/**
 * `initdb_lsn` is where initdb's last WAL record, a checkpoint, begins. A new timeline's position is where that record
 * ends. The record has 120 bytes, and a page header of 24 bytes may lie within it. No further record with data fits
 * into this many bytes.
 */
const INITDB_CHECKPOINT_BYTES_MAX = 144n;

const timelines = list(
  record<ShardTimeline>((field) => {
    const position = (name: string) => field(name, optional(lsn, INVALID_LSN));
    const lastRecordLsn = field('last_record_lsn', lsn);
    const ancestorId = field('ancestor_timeline_id', optional(timelineId, undefined));
    return {
      ancestor: ancestorId === undefined ? undefined : { timelineId: ancestorId, lsn: position('ancestor_lsn') },
      timelineId: field('timeline_id', timelineId),
      isActive: field('state', anything) === 'Active',
      isUnwritten:
        lastRecordLsn <=
        (ancestorId === undefined ? position('initdb_lsn') + INITDB_CHECKPOINT_BYTES_MAX : position('ancestor_lsn')),
      lastRecordLsn,
      flushedLsn: position('disk_consistent_lsn'),
      // `remote_consistent_lsn` is 0/0 after a restart of the pageserver, so take the greater of the two.
      uploadedLsn: maxLsn(position('remote_consistent_lsn'), position('remote_consistent_lsn_visible')),
      isStartable: position('prev_record_lsn') !== INVALID_LSN || position('ancestor_lsn') === lastRecordLsn,
      pgVersion: field('pg_version', u32),
    };
  }),
);

const offloadedTimeline = record<Lineage>((field) => {
  const ancestorId = field('ancestor_timeline_id', optional(timelineId, undefined));
  const at = field('ancestor_retain_lsn', optional(lsn, INVALID_LSN));
  return {
    timelineId: field('timeline_id', timelineId),
    ancestor: ancestorId === undefined ? undefined : { timelineId: ancestorId, lsn: at },
  };
});
const offloaded = record((field) => field('offloaded', list(offloadedTimeline)));
const layersInMemory = record((field) => field('in_memory_layers', list(anything)).length);
const overrides = record((field) => field('checkpoint_timeout', optional(text, '')));
const checkpointTimeout = record((field) => field('tenant_specific_overrides', overrides));

/**
 * The management API of a pageserver. A storage controller has the same routes for a tenant's settings.
 *
 * Calls throw a Failure: `Unreachable` or `DeadlineExceeded` without a response, `CredentialsInvalid` for 401 and 403,
 * `TenantNotFound` for 404, `PageserverRefused` for any other unexpected status, `UnexpectedAnswer` for an unreadable
 * body. `timesOf` and `flush` do not throw for any HTTP status.
 */
export class PageserverClient {
  readonly url: string;
  private readonly http: HttpSender;

  constructor(options: { readonly http: HttpSender; readonly url: string }) {
    this.http = options.http;
    this.url = options.url.replace(/\/+$/, '');
  }

  shards(signal: AbortSignal): Promise<Shard[]> {
    return this.read('/v1/tenant', shards, signal);
  }

  /** The shard's timelines, except archived ones that the pageserver has offloaded. */
  async timelinesOf(shard: Shard, signal: AbortSignal): Promise<ShardTimeline[]> {
    const path = `/v1/tenant/${shard.id}/timeline`;
    const response = await this.send(path, { method: 'GET' }, signal);
    const startedMs = startOf(response);
    return decodeResponse(timelines, this.url + path, response.text).map((each) => ({ ...each, startedMs }));
  }

  /** The archived timelines, which {@link timelinesOf} leaves out. */
  offloadedOf(shard: Shard, signal: AbortSignal): Promise<Lineage[]> {
    return this.read(`/v1/tenant/${shard.id}/timeline_and_offloaded`, offloaded, signal);
  }

  /**
   * Returns two wall times: that of the last commit up to `at`, and that of the pageserver's start. Only shard 0 knows
   * commit times.
   */
  async timesOf(
    shard: Shard,
    timeline: TimelineId,
    at: Lsn,
    signal: AbortSignal,
    timeoutMs: number = limits.probeTimeoutMs,
  ) {
    const path = `/v1/tenant/${shard.id}/timeline/${timeline}/get_timestamp_of_lsn?lsn=${formatLsn(at)}`;
    const bounds = { timeoutMs, bodyBytesMax: SHORT_BODY_BYTES_MAX };
    const response = await this.http.request({ ...bounds, method: 'GET', url: this.url + path }, signal);
    const written = response.status === 200 ? response.text.replaceAll('"', '') : '';
    const [lastCommitMs, lastCommitUs] = [parseTime(written), parseMicroseconds(written)];
    return { status: response.status, lastCommitMs, lastCommitUs, startedMs: startOf(response) };
  }

  /** Whether the shard has data of the timeline that is in no file yet. */
  async hasLayersInMemory(
    shard: Shard,
    timeline: TenantTimelineId['timelineId'],
    signal: AbortSignal,
  ): Promise<boolean> {
    return (await this.read(`/v1/tenant/${shard.id}/timeline/${timeline}/layer`, layersInMemory, signal)) > 0;
  }

  /** The tenant's override of the setting `checkpoint_timeout`; an empty string if it has none. */
  checkpointTimeout(tenant: TenantId, signal: AbortSignal): Promise<string> {
    return this.read(`/v1/tenant/${tenant}/config`, checkpointTimeout, signal);
  }

  /** Overrides the setting `checkpoint_timeout` for the tenant. An empty `value` removes the override. */
  async setCheckpointTimeout(tenant: TenantId, value: string, signal: AbortSignal): Promise<void> {
    const body = JSON.stringify({ tenant_id: tenant, checkpoint_timeout: value === '' ? null : value });
    await this.send(
      '/v1/tenant/config',
      { method: 'PATCH', body, headers: { 'content-type': 'application/json' } },
      signal,
    );
  }

  /**
   * Makes the pageserver write the timeline's data from memory to a file, which it then uploads. False if the
   * pageserver refuses: its position is no longer `position`, the tenant is sharded, or its Neon lacks this route.
   *
   * Neon's route `checkpoint` exists only in test builds. But `import_wal` is in every build, and ends with the same
   * flush. This request imports nothing: the archive has no files, and the range of WAL ends before it begins.
   */
  async flush({ tenantId, timelineId }: TenantTimelineId, position: Lsn, signal: AbortSignal): Promise<boolean> {
    const range = `start_lsn=${formatLsn(position)}&end_lsn=${formatLsn(INVALID_LSN)}`;
    const url = `${this.url}/v1/tenant/${tenantId}/timeline/${timelineId}/import_wal?${range}`;
    const bounds = { timeoutMs: limits.probeTimeoutMs, bodyBytesMax: SHORT_BODY_BYTES_MAX };
    return (await this.http.request({ ...bounds, method: 'PUT', url, body: EMPTY_TAR }, signal)).status === 200;
  }

  /** Attaches the shard again, which drops what it has in memory. */
  async reset(shard: Shard, signal: AbortSignal): Promise<void> {
    await this.send(`/v1/tenant/${shard.id}/reset`, { method: 'POST', isSentOnce: true }, signal);
  }

  private async read<Value>(path: string, decode: Decode<Value>, signal: AbortSignal): Promise<Value> {
    return decodeResponse(decode, `${this.url}${path}`, (await this.send(path, { method: 'GET' }, signal)).text);
  }

  private async send(
    path: string,
    request: Omit<HttpRequest, 'url' | 'timeoutMs'>,
    signal: AbortSignal,
  ): Promise<HttpResponse> {
    const bounds = { timeoutMs: limits.timelineListTimeoutMs, bodyBytesMax: limits.timelineListBytesMax };
    const response = await this.http.request({ ...request, ...bounds, url: this.url + path }, signal);
    const { status, text: body } = response;
    if (status === 200) return response;
    const words = printable(parseErrorMessage(body) ?? body).slice(0, 200);
    const reason =
      status === 401 || status === 403 ? 'CredentialsInvalid' : status === 404 ? 'TenantNotFound' : 'PageserverRefused';
    const hint = reason === 'CredentialsInvalid' ? ' (it needs a token with the scope pageserverapi)' : '';
    throw new Failure(reason, `${this.url}: responded ${status}${words === '' ? '' : `: ${words}`}${hint}`);
  }
}

function startOf({ headers }: HttpResponse): number | undefined {
  const started = headers['pageserver_launch_timestamp'];
  return typeof started === 'string' ? parseTime(started) : undefined;
}

/** `2026-01-02T03:04:05.678Z`, or `2026-01-02 03:04:05.678 UTC`. */
function parseTime(written: string): number | undefined {
  const [, day, time] = /^(\d{4}-\d\d-\d\d)[T ](\d\d:\d\d:\d\d)(?:\.\d+)?(?:Z| UTC)$/.exec(written.trim()) ?? [];
  const ms = Date.parse(`${day}T${time}Z`);
  return Number.isNaN(ms) ? undefined : ms;
}

function parseMicroseconds(written: string): bigint | undefined {
  const [ms, [, fraction = ''] = []] = [parseTime(written), /\.(\d+)/.exec(written) ?? undefined];
  return ms === undefined ? undefined : BigInt(ms) * 1_000n + BigInt(fraction.padEnd(6, '0').slice(0, 6));
}
