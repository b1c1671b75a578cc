import { minLsn } from '../lsn.ts';
import { historyOf, type Log, relate } from '../history/history.ts';

// "The last copy stays" in docs/internals/starts.md. A replica's *tail* is its WAL after the commit position in its control file.
// Neon saves that position only every five minutes, so a tail may have acknowledged commits. A compute may still truncate it.

/**
 * `Committed`: a peer knows all of the tail to be committed, and lets no compute truncate it. `Contradicted`: a peer has another
 * history in its place. `Unconfirmed`: no peer shows either.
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
