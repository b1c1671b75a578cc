import { Failure } from '../../base/failure.ts';
import type { TenantTimelineId } from '../../domain/ids.ts';
import type { Lsn } from '../../domain/lsn.ts';
import type { Term } from '../../domain/term.ts';
import { type Messages, startCopy, u32, type WalConnection, withLength } from './wal-stream.ts';

/** WAL to append to a replica. The replica must have voted in `term`, and have no other WAL after `from`. */
export interface WalPush {
  readonly timeline: TenantTimelineId;
  readonly generation: number;
  readonly term: Term;
  readonly from: Lsn;
  readonly wal: Buffer;
  /** Whether the replica already has `wal` from an earlier push. If so, the bytes are not sent again. */
  readonly isStored: boolean;
  /** Whether to mark `wal` as committed. Set this only after a majority has stored it. */
  readonly isCommitted: boolean;
  /** Major version. */
  readonly pgVersion: number;
  readonly segmentBytes: number;
}

const COMMAND = "START_WAL_PUSH (proto_version '3', allow_timeline_creation 'false')";
const RESPONSE_BYTES_MAX = 64 * 1024;
/** The part of an append response that is read: the tag `a`, the generation, the term and the flush LSN. */
const APPEND_RESPONSE_BYTES = 21;

/**
 * Sends WAL to a safekeeper with the protocol of an elected walproposer. Resolves once the safekeeper has confirmed
 * that it stored the WAL, and throws a Failure otherwise.
 */
export async function pushWal(connection: WalConnection, token: string | undefined, push: WalPush): Promise<void> {
  const { timeline, generation, term, from, wal, isStored, isCommitted } = push;
  const messages = await startCopy(connection, timeline, token, COMMAND);
  const send = (...parts: string[]) => connection.write(`d${withLength(parts.join(''))}`);
  // The greeting has no membership configuration and no system id, so that it changes nothing on the safekeeper.
  const [noMembers, ids] = [u32(0).repeat(3), `${timeline.tenantId}\0${timeline.timelineId}\0`];
  send('g', ids, noMembers, u32(push.pgVersion * 10_000), u64(0n), u32(push.segmentBytes));
  await receive(messages);
  const end = from + BigInt(wal.length);
  const [start, commit] = [isStored ? end : from, isCommitted ? end : from];
  const leader = u32(generation) + u64(term);
  send('e', leader, u64(start), u32(1), u64(term), u64(from));
  send('a', leader, u64(start), u64(end), u64(commit), u64(from), isStored ? '' : wal.toString('latin1'));
  for (;;) {
    const response = await receive(messages);
    if (response.length < APPEND_RESPONSE_BYTES || response.toString('latin1', 0, 1) !== 'a') continue;
    if (response.readBigUInt64BE(5) !== term) throw new Failure('WalNotStreamed', 'a compute was elected meanwhile');
    // Wait only for the flush LSN. The commit LSN in the response comes from the control file, which is updated only
    // minutes later.
    if (response.readBigUInt64BE(13) >= end) return;
  }
}

async function receive(messages: Messages): Promise<Buffer> {
  const { kind, sizeBytes } = await messages.next();
  if (kind !== 'd' || sizeBytes > RESPONSE_BYTES_MAX)
    throw new Failure('WalNotStreamed', 'the safekeeper does not accept the WAL');
  return await messages.take(sizeBytes);
}

function u64(value: bigint): string {
  return u32(Number(value >> 32n)) + u32(Number(value & 0xffff_ffffn));
}
