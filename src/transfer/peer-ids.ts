import { LRUCache } from 'lru-cache';
import type { Clock } from '../base/clock.ts';
import { limits } from '../base/limits.ts';
import { SharedReading } from '../base/shared-reading.ts';
import type { SafekeeperId } from '../domain/ids.ts';
import type { NodeStatus } from '../safekeeper/http-api/api.ts';
import type { Peer } from './peer-statuses.ts';

interface KnownPeer {
  /** Client of the latest caller; earlier ones may be closed by now. */
  client: Peer['client'];
  readonly status: SharedReading<NodeStatus>;
}

/**
 * Reads which safekeeper responds at an address ("Verified ids" in docs/internals/safety.md), once for all pulls that
 * begin together.
 */
export class PeerIds {
  private readonly clock: Pick<Clock, 'monotonicMs'>;
  private readonly peers = new LRUCache<string, KnownPeer>({ max: limits.pullHostsMax });

  constructor(clock: Pick<Clock, 'monotonicMs'>) {
    this.clock = clock;
  }

  /** Throws as {@link SafekeeperClient.nodeStatus} does, or the signal's reason. */
  async read({ host, client }: Peer, signal: AbortSignal): Promise<SafekeeperId> {
    const peer = this.peers.get(host) ?? this.add(host, client);
    peer.client = client;
    return (await peer.status.get(signal)).id;
  }

  private add(host: string, client: Peer['client']): KnownPeer {
    const status = new SharedReading((signal) => peer.client.nodeStatus(signal), this.clock);
    const peer: KnownPeer = { client, status };
    this.peers.set(host, peer);
    return peer;
  }
}
