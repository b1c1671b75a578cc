import { version } from '../base/version.ts';
import { startDeadline } from '../base/deadline.ts';
import { Failure } from '../base/failure.ts';
import { parseJson } from '../base/json.ts';
import { limits } from '../base/limits.ts';
import type { HttpRequest, HttpResponse, HttpStream } from '../http/client.ts';
import type { OpenHttp } from '../http/renewable-client.ts';
import { apiErrorFromBody, parseRetryAfterMs } from './api-error.ts';
import type { AccessSource, KubeAccess } from './access/kube-access.ts';
import { type KubeConnection, KubeConnections } from './kube-connections.ts';
import {
  apiVersionOf,
  type KubeList,
  type KubeObject,
  type ObjectName,
  type ResourceType,
  resourcePath,
} from './object.ts';
import type { Runtime } from './runtime.ts';

/** Has the same form as kubectl's user agent. The API server's audit logs and quotas tell programs apart by it. */
const USER_AGENT = `safekeeper-operator/${version} (${process.platform}/${process.arch})`;

/** Selects objects of a type, in the syntax of kubectl. */
export interface Selection {
  readonly namespace?: string;
  readonly labelSelector?: string;
  readonly fieldSelector?: string;
}

/**
 * Options of server-side apply: the manager owns exactly the fields that it sends; `force` takes them from other
 * managers.
 */
export interface ApplyOptions {
  readonly fieldManager: string;
  readonly force?: boolean;
  readonly dryRun?: 'All' | undefined;
}

/** Body of server-side apply: only the fields that the manager wants to own. */
export type ApplyBody = Pick<KubeObject, 'metadata'> & Readonly<Record<string, unknown>>;

export interface DeleteOptions {
  /** Refuses the deletion when the object has changed. */
  readonly preconditions?: { readonly uid?: string; readonly resourceVersion?: string };
  /** With 0 a pod is removed without its kubelet's confirmation. */
  readonly gracePeriodSeconds?: number;
  readonly propagationPolicy?: 'Background' | 'Foreground' | 'Orphan';
}

interface ApiRequest {
  readonly method: HttpRequest['method'];
  readonly path: string;
  readonly query?: Readonly<Record<string, string | undefined>>;
  readonly body?: unknown;
  readonly contentType?: string;
  readonly bodyBytesMax?: number;
  /** Do not retry after a 429 or 503. Set this if the decision behind the request may be outdated after the wait. */
  readonly isSentOnce?: boolean;
}

/**
 * A client for the Kubernetes API, with pooled connections. Objects are plain JSON, which the API server has validated.
 * Every call ends within `callTimeoutMs`, not counting the time to get credentials, for which a person may have to log
 * in. A call throws a KubeApiError for an unsuccessful response, and the HTTP client's Failure if there is no response.
 * After a 401, the credentials are read again and the request is repeated once. A 429 or 503 is retried if its
 * Retry-After header asks for a short wait.
 */
export class KubeClient implements AsyncDisposable {
  private readonly connections: KubeConnections;
  private readonly runtime: Runtime;
  private readonly callTimeoutMs: number;

  constructor(access: AccessSource, runtime: Runtime, options: { callTimeoutMs?: number; openHttp?: OpenHttp } = {}) {
    this.connections = new KubeConnections(access, options.openHttp);
    this.runtime = runtime;
    this.callTimeoutMs = options.callTimeoutMs ?? limits.kubeCallTimeoutMs;
  }

  get<T extends KubeObject>(type: ResourceType<T>, at: ObjectName, signal: AbortSignal): Promise<T> {
    return this.call({ method: 'GET', path: resourcePath(type, at) }, signal);
  }

  /** GETs a path that does not return a Kubernetes object, such as `/version` or the log of a pod. */
  async text(path: string, query: Readonly<Record<string, string>>, signal: AbortSignal): Promise<string> {
    return (await this.answer({ method: 'GET', path, query }, signal)).text;
  }

  /**
   * Returns one page of a list. For the next page, pass this page's `metadata.continue` as `continueToken`. Throws with
   * the reason `Expired` if that token has become too old.
   */
  async list<T extends KubeObject>(
    type: ResourceType<T>,
    selection: Selection,
    continueToken: string | undefined,
    signal: AbortSignal,
  ): Promise<KubeList<T>> {
    const { namespace, ...selectors } = selection;
    const query = { ...selectors, limit: String(limits.kubeListPageItems), continue: continueToken };
    const path = resourcePath(type, namespace === undefined ? {} : { namespace });
    const request: ApiRequest = { method: 'GET', path, query, bodyBytesMax: limits.kubeListBytesMax };
    const list = await this.call<KubeList<T>>(request, signal);
    // Items of built-in lists have neither kind nor version.
    const typeMeta = { apiVersion: apiVersionOf(type), kind: type.kind };
    return { ...list, items: list.items.map((item) => (item.kind === undefined ? { ...typeMeta, ...item } : item)) };
  }

  /** A dry run passes admission and validation, and returns what would have been stored. */
  create<T extends KubeObject>(type: ResourceType<T>, object: T, signal: AbortSignal, dryRun?: 'All'): Promise<T> {
    const { namespace } = object.metadata;
    const path = resourcePath(type, namespace === undefined ? {} : { namespace });
    return this.call(
      { method: 'POST', path, query: { dryRun }, body: object, contentType: 'application/json' },
      signal,
    );
  }

  /** Throws with the reason `Conflict` when the object's resourceVersion is outdated. */
  replace<T extends KubeObject>(type: ResourceType<T>, object: T, signal: AbortSignal): Promise<T> {
    const path = resourcePath(type, object.metadata);
    return this.call({ method: 'PUT', path, body: object, contentType: 'application/json' }, signal);
  }

  mergePatch<T extends KubeObject>(
    type: ResourceType<T>,
    at: ObjectName,
    patch: Readonly<Record<string, unknown>>,
    signal: AbortSignal,
  ): Promise<T> {
    return this.patch(type, at, undefined, 'application/merge-patch+json', patch, {}, signal);
  }

  /** Patches the status subresource. For built-in kinds, such a patch can also change the object's annotations. */
  mergePatchStatus<T extends KubeObject>(
    type: ResourceType<T>,
    at: ObjectName,
    patch: Readonly<Record<string, unknown>>,
    signal: AbortSignal,
  ): Promise<T> {
    return this.patch(type, at, 'status', 'application/merge-patch+json', patch, {}, signal);
  }

  /** Adds the patch's containers to those of the pod. */
  patchEphemeralContainers<T extends KubeObject>(
    type: ResourceType<T>,
    at: ObjectName,
    patch: Readonly<Record<string, unknown>>,
    signal: AbortSignal,
  ): Promise<T> {
    return this.patch(type, at, 'ephemeralcontainers', 'application/strategic-merge-patch+json', patch, {}, signal);
  }

  /** Creates or changes an object. A resourceVersion in the metadata makes this conditional. */
  apply<T extends KubeObject>(
    type: ResourceType<T>,
    body: ApplyBody,
    options: ApplyOptions,
    signal: AbortSignal,
  ): Promise<T> {
    return this.applyTo(type, undefined, body, options, signal);
  }

  applyStatus<T extends KubeObject>(
    type: ResourceType<T>,
    body: ApplyBody,
    options: ApplyOptions,
    signal: AbortSignal,
  ): Promise<T> {
    return this.applyTo(type, 'status', body, options, signal);
  }

  async delete(type: ResourceType, at: ObjectName, options: DeleteOptions, signal: AbortSignal): Promise<void> {
    const body = { kind: 'DeleteOptions', apiVersion: 'v1', ...options };
    await this.call({ method: 'DELETE', path: resourcePath(type, at), body, contentType: 'application/json' }, signal);
  }

  /** Deletes a pod if its disruption budget allows that; otherwise it throws with the code 429. */
  async evict(type: ResourceType, at: ObjectName, deleteOptions: DeleteOptions, signal: AbortSignal): Promise<void> {
    const body = { kind: 'Eviction', apiVersion: 'policy/v1', metadata: { name: at.name }, deleteOptions };
    const path = resourcePath(type, at, 'eviction');
    await this.call({ method: 'POST', path, body, contentType: 'application/json', isSentOnce: true }, signal);
  }

  /** Sends an eviction with these annotations as a dry run. Admission webhooks see it, but no pod is evicted. */
  async tryEviction(type: ResourceType, at: ObjectName, annotations: object, signal: AbortSignal): Promise<void> {
    const body = { kind: 'Eviction', apiVersion: 'policy/v1', metadata: { name: at.name, annotations } };
    const path = resourcePath(type, at, 'eviction');
    await this.call({ method: 'POST', path, query: { dryRun: 'All' }, body, contentType: 'application/json' }, signal);
  }

  /**
   * Opens a watch, with bookmarks, for the changes after `resourceVersion`. The server ends it after `timeoutSeconds`.
   * Each line of the returned body is a `WatchMessage`. The caller must read or destroy the body, and needs its own
   * timeout for a watch that stalls.
   */
  async watch(
    type: ResourceType,
    selection: Selection,
    from: { readonly resourceVersion: string; readonly timeoutSeconds: number },
    signal: AbortSignal,
  ): Promise<HttpStream['body']> {
    const { namespace, ...selectors } = selection;
    const request: ApiRequest = {
      method: 'GET',
      path: resourcePath(type, namespace === undefined ? {} : { namespace }),
      query: {
        ...selectors,
        watch: '1',
        allowWatchBookmarks: 'true',
        resourceVersion: from.resourceVersion,
        timeoutSeconds: String(from.timeoutSeconds),
      },
    };
    const stream = await this.connections.send(async (connection) => {
      const opened = await connection.watches.stream(this.toHttp(connection.access, request), signal);
      return { ...opened, errorText: opened.status === 200 ? '' : await readErrorBody(opened.body) };
    }, signal);
    this.runtime.metrics.apiCalls.inc({ method: 'WATCH', code: stream.status });
    if (stream.status === 200) return stream.body;
    const retryAfter = stream.headers['retry-after'];
    throw apiErrorFromBody(stream.status, stream.errorText, `WATCH ${request.path}`, retryAfter);
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.connections[Symbol.asyncDispose]();
  }

  private applyTo<T extends KubeObject>(
    type: ResourceType<T>,
    subresource: 'status' | 'ephemeralcontainers' | undefined,
    body: ApplyBody,
    options: ApplyOptions,
    signal: AbortSignal,
  ): Promise<T> {
    const full = { ...body, apiVersion: apiVersionOf(type), kind: type.kind };
    const query = {
      fieldManager: options.fieldManager,
      force: options.force === true ? 'true' : undefined,
      dryRun: options.dryRun,
      // Otherwise the API server reads the body twice, to warn about fields that an older CRD does not know.
      fieldValidation: 'Ignore',
    };
    // JSON is valid YAML.
    return this.patch(type, body.metadata, subresource, 'application/apply-patch+yaml', full, query, signal);
  }

  private patch<T extends KubeObject>(
    type: ResourceType<T>,
    at: ObjectName,
    subresource: 'status' | 'ephemeralcontainers' | undefined,
    contentType: string,
    body: unknown,
    query: Readonly<Record<string, string | undefined>>,
    signal: AbortSignal,
  ): Promise<T> {
    return this.call({ method: 'PATCH', path: resourcePath(type, at, subresource), query, body, contentType }, signal);
  }

  private async call<T>(request: ApiRequest, signal: AbortSignal): Promise<T> {
    return parseObject(await this.answer(request, signal), `${request.method} ${request.path}`) as T;
  }

  private async answer(request: ApiRequest, signal: AbortSignal): Promise<HttpResponse> {
    const what = `${request.method} ${request.path}`;
    const response = await this.connections.send((connection) => this.ask(connection, request, what, signal), signal);
    if (response.status >= 200 && response.status < 300) return response;
    throw apiErrorFromBody(response.status, response.text, what, response.headers['retry-after']);
  }

  /** Returns the response within `callTimeoutMs`, with the retries that the server asks for and our limits allow. */
  private async ask(
    connection: KubeConnection,
    request: ApiRequest,
    what: string,
    signal: AbortSignal,
  ): Promise<HttpResponse> {
    using deadline = startDeadline(this.callTimeoutMs, what, signal);
    for (let retry = 0; ; retry++) {
      const response = await connection.calls.request(this.toHttp(connection.access, request), deadline.signal);
      this.runtime.metrics.apiCalls.inc({ method: request.method, code: response.status });
      const pauseMs = request.isSentOnce === true ? undefined : pauseBeforeRetryMs(response);
      if (pauseMs === undefined || retry === limits.kubeRetriesMax) return response;
      await this.runtime.clock.sleep(pauseMs, deadline.signal);
    }
  }

  private toHttp(access: KubeAccess, request: ApiRequest): HttpRequest {
    const query = new URLSearchParams();
    for (const [name, value] of Object.entries(request.query ?? {})) if (value !== undefined) query.set(name, value);
    const headers: Record<string, string | string[]> = {
      'user-agent': USER_AGENT,
      ...access.headers,
      accept: 'application/json',
    };
    if (request.contentType !== undefined) headers['content-type'] = request.contentType;
    return {
      method: request.method,
      url: `${access.server}${request.path}${query.size === 0 ? '' : `?${query.toString()}`}`,
      headers,
      timeoutMs: this.callTimeoutMs,
      bodyBytesMax: request.bodyBytesMax ?? limits.kubeObjectBytesMax,
      ...(request.body === undefined ? {} : { body: JSON.stringify(request.body) }),
    };
  }
}

/** Undefined when a retry would not help, or would be too late. */
function pauseBeforeRetryMs(response: HttpResponse): number | undefined {
  if (response.status !== 429 && response.status !== 503) return undefined;
  const pauseMs = parseRetryAfterMs(response.headers['retry-after']);
  return pauseMs !== undefined && pauseMs <= limits.kubeRetryAfterMsMax ? pauseMs : undefined;
}

function parseObject(response: HttpResponse, what: string): unknown {
  try {
    return parseJson(response.text);
  } catch (cause) {
    throw new Failure('InvalidJson', `${what}: the response is not JSON`, { cause });
  }
}

async function readErrorBody(body: HttpStream['body']): Promise<string> {
  let text = '';
  for await (const chunk of body) {
    text += chunk.toString('utf8');
    if (text.length > limits.errorBodyBytesMax) break;
  }
  return text;
}
