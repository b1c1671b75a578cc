import * as z from 'zod';
import { Failure } from '../../base/failure.ts';
import type { SafekeeperId, TenantTimelineId } from '../../domain/ids.ts';
import type { Lsn } from '../../domain/lsn.ts';
import { type Membership, NO_MEMBERSHIP } from '../../domain/membership.ts';
import type { Term, TermHistory } from '../../domain/term.ts';
import type { ServerInfo } from '../control-file/control-file.ts';
import { anything, list, optional, record, text } from './decode.ts';
import {
  countField,
  decodeResponse,
  decoders,
  membership,
  parseResponse,
  safekeeperIdField,
  serverInfo,
  termHistory,
} from './wire.ts';

/**
 * Parses bodies of the safekeeper's HTTP API into domain types. Fields that older safekeepers do not send may be
 * absent, and unknown fields are ignored. Every parse function throws a Failure `UnexpectedAnswer` that names the
 * field.
 */

/** The last state that a safekeeper has received from another one. */
export interface PeerInfo {
  readonly id: SafekeeperId;
  readonly term: Term;
  readonly lastLogTerm: Term;
  readonly flushLsn: Lsn;
  readonly commitLsn: Lsn;
  readonly localStartLsn: Lsn;
  readonly pgConnstr: string;
  readonly httpConnstr: string;
  readonly httpsConnstr: string | null;
}

/** A connection that delivers WAL: a compute, or with `connId` null the safekeeper's own recovery from a peer. */
export interface WalReceiver {
  readonly connId: number | null;
  /** `Voting` or `Streaming`. */
  readonly status: string;
}

/** `GET /v1/tenant/T/timeline/L`. */
export interface TimelineStatus extends TenantTimelineId {
  readonly membership: Membership;
  readonly term: Term;
  /** The API calls it `epoch`. */
  readonly lastLogTerm: Term;
  readonly termHistory: TermHistory;
  readonly server: ServerInfo;
  readonly flushLsn: Lsn;
  readonly timelineStartLsn: Lsn;
  readonly localStartLsn: Lsn;
  readonly commitLsn: Lsn;
  readonly backupLsn: Lsn;
  readonly peerHorizonLsn: Lsn;
  readonly remoteConsistentLsn: Lsn;
  readonly peers: readonly PeerInfo[];
  /** Unparsed, because nothing depends on them. */
  readonly walsenders: readonly unknown[];
  readonly walreceivers: readonly WalReceiver[];
}

/**
 * A safekeeper's response about one timeline. The replica counts as lost only if the response is the safekeeper's own,
 * well-formed "not found" error.
 */
export type TimelineAnswer =
  | { readonly kind: 'Status'; readonly status: TimelineStatus }
  /** `isRestoring`: `restore` responds in place of the safekeeper. */
  | { readonly kind: 'NotFound'; readonly isRestoring?: true }
  | { readonly kind: 'Deleted' }
  | { readonly kind: 'Unreachable'; readonly problem: string }
  /** No usable response: an error, an unreadable body, or another timeline's status. */
  | {
      readonly kind: 'Unknown';
      readonly problem: string;
      readonly isBeingCreated?: true;
      readonly isRestoring?: true;
      /** The replica is being deleted, or its deletion has failed halfway. */
      readonly isBeingDeleted?: true;
    };

const { lsn, safekeeperId, tenantId, term, timelineId, u32 } = decoders;

const peer = record<PeerInfo>((field) => ({
  id: field('sk_id', safekeeperId),
  term: field('term', term),
  lastLogTerm: field('last_log_term', term),
  flushLsn: field('flush_lsn', lsn),
  commitLsn: field('commit_lsn', lsn),
  localStartLsn: field('local_start_lsn', lsn),
  pgConnstr: field('pg_connstr', text),
  httpConnstr: field('http_connstr', text),
  httpsConnstr: field('https_connstr', optional(text, null)),
}));

const walReceiver = record<WalReceiver>((field) => ({
  connId: field('conn_id', optional(u32, null)),
  status: field('status', text),
}));

const acceptorState = record((field) => ({
  term: field('term', term),
  lastLogTerm: field('epoch', term),
  termHistory: field('term_history', termHistory),
}));

const timelineStatus = record<TimelineStatus>((field) => ({
  tenantId: field('tenant_id', tenantId),
  timelineId: field('timeline_id', timelineId),
  membership: field('mconf', optional(membership, NO_MEMBERSHIP)),
  ...field('acceptor_state', acceptorState),
  server: field('pg_info', serverInfo),
  flushLsn: field('flush_lsn', lsn),
  timelineStartLsn: field('timeline_start_lsn', lsn),
  localStartLsn: field('local_start_lsn', lsn),
  commitLsn: field('commit_lsn', lsn),
  backupLsn: field('backup_lsn', lsn),
  peerHorizonLsn: field('peer_horizon_lsn', lsn),
  remoteConsistentLsn: field('remote_consistent_lsn', lsn),
  peers: field('peers', optional(list(peer), [])),
  walsenders: field('walsenders', optional(list(anything), [])),
  walreceivers: field('walreceivers', optional(list(walReceiver), [])),
}));

/**
 * A cache of parsed statuses, keyed by the response body. A recovery reads the status of an idle timeline ten times,
 * and most of those responses are identical.
 */
const recentStatuses = new Map<string, TimelineStatus>();
const RECENT_STATUSES_MAX = 256;
const RECENT_STATUS_LENGTH_MAX = 8 * 1024;

export function parseTimelineStatus(body: string): TimelineStatus {
  const known = recentStatuses.get(body);
  if (known !== undefined) return known;
  const status = decodeResponse(timelineStatus, 'timeline status', body);
  if (recentStatuses.size === RECENT_STATUSES_MAX) recentStatuses.clear();
  if (body.length <= RECENT_STATUS_LENGTH_MAX) recentStatuses.set(body, status);
  return status;
}

/** `GET /v1/status`. */
export interface NodeStatus {
  readonly id: SafekeeperId;
}

const nodeStatusSchema = z.object({ id: safekeeperIdField });

export function parseNodeStatus(text: string): NodeStatus {
  return parseResponse(nodeStatusSchema, 'node status', text);
}

const horizon = record((field) => field('peer_horizon_lsn', lsn));
const patchedHorizon = record((field) => field('new_control_file', horizon));
const horizonInMemory = record((field) => field('mem_state', horizon));
const horizons = record((field) => ({
  savedLsn: field('control_file', horizon),
  currentLsn: field('memory', horizonInMemory),
}));
const dumpedHorizons = record((field) => field('timelines', list(horizons)));

/** A replica's `peer_horizon_lsn` in its control file, and in memory. */
export interface PeerHorizons {
  readonly savedLsn: Lsn;
  readonly currentLsn: Lsn;
}

/** `GET /v1/debug_dump` for one timeline. */
export function parsePeerHorizons(body: string): PeerHorizons {
  const [found] = decodeResponse(dumpedHorizons, 'debug dump', body);
  if (found === undefined) throw new Failure('UnexpectedAnswer', 'debug dump: timelines: expected one timeline');
  return found;
}

/** `PATCH …/control_file`. */
export function parsePatchedHorizon(body: string): Lsn {
  return decodeResponse(patchedHorizon, 'patched control file', body);
}

/** `POST …/term_bump`. */
export interface TermBump {
  readonly previousTerm: Term;
  readonly currentTerm: Term;
}

const termBump = record<TermBump>((field) => ({
  previousTerm: field('previous_term', term),
  currentTerm: field('current_term', term),
}));

export function parseTermBump(text: string): TermBump {
  return decodeResponse(termBump, 'term bump', text);
}

/** `GET /v1/debug/filesystem_usage`: the file system of the data directory, in bytes. */
export interface FilesystemUsage {
  readonly capacityBytes: number;
  readonly dataDirectory: string;
  readonly usageBytes: number;
}

const filesystemUsageSchema = z
  .object({ capacity_bytes: countField, data_dir: z.string(), usage_bytes: countField })
  .transform(
    (usage): FilesystemUsage => ({
      capacityBytes: usage.capacity_bytes,
      dataDirectory: usage.data_dir,
      usageBytes: usage.usage_bytes,
    }),
  );

export function parseFilesystemUsage(text: string): FilesystemUsage {
  return parseResponse(filesystemUsageSchema, 'filesystem usage', text);
}

/** `GET /v1/utilization`. */
export interface Utilization {
  readonly timelineCount: number;
}

const utilizationSchema = z
  .object({ timeline_count: countField })
  .transform((utilization): Utilization => ({ timelineCount: utilization.timeline_count }));

export function parseUtilization(text: string): Utilization {
  return parseResponse(utilizationSchema, 'utilization', text);
}

const errorSchema = z.object({ msg: z.string() });

/** The `msg` of an error response; undefined when the body is something else, for example a proxy's. */
export function parseErrorMessage(text: string): string | undefined {
  try {
    return parseResponse(errorSchema, 'error', text).msg;
  } catch {
    return undefined;
  }
}

/** The error message with which `restore` responds (status 503) while it listens on its safekeeper's address. */
export const BEING_RESTORED = 'the disk of this safekeeper is being restored; it starts afterwards';
/**
 * Marks a request as meant for `restore`, which listens on a safekeeper's address before the safekeeper starts.
 * `restore` refuses requests without this header.
 */
export const RESTORE_HEADER = 'x-safekeeper-restore';
