import { LRUCache } from 'lru-cache';
import type { Clock } from '../../base/clock.ts';
import { Semaphore } from '../../base/concurrency.ts';
import { NEVER_ABORTED, startDeadline, untilAborted } from '../../base/deadline.ts';
import { describeError, Failure } from '../../base/failure.ts';
import { limits } from '../../base/limits.ts';
import { formatTenantTimelineId, type TenantTimelineId } from '../../domain/ids.ts';
import type { DiskEvidence } from '../../domain/observation.ts';
import type { SafekeeperClient } from '../../safekeeper/http-api/client.ts';
import { readDisk, readSomeOfDisk } from '../disk-evidence.ts';

/** How many timelines are checked at once on one safekeeper. The limit leaves connections free for other requests. */
const QUESTIONS_MAX = 4;
/**
 * How long a timeline is not checked again after its check has timed out. The pause doubles with each further timeout.
 */
const PAUSE_FIRST_MS = 60_000;
const PAUSE_MAX_MS = 16 * 60_000;

/** How many failed checks, and how many late responses, are remembered. */
const REMEMBERED_MAX = 1_000;
/** How long a response is kept for the next caller, if it arrives after its own caller has stopped waiting. */
const LATE_RESPONSE_MS = 60_000;

type Read = () => Promise<DiskEvidence>;

/** A request that got no response. */
interface Unanswered {
  readonly problem: string;
  /**
   * The monotonic time in ms until which the request is not repeated, because the safekeeper may still be working on
   * it.
   */
  readonly pausedUntilMs: number;
  readonly pauseMs: number;
}

/**
 * Checks whether one safekeeper can read its WAL files. If the disk hangs, each request blocks one of the safekeeper's
 * threads. So a request is not repeated while the safekeeper may still be working on it.
 */
export class DiskProbes {
  private readonly client: SafekeeperClient;
  private readonly clock: Pick<Clock, 'monotonicMs'>;
  private readonly permits = new Semaphore(QUESTIONS_MAX);
  private readonly running = new Map<string, Promise<DiskEvidence | undefined>>();
  private readonly unanswered = new LRUCache<string, Unanswered>({ max: REMEMBERED_MAX });
  /** Responses that no caller has received yet. `untilMs` is monotonic. */
  private readonly late = new LRUCache<string, { readonly evidence: DiskEvidence; readonly untilMs: number }>({
    max: REMEMBERED_MAX,
  });

  constructor(client: SafekeeperClient, clock: Pick<Clock, 'monotonicMs'>) {
    this.client = client;
    this.clock = clock;
  }

  /**
   * Checks a timeline's WAL files with `readDisk`, to which `bringsBack` is passed on. Undefined if the safekeeper does
   * not respond within `limits.probeTimeoutMs`. The request then continues, and the next caller gets its response.
   * Throws only the signal's reason.
   */
  async ask(timeline: TenantTimelineId, signal: AbortSignal, bringsBack = false): Promise<DiskEvidence | undefined> {
    const read = () => readDisk(this.client, timeline, NEVER_ABORTED, bringsBack);
    return await this.share(formatTenantTimelineId(timeline), read, signal);
  }

  /** Like `ask`, for `readSomeOfDisk`. */
  async askForSome(timeline: TenantTimelineId, turn: number, signal: AbortSignal): Promise<DiskEvidence | undefined> {
    const read = () => readSomeOfDisk(this.client, timeline, turn, NEVER_ABORTED);
    // Use a key of its own, so that callers of `ask` never get the result of this partial check.
    return await this.share(`${formatTenantTimelineId(timeline)} in part`, read, signal);
  }

  private async share(key: string, read: Read, signal: AbortSignal): Promise<DiskEvidence | undefined> {
    using deadline = startDeadline(limits.probeTimeoutMs, 'the check of the WAL', signal);
    try {
      const late = this.late.get(key);
      this.late.delete(key);
      if (late !== undefined && this.clock.monotonicMs() < late.untilMs) return late.evidence;
      if (this.clock.monotonicMs() < (this.unanswered.get(key)?.pausedUntilMs ?? 0)) return undefined;
      const permit = this.running.has(key) ? undefined : await this.permits.acquire(deadline.signal);
      const running = this.running.get(key);
      if (running !== undefined) permit?.[Symbol.dispose]();
      const answer = running ?? this.begin(key, permit, read);
      const evidence = await untilAborted(answer, deadline.signal);
      this.late.delete(key);
      return evidence;
    } catch {
      signal.throwIfAborted();
      return undefined;
    }
  }

  /** Why the last request about the timeline has no response, for people. */
  lastProbeError(timeline: TenantTimelineId): string {
    const key = formatTenantTimelineId(timeline);
    return this.unanswered.get(key)?.problem ?? 'it is still reading';
  }

  /** Never rejects. */
  private begin(key: string, permit: Disposable | undefined, read: Read): Promise<DiskEvidence | undefined> {
    const answer = read()
      .then(
        (evidence) => {
          this.unanswered.delete(key);
          this.late.set(key, { evidence, untilMs: this.clock.monotonicMs() + LATE_RESPONSE_MS });
          return evidence;
        },
        (error: unknown) => {
          this.noteFailure(key, error);
          return undefined;
        },
      )
      .finally(() => {
        this.running.delete(key);
        permit?.[Symbol.dispose]();
      });
    this.running.set(key, answer);
    return answer;
  }

  /**
   * Remembers a failed check. Only a timeout causes a pause, because the safekeeper may then still be working on the
   * request. After any other failure, the request has ended on the safekeeper too.
   */
  private noteFailure(key: string, error: unknown): void {
    const mayRunOn = error instanceof Failure && error.reason === 'DeadlineExceeded';
    const last = this.unanswered.get(key);
    const pauseMs = mayRunOn ? Math.min(2 * (last?.pauseMs ?? PAUSE_FIRST_MS / 2), PAUSE_MAX_MS) : PAUSE_FIRST_MS / 2;
    const pausedUntilMs = mayRunOn ? this.clock.monotonicMs() + pauseMs : 0;
    this.unanswered.set(key, { problem: describeError(error), pausedUntilMs, pauseMs });
  }
}
