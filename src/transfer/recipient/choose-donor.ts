import { Failure } from '../../base/failure.ts';
import type { SafekeeperId } from '../../domain/ids.ts';
import { compareLogEnds, mostAdvanced } from '../../domain/log-position.ts';
import { INITIAL_TERM, maxTerm, type Term } from '../../domain/term.ts';
import type { PeerIds, PeerStatus } from '../peer-statuses.ts';

export interface IdentifiedPeer extends PeerStatus {
  readonly id: SafekeeperId;
}

/**
 * Reads the safekeeper ids of all peers at once ("Verified ids" in docs/internals/recovery.md). It leaves out peers
 * that report no id, and different hosts that report the same id. The same host given twice is no conflict. It also
 * leaves out the recipient itself: a snapshot from oneself copies the partial segment in remote storage onto itself,
 * which can empty it.
 */
export async function identifyPeers(
  peers: readonly PeerStatus[],
  recipientId: SafekeeperId,
  peerIds: PeerIds,
  signal: AbortSignal,
): Promise<IdentifiedPeer[]> {
  const identified = await Promise.all(
    peers.map(async (peer) => {
      try {
        return [{ ...peer, id: await peerIds.read(peer, signal) }];
      } catch {
        return [];
      }
    }),
  );
  signal.throwIfAborted();
  const others = identified.flat().filter((peer) => peer.id !== recipientId);
  return others.filter((peer) => others.every((other) => other.id !== peer.id || other.host === peer.host));
}

/**
 * Chooses the peer with the most advanced WAL, and among equals the one with the lowest id. Throws a Failure `NoDonor`
 * if `peers` is empty, or if a host that is only in `statuses` is further ahead. That host may be the only one with the
 * last commits.
 */
export function chooseDonor(peers: readonly IdentifiedPeer[], statuses: readonly PeerStatus[]): IdentifiedPeer {
  const candidates = peers.map((peer) => {
    const { lastLogTerm, flushLsn, term, commitLsn } = peer.status;
    return { peer, id: peer.id, lastLogTerm, flushLsn, term, commitLsn };
  });
  const [best] = mostAdvanced(candidates);
  if (best === undefined) {
    throw new Failure(
      'NoDonor',
      'no host that has the timeline reports a safekeeper id of its own (one that no other host uses)',
    );
  }
  const ahead = statuses.find(({ status }) => compareLogEnds(status, best) > 0);
  if (ahead !== undefined) {
    const lack = `${ahead.host} has WAL that ${best.peer.host} lacks`;
    throw new Failure('NoDonor', `${lack}, but reports no safekeeper id of its own (one that no other host uses)`);
  }
  return best.peer;
}

/** The highest term that any peer is known to have voted in ("Old votes" in docs/internals/recovery.md). */
export function termFloor(peers: readonly PeerStatus[]): Term {
  return peers.reduce((floor, peer) => maxTerm(floor, peer.status.term), INITIAL_TERM);
}
