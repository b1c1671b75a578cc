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
  /** Gets what no later attempt would change. */
  readonly onProblem: (problem: string) => void;
}

/** A network may let a new pod's traffic pass only after a moment. */
const RETRY_MS = 500;
/** How long requests that are under way may delay the safekeeper's start. */
const GRACE_MS = 1_000;
/** A shorter silence may be that of a busy peer. */
const SILENCE_MS = 3_000;
const TIMELINES_TRIED = 3;
/** The termination message is short. */
const UNREACHED_MAX = 3;
const PROBLEM_LENGTH_MAX = 200;

/** Tries what a refill needs, beside the container's work: an intact disk needs none of it, and would not show what is wrong. */
export class RefillProof {
  private readonly options: ProofOptions;
  private readonly startedMs: number;
  private readonly stop = new AbortController();
  private readonly retries = new AbortController();
  private readonly running: Promise<unknown>;
  /** Undefined while the first request is under way. */
  private readonly unreached = new Map<string, string | undefined>();
  private reached = 0;
  private stream: Promise<void> | undefined;
  private streams = false;
  private streamProblem: string | undefined;

  constructor(options: ProofOptions) {
    this.options = options;
    this.startedMs = options.clock.monotonicMs();
    // A peer without a pod has a name that never resolves.
    const urls = options.peerUrls.filter((url) => !new URL(url).hostname.endsWith('.invalid'));
    this.running = Promise.all(urls.map((url) => this.reach(url)));
  }

  /** Undefined without any peer. */
  async finish(): Promise<RestoreReport['proof']> {
    const { clock } = this.options;
    this.retries.abort();
    await Promise.race([this.running, clock.sleep(GRACE_MS, this.stop.signal).catch(() => undefined)]);
    this.stop.abort();
    await this.running;
    const silence = clock.monotonicMs() - this.startedMs >= SILENCE_MS ? 'it did not respond' : undefined;
    const unreached = [...this.unreached].flatMap(([url, problem = silence]) =>
      problem === undefined ? [] : { url, problem },
    );
    const { reached, streams, streamProblem } = this;
    return reached + unreached.length === 0
      ? undefined
      : { reached, unreached: unreached.slice(0, UNREACHED_MAX), streams, streamProblem };
  }

  private async reach(url: string): Promise<void> {
    const { clock, onProblem } = this.options;
    this.unreached.set(url, undefined);
    while (!this.retries.signal.aborted) {
      try {
        return await this.read(url);
      } catch (error) {
        if (this.stop.signal.aborted) return;
        if (error instanceof Failure && error.reason === 'CredentialsInvalid') {
          this.unreached.delete(url);
          return onProblem(describeError(error));
        }
        this.unreached.set(url, shorten(error));
        await clock.sleep(RETRY_MS, this.retries.signal).catch(() => undefined);
      }
    }
  }

  private async read(url: string): Promise<void> {
    const { http, ownId } = this.options;
    const { signal } = this.stop;
    const client = new RestoringPeerClient({ http, url });
    const isPeer = (await client.nodeStatus(signal)).id !== ownId;
    let timelines: readonly TenantTimelineId[] = [];
    // Unlike the status, the list needs a token.
    for await (const batch of isPeer ? client.listTimelines(signal) : []) {
      timelines = batch.slice(0, TIMELINES_TRIED);
      break;
    }
    this.unreached.delete(url);
    if (isPeer) this.reached++;
    if (timelines.length > 0) await (this.stream ??= this.tryStream(new WalClient({ http, url }), timelines));
  }

  /** Only a stream copies more than a snapshot's 1,000 segments. The WAL port has its own key. */
  private async tryStream(client: WalClient, timelines: readonly TenantTimelineId[]): Promise<void> {
    const { signal } = this.stop;
    for (const timeline of timelines) {
      const view = await client.walServiceView(timeline, signal).catch(() => undefined);
      if (view?.port === undefined) return;
      const { commitLsn, localStartLsn, eviction } = view.controlFile;
      // The peer would download an offloaded timeline to stream it.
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
