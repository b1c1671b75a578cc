import { Failure } from '../base/failure.ts';
import { limits } from '../base/limits.ts';
import type { SafekeeperId, TenantId, TenantTimelineId, TimelineId } from '../domain/ids.ts';
import type { Member } from '../domain/membership.ts';
import type { Placement } from '../domain/observation.ts';
import type { HttpResponse, HttpSender } from '../http/client.ts';
import { stringifyLosslessJson } from '../http/json.ts';
import { parseErrorMessage } from './http-api/api.ts';
import {
  parseOtherMigration,
  parseOwnedTimelines,
  parsePageserverUrls,
  parsePlacement,
  parseSafekeeperAddress,
  parseTenantTimelines,
} from './storage-controller-answers.ts';

type Bounds = { readonly timeoutMs: number; readonly bodyBytesMax: number };

const ONE: Bounds = { timeoutMs: limits.probeTimeoutMs, bodyBytesMax: limits.errorBodyBytesMax };
/** The controller waits up to 30 s for the safekeepers in each of its steps. */
const MIGRATION: Bounds = { timeoutMs: 5 * 60_000, bodyBytesMax: limits.errorBodyBytesMax };
/** The HTTP statuses of a storage controller that is starting or stopping, or of a proxy that has no backend. */
const AWAY: ReadonlySet<number> = new Set([502, 503]);
const LIST: Bounds = { timeoutMs: limits.timelineListTimeoutMs, bodyBytesMax: limits.timelineListBytesMax };

/**
 * HTTP API of Neon's storage controller. Every call throws a Failure: `Unreachable` or `DeadlineExceeded` without a
 * response, `CredentialsInvalid` for 401 and 403, `StorageControllerRefused` for any other unexpected status,
 * `UnexpectedAnswer` or `BodyTooLarge` for an unreadable body.
 */
export class StorageControllerClient {
  private readonly http: HttpSender;
  private readonly url: string;

  constructor(options: { readonly http: HttpSender; readonly url: string }) {
    this.http = options.http;
    this.url = options.url.replace(/\/+$/, '');
  }

  /**
   * All timelines that belong on the safekeeper, in no particular order. Only some distributions have this route; the
   * open-source controller has not.
   */
  async timelinesOf(id: SafekeeperId, signal: AbortSignal): Promise<TenantTimelineId[] | 'NotOffered'> {
    const response = await this.get(`/control/v1/safekeeper/${id}/timelines`, LIST, signal);
    if (response.status === 200) return parseOwnedTimelines(response.text);
    if (isUnrouted(response)) return 'NotOffered';
    throw this.refusal(response);
  }

  /**
   * The safekeepers that the controller has assigned to a timeline. Needs a token with the scope `admin`. A timeline
   * that is being deleted still has safekeepers. `NotManaged` means that the controller knows no safekeepers for the
   * timeline, and does not prove that the timeline was deleted.
   */
  async locate(timeline: TenantTimelineId, signal: AbortSignal): Promise<Placement | 'NotManaged'> {
    const { tenantId, timelineId } = timeline;
    const response = await this.get(`/debug/v1/tenant/${tenantId}/timeline/${timelineId}/locate`, ONE, signal);
    if (response.status === 200) return parsePlacement(response.text);
    if (response.status === 404 && !isUnrouted(response)) return 'NotManaged';
    throw this.refusal(response);
  }

  /**
   * The tenant's timelines, including those that its pageserver has offloaded. Needs a token with the scope
   * `pageserverapi`.
   *
   * `Detached` means that no pageserver has the tenant now, so its timelines are unknown. A 404 also counts as
   * `Detached`: the controller drops detached tenants from its memory (`maybe_drop_tenant` in its service.rs), and no
   * GET request distinguishes them from deleted tenants.
   */
  async timelinesOfTenant(tenantId: TenantId, signal: AbortSignal): Promise<ReadonlySet<TimelineId> | 'Detached'> {
    const response = await this.get(`/v1/tenant/${tenantId}/timeline_and_offloaded`, LIST, signal);
    if (response.status === 200) return parseTenantTimelines(response.text, true);
    if (response.status !== 404) return this.withoutTimelines(response);
    // A pageserver without that route cannot offload timelines.
    const older = await this.get(`/v1/tenant/${tenantId}/timeline`, LIST, signal);
    return older.status === 200 ? parseTenantTimelines(older.text, false) : this.withoutTimelines(older);
  }

  /** Addresses of the pageservers that are not offline. Needs a token with the scope `infra` or `admin`. */
  async pageserverUrls(signal: AbortSignal): Promise<string[]> {
    const response = await this.get('/control/v1/node', LIST, signal);
    if (response.status !== 200) throw this.refusal(response);
    return parsePageserverUrls(response.text, this.url.startsWith('https:'));
  }

  /** The safekeeper's entry for a membership configuration. Needs a token with the scope `infra` or `admin`. */
  async member(id: SafekeeperId, signal: AbortSignal): Promise<Member> {
    const response = await this.get(`/control/v1/safekeeper/${id}`, ONE, signal);
    if (response.status !== 200) throw this.refusal(response);
    return { id, ...parseSafekeeperAddress(response.text) };
  }

  /**
   * Moves the timeline to `safekeepers`. Needs a token with the scope `pageserverapi`. Repeat the call, with
   * `safekeepers` in the same order, until it returns `Done`: only then do computes know the new safekeepers.
   *
   * If a different migration is under way, returns that migration's safekeepers. Also throws `Unreachable` while no
   * instance of the storage controller is the leader.
   */
  async migrate(
    timeline: TenantTimelineId,
    safekeepers: readonly SafekeeperId[],
    signal: AbortSignal,
  ): Promise<'Done' | { readonly underWay: readonly SafekeeperId[] }> {
    const response = await this.post(timeline, 'safekeeper_migrate', { new_sk_set: safekeepers }, signal);
    if (response.status === 200) return 'Done';
    const underWay = response.status === 409 ? parseOtherMigration(parseErrorMessage(response.text)) : undefined;
    if (underWay !== undefined) return { underWay };
    throw this.refusal(response);
  }

  /** Takes back a migration that is not committed. Needs the same scope as {@link migrate}. */
  async abortMigration(timeline: TenantTimelineId, signal: AbortSignal): Promise<void> {
    const response = await this.post(timeline, 'safekeeper_migrate_abort', undefined, signal);
    if (response.status !== 200) throw this.refusal(response);
  }

  private async post(
    { tenantId, timelineId }: TenantTimelineId,
    action: string,
    body: unknown,
    signal: AbortSignal,
  ): Promise<HttpResponse> {
    const url = `${this.url}/v1/tenant/${tenantId}/timeline/${timelineId}/${action}`;
    const json =
      body === undefined ? {} : { body: stringifyLosslessJson(body), headers: { 'content-type': 'application/json' } };
    const response = await this.http.request({ method: 'POST', url, ...MIGRATION, ...json }, signal);
    if (AWAY.has(response.status)) throw new Failure('Unreachable', this.refusal(response).message);
    return response;
  }

  private withoutTimelines(response: HttpResponse): 'Detached' {
    if (response.status === 409 || (response.status === 404 && !isUnrouted(response))) return 'Detached';
    throw this.refusal(response);
  }

  private async get(path: string, bounds: Bounds, signal: AbortSignal): Promise<HttpResponse> {
    return await this.http.request({ method: 'GET', url: this.url + path, ...bounds }, signal);
  }

  private refusal(response: HttpResponse): Failure {
    const words = parseErrorMessage(response.text) ?? response.text.slice(0, 200);
    const refusal = `${this.url}: responded ${response.status}${words === '' ? '' : `: ${words}`}`;
    if (response.status !== 401 && response.status !== 403) return new Failure('StorageControllerRefused', refusal);
    const setting = this.http.settings?.token;
    return new Failure('CredentialsInvalid', setting === undefined ? refusal : `${refusal} (see ${setting})`);
  }
}

/**
 * Whether the response means that the route does not exist. The controller reports an unknown path in plain text, and
 * all other errors in JSON.
 */
function isUnrouted({ status, text }: HttpResponse): boolean {
  return status === 404 && parseErrorMessage(text) === undefined;
}
