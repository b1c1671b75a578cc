import type { Clock } from '../../base/clock.ts';
import { mapBounded } from '../../base/concurrency.ts';
import { NEVER_ABORTED, startDeadline, untilAborted } from '../../base/deadline.ts';
import { describeError, Failure } from '../../base/failure.ts';
import type { Logger } from '../../base/log.ts';
import { formatTenantTimelineId, type SafekeeperId, type TenantTimelineId } from '../../domain/ids.ts';
import type { OwnershipEvidence } from '../../domain/observation.ts';
import {
  RESPONSE_AGE_MAX_MS,
  ControllerCache,
  PAUSE_AFTER_FAILURE_MS,
  type Question,
  type TokenScope,
} from './controller-cache.ts';
import type { StorageControllerClient } from '../../safekeeper/storage-controller.ts';
import type { TimelineName, TimelineNames } from './timeline-names.ts';

const LIST_CONCURRENCY = 2;
/**
 * How long requests must keep failing before `lastingProblem` is set. A restart of the storage controller takes less
 * time.
 */
const LASTING_MS = 60_000;

/** The last complete list of the timelines that the storage controller assigns to one safekeeper. */
interface OwnedList {
  readonly timelines: ReadonlyMap<string, TimelineName>;
  /** Monotonic time in ms at which reading began. The list need not include later changes. */
  readonly startedMs: number;
}

type Listed = readonly TenantTimelineId[] | 'NotOffered';

export interface OwnershipProblem {
  readonly kind: 'Refused' | 'NoAnswer' | 'Unusable';
  readonly message: string;
}

export interface OwnershipOptions {
  readonly client: StorageControllerClient;
  readonly names: TimelineNames;
  /** How long a caller waits for a response. A slower list is still used when it arrives. */
  readonly waitMs: number;
  readonly clock: Clock;
  readonly log: Logger;
}

/**
 * Finds out from the storage controller whether a timeline belongs on a safekeeper ("No resurrection" in
 * docs/internals/recovery.md). It reads the controller's list of timelines for each safekeeper. If the controller
 * offers no such lists, it asks about single timelines. If a list cannot be read, the previous list is kept, but soon
 * becomes too old to permit a recovery. A missing response never counts as "no".
 */
export class Ownership {
  /** The latest failure to read a list. It is cleared whenever a new refresh begins. */
  problem: OwnershipProblem | undefined;
  /** Why no reading has succeeded for a minute or longer, so that no lost replica can be restored. */
  lastingProblem: string | undefined;
  /** Monotonic time in ms of the first failure since the last success. */
  private failingSinceMs: number | undefined;
  private readonly options: OwnershipOptions;
  private readonly lists = new Map<SafekeeperId, OwnedList>();
  private readonly readings = new Map<SafekeeperId, Promise<Listed>>();
  private readonly pausedUntilMs = new Map<SafekeeperId, number>();
  private refreshing: Promise<void> | undefined;
  private readonly answers: ControllerCache;
  private hasLists = true;
  private readonly missingScopes = new Set<TokenScope>();

  constructor(options: OwnershipOptions) {
    this.options = options;
    const { client, clock } = options;
    this.answers = new ControllerCache({ client, clock, onMissingScope: (scope) => this.reportMissing(scope) });
  }

  /**
   * Reads the lists of these safekeepers and forgets the others. It does not wait for slow lists, which are used when
   * they arrive. Throws only the signal's reason.
   */
  async refresh(ids: readonly SafekeeperId[], signal: AbortSignal): Promise<void> {
    const wanted = new Set(ids);
    for (const id of this.lists.keys()) if (!wanted.has(id)) this.lists.delete(id);
    this.refreshing ??= this.readAll(ids).finally(() => (this.refreshing = undefined));
    await this.waitFor(this.refreshing, signal);
  }

  /**
   * Whether the timeline belongs on the safekeeper. Only a response that was requested at `sinceMs` or later is used.
   */
  async of(
    id: SafekeeperId,
    timeline: TenantTimelineId,
    sinceMs: number,
    signal: AbortSignal,
    question: Question = 'Placement',
  ): Promise<OwnershipEvidence> {
    const nowMs = this.options.clock.monotonicMs();
    const oldestMs = Math.max(sinceMs, nowMs - RESPONSE_AGE_MAX_MS);
    const isFresh = () => (this.lists.get(id)?.startedMs ?? Number.NEGATIVE_INFINITY) >= oldestMs;
    const mayRead = this.hasLists && !isFresh() && nowMs >= (this.pausedUntilMs.get(id) ?? 0);
    if (mayRead) await this.waitFor(this.read(id), signal);
    if (!this.hasLists) return await this.askAbout(id, timeline, sinceMs, signal, question);
    if (!isFresh()) return 'NoAnswer';
    return this.lists.get(id)?.timelines.has(formatTenantTimelineId(timeline)) === true ? 'Named' : 'NotNamed';
  }

  /** Reads all timelines that belong on a safekeeper. Failures as in {@link StorageControllerClient.timelinesOf}. */
  listOf(id: SafekeeperId, signal: AbortSignal): Promise<Listed> {
    return untilAborted(this.read(id), signal);
  }

  /** The last list for a safekeeper, however old. */
  lastListOf(id: SafekeeperId): ReadonlyMap<string, TenantTimelineId> | undefined {
    return this.lists.get(id)?.timelines;
  }

  private async askAbout(
    id: SafekeeperId,
    timeline: TenantTimelineId,
    sinceMs: number,
    signal: AbortSignal,
    question: Question,
  ): Promise<OwnershipEvidence> {
    using timeout = startDeadline(this.options.waitMs, "the storage controller's response", signal);
    try {
      return await this.answers.of(id, timeline, sinceMs, timeout.signal, question);
    } catch {
      signal.throwIfAborted();
      return 'NoAnswer';
    }
  }

  private async waitFor(reading: Promise<unknown>, signal: AbortSignal): Promise<void> {
    using timeout = startDeadline(this.options.waitMs, "the storage controller's list", signal);
    await untilAborted(reading, timeout.signal).catch(() => undefined);
    signal.throwIfAborted();
  }

  /**
   * Reads the lists of these safekeepers, only a few at a time, because each list may be large. If the storage
   * controller does not respond, the remaining lists are skipped. If it offers no lists, a single request is sent, to
   * see whether it still responds.
   */
  private async readAll(ids: readonly SafekeeperId[]): Promise<void> {
    const before = this.takeProblem();
    await mapBounded(this.hasLists ? ids : ids.slice(0, 1), LIST_CONCURRENCY, async (id) => {
      if (this.problem?.kind !== 'NoAnswer') await this.read(id).catch(() => undefined);
    });
    // Log only the first of a series of failures, instead of one line at every refresh.
    const { log } = this.options;
    const { problem } = this;
    if (problem !== undefined && before === undefined) {
      log.warn({ error: problem.message }, 'Storage controller does not list its timelines');
    }
  }

  private noteLists(areOffered: boolean): void {
    if (this.hasLists === areOffered) return;
    this.hasLists = areOffered;
    const { log } = this.options;
    if (!areOffered)
      log.info('The storage controller cannot list timelines, so it is asked about each lost replica separately');
  }

  private reportMissing(scope: TokenScope): void {
    if (this.missingScopes.has(scope)) return;
    this.missingScopes.add(scope);
    const { log } = this.options;
    const lacks = scope === 'admin' ? 'where a timeline belongs' : 'whether a timeline was deleted';
    log.warn(
      { scope },
      `The token for the storage controller lacks a scope, so the controller cannot be asked ${lacks}`,
    );
  }

  private takeProblem(): OwnershipProblem | undefined {
    const { problem } = this;
    this.problem = undefined;
    return problem;
  }

  /** Reads the safekeeper's list. If a request for that list is already running, its result is shared. */
  private read(id: SafekeeperId): Promise<Listed> {
    const known = this.readings.get(id);
    if (known !== undefined) return known;
    const reading = this.readList(id).finally(() => this.readings.delete(id));
    this.readings.set(id, reading);
    return reading;
  }

  private async readList(id: SafekeeperId): Promise<Listed> {
    const { client, names, clock } = this.options;
    const startedMs = clock.monotonicMs();
    try {
      const list = await client.timelinesOf(id, NEVER_ABORTED);
      this.failingSinceMs = undefined;
      this.lastingProblem = undefined;
      this.noteLists(list !== 'NotOffered');
      if (list === 'NotOffered') {
        this.lists.clear();
        return list;
      }
      const timelines = names.toMap(
        list.map((timeline) => names.intern(timeline)),
        this.lists.get(id)?.timelines,
      );
      this.lists.set(id, { timelines, startedMs });
      this.pausedUntilMs.delete(id);
      return list;
    } catch (error) {
      this.problem = { kind: kindOf(error), message: describeError(error) };
      this.failingSinceMs ??= startedMs;
      const isLasting = clock.monotonicMs() - this.failingSinceMs >= LASTING_MS;
      // Leave out refused credentials, because they are reported separately, through `problem`.
      this.lastingProblem = isLasting && this.problem.kind !== 'Refused' ? this.problem.message : undefined;
      this.pausedUntilMs.set(id, clock.monotonicMs() + PAUSE_AFTER_FAILURE_MS);
      throw error;
    }
  }
}

/**
 * Whether the storage controller says that the timeline was deleted, or names it for none of these safekeepers. A missing
 * response is no proof.
 */
export async function isNamedNowhere(
  ownership: Pick<Ownership, 'of'>,
  safekeepers: Iterable<SafekeeperId>,
  timeline: TenantTimelineId,
  sinceMs: number,
  signal: AbortSignal,
): Promise<boolean> {
  for (const id of safekeepers) {
    const answer = await ownership.of(id, timeline, sinceMs, signal, 'Existence');
    if (answer === 'Deleted') return true;
    if (answer !== 'NotNamed') return false;
  }
  return true;
}

function kindOf(error: unknown): OwnershipProblem['kind'] {
  const reason = error instanceof Failure ? error.reason : '';
  if (reason === 'CredentialsInvalid') return 'Refused';
  return reason === 'Unreachable' || reason === 'DeadlineExceeded' ? 'NoAnswer' : 'Unusable';
}
