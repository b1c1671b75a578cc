import { Failure } from '../../base/failure.ts';
import type { SafekeeperId } from '../../domain/ids.ts';
import { compareLogEnds, mostAdvanced } from '../../domain/log-position.ts';
import { INITIAL_TERM, maxTerm, type Term } from '../../domain/term.ts';
import type { PeerIds, PeerStatus } from '../peer-statuses.ts';

export interface IdentifiedPeer extends PeerStatus {
  readonly id: SafekeeperId;
}

/**
 * Reads each peer's safekeeper id, all at once. It leaves out peers that do not report one, the recipient itself (a
 * snapshot from oneself can empty the object that it copies), and different hosts with the same id: see "Verified ids"
 * in docs/internals/recovery.md. The same host given twice is one peer.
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
 * Chooses the most advanced peer; the lowest id among equals. Throws a Failure `NoDonor` when there is no peer, or when
 * a host that was left out has a more advanced log: it may be the only one with the last commits.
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
