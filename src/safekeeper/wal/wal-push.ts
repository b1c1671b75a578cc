import { Failure } from '../../base/failure.ts';
import type { TenantTimelineId } from '../../domain/ids.ts';
import type { Lsn } from '../../domain/lsn.ts';
import type { Term } from '../../domain/term.ts';
import { type Messages, startCopy, u32, type WalConnection, withLength } from './wal-stream.ts';

/** WAL for a replica that has no WAL after `from`, and has voted in `term`. */
export interface WalPush {
  readonly timeline: TenantTimelineId;
  readonly generation: number;
  readonly term: Term;
  readonly from: Lsn;
  readonly wal: Buffer;
  /** Whether the replica has it from an earlier attempt. */
  readonly isStored: boolean;
  /** Only once a majority has stored it. */
  readonly isCommitted: boolean;
  /** Major version. */
  readonly pgVersion: number;
  readonly segmentBytes: number;
}

const COMMAND = "START_WAL_PUSH (proto_version '3', allow_timeline_creation 'false')";
const RESPONSE_BYTES_MAX = 64 * 1024;
/** `a`, the generation, the term, and the position up to which WAL is stored. */
const APPEND_RESPONSE_BYTES = 21;

/** Speaks to a safekeeper as the elected walproposer does. Resolves once it has confirmed the WAL; throws a Failure otherwise. */
export async function pushWal(connection: WalConnection, token: string | undefined, push: WalPush): Promise<void> {
  const { timeline, generation, term, from, wal, isStored, isCommitted } = push;
  const messages = await startCopy(connection, timeline, token, COMMAND);
  const send = (...parts: string[]) => connection.write(`d${withLength(parts.join(''))}`);
  // Without a configuration and a system id the greeting changes nothing.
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
    // It names only the commit position in its control file, which follows minutes later.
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
