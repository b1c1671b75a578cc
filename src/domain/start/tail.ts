import { minLsn } from '../lsn.ts';
import { historyOf, type Log, relate } from '../history/history.ts';

// A replica's *tail* is its WAL after the commit position in its control file. Neon saves that position only every five minutes, so a tail
// may contain commits that were already confirmed to clients. A compute may truncate the tail all the same ("The last copy stays" in
// docs/internals/starts.md).

/**
 * What the peers show about a replica's tail.
 * - `Committed`: a peer has the whole tail and knows that it is committed, so that peer lets no compute truncate this WAL.
 * - `Contradicted`: a peer has different WAL at the tail's LSNs.
 * - `Unconfirmed`: no peer shows either.
 */
export type TailState = 'Committed' | 'Contradicted' | 'Unconfirmed';

export function hasTail({ commitLsn, flushLsn }: Pick<Log, 'commitLsn' | 'flushLsn'>): boolean {
  return flushLsn > commitLsn;
}

export function judgeTail(own: Log, peers: readonly Log[]): TailState {
  if (peers.some((peer) => contains({ ...peer, flushLsn: minLsn(peer.commitLsn, peer.flushLsn) }, own)))
    return 'Committed';
  return peers.some((peer) => relate(wholeOf(own), peer).kind === 'Other') ? 'Contradicted' : 'Unconfirmed';
}

/** Whether `log` has all WAL of `earlier`, including WAL that is not committed. */
export function contains(log: Log, earlier: Log): boolean {
  return relate(wholeOf(earlier), log).kind === 'Extension';
}

function wholeOf(log: Log) {
  return historyOf({ ...log, commitLsn: log.flushLsn }, Infinity);
}
