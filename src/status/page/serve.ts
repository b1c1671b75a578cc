import { createHash } from 'node:crypto';
import { TIMELINE_RESOURCE } from '../../api/names.ts';
import type { SafekeeperCluster, SafekeeperTimeline } from '../../api/resources.ts';
import type { Clock } from '../../base/clock.ts';
import { startDeadline } from '../../base/deadline.ts';
import { describeError } from '../../base/failure.ts';
import { isApiError } from '../../kube/api-error.ts';
import type { KubeClient } from '../../kube/kube-client.ts';
import { keyOf, nameOf, objectKey, type ObjectKey } from '../../kube/object.ts';
import type { KubeEvent } from '../../kube/reporting/events.ts';
import type { Page } from '../../observability/health-server.ts';
import { getOrNothing } from '../objects/objects.ts';
import { readLastEvents } from '../reading/events.ts';
import { OperatorWatch } from '../reading/operator-watch.ts';
import { readOverview } from '../reading/read-overview.ts';
import { eventList, type ShownEvents } from './events.ts';
import type { Html } from './parts.ts';
import { listPage } from './list-page.ts';
import { pageContext, type PageData, TimelineIndex } from './page-data.ts';
import { problemPage, shownClusters, statusPage } from './page.ts';
import { STYLE } from './style.ts';
import { timelinePage } from './timeline-page.ts';

const CLUSTERS_MAX = 1_000;
/** Time for which one read serves all pages, so that many readers do not burden the API server. */
const FRESH_MS = 5_000;
/** The highest number of timelines whose details are read within `FRESH_MS`. */
const DETAILS_MAX = 20;
const READ_TIMEOUT_MS = 30_000;
/** The highest number of events that are kept for one namespace. Their timeout is short, so that a page does not wait long for them. */
const EVENTS_MAX = 500;
const EVENTS_TIMEOUT_MS = 3_000;

/** Allows only the page's own style: no scripts, no frames, no external resources. */
const HEADERS = {
  'content-security-policy': `default-src 'none'; style-src 'sha256-${createHash('sha256').update(STYLE).digest('base64')}'; base-uri 'none'; form-action 'self'; frame-ancestors 'none'`,
  'cache-control': 'no-store',
  'referrer-policy': 'no-referrer',
  'x-content-type-options': 'nosniff',
};

/**
 * Serves the status page of all clusters, or of those in one namespace. It only reads the Kubernetes API, so a
 * standby shows the same as the leader.
 */
export function statusPages(
  client: KubeClient,
  clock: Clock,
  namespace: string | undefined,
  signal: AbortSignal,
): (query: URLSearchParams) => Promise<Page> {
  const reader = new Reader(client, clock, namespace, signal);
  return async (query) => {
    try {
      return await route(reader, query);
    } catch (error) {
      return page(503, problemPage(`The Kubernetes API cannot be read: ${describeError(error)}`, clock.wallTimeMs()));
    }
  };
}

async function route(reader: Reader, query: URLSearchParams): Promise<Page> {
  const data = await reader.all();
  const { overview, index, nowMs } = data;
  const context = pageContext(nowMs);
  const problem = (status: number, text: string) => page(status, problemPage(text, nowMs));
  if (query.has('q') || query.has('group')) return page(200, listPage(data, query));
  if (query.has('timeline')) {
    // Show only timelines that are in the index, so that a visitor cannot read objects outside the namespace that the operator watches.
    const entry = index.get(query.get('timeline') ?? '');
    const timeline = entry === undefined ? undefined : await reader.timeline(entry.key);
    if (timeline === 'TooMany')
      return problem(429, 'Too many timelines were opened at once. This page reloads by itself in a few seconds.');
    if (timeline === undefined) return problem(404, 'There is no such SafekeeperTimeline.');
    const isAbout = (of: Involved) => of.kind === timeline.kind && of.name === timeline.metadata.name;
    const events = about(await reader.events(timeline.metadata.namespace), isAbout);
    return page(200, timelinePage(timeline, overview, context, events));
  }
  const chosen = overview.clusters.find((cluster) => keyOf(cluster) === query.get('cluster'));
  if (query.has('cluster') && chosen === undefined) return problem(404, 'There is no such SafekeeperCluster.');
  const listOf = async (cluster: SafekeeperCluster) => {
    const events = about(await reader.events(cluster.metadata.namespace), (of) => belongsTo(cluster, of, index));
    return [keyOf(cluster), eventList(events, nowMs, (key) => index.get(key) !== undefined)] as const;
  };
  const lists = new Map<string, Html | undefined>(await Promise.all(shownClusters(overview, chosen).map(listOf)));
  return page(
    200,
    statusPage(overview, context, chosen, (key) => lists.get(key)),
  );
}

type Involved = KubeEvent['involvedObject'];

function about(events: ShownEvents, isAbout: (of: Involved) => boolean): ShownEvents {
  return 'problem' in events ? events : events.filter(({ involvedObject }) => isAbout(involvedObject));
}

function belongsTo(cluster: SafekeeperCluster, of: Involved, index: TimelineIndex): boolean {
  const { name } = cluster.metadata;
  if (of.kind === cluster.kind) return of.name === name;
  // An event can outlive its timeline's object, which the operator removes after the timeline has healed. The event then belongs to the
  // cluster whose name begins the object's name.
  const entry = index.get(objectKey(of));
  return entry === undefined ? of.name.startsWith(`${name}-`) : entry.cluster === keyOf(cluster);
}

/** Reads from the API server for all pages. Requests within `FRESH_MS` share one result, even a failure. After that nothing is kept. */
class Reader {
  private readonly client: KubeClient;
  private readonly clock: Clock;
  private readonly namespace: string | undefined;
  private readonly signal: AbortSignal;
  private readonly watch: OperatorWatch;
  private readonly timelines = new Map<ObjectKey, Promise<SafekeeperTimeline | undefined>>();
  private readonly lastEvents = new Map<string, Promise<ShownEvents>>();
  private data: Promise<PageData> | undefined;

  constructor(client: KubeClient, clock: Clock, namespace: string | undefined, signal: AbortSignal) {
    this.client = client;
    this.clock = clock;
    this.namespace = namespace;
    this.signal = signal;
    this.watch = new OperatorWatch(client, clock, namespace);
  }

  all(): Promise<PageData> {
    this.data ??= this.readAll().finally(() => void this.forgetLater());
    return this.data;
  }

  async timeline(key: ObjectKey): Promise<SafekeeperTimeline | 'TooMany' | undefined> {
    if (!this.timelines.has(key)) {
      if (this.timelines.size >= DETAILS_MAX) return 'TooMany';
      this.timelines.set(key, this.readTimeline(key));
    }
    return await this.timelines.get(key);
  }

  /**
   * The latest events of a namespace. Never rejects. Call it only for namespaces of listed objects, so that a visitor
   * cannot cause any number of requests to the API server.
   */
  events(namespace: string): Promise<ShownEvents> {
    const events = this.lastEvents.get(namespace) ?? this.readEvents(namespace);
    this.lastEvents.set(namespace, events);
    return events;
  }

  private async readEvents(namespace: string): Promise<ShownEvents> {
    using deadline = startDeadline(EVENTS_TIMEOUT_MS, 'reading the events', this.signal);
    try {
      return (await readLastEvents(this.client, namespace, EVENTS_MAX, deadline.signal)).events;
    } catch (error) {
      return { problem: isApiError(error, 'Forbidden') ? 'the operator may not list events' : describeError(error) };
    }
  }

  private async readAll(): Promise<PageData> {
    using deadline = startDeadline(READ_TIMEOUT_MS, 'reading the custom resources', this.signal);
    const index = new TimelineIndex();
    const transform = (timeline: SafekeeperTimeline) => {
      index.add(timeline);
      return timeline;
    };
    const scope = { namespace: this.namespace, targets: { kinds: [], named: [] } };
    // The check whether an operator runs may need two reads, seconds apart. So do not wait for it, and show the previous check's result.
    void this.watch.check().catch(() => undefined);
    const overview = await readOverview(
      this.client,
      scope,
      { limit: CLUSTERS_MAX, transform, commands: [] },
      deadline.signal,
    );
    return { overview: { ...overview, notices: this.watch.notices }, index, nowMs: this.clock.wallTimeMs() };
  }

  private async readTimeline(key: ObjectKey): Promise<SafekeeperTimeline | undefined> {
    using deadline = startDeadline(READ_TIMEOUT_MS, 'reading the timeline', this.signal);
    const { namespace = '', name } = nameOf(key);
    return await getOrNothing<SafekeeperTimeline>(this.client, TIMELINE_RESOURCE, { namespace, name }, deadline.signal);
  }

  private async forgetLater(): Promise<void> {
    await this.clock.sleep(FRESH_MS, this.signal).catch(() => undefined);
    this.data = undefined;
    this.timelines.clear();
    this.lastEvents.clear();
  }
}

function page(status: number, text: string): Page {
  return { status, contentType: 'text/html; charset=utf-8', headers: HEADERS, text };
}
