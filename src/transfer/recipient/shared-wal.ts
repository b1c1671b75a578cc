import { createHash } from 'node:crypto';
import { startDeadline, untilAborted } from '../../base/deadline.ts';
import { Failure } from '../../base/failure.ts';
import { limits } from '../../base/limits.ts';
import type { RateLimit } from '../../base/rate-limit.ts';
import type { OpenFile } from '../../disk/file-system.ts';
import { minLsn } from '../../domain/lsn.ts';
import { sharedEnd } from '../../domain/history/shared-history.ts';
import type { ControlFile } from '../../safekeeper/control-file/control-file.ts';
import type { TimelineStatus } from '../../safekeeper/http-api/api.ts';
import type { WalRange } from '../../safekeeper/http-api/wal-digest.ts';
import { segmentStart } from '../../safekeeper/wal/wal-segment.ts';
import type { PeerStatus } from '../peer-statuses.ts';
import { SegmentMembers } from '../stream/archive-members.ts';
import type { TimelineMap } from '../timelines/timeline-map.ts';
import { openArchive } from './receive.ts';

export type WalPeer = Pick<PeerStatus, 'host' | 'client'>;

export interface SharedWalRequest {
  readonly map: TimelineMap;
  /** The control file of the copy that needs the WAL. */
  readonly controlFile: ControlFile;
  readonly stallTimeoutMs: number;
  readonly rate?: RateLimit | undefined;
}

/**
 * Fetches the `wanted` range of WAL from a peer into a new file at `path`. The range is cut off where the peer's term
 * history stops agreeing with the copy's, which is checked both before and after reading. Returns the range that is
 * left. Throws a Failure if nothing is left or the peer fails, or an error of the file system.
 */
export async function fetchSharedWal(
  peer: WalPeer,
  wanted: WalRange,
  path: string,
  request: SharedWalRequest,
  signal: AbortSignal,
): Promise<WalRange> {
  const { map, controlFile } = request;
  const readShared = async ({ from, until }: WalRange) => {
    const answer = await peer.client.timelineStatus(controlFile, signal);
    if (answer.kind !== 'Status') throw unavailable('it does not report the timeline');
    const { status } = answer;
    const range = {
      from,
      until: sharedEnd(controlFile.termHistory, status.termHistory, minLsn(until, status.flushLsn)),
    };
    if (range.until <= from) throw unavailable('it does not have that WAL');
    return { status, range };
  };
  const { status, range } = await readShared(wanted);
  await using file = await map.files.open(path, 'Create');
  await fromWalService(peer, status, range, file, request, signal).catch(() => {
    signal.throwIfAborted();
    return fromSnapshot(peer, range, file, request, signal);
  });
  return (await readShared(range)).range;
}

async function fromWalService(
  peer: WalPeer,
  status: TimelineStatus,
  range: WalRange,
  file: OpenFile,
  { map, controlFile: timeline, stallTimeoutMs, rate }: SharedWalRequest,
  signal: AbortSignal,
): Promise<void> {
  const port = (await peer.client.walServiceView(timeline, signal))?.port;
  if (port === undefined) throw unavailable('it has no WAL service');
  const term = range.until <= status.commitLsn ? undefined : status.term;
  const request = { timeline, from: range.from, term, clock: map.clock };
  const { reader, stream } = await peer.client.openWalStream(port, request, signal);
  using _reader = reader;
  const hash = createHash('sha256');
  const sizeBytes = Number(range.until - range.from);
  for (let at = 0; at < sizeBytes;) {
    using stall = startDeadline(stallTimeoutMs, 'the next WAL', signal);
    const piece = (await untilAborted(stream.read(), stall.signal)).subarray(0, sizeBytes - at);
    hash.update(piece);
    await file.writev([piece], at);
    at += piece.length;
    rate?.count(piece.length);
    await rate?.wait(signal);
  }
  // Another safekeeper may have taken over the address of the WAL service, so compare with the digest from the peer's
  // HTTP API ("The donor's own WAL" in docs/internals/recovery.md).
  const digest = await peer.client.walDigest(timeline, range, limits.walReadTimeoutMs, signal);
  if (digest.kind !== 'Read' || digest.sha256 !== hash.digest('hex'))
    throw unavailable('its WAL service sends different WAL');
}

async function fromSnapshot(
  { client }: WalPeer,
  { from, until }: WalRange,
  file: OpenFile,
  { map, controlFile, stallTimeoutMs, rate }: SharedWalRequest,
  signal: AbortSignal,
): Promise<void> {
  const { body } = await client.snapshot(controlFile, map.safekeeperId, signal);
  using opened = await openArchive(body, { stallTimeoutMs }, signal);
  const { archive } = opened;
  const members = new SegmentMembers(archive, opened.controlFile);
  const sizeBytes = Number(until - from);
  let written = 0;
  for (let member = await members.next(); member !== undefined; member = await members.next()) {
    let offset = Number(segmentStart(member.segment, member.sizeBytes) - from);
    if (offset > written) break;
    for (let piece = await archive.readContent(); piece !== undefined; piece = await archive.readContent()) {
      const part = piece.subarray(written - offset, sizeBytes - offset);
      if (part.length > 0) await file.writev([part], written);
      written += part.length;
      offset += piece.length;
      if (written === sizeBytes) return;
      rate?.count(piece.length);
      await rate?.wait(signal);
    }
  }
  throw unavailable('its snapshot does not hold that WAL');
}

function unavailable(problem: string): Failure {
  return new Failure('WalNotStreamed', problem);
}
