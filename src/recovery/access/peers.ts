import type { Clock } from '../../base/clock.ts';
import { NEVER_ABORTED } from '../../base/deadline.ts';
import { describeError, Failure } from '../../base/failure.ts';
import type { SafekeeperId } from '../../domain/ids.ts';
import { hasAnswered, type Observation } from '../../domain/observation.ts';
import type { PeerClient } from '../../safekeeper/http-api/peer-client.ts';
import { accessTo, type SafekeeperAccess } from './safekeeper-access.ts';

/** A safekeeper that has reported its id. */
export type Peer = SafekeeperAccess<PeerClient>;

/** An address that has not reported an id, and why. */
export interface UnreachablePeer {
  readonly url: string;
  /** A Failure, for example `CredentialsInvalid`. */
  readonly problem: unknown;
}

export interface PeersOptions {
  /** The peers' URLs, with scheme and without duplicates. */
  readonly urls: readonly string[];
  readonly ownId: SafekeeperId;
  readonly connect: (url: string) => PeerClient;
  readonly clock: Pick<Clock, 'monotonicMs'>;
}

/**
 * A request that takes this long to fail has probably gone to a dead machine. If only the safekeeper is stopped, its
 * machine refuses the connection at once.
 */
const SLOW_FAILURE_MS = 1_000;

/** The other safekeepers, identified by the ids that they report. */
export class Peers {
  private readonly options: PeersOptions;
  private readonly byId = new Map<SafekeeperId, Peer>();
  private readonly unanswered: Map<string, unknown>;
  /** The known peers whose requests take long to fail, each with its last error. */
  private readonly down = new Map<SafekeeperId, string>();
  private readonly probed = new Set<SafekeeperId>();
  private asking: Promise<void> | undefined;

  constructor(options: PeersOptions) {
    this.options = options;
    this.unanswered = new Map(
      options.urls.map((url) => [url.replace(/\/+$/, ''), new Failure('Unreachable', 'it has not been asked yet')]),
    );
  }

  /**
   * Asks all addresses whose id is still unknown, in parallel. Throws the signal's reason, or a Failure
   * `SafekeeperIdConflict` if two addresses report the same id, or one reports our own id. The caller must not go on
   * after such a conflict.
   */
  async identify(signal: AbortSignal): Promise<void> {
    this.asking ??= Promise.all([...this.unanswered.keys()].map((url) => this.ask(url, signal)))
      .then(() => undefined)
      .finally(() => (this.asking = undefined));
    await this.asking;
    signal.throwIfAborted();
  }

  get(id: SafekeeperId): Peer | undefined {
    return this.byId.get(id);
  }

  /** Notes that a request, sent at the monotonic time `startedMs`, has just ended without a response. */
  noteUnreachable(peer: Peer, problem: string, startedMs: number): void {
    if (!this.hasTakenLong(startedMs)) return;
    this.down.set(peer.id, problem);
    this.askWhetherBack(peer);
  }

  /**
   * Why the peer should count as unreachable without being asked; undefined if it should be asked. Only a few timelines
   * are restored at once. If each of them waited for a dead machine, the safekeeper's start would take seconds longer
   * for every timeline.
   */
  whyDown(peer: Peer): string | undefined {
    const problem = this.down.get(peer.id);
    if (problem !== undefined) this.askWhetherBack(peer);
    return problem;
  }

  /**
   * Asks for the peer's id in the background. The peer is removed from `down` if it responds, or if the request fails
   * quickly.
   */
  private askWhetherBack({ id, identity }: Peer): void {
    if (this.probed.has(id)) return;
    this.probed.add(id);
    const startedMs = this.options.clock.monotonicMs();
    const end = (isBack: boolean) => {
      this.probed.delete(id);
      if (isBack) this.down.delete(id);
    };
    void identity.get(NEVER_ABORTED).then(
      () => end(true),
      () => end(!this.hasTakenLong(startedMs)),
    );
  }

  private hasTakenLong(startedMs: number): boolean {
    return this.options.clock.monotonicMs() - startedMs >= SLOW_FAILURE_MS;
  }

  /** Sorted by id. */
  get known(): readonly Peer[] {
    return [...this.byId.values()].sort((a, b) => (a.id < b.id ? -1 : 1));
  }

  get silent(): readonly UnreachablePeer[] {
    return [...this.unanswered].map(([url, problem]) => ({ url, problem }));
  }

  /** Ids of all peers and our own; undefined while one is unknown. */
  get everybody(): readonly SafekeeperId[] | undefined {
    return this.unanswered.size > 0 ? undefined : [this.options.ownId, ...this.byId.keys()];
  }

  private async ask(url: string, signal: AbortSignal): Promise<void> {
    const client = this.options.connect(url);
    let id: SafekeeperId;
    try {
      ({ id } = await client.nodeStatus(signal));
    } catch (problem) {
      this.unanswered.set(url, problem);
      return;
    }
    const other = this.byId.get(id);
    if (id === this.options.ownId || other !== undefined) {
      const why =
        other === undefined
          ? "the id of this data directory: if that URL is this safekeeper's own address, leave it out of --peer; otherwise"
          : `as does ${other.url}: if both are one safekeeper, name it once; otherwise`;
      throw new Failure(
        'SafekeeperIdConflict',
        `${url} responds with id ${id}, ${why} two safekeepers have the same id`,
        {
          retry: 'never',
        },
      );
    }
    this.byId.set(id, accessTo({ id, url }, client, this.options.clock));
    this.unanswered.delete(url);
  }
}

/** Why an address is unreachable, for people. */
export function describeUnreachablePeer({ url, problem }: UnreachablePeer): string {
  const text = describeError(problem);
  return text.includes(url) ? text : `${url}: ${text}`;
}

/** Describes for people each peer that has not said whether it has the timeline, with the reason. */
export function describeUnheard(peers: Peers, observation: Observation): string[] {
  const unread = [...observation.values()].flatMap(({ id, answer }) =>
    peers.get(id) === undefined || hasAnswered(answer) ? [] : [`safekeeper ${id} (${answer.problem})`],
  );
  return [...peers.silent.map(describeUnreachablePeer), ...unread];
}
