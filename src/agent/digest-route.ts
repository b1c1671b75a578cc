import { createHash } from 'node:crypto';
import { Failure } from '../base/failure.ts';
import { openInDirectory, type ReadableDirectory } from '../disk/directory-reads.ts';
import { INVALID_LSN, type Lsn, lsn, parseLsn } from '../domain/lsn.ts';
import { partialSegmentFileName, segmentFileName, segmentNumber } from '../safekeeper/wal/wal-segment.ts';
import type { Timeline } from '../transfer/timelines/timeline.ts';
import type { TransferMemory } from '../transfer/transfer-memory.ts';
import { jsonReply } from './reply.ts';
import type { AgentContext } from './context.ts';
import { pathTimeline } from './request-parsing.ts';
import type { Handler } from './request-listener.ts';

/** WAL from `from` up to, but not including, `until`. */
interface WalRange {
  readonly from: Lsn;
  readonly until: Lsn;
}

/**
 * `GET …/digest?from_lsn=…&until_lsn=…`: the SHA-256 of a range of WAL. Peers use it to learn whether that WAL is
 * readable. An agent reads only its own disk, so WAL that is only in remote storage counts as missing.
 */
export function digestRoute({ timelines, files }: AgentContext): Handler {
  return async (call) => {
    const id = pathTimeline(call);
    const range = parseRange(call.query);
    const timeline = timelines.get(id);
    const directory = openInDirectory(files, timeline.directory);
    return jsonReply({ sha256: await digest(timeline, directory, range, timelines.memory, call.signal) });
  };
}

function parseRange(query: URLSearchParams): WalRange {
  const [from, until] = [lsnParameter(query, 'from_lsn'), lsnParameter(query, 'until_lsn')];
  return { from: from ?? refuse('from_lsn is required'), until: until ?? refuse('until_lsn is required') };
}

/** Like safekeepers it accepts a parameter twice if the values are equal. */
function lsnParameter(query: URLSearchParams, name: string): Lsn | undefined {
  const [value, ...others] = query.getAll(name);
  if (value === undefined) return undefined;
  if (others.some((other) => other !== value)) return refuse(`param ${name} specified more than once`);
  return parseLsn(value) ?? refuse(`cannot parse query param ${name}: it must be an LSN like 0/466DF60`);
}

function refuse(problem: string): never {
  throw new Failure('InvalidRequest', problem, { retry: 'never' });
}

async function digest(
  { controlFile, cancelled }: Timeline,
  directory: ReadableDirectory,
  { from, until }: WalRange,
  memory: Pick<TransferMemory, 'readBuffers'>,
  signal: AbortSignal,
): Promise<string> {
  const { timelineStartLsn, localStartLsn, server } = controlFile;
  if (from > until) throw unreadable('from_lsn is greater than until_lsn');
  if (from < timelineStartLsn) throw unreadable('requested LSN is before the start of the timeline');
  if (localStartLsn === INVALID_LSN) throw unreadable('state uninitialized, no data to read');
  const hash = createHash('sha256');
  using buffer = memory.readBuffers.take();
  for (let position = from; position < until;) {
    if (position < localStartLsn) throw unreadable('WAL segment is not found');
    const segment = segmentNumber(position, server.walSegmentSize);
    // Safekeepers look for the files in this order.
    await using file =
      (await directory.open(partialSegmentFileName(segment, server.walSegmentSize))) ??
      (await directory.open(segmentFileName(segment, server.walSegmentSize)));
    if (file === undefined) throw unreadable('WAL segment is not found');
    const segmentEnd = (segment + 1n) * BigInt(server.walSegmentSize);
    const end = until < segmentEnd ? until : segmentEnd;
    while (position < end) {
      signal.throwIfAborted();
      cancelled.throwIfAborted();
      const wanted = buffer.bytes.subarray(0, Math.min(buffer.bytes.length, Number(end - position)));
      const count = await file.readAt(wanted, Number(position % BigInt(server.walSegmentSize)));
      if (count < wanted.length) throw unreadable('early eof');
      hash.update(wanted);
      position = lsn(position + BigInt(count));
    }
  }
  return hash.digest('hex');
}

/** `problem` should be the message that a safekeeper gives in the same case. */
function unreadable(problem: string): Failure {
  return new Failure('WalNotReadable', problem, { retry: 'after-change' });
}
