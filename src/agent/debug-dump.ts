import { Failure } from '../base/failure.ts';
import { parseTenantId, parseTimelineId, type TenantId, type TimelineId } from '../domain/ids.ts';
import { formatLsn } from '../domain/lsn.ts';
import { stringifyLosslessJson } from '../http/json.ts';
import { controlFileToJson } from '../safekeeper/control-file/control-file-json.ts';
import type { Timeline } from '../transfer/timelines/timeline.ts';
import type { TimelineMap } from '../transfer/timelines/timeline-map.ts';
import type { AgentContext } from './context.ts';
import { dumpDiskContent, walLastModified } from './disk-content.ts';
import { describeBadId, requireNoBody } from './request-parsing.ts';
import type { Handler } from './request-listener.ts';

/** Timelines and parts that `GET /v1/debug_dump` shall show. */
export interface DebugDumpQuery {
  readonly tenantId: TenantId | undefined;
  readonly timelineId: TimelineId | undefined;
  readonly controlFile: boolean;
  readonly memory: boolean;
  readonly diskContent: boolean;
  readonly termHistory: boolean;
  readonly walLastModified: boolean;
}

const FLAGS = [
  'dump_all',
  'dump_control_file',
  'dump_memory',
  'dump_disk_content',
  'dump_term_history',
  'dump_wal_last_modified',
] as const;

/**
 * Parses the query of `GET /v1/debug_dump`. `dump_all` is the default for each part whose own flag is absent. The term
 * history is included in the control file unless `dump_term_history=false`. Throws a Failure `InvalidRequest`.
 */
export function parseDebugDumpQuery(query: URLSearchParams): DebugDumpQuery {
  const flags = new Map<(typeof FLAGS)[number], boolean>();
  let tenantId: TenantId | undefined;
  let timelineId: TimelineId | undefined;
  for (const [name, value] of query) {
    const flag = FLAGS.find((known) => known === name);
    if (flag !== undefined) flags.set(flag, parseFlag(name, value));
    else if (name === 'tenant_id') tenantId = parseTenantId(value) ?? refuse(name, describeBadId(value));
    else if (name === 'timeline_id') timelineId = parseTimelineId(value) ?? refuse(name, describeBadId(value));
    else throw new Failure('InvalidRequest', `Unknown query parameter: ${name}`, { retry: 'never' });
  }
  const all = flags.get('dump_all') ?? false;
  return {
    tenantId,
    timelineId,
    controlFile: flags.get('dump_control_file') ?? all,
    memory: flags.get('dump_memory') ?? all,
    diskContent: flags.get('dump_disk_content') ?? all,
    termHistory: flags.get('dump_term_history') ?? true,
    walLastModified: flags.get('dump_wal_last_modified') ?? all,
  };
}

/** Accepts only `true` and `false`. Throws a Failure `InvalidRequest` that names the parameter. */
export function parseFlag(name: string, value: string): boolean {
  if (value === 'true') return true;
  if (value === 'false') return false;
  return refuse(name, 'provided string was not `true` or `false`');
}

function refuse(name: string, problem: string): never {
  throw new Failure('InvalidRequest', `cannot parse ${name}: ${problem}`, { retry: 'never' });
}

const CHUNK_CHARS = 32 * 1024;

/**
 * `GET /v1/debug_dump`: the same JSON as a safekeeper's, but streamed, so that memory does not grow with the number of
 * timelines. `finish_time` therefore comes last. A part of a timeline's entry is null if it was not requested, or if it
 * is read from a directory that has been deleted meanwhile.
 */
export function debugDump(context: AgentContext): Handler {
  return async (call) => {
    requireNoBody(await call.readBody());
    const query = parseDebugDumpQuery(call.query);
    return { kind: 'stream', open: (signal) => streamDump(context, query, signal) };
  };
}

async function* streamDump(
  context: AgentContext,
  query: DebugDumpQuery,
  signal: AbortSignal,
): AsyncGenerator<Uint8Array> {
  const { timelines } = context;
  let text = `{"start_time":${stringifyLosslessJson(now(context))},"timelines":[`;
  let separator = '';
  for (const timeline of askedFor(timelines, query)) {
    text += separator + stringifyLosslessJson(await dumpTimeline(context, timeline, query, signal));
    separator = ',';
    if (text.length < CHUNK_CHARS) continue;
    yield Buffer.from(text);
    text = '';
  }
  const rest = { timelines_count: timelines.count, config: dumpConfig(context), finish_time: now(context) };
  yield Buffer.from(`${text}],${stringifyLosslessJson(rest).slice(1)}`);
}

/**
 * The timelines that the query selects. A single timeline is looked up without listing all of them, because recoveries
 * send one such request for each timeline.
 */
function askedFor(timelines: TimelineMap, { tenantId, timelineId }: DebugDumpQuery): Timeline[] {
  if (tenantId !== undefined && timelineId !== undefined) {
    const lookup = timelines.find({ tenantId, timelineId });
    return lookup.kind === 'Present' ? [lookup.timeline] : [];
  }
  return timelines
    .list()
    .filter(({ id }) => (tenantId ?? id.tenantId) === id.tenantId && (timelineId ?? id.timelineId) === id.timelineId);
}

async function dumpTimeline(context: AgentContext, timeline: Timeline, query: DebugDumpQuery, signal: AbortSignal) {
  const { files, timelines } = context;
  const { directory } = timeline;
  const content = query.diskContent ? await dumpDiskContent(files, directory, timelines.memory, signal) : undefined;
  return {
    tenant_id: timeline.id.tenantId,
    timeline_id: timeline.id.timelineId,
    control_file: query.controlFile ? dumpControlFile(timeline, query) : null,
    memory: query.memory ? dumpMemory(timeline) : null,
    disk_content: content === undefined ? null : { files: content },
    wal_last_modified: query.walLastModified ? ((await walLastModified(files, directory)) ?? null) : null,
  };
}

function dumpControlFile(timeline: Timeline, query: DebugDumpQuery) {
  const { controlFile } = timeline;
  return controlFileToJson(query.termHistory ? controlFile : { ...controlFile, termHistory: [] });
}

/** The `memory` part of a dump. An agent accepts no WAL, so it reports the state on disk, and no connections. */
function dumpMemory(timeline: Timeline) {
  const { controlFile, flushLsn } = timeline;
  const epochStart = controlFile.termHistory.findLast((entry) => entry.lsn <= flushLsn);
  return {
    is_cancelled: timeline.cancelled.aborted,
    peers_info_len: 0,
    walsenders: [],
    wal_backup_active: false,
    active: false,
    num_computes: 0,
    last_removed_segno: 0,
    epoch_start_lsn: epochStart === undefined ? '0/0' : formatLsn(epochStart.lsn),
    mem_state: {
      commit_lsn: formatLsn(controlFile.commitLsn),
      backup_lsn: formatLsn(controlFile.backupLsn),
      peer_horizon_lsn: formatLsn(controlFile.peerHorizonLsn),
      remote_consistent_lsn: formatLsn(controlFile.remoteConsistentLsn),
      proposer_uuid: controlFile.proposerUuid,
    },
    mgr_status: 'Wait',
    write_lsn: formatLsn(flushLsn),
    write_record_lsn: formatLsn(flushLsn),
    flush_lsn: formatLsn(flushLsn),
    file_open: false,
  };
}

function dumpConfig(context: AgentContext) {
  return {
    id: context.safekeeperId,
    workdir: context.dataDirectory,
    listen_pg_addr: '',
    listen_http_addr: context.listenAddress(),
    no_sync: false,
    max_offloader_lag_bytes: 0,
    wal_backup_enabled: false,
  };
}

function now(context: AgentContext): string {
  return new Date(context.clock.wallTimeMs()).toISOString();
}
