import { randomUUID } from 'node:crypto';
import { stringify } from 'yaml';
import type { Clock } from '../../src/base/clock.ts';
import type { Logger } from '../../src/base/log.ts';
import { listen } from '../../src/http/server.ts';
import { builtinTypes } from './schema/builtin-types.ts';
import { compileCustomResource } from './schema/custom-resource.ts';
import { Deletions } from './objects/delete.ts';
import { Handlers } from './requests/handlers.ts';
import { metaRoutes } from './requests/meta-routes.ts';
import { Objects } from './objects/objects.ts';
import { ResourceTypes } from './schema/resource-type.ts';
import { apiListener } from './requests/server.ts';
import { Store } from './objects/store.ts';
import { Watches } from './watching/watch.ts';
import { Writes } from './objects/write.ts';

export interface DevClusterOptions {
  /** A loopback address, by default 127.0.0.1. The server has no authentication. */
  readonly host?: string;
  /** By default 0, which lets the system choose. */
  readonly port?: number;
  readonly clock: Clock;
  readonly log: Logger;
  /** By default random UUIDs. */
  readonly newUid?: () => string;
}

export interface DevCluster extends AsyncDisposable {
  /** `http://127.0.0.1:<port>`, without a trailing slash. */
  readonly url: string;
  /** A kubeconfig (YAML) whose only context, `safekeeper-demo`, is this server. */
  kubeconfig(): string;
  /** Ends every watch and stops the server. */
  close(): Promise<void>;

  /** Forgets the history: watches and paged lists from older resourceVersions get 410. */
  compact(): void;
}

/** As long as a real API server keeps an idle connection. */
const IDLE_TIMEOUT_MS = 90_000;

/**
 * Starts a small Kubernetes API server in this process, all in memory, for the demo and for tests. Controllers and
 * kubectl can use it like a real one: it has discovery, CustomResourceDefinitions with structural schemas, defaults,
 * pruning and CEL rules, lists in pages, watches, all kinds of patches, server-side apply, the status subresource,
 * optimistic concurrency, finalizers, garbage collection and tables.
 *
 * Differences to a real kube-apiserver:
 * - There is no persistence, authentication, authorization (and its reviews), TLS, admission webhooks and policies,
 *   aggregation, /openapi/v2 and protobuf (except what `kubectl create` sends of the kinds below).
 * - The only built-in kinds are Namespace, ConfigMap, Secret, ServiceAccount, Pod, Event, Lease and
 *   CustomResourceDefinition. Nothing runs pods, and most of a pod's spec is stored without a check. Secrets can be
 *   changed though `immutable`.
 * - CustomResourceDefinitions with several versions or conversion, the scale subresource, embedded resources and
 *   schemas of metadata are refused. Name conflicts are not detected.
 * - CEL lacks Kubernetes' extension libraries except `url`/`isURL` of absolute URLs (no quantity, ip, cidr, format,
 *   regex, list and set functions), `optionalOldSelf`, and has() of an indexed value. A rule that uses these is refused
 *   with its definition. Not detected are has() of an undeclared field, rules that are too costly for a real server
 *   (lists without `maxItems`), and functions that only this CEL has (bytes.json, …). Regular expressions are those of
 *   JavaScript, which accept more than RE2.
 * - Foreground deletion works like background deletion, the deletion of a definition does not wait for finalizers of
 *   its objects, and there is no graceful deletion of pods and no ratcheting of old invalid values.
 * - Server-side apply and strategic merge keep the order of existing list items and append new ones.
 */
export async function startDevCluster(options: DevClusterOptions): Promise<DevCluster> {
  const { clock } = options;
  const newUid = options.newUid ?? randomUUID;
  const store = new Store();
  const types = new ResourceTypes(builtinTypes());
  const objects = new Objects(store);
  const watches = new Watches(store, objects, clock);
  serveCustomResources(store, types, watches);
  const deletions = new Deletions(objects, types, clock);
  const writes = new Writes({ objects, types, deletions, clock, newUid });
  const handlers = new Handlers({ store, objects, types, writes, deletions, watches, clock });
  createNamespaces(types, writes);
  const server = await listen(apiListener(metaRoutes(types), handlers, options.log), {
    host: options.host ?? '127.0.0.1',
    port: options.port ?? 0,
    idleTimeoutMs: IDLE_TIMEOUT_MS,
  });
  const close = () => server.close(0);
  return {
    url: server.url,
    kubeconfig: () => kubeconfigFor(server.url),
    close,
    [Symbol.asyncDispose]: close,
    compact: () => store.compact(),
  };
}

/** Adds and removes types with their definitions, before anybody else sees the change. */
function serveCustomResources(store: Store, types: ResourceTypes, watches: Watches): void {
  store.subscribe('customresourcedefinitions.apiextensions.k8s.io', ({ key, object }) => {
    const collection = key.slice(1);
    if (object === undefined) {
      types.remove(collection);
      watches.endCollection(collection);
      return;
    }
    const compilation = compileCustomResource(object);
    if (compilation.kind === 'compiled') types.put(compilation.type);
  });
}

function createNamespaces(types: ResourceTypes, writes: Writes): void {
  const type = types.find('', 'v1', 'namespaces');
  if (type === undefined) return;
  for (const name of ['default', 'kube-system']) {
    writes.create(
      {
        type,
        namespace: undefined,
        subresource: '',
        fieldManager: 'dev-cluster',
        fieldValidation: 'Strict',
        dryRun: false,
        warnings: [],
      },
      { value: { apiVersion: 'v1', kind: 'Namespace', metadata: { name } }, duplicates: [] },
    );
  }
}

function kubeconfigFor(server: string): string {
  const name = 'safekeeper-demo';
  return stringify({
    apiVersion: 'v1',
    kind: 'Config',
    clusters: [{ name, cluster: { server } }],
    users: [{ name, user: {} }],
    contexts: [{ name, context: { cluster: name, user: name, namespace: 'default' } }],
    'current-context': name,
  });
}
