import { startDeadline } from '../../base/deadline.ts';
import { describeError, Failure } from '../../base/failure.ts';
import { limits } from '../../base/limits.ts';
import { printable } from '../../base/text.ts';
import { formatTenantTimelineId, type SafekeeperId, type TenantTimelineId } from '../../domain/ids.ts';
import { formatLsn, type Lsn } from '../../domain/lsn.ts';
import type { Membership } from '../../domain/membership.ts';
import type { ProcessStart } from '../../domain/observation.ts';
import type { Term, TermHistory } from '../../domain/term.ts';
import type { HttpRequest, HttpResponse, HttpSender } from '../../http/client.ts';
import { stringifyLosslessJson } from '../../http/json.ts';
import type { ServerInfo } from '../control-file/control-file.ts';
import { membershipToJson } from '../control-file/control-file-json.ts';
import { activityQuery, readActivity, type TimelineActivity } from './activity.ts';
import {
  BEING_RESTORED,
  type FilesystemUsage,
  type NodeStatus,
  parseErrorMessage,
  parseFilesystemUsage,
  parseNodeStatus,
  parsePatchedHorizon,
  parsePeerHorizons,
  type PeerHorizons,
  parseTermBump,
  parseTimelineStatus,
  parseUtilization,
  type TermBump,
  type TimelineAnswer,
  type Utilization,
} from './api.ts';
import { type CreateTimelineRequest, createTimelineRequestToJson } from './api-json.ts';
import { parseDataDirectory, parseWalPlacement, type WalPlacement, walPlacementQuery } from './debug-dump.ts';
import { inheritedUploadsQuery, parseInheritedUploads } from './inherited-uploads.ts';
import { readProcessStart, readWrittenWal, type WrittenWal } from './metrics-page.ts';
import { parsePullResult, type PullRequest, pullRequestToJson, type PullResult } from './pull-result.ts';
import { readTimelineList } from './timeline-list.ts';
import { parseRunningTransfers, type RunningTransfer } from './transfers.ts';
import { parseWalDigest, type WalDigest, walDigestQuery, type WalRange } from './wal-digest.ts';

/** Without `use_latest`, a safekeeper may return metrics that are half a minute old, or none right after its start. */
const METRICS_PATH = '/metrics?use_latest=true';

export type Call = Pick<HttpRequest, 'method'> & {
  readonly path: string;
  readonly body?: unknown;
  readonly timeoutMs?: number;
  readonly isSentOnce?: boolean;
};

/**
 * HTTP API of one safekeeper. Every call has a deadline, by default `limits.probeTimeoutMs`, and throws a Failure:
 * `Unreachable` or `DeadlineExceeded` without a response, `CredentialsInvalid` for 401 and 403, `SafekeeperRefused` for
 * any other status than 200, `UnexpectedAnswer` for an unreadable body.
 */
export class SafekeeperClient {
  readonly url: string;
  private readonly http: HttpSender;

  /** `url` may have a path prefix and a trailing slash. */
  constructor(options: { readonly http: HttpSender; readonly url: string }) {
    this.http = options.http;
    this.url = options.url.replace(/\/+$/, '');
  }

  async nodeStatus(signal: AbortSignal): Promise<NodeStatus> {
    return parseNodeStatus(await this.body({ method: 'GET', path: '/v1/status' }, signal));
  }

  /**
   * The absolute path of the safekeeper's data directory. Requests the debug dump of a tenant that does not exist, so
   * that the response contains only the safekeeper's settings.
   */
  async dataDirectory(signal: AbortSignal): Promise<string> {
    return parseDataDirectory(
      await this.body({ method: 'GET', path: `/v1/debug_dump?tenant_id=${'0'.repeat(32)}` }, signal),
    );
  }

  async utilization(signal: AbortSignal): Promise<Utilization> {
    return parseUtilization(await this.body({ method: 'GET', path: '/v1/utilization' }, signal));
  }

  /** Undefined when the safekeeper does not have this API. */
  async filesystemUsage(signal: AbortSignal): Promise<FilesystemUsage | undefined> {
    const response = await this.answer({ method: 'GET', path: '/v1/debug/filesystem_usage' }, signal);
    return response.status === 404 ? undefined : parseFilesystemUsage(this.expectOk(response));
  }

  /** Copies from and to this agent that are under way. Undefined for safekeepers, which do not have this API. */
  async runningTransfers(signal: AbortSignal): Promise<readonly RunningTransfer[] | undefined> {
    const response = await this.answer({ method: 'GET', path: '/v1/debug/transfers' }, signal);
    return response.status === 404 ? undefined : parseRunningTransfers(this.expectOk(response));
  }

  /**
   * The start time of the safekeeper's process, from its metrics; `NotOffered` if that metric is missing. The time
   * identifies the process, because a safekeeper does not start twice within a second.
   */
  async processStart(signal: AbortSignal): Promise<ProcessStart | 'NotOffered'> {
    const path = METRICS_PATH;
    using deadline = startDeadline(limits.probeTimeoutMs, `GET ${this.url}${path}`, signal);
    const stream = await this.http.stream(this.toRequest({ method: 'GET', path }), deadline.signal);
    try {
      if (stream.status === 404) return 'NotOffered';
      if (stream.status !== 200)
        throw new Failure('SafekeeperRefused', `${this.url}${path}: responded ${stream.status}`);
      return await readProcessStart(stream.body);
    } catch (cause) {
      if (deadline.signal.aborted) throw deadline.signal.reason;
      if (cause instanceof Failure) throw cause;
      throw new Failure('Unreachable', `GET ${this.url}${path}: ${describeError(cause)}`, { cause });
    } finally {
      stream.body.destroy();
    }
  }

  /** Yields batches as they arrive. The list is complete only when the iteration has ended. */
  listTimelines(signal: AbortSignal): AsyncGenerator<readonly TenantTimelineId[]> {
    return this.list('/v1/tenant/timeline', readTimelineList, signal);
  }

  /** Yields the activity of all timelines in batches as they arrive, like {@link listTimelines}. */
  listActivity(signal: AbortSignal, { withTimes = true } = {}): AsyncGenerator<readonly TimelineActivity[]> {
    return this.list(`/v1/debug_dump?${activityQuery(withTimes)}`, readActivity, signal);
  }

  listWrittenWal(signal: AbortSignal): AsyncGenerator<readonly WrittenWal[]> {
    return this.list(METRICS_PATH, readWrittenWal, signal);
  }

  /** Throws only if `signal` is aborted. Any other error is returned as the kind `Unreachable` or `Unknown`. */
  async timelineStatus(timeline: TenantTimelineId, signal: AbortSignal): Promise<TimelineAnswer> {
    const path = timelinePath(timeline);
    try {
      return readTimelineAnswer(timeline, await this.answer({ method: 'GET', path }, signal));
    } catch (error) {
      signal.throwIfAborted();
      const noAnswer = error instanceof Failure && NO_ANSWER.has(error.reason);
      // Messages name the timeline already, so the path is left out.
      const problem = describeError(error).replace(`GET ${this.url}${path}`, this.url);
      return { kind: noAnswer ? 'Unreachable' : 'Unknown', problem };
    }
  }

  async createTimeline(request: CreateTimelineRequest, signal: AbortSignal): Promise<void> {
    const body = createTimelineRequestToJson(request);
    await this.body({ method: 'POST', path: '/v1/tenant/timeline', body }, signal);
  }

  /** Makes the safekeeper write its in-memory state, above all commit_lsn, to the control file. */
  async checkpoint(timeline: TenantTimelineId, signal: AbortSignal): Promise<void> {
    await this.body({ method: 'POST', path: `${timelinePath(timeline)}/checkpoint` }, signal);
  }

  /** Raises the term to at least `to`. An equal or higher term stays and is no error. */
  async termBump(timeline: TenantTimelineId, to: Term, signal: AbortSignal): Promise<TermBump> {
    const path = `${timelinePath(timeline)}/term_bump`;
    return parseTermBump(await this.body({ method: 'POST', path, body: { term: to } }, signal));
  }

  /** Sends a membership configuration. The safekeeper adopts it only if its generation is higher than the replica's. */
  async switchMembership(timeline: TenantTimelineId, membership: Membership, signal: AbortSignal): Promise<void> {
    const body = membershipToJson(membership);
    await this.body({ method: 'PUT', path: `${timelinePath(timeline)}/membership`, body }, signal);
  }

  /**
   * Makes the safekeeper delete its replica, but not the timeline's WAL in remote storage. The safekeeper refuses if it
   * is a member in `membership`, or if `membership` has a lower generation than the replica.
   */
  async exclude(timeline: TenantTimelineId, membership: Membership, signal: AbortSignal): Promise<void> {
    const call = { path: `${timelinePath(timeline)}/exclude`, body: membershipToJson(membership) };
    await this.body({ method: 'PUT', ...call, timeoutMs: limits.exclusionTimeoutMs }, signal);
  }

  /**
   * Removes other safekeepers' partial segments from the replica's control file, and returns their names. See
   * {@link InheritedUploads}.
   */
  async clearInheritedUploads(
    timeline: TenantTimelineId,
    recipient: SafekeeperId,
    signal: AbortSignal,
  ): Promise<readonly string[]> {
    const path = `/v1/debug_dump?${inheritedUploadsQuery(timeline)}`;
    const response = await this.answer({ method: 'GET', path }, signal);
    if (response.status === 404) return [];
    const inherited = parseInheritedUploads(timeline, recipient, this.expectOk(response));
    if (inherited === undefined) return [];
    await this.patch(timeline, { partial_backup: inherited.partialBackup }, signal);
    return inherited.names;
  }

  /**
   * Overwrites the membership configuration, the term and term history, or both in the control file, regardless of what
   * a compute is doing. Use it only on a replica that has no WAL or is about to be removed.
   */
  async overwrite(
    timeline: TenantTimelineId,
    {
      membership,
      votes,
    }: { readonly membership?: Membership; readonly votes?: { readonly term: Term; readonly history: TermHistory } },
    signal: AbortSignal,
  ): Promise<void> {
    const history = votes?.history.map(({ term, lsn }) => ({ term, lsn: formatLsn(lsn) }));
    const updates = {
      ...(membership === undefined ? {} : { mconf: membershipToJson(membership) }),
      ...(votes === undefined ? {} : { acceptor_state: { term: votes.term, term_history: history } }),
    };
    await this.patch(timeline, updates, signal);
  }

  /** Sets commit_lsn. The caller must know that the WAL up to `lsn` is committed. */
  async setCommit(timeline: TenantTimelineId, lsn: Lsn, signal: AbortSignal): Promise<void> {
    await this.patch(timeline, { commit_lsn: formatLsn(lsn) }, signal);
  }

  /** Changes only `timeline_start_lsn`. A safekeeper computes no digest of WAL before that LSN. */
  async setStart(timeline: TenantTimelineId, lsn: Lsn, signal: AbortSignal): Promise<void> {
    await this.patch(timeline, { timeline_start_lsn: formatLsn(lsn) }, signal);
  }

  /** Sets the system id to 0, and keeps the rest of `server`. The next compute that connects sets the id again. */
  async eraseSystemId(timeline: TenantTimelineId, server: ServerInfo, signal: AbortSignal): Promise<void> {
    const updates = { server: { pg_version: server.pgVersion, system_id: 0, wal_seg_size: server.walSegmentSize } };
    await this.patch(timeline, updates, signal);
  }

  /**
   * Sets `peer_horizon_lsn`, which the next message of a compute raises again. Throws unless the response confirms it.
   */
  async setPeerHorizon(timeline: TenantTimelineId, lsn: Lsn, signal: AbortSignal): Promise<void> {
    const body = await this.patch(timeline, { peer_horizon_lsn: formatLsn(lsn) }, signal);
    if (parsePatchedHorizon(body) !== lsn)
      throw new Failure('UnexpectedAnswer', `${this.url} has not changed its peer_horizon_lsn`);
  }

  async peerHorizons(timeline: TenantTimelineId, signal: AbortSignal): Promise<PeerHorizons> {
    const query = `tenant_id=${timeline.tenantId}&timeline_id=${timeline.timelineId}&${activityQuery(false)}`;
    return parsePeerHorizons(await this.body({ method: 'GET', path: `/v1/debug_dump?${query}` }, signal));
  }

  /** Undefined when the safekeeper does not have the timeline or this API. */
  async walPlacement(
    timeline: TenantTimelineId,
    signal: AbortSignal,
    timeoutMs?: number,
  ): Promise<WalPlacement | undefined> {
    const response = await this.answer(
      {
        method: 'GET',
        path: `/v1/debug_dump?${walPlacementQuery(timeline)}`,
        ...(timeoutMs !== undefined && { timeoutMs }),
      },
      signal,
    );
    return response.status === 404 ? undefined : parseWalPlacement(timeline, this.expectOk(response));
  }

  /**
   * Makes the safekeeper hash a range of WAL, which it reads from remote storage if it is not on its disk. For an
   * offloaded timeline, the safekeeper first downloads WAL to its disk again, so check {@link walPlacement} before.
   */
  async walDigest(
    timeline: TenantTimelineId,
    range: WalRange,
    timeoutMs: number,
    signal: AbortSignal,
  ): Promise<WalDigest> {
    const path = `${timelinePath(timeline)}/digest?${walDigestQuery(range)}`;
    const response = await this.answer({ method: 'GET', path, timeoutMs }, signal);
    const digest = parseWalDigest(response);
    if (digest === undefined) throw this.refusal(response);
    return digest;
  }

  /**
   * Safekeepers have no time limit for a pull, so `timeoutMs` covers the whole transfer. The request is never repeated,
   * because the checks before it are valid for a moment only.
   */
  async pullTimeline(request: PullRequest, timeoutMs: number, signal: AbortSignal): Promise<PullResult> {
    const body = pullRequestToJson(request);
    return parsePullResult(
      await this.answer({ method: 'POST', path: '/v1/pull_timeline', body, timeoutMs, isSentOnce: true }, signal),
    );
  }

  private async patch(timeline: TenantTimelineId, updates: object, signal: AbortSignal): Promise<string> {
    const body = { updates, apply_fields: Object.keys(updates) };
    return await this.body({ method: 'PATCH', path: `${timelinePath(timeline)}/control_file`, body }, signal);
  }

  private async *list<Batch>(
    path: string,
    read: (body: AsyncIterable<Buffer>) => AsyncGenerator<Batch>,
    signal: AbortSignal,
  ): AsyncGenerator<Batch> {
    using deadline = startDeadline(limits.timelineListTimeoutMs, `GET ${this.url}${path}`, signal);
    const stream = await this.http.stream(this.toRequest({ method: 'GET', path }), deadline.signal);
    if (stream.status !== 200) {
      const text = await readErrorBody(stream, deadline.signal);
      throw this.refusal({ status: stream.status, headers: stream.headers, text });
    }
    try {
      yield* read(stream.body);
    } catch (cause) {
      if (deadline.signal.aborted) throw deadline.signal.reason;
      if (cause instanceof Failure) throw cause;
      throw new Failure('Unreachable', `GET ${this.url}${path}: ${describeError(cause)}`, { cause });
    } finally {
      stream.body.destroy();
    }
  }

  private async body(call: Call, signal: AbortSignal): Promise<string> {
    return this.expectOk(await this.answer(call, signal));
  }

  private async answer(call: Call, signal: AbortSignal): Promise<HttpResponse> {
    const response = await this.http.request(this.toRequest(call), signal);
    if (response.status === 401 || response.status === 403) throw this.refusal(response);
    return response;
  }

  protected toRequest({ method, path, body, timeoutMs, isSentOnce }: Call): HttpRequest {
    return {
      method,
      url: this.url + path,
      timeoutMs: timeoutMs ?? limits.probeTimeoutMs,
      ...(isSentOnce === undefined ? {} : { isSentOnce }),
      ...(body === undefined
        ? {}
        : { body: stringifyLosslessJson(body), headers: { 'content-type': 'application/json' } }),
    };
  }

  private expectOk(response: HttpResponse): string {
    if (response.status !== 200) throw this.refusal(response);
    return response.text;
  }

  protected refusal(response: HttpResponse): Failure {
    const refusal = `${this.url}: ${describeRefusal(response)}`;
    const cause = parseErrorMessage(response.text) === BEING_RESTORED ? RESTORING : undefined;
    if (response.status !== 401 && response.status !== 403) return new Failure('SafekeeperRefused', refusal, { cause });
    const setting = this.http.settings?.token;
    return new Failure('CredentialsInvalid', setting === undefined ? refusal : `${refusal} (see ${setting})`);
  }
}

const RESTORING = new Failure('SafekeeperRefused', BEING_RESTORED);

/** Whether a request has failed because `restore` responds in place of the safekeeper. */
export function isBeingRestored(error: unknown): boolean {
  return error instanceof Failure && error.cause === RESTORING;
}

const NO_ANSWER: ReadonlySet<string> = new Set(['Unreachable', 'DeadlineExceeded']);

export function timelinePath({ tenantId, timelineId }: TenantTimelineId): string {
  return `/v1/tenant/${tenantId}/timeline/${timelineId}`;
}

function readTimelineAnswer(timeline: TenantTimelineId, response: HttpResponse): TimelineAnswer {
  if (response.status === 200) {
    const status = parseTimelineStatus(response.text);
    if (formatTenantTimelineId(status) === formatTenantTimelineId(timeline)) return { kind: 'Status', status };
    return { kind: 'Unknown', problem: `responded with the status of ${formatTenantTimelineId(status)}` };
  }
  const message = parseErrorMessage(response.text);
  const name = formatTenantTimelineId(timeline);
  if (response.status === 404 && message === `NotFound: timeline ${name} not found`)
    return response.text.includes('"restoring":true') ? { kind: 'NotFound', isRestoring: true } : { kind: 'NotFound' };
  // Recognize a tombstone by the message, because the HTTP status varies: it is 404 in current safekeepers, and 500 in
  // those from June and July 2025.
  if (message === `NotFound: timeline ${name} deleted` || message === `Timeline ${name} has been deleted`) {
    return { kind: 'Deleted' };
  }
  const problem = describeRefusal(response);
  if (message === `Timeline ${name} was cancelled and cannot be used anymore`) {
    return { kind: 'Unknown', problem, isBeingDeleted: true };
  }
  if (message === BEING_RESTORED) return { kind: 'Unknown', problem, isRestoring: true };
  if (message !== `Timeline ${name} creation is in progress`) return { kind: 'Unknown', problem };
  return { kind: 'Unknown', problem: `${problem}; if this lasts, restart the safekeeper`, isBeingCreated: true };
}

function describeRefusal(response: HttpResponse): string {
  const message = printable(parseErrorMessage(response.text) ?? response.text.slice(0, 200));
  return `responded ${response.status}${message === '' ? '' : `: ${message}`}`;
}

/** Reads the beginning of an error body, as much as is worth showing. */
export async function readErrorBody(
  stream: { readonly body: AsyncIterable<Uint8Array> & { destroy(error?: Error): void } },
  signal: AbortSignal,
): Promise<string> {
  using deadline = startDeadline(limits.probeTimeoutMs, 'the body of an error', signal);
  const onTimeout = () => stream.body.destroy();
  deadline.signal.addEventListener('abort', onTimeout, { once: true });
  const chunks: Buffer[] = [];
  let sizeBytes = 0;
  try {
    for await (const chunk of stream.body) {
      sizeBytes += chunk.length;
      if (sizeBytes > limits.errorBodyBytesMax) break;
      chunks.push(Buffer.from(chunk));
    }
  } catch {
    // The status is enough without a body.
  }
  signal.throwIfAborted();
  return Buffer.concat(chunks).toString('utf8');
}
