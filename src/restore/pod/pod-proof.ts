import type { RestoreReport } from '../../api/roster.ts';
import type { Clock } from '../../base/clock.ts';
import { describeError, Failure } from '../../base/failure.ts';
import type { SafekeeperId, TenantTimelineId } from '../../domain/ids.ts';
import { lsn } from '../../domain/lsn.ts';
import type { HttpClient } from '../../http/client.ts';
import { RestoringPeerClient } from '../peer-server.ts';
import { WalClient } from '../../safekeeper/http-api/wal-client.ts';

export interface ProofOptions {
  readonly http: HttpClient;
  readonly peerUrls: readonly string[];
  readonly ownId: SafekeeperId | undefined;
  readonly clock: Clock;
  /** Called with a problem that no retry would solve, such as a refused token. */
  readonly onProblem: (problem: string) => void;
}

/** The pause between attempts. Retries are needed because a network may block a new pod's traffic for a moment. */
const RETRY_MS = 500;
/** How long requests that are under way may delay the safekeeper's start. */
const GRACE_MS = 1_000;
/** How long a peer must be silent to be reported as unreached. A shorter silence may just mean that the peer is busy. */
const SILENCE_MS = 3_000;
const TIMELINES_TRIED = 3;
/** Limits for the report, which has to fit into the container's termination message. */
const UNREACHED_MAX = 3;
const PROBLEM_LENGTH_MAX = 200;

/**
 * Tests whether a refill would work: whether the peers can be reached, accept the token and stream WAL. It runs beside the
 * container's other work. A start on an intact disk needs none of that, so a wrong setup would otherwise show only after a disk
 * is lost.
 */
export class RefillProof {
  private readonly options: ProofOptions;
  private readonly startedMs: number;
  private readonly stop = new AbortController();
  private readonly retries = new AbortController();
  private readonly running: Promise<unknown>;
  /** Why each peer was not reached, by its URL. The reason is undefined while the first request is under way. */
  private readonly unreached = new Map<string, string | undefined>();
  /** When the last attempt began, by the peer's URL. */
  private readonly askedAtMs = new Map<string, number>();
  private readonly reached = new Set<string>();
  private stream: Promise<void> | undefined;
  private streams = false;
  private streamProblem: string | undefined;

  constructor(options: ProofOptions) {
    this.options = options;
    this.startedMs = options.clock.monotonicMs();
    // Skip peers without a pod. `placementOf` gives them a host name in `.invalid`, which never resolves.
    const urls = options.peerUrls.filter((url) => !new URL(url).hostname.endsWith('.invalid'));
    this.running = Promise.all(urls.map((url) => this.reach(url)));
  }

  /** Ends the test, and returns its result. Undefined if there is nothing to report about any peer. */
  async finish(): Promise<RestoreReport['proof']> {
    const { clock } = this.options;
    this.retries.abort();
    // `restore` often ends just after an unreachable peer has come back. A request that has been hanging for a while
    // may have been sent before that, so ask such a peer once more.
    const stale = [...this.unreached.keys()].filter(
      (url) => clock.monotonicMs() - (this.askedAtMs.get(url) ?? Infinity) > GRACE_MS,
    );
    const running = Promise.all([this.running, ...stale.map((url) => this.attempt(url))]);
    await Promise.race([running, clock.sleep(GRACE_MS, this.stop.signal).catch(() => undefined)]);
    this.stop.abort();
    await running;
    const silence = clock.monotonicMs() - this.startedMs >= SILENCE_MS ? 'it did not respond' : undefined;
    const unreached = [...this.unreached].flatMap(([url, problem = silence]) =>
      problem === undefined ? [] : { url, problem },
    );
    const { streams, streamProblem } = this;
    const reached = this.reached.size;
    return reached + unreached.length === 0
      ? undefined
      : { reached, unreached: unreached.slice(0, UNREACHED_MAX), streams, streamProblem };
  }

  private async reach(url: string): Promise<void> {
    this.unreached.set(url, undefined);
    while (!this.retries.signal.aborted) {
      await this.attempt(url);
      if (!this.unreached.has(url)) return;
      await this.options.clock.sleep(RETRY_MS, this.retries.signal).catch(() => undefined);
    }
  }

  /** Never rejects. */
  private async attempt(url: string): Promise<void> {
    const { clock, onProblem } = this.options;
    this.askedAtMs.set(url, clock.monotonicMs());
    try {
      await this.read(url);
    } catch (error) {
      if (this.stop.signal.aborted || !this.unreached.has(url)) return;
      if (error instanceof Failure && error.reason === 'CredentialsInvalid') {
        this.unreached.delete(url);
        onProblem(describeError(error));
      } else this.unreached.set(url, shorten(error));
    }
  }

  private async read(url: string): Promise<void> {
    const { http, ownId } = this.options;
    const { signal } = this.stop;
    const client = new RestoringPeerClient({ http, url });
    const isPeer = (await client.nodeStatus(signal)).id !== ownId;
    let timelines: readonly TenantTimelineId[] = [];
    // Request the list of timelines to test the token, because the status request needs no token.
    for await (const batch of isPeer ? client.listTimelines(signal) : []) {
      timelines = batch.slice(0, TIMELINES_TRIED);
      break;
    }
    this.unreached.delete(url);
    if (isPeer) this.reached.add(url);
    if (timelines.length > 0) await (this.stream ??= this.tryStream(new WalClient({ http, url }), timelines));
  }

  /**
   * Tests the peer's WAL port. A timeline with more than the 1,000 segments that fit into a snapshot can be copied only through
   * that port, which checks tokens with a key of its own.
   */
  private async tryStream(client: WalClient, timelines: readonly TenantTimelineId[]): Promise<void> {
    const { signal } = this.stop;
    for (const timeline of timelines) {
      const view = await client.walServiceView(timeline, signal).catch(() => undefined);
      if (view?.port === undefined) return;
      const { commitLsn, localStartLsn, eviction } = view.controlFile;
      // Skip an offloaded timeline, because the peer would have to download it to stream it.
      if (eviction.kind === 'Offloaded' || commitLsn <= localStartLsn) continue;
      try {
        const request = { timeline, from: lsn(commitLsn - 1n), term: undefined, clock: this.options.clock };
        using _reader = (await client.openWalStream(view.port, request, signal)).reader;
        this.streams = true;
      } catch (error) {
        this.streamProblem = signal.aborted ? `port ${view.port} did not respond in time` : shorten(error);
      }
      return;
    }
  }
}

function shorten(error: unknown): string {
  return describeError(error).slice(0, PROBLEM_LENGTH_MAX);
}
