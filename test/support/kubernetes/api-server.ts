import { randomBytes } from 'node:crypto';
import { pino } from 'pino';
import { inject } from 'vitest';
import { stringify } from 'yaml';
import { systemClock } from '../../../src/base/clock.ts';
import { startDevCluster } from '../../../demo/api-server/dev-cluster.ts';
import { findEnvtest } from './find-envtest.ts';
import { type KubeApiserver, type KubeApiserverAddress, startKubeApiserver } from './kube-apiserver.ts';
import { installDefinitions } from './definitions.ts';
import { type ApiDoor, openDoor } from './door.ts';

declare module 'vitest' {
  interface ProvidedContext {
    /** The real server that all tests of this run share; undefined when the run uses the embedded API. */
    kubeApiserver: KubeApiserverAddress | undefined;
  }
}

/**
 * The Kubernetes API for one test: a new embedded server in this process, or the run's real kube-apiserver. Both have
 * the kinds in crds/. No other test uses its namespace, and faults at its door do not affect other tests.
 */
export interface ApiServer extends AsyncDisposable {
  readonly form: ApiForm;
  /** `http://127.0.0.1:<port>`, through the door. Every client is an administrator. */
  readonly url: string;
  readonly door: ApiDoor;
  /** Exists and is empty at first. */
  readonly namespace: string;
  /** A kubeconfig (YAML) for the door. */
  kubeconfig(): string;
  /**
   * Makes the server forget its history: watches and paged lists from an older resourceVersion get 410. A shared real
   * server cannot do that, so the test needs its own.
   */
  expire(): Promise<void>;
  /** Stops the server, runs `meanwhile` and starts it again at the same address. The test needs its own server. */
  restart(meanwhile: () => Promise<void>): Promise<void>;
}

export type ApiForm = 'embedded' | 'real';

/** A test's own real server takes about three seconds to start, and as long to expire. */
export async function openApi({ own = false } = {}): Promise<ApiServer> {
  const shared = inject('kubeApiserver');
  if (shared === undefined) return await openEmbedded();
  if (own) return await openOwnReal();
  const door = await openRealDoor(shared);
  const refuse = () => Promise.reject(new Error('the real server is shared: open one of your own'));
  return await withNamespace({ form: 'real', door, expire: refuse, restart: refuse, close: () => Promise.resolve() });
}

async function openEmbedded(): Promise<ApiServer> {
  const cluster = await startDevCluster({ clock: systemClock, log: pino({ level: 'error' }) });
  const door = await openDoor({ url: cluster.url });
  await installDefinitions(door.url);
  const expire = () => Promise.resolve(cluster.compact());
  const restart = async (meanwhile: () => Promise<void>) => {
    using _away = door.close();
    await meanwhile();
    // The history does not survive a restart.
    cluster.compact();
  };
  return await withNamespace({ form: 'embedded', door, expire, restart, close: () => cluster.close() });
}

async function openOwnReal(): Promise<ApiServer> {
  const server = await startOwnKubeApiserver();
  const door = await openRealDoor(server);
  await installDefinitions(door.url);
  const restart = async (meanwhile: () => Promise<void>) => {
    await server.stop();
    await meanwhile();
    await server.start();
  };
  // A real server serves recent versions from its memory, which only a restart clears.
  const expire = () => restart(() => server.compact());
  const close = async () => await server[Symbol.asyncDispose]();
  return await withNamespace({ form: 'real', door, expire, restart, close });
}

async function openRealDoor(address: KubeApiserverAddress): Promise<ApiDoor> {
  return await openDoor({ ...address, headers: { authorization: `Bearer ${address.token}` } });
}

/** For tests that need a real server. */
export async function startOwnKubeApiserver(flags: readonly string[] = []): Promise<KubeApiserver> {
  const programs = await findEnvtest();
  if ('missing' in programs) throw new Error(programs.missing);
  return await startKubeApiserver(programs.path, flags);
}

async function withNamespace(
  api: Pick<ApiServer, 'form' | 'door' | 'expire' | 'restart'> & { close(): Promise<void> },
): Promise<ApiServer> {
  const { form, door } = api;
  const namespace = `test-${randomBytes(6).toString('hex')}`;
  const response = await fetch(`${door.url}/api/v1/namespaces`, {
    method: 'POST',
    headers: { 'content-type': 'application/json' },
    body: JSON.stringify({ apiVersion: 'v1', kind: 'Namespace', metadata: { name: namespace } }),
  });
  if (response.status !== 201) throw new Error(`no namespace: ${await response.text()}`);
  return {
    form,
    door,
    expire: () => api.expire(),
    restart: (meanwhile) => api.restart(meanwhile),
    url: door.url,
    namespace,
    kubeconfig: () => kubeconfigFor(door.url, namespace),
    [Symbol.asyncDispose]: async () => {
      await door[Symbol.asyncDispose]();
      await api.close();
    },
  };
}

function kubeconfigFor(server: string, namespace: string): string {
  const name = 'test';
  return stringify({
    apiVersion: 'v1',
    kind: 'Config',
    clusters: [{ name, cluster: { server } }],
    users: [{ name, user: {} }],
    contexts: [{ name, context: { cluster: name, user: name, namespace } }],
    'current-context': name,
  });
}
