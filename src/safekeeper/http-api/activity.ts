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
 * Activity of a timeline, from one `GET /v1/debug_dump` for all timelines that does not read their files. No recovery
 * relies on it alone.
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
  /** The same in segments; where nothing was ever uploaded, all of the replica's. */
  readonly walSegments: number;
  /** Connections at this moment, the safekeeper's own recovery from a peer included. */
  readonly computes: number;
  /** Wall time; undefined when there is no WAL, or it was not requested. */
  readonly walModifiedMs: number | undefined;
}

/** For the times a safekeeper lists the directory of each timeline. All else is in its memory. */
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
  // The control file has it only minutes later.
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
    // A replica behind the WAL that a rescue has kept is still suspect.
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
 * Reads the debug dump in batches as it arrives, because that of a safekeeper with many timelines has hundreds of MiB.
 * Throws a Failure `UnexpectedAnswer` that names the field, or `BodyTooLarge`. The dump is complete only when the
 * iteration has ended.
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
