import { formatLsn } from '../../domain/lsn.ts';
import type { Member, Membership } from '../../domain/membership.ts';
import type { TermHistory } from '../../domain/term.ts';
import type { ControlFile, EvictionState, PartialSegment, ServerInfo } from './control-file.ts';

/**
 * The control file as JSON of `debug_dump`, with the same names and key order. Terms and ids are bigints, so write it
 * with `stringifyLosslessJson`.
 */
export function controlFileToJson(file: ControlFile) {
  return {
    tenant_id: file.tenantId,
    timeline_id: file.timelineId,
    mconf: membershipToJson(file.membership),
    acceptor_state: { term: file.term, term_history: termHistoryToJson(file.termHistory) },
    server: serverInfoToJson(file.server),
    proposer_uuid: file.proposerUuid,
    timeline_start_lsn: formatLsn(file.timelineStartLsn),
    local_start_lsn: formatLsn(file.localStartLsn),
    commit_lsn: formatLsn(file.commitLsn),
    backup_lsn: formatLsn(file.backupLsn),
    peer_horizon_lsn: formatLsn(file.peerHorizonLsn),
    remote_consistent_lsn: formatLsn(file.remoteConsistentLsn),
    partial_backup: { segments: file.partialBackup.map(partialSegmentToJson) },
    eviction_state: evictionToJson(file.eviction),
    creation_ts: { secs_since_epoch: file.creation.seconds, nanos_since_epoch: file.creation.nanoseconds },
  };
}

function partialSegmentToJson(segment: PartialSegment) {
  return {
    status: segment.status,
    name: segment.name,
    commit_lsn: formatLsn(segment.commitLsn),
    flush_lsn: formatLsn(segment.flushLsn),
    term: segment.term,
  };
}

function evictionToJson(eviction: EvictionState) {
  return eviction.kind === 'Present' ? 'Present' : { Offloaded: formatLsn(eviction.flushLsn) };
}

/** JSON forms shared by the status and the debug dump, with the keys in the order of safekeepers. */

export function membershipToJson(membership: Membership) {
  return {
    generation: membership.generation,
    members: membership.members.map(memberToJson),
    new_members: membership.newMembers?.map(memberToJson) ?? null,
  };
}

function memberToJson(member: Member) {
  return { id: member.id, host: member.host, pg_port: member.pgPort };
}

export function termHistoryToJson(history: TermHistory) {
  return history.map((entry) => ({ term: entry.term, lsn: formatLsn(entry.lsn) }));
}

export function serverInfoToJson(server: ServerInfo) {
  return { pg_version: server.pgVersion, system_id: server.systemId, wal_seg_size: server.walSegmentSize };
}
