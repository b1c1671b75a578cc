import type { TenantTimelineId } from '../../domain/ids.ts';
import type { Lsn } from '../../domain/lsn.ts';
import type { ControlFile } from '../control-file/control-file.ts';
import { type Decode, list, Misfit, optional, record, scalar, text } from './decode.ts';
import { decodeResponse, decoders, eviction, membership, serverInfo, termHistory } from './wire.ts';

/** The data from `GET /v1/debug_dump` that is needed to copy a timeline through the safekeeper's WAL service. */
export interface WalServiceView {
  /** Port of the WAL service; undefined for an agent, which has none. */
  readonly port: number | undefined;
  /** As the safekeeper stores it, but without uploaded partial segments, which belong to that safekeeper alone. */
  readonly controlFile: ControlFile;
  readonly flushLsn: Lsn;
  /** Connections that read the timeline's WAL. */
  readonly readers: ReadonlyArray<{ readonly address: string; readonly application: string }>;
}

export function walServiceQuery({ tenantId, timelineId }: TenantTimelineId): string {
  const parts = ['dump_control_file=true', 'dump_memory=true', 'dump_disk_content=false', 'dump_term_history=true'];
  return [...parts, `tenant_id=${tenantId}`, `timeline_id=${timelineId}`].join('&');
}

const { lsn, term, u32, u64 } = decoders;

const uuid = scalar('32 hex digits', (json) =>
  typeof json === 'string' && /^[0-9a-f]{32}$/.test(json) ? json : undefined,
);
const votes = record((field) => ({ term: field('term', term), termHistory: field('term_history', termHistory) }));
const creation = record((field) => ({
  seconds: field('secs_since_epoch', u64),
  nanoseconds: field('nanos_since_epoch', u32),
}));
const controlFile = record<ControlFile>((field) => ({
  tenantId: field('tenant_id', decoders.tenantId),
  timelineId: field('timeline_id', decoders.timelineId),
  membership: field('mconf', membership),
  ...field('acceptor_state', votes),
  server: field('server', serverInfo),
  proposerUuid: field('proposer_uuid', uuid),
  timelineStartLsn: field('timeline_start_lsn', lsn),
  localStartLsn: field('local_start_lsn', lsn),
  commitLsn: field('commit_lsn', lsn),
  backupLsn: field('backup_lsn', lsn),
  peerHorizonLsn: field('peer_horizon_lsn', lsn),
  remoteConsistentLsn: field('remote_consistent_lsn', lsn),
  partialBackup: [],
  eviction: field('eviction_state', eviction),
  creation: field('creation_ts', creation),
}));

/** Matches an IPv4 client's address as a service that listens on IPv6 reports it: `[::ffff:10.0.0.1]:50000`. */
const MAPPED_IPV4 = /^\[::ffff:([0-9.]+)\]/;

const connection = record((field) => ({
  address: field('addr', text).replace(MAPPED_IPV4, '$1'),
  application: field('appname', optional(text, '')),
}));
const vanilla = record((field) => field('Vanilla', optional(connection, undefined)));

/** Decodes one entry of `walsenders`. Returns an empty list for a pageserver's connection or an unknown format. */
const reader: Decode<WalServiceView['readers']> = (json) => {
  try {
    return [vanilla(json) ?? []].flat();
  } catch (error) {
    if (error instanceof Misfit) return [];
    throw error;
  }
};

const memory = record((field) => ({
  flushLsn: field('flush_lsn', lsn),
  readers: field('walsenders', list(reader)).flat(),
}));
const timeline = record((field) => ({ controlFile: field('control_file', controlFile), ...field('memory', memory) }));
const config = record((field) => field('listen_pg_addr', text));
const dump = record((field) => ({ timelines: field('timelines', list(timeline)), address: field('config', config) }));

/**
 * Undefined when the safekeeper does not have the timeline. Throws a Failure `UnexpectedAnswer` that names the field.
 */
export function parseWalServiceView(
  { tenantId, timelineId }: TenantTimelineId,
  body: string,
): WalServiceView | undefined {
  const { timelines, address } = decodeResponse(dump, 'debug dump', body);
  const found = timelines.find(({ controlFile: file }) => file.tenantId === tenantId && file.timelineId === timelineId);
  if (found === undefined) return undefined;
  const port = Number(/:([0-9]{1,5})$/.exec(address)?.[1]);
  return { port: port > 0 && port < 65_536 ? port : undefined, ...found };
}
