import type { IncomingMessage, ServerResponse } from 'node:http';
import { type Answer, error, type ManagedTimeline } from './controller-answer.ts';
import { type HttpStub, startHttpStub } from '../http-stub.ts';
import { TestMigrations } from './migrations.ts';

/** Scopes of Neon's tokens. `admin` may call everything. */
export type Scope = 'admin' | 'infra' | 'pageserverapi';

interface Route {
  readonly scope: Scope;
  readonly method?: 'POST';
  readonly path: RegExp;
  readonly answer: (tenant: string, timeline: string, body: string) => Answer | Promise<Answer>;
}

/**
 * Answers like Neon's open-source storage controller: statuses, messages and content types are those of the real one. It
 * has no list of a safekeeper's timelines.
 */
export class TestStorageController implements AsyncDisposable {
  /** Scope by token. Without tokens everybody may do everything. */
  readonly tokens = new Map<string, Scope>();
  /** By timeline id. */
  readonly managed = new Map<string, ManagedTimeline>();
  /** Timelines by tenant, as its pageserver knows them. */
  readonly tenants = new Map<string, { timelines: string[]; offloaded: string[] }>();
  /** Answers every request when it is set, like a candidate (503) or one that cannot reach the leader (500). */
  failure: Answer | undefined;
  /** Tenants whose pageserver does not answer. */
  readonly withoutPageserver = new Set<string>();
  /** Whether pageservers have the route that lists offloaded timelines. */
  isRecent = true;
  readonly migrations = new TestMigrations(this.managed);
  private readonly stub: HttpStub;
  private readonly routes: readonly Route[] = [
    {
      scope: 'admin',
      path: /^\/debug\/v1\/tenant\/(\w+)\/timeline\/(\w+)\/locate$/,
      answer: (tenant, timeline) => this.locate(tenant, timeline),
    },
    {
      scope: 'pageserverapi',
      path: /^\/v1\/tenant\/(\w+)\/timeline_and_offloaded$/,
      answer: (tenant) => this.timelinesOf(tenant, true),
    },
    { scope: 'pageserverapi', path: /^\/v1\/tenant\/(\w+)\/timeline$/, answer: (tenant) => this.timelinesOf(tenant) },
    {
      scope: 'pageserverapi',
      method: 'POST',
      path: /^\/v1\/tenant\/(\w+)\/timeline\/(\w+)\/safekeeper_migrate$/,
      answer: (tenant, timeline, body) => this.migrations.migrate(tenant, timeline, body),
    },
    {
      scope: 'pageserverapi',
      method: 'POST',
      path: /^\/v1\/tenant\/(\w+)\/timeline\/(\w+)\/safekeeper_migrate_abort$/,
      answer: (tenant, timeline) => this.migrations.abort(tenant, timeline),
    },
  ];

  static async start(): Promise<TestStorageController> {
    const stub = await startHttpStub((request, response) => void controller.respond(request, response));
    const controller: TestStorageController = new TestStorageController(stub);
    return controller;
  }

  private constructor(stub: HttpStub) {
    this.stub = stub;
  }

  get url(): string {
    return this.stub.url;
  }

  /** Paths of all requests that match. */
  asked(pattern: RegExp): string[] {
    return this.stub.requests.map(({ path }) => path).filter((path) => pattern.test(path));
  }

  /** Adds a timeline to the tenant, and to the database if it has safekeepers. */
  add(tenant: string, timeline: string, managed?: ManagedTimeline): void {
    const known = this.tenants.get(tenant) ?? { timelines: [], offloaded: [] };
    known.timelines.push(timeline);
    this.tenants.set(tenant, known);
    if (managed !== undefined) this.managed.set(timeline, managed);
  }

  /** Deletes the timeline while a safekeeper is down: it can still be located. */
  beginDeletion(tenant: string, timeline: string): void {
    const known = this.tenants.get(tenant);
    if (known !== undefined) known.timelines = known.timelines.filter((other) => other !== timeline);
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.stub[Symbol.asyncDispose]();
  }

  private async respond(request: IncomingMessage, response: ServerResponse): Promise<void> {
    const refusal = this.refusalOf(request, undefined) ?? this.failure;
    const path = request.url ?? '';
    const body = this.stub.requests.at(-1)?.body ?? '';
    const route = this.routes.find((each) => each.path.test(path) && (each.method ?? 'GET') === request.method);
    if (refusal === undefined && route === undefined) {
      response.writeHead(404, { 'content-type': 'text/plain' }).end('Not Found');
      return;
    }
    const [, tenant = '', timeline = ''] = route?.path.exec(path) ?? [];
    const answer = refusal ?? this.refusalOf(request, route?.scope) ?? (await route?.answer(tenant, timeline, body));
    response
      .writeHead(answer?.status ?? 500, { 'content-type': 'application/json' })
      .end(JSON.stringify(answer?.body ?? null));
  }

  /** A token is checked before the path, and its scope after it. */
  private refusalOf({ headers }: IncomingMessage, scope: Scope | undefined): Answer | undefined {
    if (this.tokens.size === 0) return undefined;
    const { authorization } = headers;
    if (authorization === undefined) return error(401, 'Unauthorized: missing authorization header');
    const known = this.tokens.get(authorization.replace(/^Bearer /, ''));
    const isAllowed = known !== undefined && (scope === undefined || known === 'admin' || known === scope);
    return isAllowed ? undefined : error(403, 'Forbidden: JWT authentication error');
  }

  private locate(tenant: string, timeline: string): Answer {
    const found = this.managed.get(timeline);
    if (found === undefined) return error(404, `NotFound: Timeline ${tenant}/${timeline} not found`);
    const { generation, members, newMembers = null } = found;
    return { status: 200, body: { generation, sk_set: members, new_sk_set: newMembers } };
  }

  private timelinesOf(tenant: string, withOffloaded = false): Answer {
    if (this.withoutPageserver.has(tenant))
      return error(503, 'Error sending pageserver API request to 1 (ps-1): receive body');
    const known = this.tenants.get(tenant);
    if (known === undefined || (withOffloaded && !this.isRecent))
      return error(404, known === undefined ? `NotFound: Tenant ${tenant} not found` : 'NotFound: no such route');
    const infos = (ids: readonly string[]) => ids.map((id) => ({ tenant_id: tenant, timeline_id: id }));
    const timelines = infos(known.timelines);
    return { status: 200, body: withOffloaded ? { timelines, offloaded: infos(known.offloaded) } : timelines };
  }
}
