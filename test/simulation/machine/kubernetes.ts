import { customResourceDefinitions } from '../../../src/api/crd.ts';
import { formatTimestamp } from '../../../src/base/clock.ts';
import { applyMergePatch } from '../../../demo/api-server/objects/merge-patch.ts';
import { applyDefaults, prune } from '../../../demo/api-server/schema/default-prune.ts';
import type { Schema } from '../../../demo/api-server/schema/structural.ts';
import { validate } from '../../../demo/api-server/schema/validate.ts';
import { parseLabelSelector } from '../../../demo/api-server/watching/selectors.ts';
import type { KubeObject } from '../../../src/kube/object.ts';
import { json, type Reply, type Request, type Response } from './network.ts';
import type { Time } from './time.ts';
import { Watch } from './watch.ts';

export const NAMESPACE = 'neon';

export type Stored = KubeObject & Readonly<Record<string, unknown>>;

export interface Change {
  readonly plural: string;
  readonly type: 'ADDED' | 'MODIFIED' | 'DELETED';
  readonly object: Stored;
}

const PATH = /^\/(?:api|apis\/[^/]+)\/[^/]+(?:\/namespaces\/[^/]+)?\/([^/]+)(?:\/([^/]+))?(\/status)?$/;
const WATCH_DELAY_MS = 4;
const BOOKMARK_INTERVAL_MS = 60_000;
const SCHEMAS = new Map<string, Schema>(
  customResourceDefinitions().map(({ spec }) => [spec.names.plural, spec.versions[0].schema.openAPIV3Schema]),
);

/**
 * An API server for one namespace, with versions, conflicts, watches and the schemas of the CRDs. It has no field
 * managers and no CEL, which is where the embedded one spends its time.
 */
export class Kubernetes {
  isUp = true;
  /** Those of the product to its custom resources. */
  refusesWrites = false;
  silencedAtMs = -Infinity;
  /** Its own timers, which outlast a watch that breaks. */
  watchTimeoutCount = 0;
  /** Nodes whose kubelet does not reach it. */
  readonly silentNodes = new Set<string>();
  readonly observers = new Set<(change: Change) => void>();
  readonly time: Time;
  private readonly collections = new Map<string, Map<string, Stored>>();
  /** Its length is the current resource version. */
  private readonly changes: Array<Change | undefined> = [];
  private compactedVersion = 0;
  private readonly watches = new Map<Watch, string>();

  constructor(time: Time) {
    this.time = time;
    time.every(BOOKMARK_INTERVAL_MS, () => this.broadcast('BOOKMARK', { metadata: this.version }));
  }

  get(plural: string, name: string): Stored | undefined {
    return this.collection(plural).get(name);
  }

  list(plural: string): Stored[] {
    return [...this.collection(plural).values()];
  }

  /** Creates or replaces. An object that its CRD does not allow is a fault of its sender, and ends the simulation. */
  put(plural: string, sent: Stored): Stored {
    const old = this.get(plural, sent.metadata.name);
    const object = admit(SCHEMAS.get(plural), sent, old);
    const isSameSpec = old !== undefined && JSON.stringify(object.spec) === JSON.stringify(old.spec);
    const metadata = {
      ...object.metadata,
      namespace: NAMESPACE,
      uid: old?.metadata.uid ?? `uid-${this.changes.length}`,
      creationTimestamp: old?.metadata.creationTimestamp ?? formatTimestamp(this.time.wallMs),
      generation: (old?.metadata.generation ?? 0) + (isSameSpec ? 0 : 1),
    };
    return this.commit(plural, old === undefined ? 'ADDED' : 'MODIFIED', { ...object, metadata });
  }

  patch(plural: string, name: string, patch: unknown): Stored {
    return this.put(plural, applyMergePatch(this.get(plural, name), patch) as Stored);
  }

  delete(plural: string, name: string): Stored | undefined {
    const old = this.get(plural, name);
    return old && this.commit(plural, 'DELETED', old);
  }

  /** Clients have to list everything again. */
  cutWatches(): void {
    for (const watch of this.watches.keys()) watch.destroy();
    this.compactedVersion = this.changes.length;
  }

  /** Forgets all changes. Open watches go on. */
  compact(): void {
    this.changes.fill(undefined);
    this.compactedVersion = this.changes.length;
  }

  /** The open watches deliver nothing more, and their clients are not told. */
  silenceWatches(): void {
    this.watches.clear();
    this.silencedAtMs = this.time.nowMs;
  }

  readonly serve = ({ method, path, query, headers, body }: Request): Reply => {
    if (!this.isUp) return 'Reset';
    const [, plural = '', name, isStatus] = PATH.exec(path) ?? [];
    const sent = body === undefined ? {} : JSON.parse(body);
    if (plural === 'selfsubjectaccessreviews') return json({ ...sent, status: { allowed: true } }, 201);
    if (this.refusesWrites && method !== 'GET' && SCHEMAS.has(plural))
      return refusal(500, 'InternalError', 'failed calling webhook');
    const parameters = new URLSearchParams(query);
    if (parameters.has('dryRun')) return json(sent);
    if (method === 'POST') {
      return this.get(plural, sent.metadata.name) ? refusal(409, 'AlreadyExists') : json(this.put(plural, sent), 201);
    }
    if (name === undefined) return this.serveCollection(plural, parameters);
    const old = this.get(plural, name);
    const isApply = headers?.['content-type'] === 'application/apply-patch+yaml';
    if (old === undefined) return isApply && !isStatus ? json(this.put(plural, sent), 201) : refusal(404, 'NotFound');
    const { uid, resourceVersion } = { ...old.metadata, ...sent.metadata, ...sent.preconditions };
    if (uid !== old.metadata.uid || resourceVersion !== old.metadata.resourceVersion) return refusal(409, 'Conflict');
    if (method === 'GET') return { status: 200, text: textOf(old) };
    if (method === 'DELETE') return json(this.delete(plural, name));
    if (method === 'PATCH' && !isApply) return json(this.patch(plural, name, sent));
    return json(this.put(plural, isStatus ? { ...old, status: sent.status } : { ...sent, status: old.status }));
  };

  private serveCollection(plural: string, query: URLSearchParams): Response {
    if (query.has('watch')) return { status: 200, text: '', open: (signal) => this.watch(plural, query, signal) };
    const hasLabels = parseLabelSelector(query.get('labelSelector') ?? '');
    const items = this.list(plural).filter((each) => hasLabels(each as never) && hasField(each, query));
    return { status: 200, text: `{"metadata":${JSON.stringify(this.version)},"items":[${items.map(textOf).join()}]}` };
  }

  private watch(plural: string, query: URLSearchParams, signal: AbortSignal): Watch {
    const watch = new Watch();
    const from = Number(query.get('resourceVersion')) || this.changes.length;
    if (from < this.compactedVersion) watch.send('ERROR', JSON.parse(refusal(410, 'Expired').text));
    for (const change of this.changes.slice(from))
      if (change?.plural === plural) watch.send(change.type, change.object);
    this.watches.set(watch, plural);
    this.watchTimeoutCount++;
    this.time.after(Number(query.get('timeoutSeconds')) * 1_000, () => {
      this.watchTimeoutCount--;
      watch.end();
    });
    signal.addEventListener('abort', () => watch.destroy(signal.reason));
    return watch;
  }

  private commit(plural: string, type: Change['type'], changed: Stored): Stored {
    const object = { ...changed, metadata: { ...changed.metadata, resourceVersion: `${this.changes.length + 1}` } };
    if (type === 'DELETED') this.collection(plural).delete(object.metadata.name);
    else this.collection(plural).set(object.metadata.name, object);
    this.changes.push({ plural, type, object });
    this.broadcast(type, object, plural);
    for (const observe of this.observers) observe({ plural, type, object });
    return object;
  }

  private broadcast(type: string, object: unknown, plural?: string): void {
    for (const [watch, watched] of this.watches) {
      if (!watch.isOpen) this.watches.delete(watch);
      else if (watched === (plural ?? watched)) this.time.after(WATCH_DELAY_MS, () => watch.send(type, object));
    }
  }

  private get version() {
    return { resourceVersion: `${this.changes.length}` };
  }

  private collection(plural: string): Map<string, Stored> {
    if (!this.collections.has(plural)) this.collections.set(plural, new Map());
    return this.collections.get(plural)!;
  }
}

const TEXTS = new WeakMap<Stored, string>();

/** A stored object is never changed, only replaced, and most are read many times. */
function textOf(object: Stored): string {
  const text = TEXTS.get(object) ?? JSON.stringify(object);
  TEXTS.set(object, text);
  return text;
}

function admit(schema: Schema | undefined, sent: Stored, old: Stored | undefined): Stored {
  const object: Record<string, unknown> = { ...sent };
  for (const part of ['spec', 'status']) {
    const rules = schema?.properties?.[part];
    if (rules === undefined || sent[part] === undefined || sent[part] === old?.[part]) continue;
    const problems: unknown[] = [];
    const known = prune(rules, sent[part], part, (path) => problems.push(`unknown field ${path}`));
    object[part] = applyDefaults(rules, known);
    problems.push(...validate(rules, object[part], part));
    if (problems.length > 0) throw new Error(`${sent.metadata.name} is invalid: ${JSON.stringify(problems)}`);
  }
  return object as Stored;
}

function hasField(object: Stored, query: URLSearchParams): boolean {
  const [path, value] = query.get('fieldSelector')?.split('=') ?? [];
  return path?.split('.').reduce<unknown>((at, field) => (at as Stored | undefined)?.[field], object) === value;
}

function refusal(code: number, reason: string, message = reason): Response {
  return json({ kind: 'Status', status: 'Failure', code, reason, message }, code);
}
