import * as z from 'zod';
import type { TenantTimelineId } from '../../domain/ids.ts';
import type { Lsn } from '../../domain/lsn.ts';
import type { ControlFile } from '../control-file/control-file.ts';
import {
  listField,
  lsnField,
  membershipField,
  parseResponse,
  serverInfoField,
  tenantIdField,
  termField,
  termHistoryField,
  timelineIdField,
  u32Field,
  u64Field,
} from './wire.ts';

/** What a copy of a timeline through the safekeeper's WAL service needs, from `GET /v1/debug_dump`. */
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

const controlFileSchema = z
  .object({
    tenant_id: tenantIdField,
    timeline_id: timelineIdField,
    mconf: membershipField,
    acceptor_state: z.object({ term: termField, term_history: termHistoryField }),
    server: serverInfoField,
    proposer_uuid: z.string().regex(/^[0-9a-f]{32}$/),
    timeline_start_lsn: lsnField,
    local_start_lsn: lsnField,
    commit_lsn: lsnField,
    backup_lsn: lsnField,
    peer_horizon_lsn: lsnField,
    remote_consistent_lsn: lsnField,
    eviction_state: z.union([z.literal('Present'), z.object({ Offloaded: lsnField })]),
    creation_ts: z.object({ secs_since_epoch: u64Field, nanos_since_epoch: u32Field }),
  })
  .transform(
    (file): ControlFile => ({
      tenantId: file.tenant_id,
      timelineId: file.timeline_id,
      membership: file.mconf,
      term: file.acceptor_state.term,
      termHistory: file.acceptor_state.term_history,
      server: file.server,
      proposerUuid: file.proposer_uuid,
      timelineStartLsn: file.timeline_start_lsn,
      localStartLsn: file.local_start_lsn,
      commitLsn: file.commit_lsn,
      backupLsn: file.backup_lsn,
      peerHorizonLsn: file.peer_horizon_lsn,
      remoteConsistentLsn: file.remote_consistent_lsn,
      partialBackup: [],
      eviction:
        file.eviction_state === 'Present'
          ? { kind: 'Present' }
          : { kind: 'Offloaded', flushLsn: file.eviction_state.Offloaded },
      creation: { seconds: file.creation_ts.secs_since_epoch, nanoseconds: file.creation_ts.nanos_since_epoch },
    }),
  );

/** A client with IPv4, as a service that listens on an IPv6 address sees it: `[::ffff:10.0.0.1]:50000`. */
const MAPPED_IPV4 = /^\[::ffff:([0-9.]+)\]/;

const readerSchema = z.union([
  z.object({
    Vanilla: z.object({
      addr: z.string().transform((address) => address.replace(MAPPED_IPV4, '$1')),
      appname: z.string().nullish(),
    }),
  }),
  z.unknown().transform(() => undefined),
]);

const dumpSchema = z.object({
  timelines: listField(
    z.object({
      control_file: controlFileSchema,
      memory: z.object({ flush_lsn: lsnField, walsenders: listField(readerSchema) }),
    }),
  ),
  config: z.object({ listen_pg_addr: z.string() }),
});

/**
 * Undefined when the safekeeper does not have the timeline. Throws a Failure `UnexpectedAnswer` that names the field.
 */
export function parseWalServiceView(
  { tenantId, timelineId }: TenantTimelineId,
  text: string,
): WalServiceView | undefined {
  const { timelines, config } = parseResponse(dumpSchema, 'debug dump', text);
  const dump = timelines.find(({ control_file: file }) => file.tenantId === tenantId && file.timelineId === timelineId);
  if (dump === undefined) return undefined;
  const { control_file: controlFile, memory } = dump;
  const port = Number(/:([0-9]{1,5})$/.exec(config.listen_pg_addr)?.[1]);
  return {
    port: port > 0 && port < 65_536 ? port : undefined,
    controlFile,
    flushLsn: memory.flush_lsn,
    readers: memory.walsenders.flatMap((reader) =>
      reader === undefined ? [] : [{ address: reader.Vanilla.addr, application: reader.Vanilla.appname ?? '' }],
    ),
  };
}
