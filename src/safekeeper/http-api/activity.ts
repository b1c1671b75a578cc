import { describeError, Failure } from '../../base/failure.ts';
import { limits } from '../../base/limits.ts';
import type { TenantTimelineId } from '../../domain/ids.ts';
import { INVALID_LSN, type Lsn, maxLsn, minLsn } from '../../domain/lsn.ts';
import { type Membership, NO_MEMBERSHIP } from '../../domain/membership.ts';
import { effectiveHorizon, isVoided } from '../../domain/recovery/horizon-probe.ts';
import { INITIAL_TERM, type Term } from '../../domain/term.ts';
import { boundedBody, readJsonArray } from '../../http/json-array.ts';
import { readJsonMember } from '../../http/json-member.ts';
import { parseLosslessJson } from '../../http/json.ts';
import { Misfit, optional, record, text } from './decode.ts';
import { decoders, membership } from './wire.ts';
import { isBorrowed } from '../../domain/rescue/seed.ts';

/**
 * The state of one replica, as listed by a `GET /v1/debug_dump` for all timelines. That request does not read the
 * timelines' files. A recovery never relies on this data alone.
 */
export interface TimelineActivity extends TenantTimelineId {
  readonly membership: Membership;
  readonly term: Term;
  readonly timelineStartLsn: Lsn;
  readonly flushLsn: Lsn;
  readonly peerHorizonLsn: Lsn;
  readonly segmentBytes: number;
  /** `server_version_num`; 0 when it is not known. */
  readonly pgVersion: number;
  /** Bytes of WAL that a copy needs, because remote storage or the pageservers lack them. */
  readonly walBytes: number;
  /** The same amount in segments. If nothing was ever uploaded, this counts all of the replica's segments. */
  readonly walSegments: number;
  /** The number of connections that are delivering WAL now. The safekeeper's own recovery from a peer counts as one. */
  readonly computes: number;
  /** Wall time of the last change to a WAL file. Undefined if there is no WAL, or if times were not requested. */
  readonly walModifiedMs: number | undefined;
}

/**
 * The query string for the debug dump. `withTimes` also requests the modification times of the WAL, for which the
 * safekeeper must list each timeline's directory. It has all other requested data in memory.
 */
export function activityQuery(withTimes: boolean): string {
  return `dump_control_file=true&dump_memory=true&dump_disk_content=false&dump_term_history=false&dump_wal_last_modified=${withTimes}`;
}

const { tenantId, timelineId, lsn, term, u32 } = decoders;

const segmentSize = record((field) => field('wal_seg_size', u32));
const serverVersion = record((field) => field('pg_version', optional(u32, 0)));
const votedTerm = record((field) => field('term', term));
const controlFile = record((field) => ({
  term: field('acceptor_state', optional(votedTerm, INITIAL_TERM)),
  timelineStartLsn: field('timeline_start_lsn', optional(lsn, INVALID_LSN)),
  segmentBytes: field('server', optional(segmentSize, 0)),
  pgVersion: field('server', optional(serverVersion, 0)),
  startLsn: field('local_start_lsn', optional(lsn, INVALID_LSN)),
  membership: field('mconf', optional(membership, NO_MEMBERSHIP)),
  peerHorizonLsn: field('peer_horizon_lsn', lsn),
  horizonLsn: minLsn(field('backup_lsn', lsn), field('remote_consistent_lsn', lsn)),
}));
const current = record((field) => field('peer_horizon_lsn', optional(lsn, INVALID_LSN)));
const memory = record((field) => ({
  // Also read `peer_horizon_lsn` from memory, because the control file gets a new value only minutes later.
  currentHorizonLsn: field('mem_state', optional(current, INVALID_LSN)),
  flushLsn: field('flush_lsn', lsn),
  computes: field('num_computes', optional(u32, 0)),
}));
const activity = record((field): TimelineActivity => {
  const { horizonLsn, segmentBytes, startLsn, ...stored } = field('control_file', controlFile);
  const { flushLsn, computes, currentHorizonLsn } = field('memory', memory);
  const reported = {
    peerHorizonLsn: maxLsn(stored.peerHorizonLsn, currentHorizonLsn),
    walSegmentSize: segmentBytes,
    flushLsn,
    timelineStartLsn: stored.timelineStartLsn,
  };
  const modifiedMs = Date.parse(field('wal_last_modified', optional(text, '')));
  return {
    tenantId: field('tenant_id', tenantId),
    timelineId: field('timeline_id', timelineId),
    ...stored,
    membership: isBorrowed(stored.membership) ? NO_MEMBERSHIP : stored.membership,
    // After a rescue, `peer_horizon_lsn` may be marked as invalid. Use the end of this replica's WAL in its place, not
    // 0, so that `restore` still suspects another replica that lacks WAL which the rescue has kept.
    peerHorizonLsn: isVoided(reported) ? flushLsn : effectiveHorizon(reported),
    segmentBytes,
    flushLsn,
    computes,
    walBytes: horizonLsn === INVALID_LSN ? 0 : Math.max(0, Number(flushLsn - horizonLsn)),
    walSegments:
      segmentBytes === 0 ? 0 : Math.max(0, Math.ceil(Number(flushLsn - maxLsn(horizonLsn, startLsn)) / segmentBytes)),
    walModifiedMs: Number.isNaN(modifiedMs) ? undefined : modifiedMs,
  };
});

/**
 * Reads the debug dump in batches as it arrives, because with many timelines it has hundreds of MiB. Throws a Failure
 * `UnexpectedAnswer` that names the field, or `BodyTooLarge`. The dump is complete only when the iteration has ended.
 */
export async function* readActivity(body: AsyncIterable<Buffer>): AsyncGenerator<readonly TimelineActivity[]> {
  let count = 0;
  try {
    const list = readJsonMember(boundedBody(body, limits.activityBytesMax), 'timelines');
    for await (const items of readJsonArray(list, limits.activityItemBytesMax, parseLosslessJson)) {
      yield items.map((item) => parseItem(item, count++));
    }
  } catch (cause) {
    if (!(cause instanceof Failure) || cause.reason !== 'InvalidJson') throw cause;
    throw new Failure('UnexpectedAnswer', `debug dump: ${describeError(cause)}`, { cause });
  }
}

function parseItem(item: unknown, index: number): TimelineActivity {
  try {
    return activity(item);
  } catch (error) {
    if (!(error instanceof Misfit)) throw error;
    const field = ['timelines', index, ...error.path].join('.');
    throw new Failure('UnexpectedAnswer', `debug dump: ${field}: ${error.message}`);
  }
}
