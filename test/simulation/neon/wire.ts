import { parseLsn } from '../../../src/domain/lsn.ts';
import { json, type Response } from '../machine/network.ts';
import { lastTermOf } from './log.ts';
import type { Membership } from './membership.ts';
import type { Replica, Safekeeper } from './safekeeper.ts';
import type { Timeline } from './timeline.ts';

// The JSON of Neon's HTTP APIs. recorded-responses.test.ts compares it with that of real safekeepers.

export const SEGMENT_BYTES = 2 ** 24;
const RECORD_BYTES = 2 ** 16;
const START_BYTES = SEGMENT_BYTES + 40;
const SERVER = { pg_version: 170005, system_id: 1, wal_seg_size: SEGMENT_BYTES };

type Host = Pick<Safekeeper, 'id' | 'process'>;

export interface WireMembership {
  readonly generation: number;
  readonly members: ReadonlyArray<{ readonly id: number; readonly host?: string }>;
  readonly new_members?: WireMembership['members'] | null;
}

export function refusal(status: number, msg: string): Response {
  return json({ msg }, status);
}

export function bytesAt(position: number): number {
  return START_BYTES + position * RECORD_BYTES;
}

export function positionAt(bytes: number): number {
  return (bytes - START_BYTES) / RECORD_BYTES;
}

export function formatPosition(position: number): string {
  return lsn(bytesAt(position));
}

export function parsePosition(text: string): number {
  return positionAt(Number(parseLsn(text)));
}

export function idsOf({ id, tenantId }: Timeline) {
  return { tenant_id: tenantId, timeline_id: id };
}

export function parseMembership({ generation, members, new_members }: WireMembership): Membership {
  const parsed = { generation, members: members.map(({ id }) => id), newMembers: new_members?.map(({ id }) => id) };
  const host = (new_members ?? members)[0]?.host;
  return host?.startsWith('rescue') ? { ...parsed, host } : parsed;
}

export function membershipJson({ generation, members, newMembers, host }: Membership): WireMembership {
  const member = (id: number) => ({ id, host: host ?? `sk${id}.invalid`, pg_port: 5454 });
  return { generation, members: members.map(member), new_members: newMembers?.map(member) ?? null };
}

export function describeMembership({ generation, members, newMembers }: Membership): string {
  const set = (ids: readonly number[]) => `(${ids.map((id) => `[id=${id}, ep=sk${id}.invalid:5454]`).join(', ')})`;
  return `gen=${generation}, members=${set(members)}, new_members=${newMembers ? set(newMembers) : 'none'}`;
}

export function statusJson(timeline: Timeline, safekeeper: Host, replica: Replica) {
  const { term, log, membership } = replica;
  const connections = timeline.compute?.connections;
  const term_history = log.history.map((entry) => ({ term: entry.term, lsn: lsn(bytesAt(entry.start)) }));
  return {
    ...idsOf(timeline),
    mconf: membershipJson(membership),
    acceptor_state: { term, epoch: lastTermOf(log), term_history },
    pg_info: replica.isUnmet ? { ...SERVER, system_id: 0 } : SERVER,
    ...positionsOf(replica),
    // The broker tells only of replicas that are active.
    peers: [...(connections ?? [])].map(([peer, active]) => peerJson(peer, active.replica)),
    walsenders: replica.isRead ? [{}] : [],
    walreceivers: timeline.connectionsTo(safekeeper).map(({ status }, at) => ({ conn_id: at + 1, status })),
  };
}

export function dumpJson(timeline: Timeline, safekeeper: Host, replica: Replica) {
  const { flush_lsn, ...stored } = positionsOf(replica);
  const { commit_lsn, backup_lsn, peer_horizon_lsn, remote_consistent_lsn } = stored;
  return {
    ...idsOf(timeline),
    control_file: {
      mconf: membershipJson(replica.membership),
      acceptor_state: { term: replica.term, term_history: [] },
      ...idsOf(timeline),
      server: SERVER,
      proposer_uuid: '0'.repeat(32),
      ...stored,
      peer_horizon_lsn: positionsOf({ ...replica, horizon: replica.savedHorizon ?? replica.horizon }).peer_horizon_lsn,
      partial_backup: { segments: [] },
      eviction_state: 'Present',
      creation_ts: { secs_since_epoch: Math.floor((replica.createdAtMs ?? 0) / 1_000), nanos_since_epoch: 0 },
    },
    memory: {
      num_computes: timeline.connectionsTo(safekeeper).length,
      last_removed_segno: 0,
      walsenders: [],
      mem_state: { commit_lsn, backup_lsn, peer_horizon_lsn, remote_consistent_lsn },
      flush_lsn,
    },
  };
}

export function positionsOf({ log, commit, horizon, damage, start = 0, patchedStart }: Replica) {
  const at = (bytes: number) => lsn(log.history.length === 0 ? 0 : bytes);
  // Full segments are uploaded, up to the first that is missing.
  const uploadable = bytesAt(Math.min(commit, damage?.position ?? Infinity));
  return {
    flush_lsn: at(bytesAt(log.end)),
    timeline_start_lsn: patchedStart ?? at(bytesAt(start)),
    local_start_lsn: at(bytesAt(start)),
    commit_lsn: at(bytesAt(commit)),
    backup_lsn: at(Math.max(bytesAt(start), uploadable - (uploadable % SEGMENT_BYTES))),
    peer_horizon_lsn: at(bytesAt(horizon)),
    remote_consistent_lsn: at(bytesAt(commit)),
  };
}

function peerJson(id: number, replica: Replica) {
  const { flush_lsn, commit_lsn, local_start_lsn } = positionsOf(replica);
  return {
    sk_id: id,
    term: replica.term,
    last_log_term: lastTermOf(replica.log),
    flush_lsn,
    commit_lsn,
    local_start_lsn,
    pg_connstr: `sk${id}.invalid:5454`,
    http_connstr: `sk${id}.invalid:7676`,
    https_connstr: null,
  };
}

function lsn(bytes: number): string {
  return `${Math.floor(bytes / 2 ** 32).toString(16)}/${(bytes >>> 0).toString(16)}`.toUpperCase();
}
