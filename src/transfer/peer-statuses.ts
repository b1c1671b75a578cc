import { LRUCache } from 'lru-cache';
import type { Clock } from '../base/clock.ts';
import { Failure } from '../base/failure.ts';
import { limits } from '../base/limits.ts';
import type { Logger } from '../base/log.ts';
import { SharedReading } from '../base/shared-reading.ts';
import type { SafekeeperId, TenantTimelineId } from '../domain/ids.ts';
import type { NodeStatus, TimelineStatus } from '../safekeeper/http-api/api.ts';
import type { PeerClient } from '../safekeeper/http-api/peer-client.ts';

/** A safekeeper that may have the timeline, under the URL given in the request. */
export interface Peer {
  readonly host: string;
  readonly client: PeerClient;
}

export interface PeerStatus extends Peer {
  readonly status: TimelineStatus;
}

/** A host's URL must have a scheme and no trailing slash. Like safekeepers, we treat any other host as unreachable. */
const HOST_FORM = /^https?:\/\/.*[^/]$/;

export type Connect = (url: string) => PeerClient;

/**
 * Requests the timeline's status from all hosts at once. Throws a Failure `NotEnoughAnswers` if more than one host
 * returns no status, or if no host returns one.
 */
export async function askHosts(
  id: TenantTimelineId,
  hosts: readonly string[],
  connect: Connect,
  log: Logger,
  signal: AbortSignal,
): Promise<PeerStatus[]> {
  if (hosts.length > limits.pullHostsMax) {
    throw new Failure('TooManyHosts', `http_hosts has more than ${limits.pullHostsMax} entries`, { retry: 'never' });
  }
  const peers: Peer[] = hosts.filter((host) => HOST_FORM.test(host)).map((host) => ({ host, client: connect(host) }));
  const answers = await Promise.all(
    peers.map(async (peer) => ({ peer, answer: await peer.client.timelineStatus(id, signal) })),
  );
  signal.throwIfAborted();
  const statuses = answers.flatMap(({ peer, answer }) => {
    if (answer.kind === 'Status') return [{ ...peer, status: answer.status }];
    log.info(
      { tenant: id.tenantId, timeline: id.timelineId, host: peer.host, answer },
      'a peer did not return a status',
    );
    return [];
  });
  const required = Math.max(hosts.length - 1, 1);
  if (statuses.length < required) {
    throw new Failure(
      'NotEnoughAnswers',
      `only got ${statuses.length} successful status responses. required: ${required}`,
    );
  }
  return statuses;
}

interface KnownPeer {
  /** Client of the latest caller; earlier ones may be closed by now. */
  client: Peer['client'];
  readonly status: SharedReading<NodeStatus>;
}

/**
 * Reads the id of the safekeeper at an address ("Verified ids" in docs/internals/recovery.md). Pulls that begin at
 * about the same time share one request.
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
