import { mkdir, mkdtemp, readdir, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { customResourceDefinitions } from '../src/api/crd.ts';
import { assert } from '../src/base/assert.ts';
import { systemClock } from '../src/base/clock.ts';
import { mapBounded } from '../src/base/concurrency.ts';
import { Failure } from '../src/base/failure.ts';
import { startDevCluster } from './api-server/dev-cluster.ts';
import { toSafekeeperId } from '../src/api/fields.ts';
import { HttpClient } from '../src/http/client.ts';
import { fixedAccess } from '../src/kube/access/kube-access.ts';
import { KubeClient } from '../src/kube/kube-client.ts';
import type { ResourceType } from '../src/kube/object.ts';
import type { Runtime } from '../src/kube/runtime.ts';
import { SafekeeperClient } from '../src/safekeeper/http-api/client.ts';
import { runChild, type RunningChild, startChild } from './child-process.ts';
import { copyProgram } from './copy-program.ts';
import type { DataDirectory } from './wal-data.ts';

/** With exactly three safekeepers, the members of timelines without a membership generation are known. */
const SAFEKEEPER_IDS = [1, 2, 3];
/** Field manager for objects that a person would apply. */
export const FIELD_MANAGER = 'safekeeper-demo';
export const OPERATOR_TITLE = 'the operator';
const START_TIMEOUT_MS = 30_000;
/** A connection attempt may block the port of a killed agent for a moment. */
const RESTART_ATTEMPTS = 5;
const RESTART_PAUSE_MS = 500;

const DEFINITIONS: ResourceType = {
  group: 'apiextensions.k8s.io',
  version: 'v1',
  plural: 'customresourcedefinitions',
  kind: 'CustomResourceDefinition',
  namespaced: false,
};

/** An agent process with its own data directory. */
export interface DemoSafekeeper extends DataDirectory {
  /** Does not change with restarts. */
  readonly url: string;
  readonly client: SafekeeperClient;
}

/**
 * All processes of the demo, on 127.0.0.1 and below one temporary directory: an embedded Kubernetes API in this
 * process, three safekeepers and the operator. Disposing it ends the processes and removes the directory.
 */
export class Stage implements AsyncDisposable {
  readonly directory: string;
  readonly directories: readonly DataDirectory[];
  readonly kubeconfigPath: string;
  /** Address of the operator's status page. The port is known once it is running. */
  operatorAddress = '127.0.0.1:0';
  private readonly logDirectory: string;
  private readonly programDirectory: string;
  private script = '';
  /** Set after a failure, to keep the logs. */
  private logsAreKept = false;
  /** Called when a process has ended unexpectedly. */
  onUnexpectedEnd: (title: string, how: string) => void;
  private readonly failed = new AbortController();
  private readonly children = new Set<RunningChild>();
  private readonly cleanups: Array<() => Promise<void>> = [];

  private constructor(directory: string) {
    this.directory = directory;
    this.directories = SAFEKEEPER_IDS.map((id) => ({
      safekeeperId: toSafekeeperId(id),
      path: join(directory, `safekeeper-${id}`),
    }));
    this.kubeconfigPath = join(directory, 'kubeconfig');
    this.logDirectory = join(directory, 'logs');
    this.programDirectory = join(directory, 'program');
    this.onUnexpectedEnd = (title, how) =>
      this.failed.abort(new Failure('ChildFailed', `${title} ended unexpectedly with ${how}`));
  }

  /** Only creates the temporary directory. */
  static async create(): Promise<Stage> {
    return new Stage(await mkdtemp(join(tmpdir(), 'safekeeper-demo-')));
  }

  /** Aborted when a process has ended unexpectedly. */
  get broken(): AbortSignal {
    return this.failed.signal;
  }

  async prepareDirectories(): Promise<void> {
    for (const path of [this.logDirectory, ...this.directories.map((directory) => directory.path)]) await mkdir(path);
    this.script = await copyProgram(this.programDirectory);
  }

  /** Starts the Kubernetes API, writes its kubeconfig, and creates both CRDs. */
  async startApi(runtime: Runtime, signal: AbortSignal): Promise<KubeClient> {
    const cluster = await startDevCluster({ clock: runtime.clock, log: runtime.log });
    this.cleanups.push(() => cluster.close());
    await writeFile(this.kubeconfigPath, cluster.kubeconfig(), { mode: 0o600 });
    const access = { server: cluster.url, headers: {}, tls: { verify: false }, namespace: undefined };
    const client = new KubeClient(fixedAccess(access), runtime);
    this.cleanups.push(() => client[Symbol.asyncDispose]());
    for (const { apiVersion: _, kind: __, ...definition } of customResourceDefinitions()) {
      await client.apply(DEFINITIONS, definition, { fieldManager: FIELD_MANAGER }, signal);
    }
    return client;
  }

  async startSafekeepers(signal: AbortSignal): Promise<DemoSafekeeper[]> {
    const http = new HttpClient();
    this.cleanups.push(() => http[Symbol.asyncDispose]());
    // Waits for all of them, even after a failure, because the directory is about to be removed.
    return await mapBounded(this.directories, SAFEKEEPER_IDS.length, async (directory) => {
      const { url } = (await this.startAgent(directory, 0, signal)).ready;
      assert(typeof url === 'string', 'an agent reports its url');
      return { ...directory, url, client: new SafekeeperClient({ http, url }) };
    });
  }

  /** Starts the safekeeper again at its address, with whatever is in its data directory. */
  async restart(safekeeper: DemoSafekeeper, signal: AbortSignal): Promise<void> {
    for (let attempt = 1; ; attempt++) {
      try {
        await this.startAgent(safekeeper, Number(new URL(safekeeper.url).port), signal);
        return;
      } catch (error) {
        if (signal.aborted || attempt === RESTART_ATTEMPTS) throw error;
        await systemClock.sleep(RESTART_PAUSE_MS, signal);
      }
    }
  }

  /** Like a broken disk: the process ends at once, and its files are gone. */
  async loseDisk(safekeeper: DemoSafekeeper): Promise<void> {
    const child = [...this.children].find(({ title }) => title === titleOf(safekeeper));
    if (child !== undefined) {
      this.children.delete(child);
      await child.kill();
    }
    await rm(safekeeper.path, { recursive: true });
  }

  async startOperator(signal: AbortSignal): Promise<void> {
    const flags = ['--kubeconfig', this.kubeconfigPath, '--health-listen', this.operatorAddress, '--status-page'];
    const { ready } = await this.start(OPERATOR_TITLE, 'operator', ['operator', ...flags], 'running', signal);
    // Does not change when the operator is restarted.
    this.operatorAddress = new URL(String(ready.url)).host;
  }

  /** Runs a command of this program, as a person would, and returns its output. Throws a Failure unless it succeeds. */
  runCommand(args: readonly string[], timeoutMs: number, signal: AbortSignal): Promise<string> {
    const title = `the command ${args[0]}`;
    const logPath = join(this.logDirectory, `${args[0]}.log`);
    const all = [...args, '--kubeconfig', this.kubeconfigPath];
    return runChild({ title, script: this.script, args: all, logPath }, timeoutMs, signal);
  }

  /** Keeps the logs after the demo, and returns their paths. */
  async keepLogs(): Promise<string[]> {
    const names = await readdir(this.logDirectory).catch(() => []);
    this.logsAreKept = names.length > 0;
    return names.map((name) => join(this.logDirectory, name));
  }

  async [Symbol.asyncDispose](): Promise<void> {
    const children = [...this.children];
    this.children.clear();
    await Promise.all(children.map((child) => child.stop()));
    for (const cleanUp of this.cleanups.toReversed()) await cleanUp();
    const data = this.directories.map(({ path }) => path);
    const gone = this.logsAreKept ? [...data, this.programDirectory] : [this.directory];
    for (const path of gone) await rm(path, { recursive: true, force: true, maxRetries: 3 });
  }

  /** Creates an empty data directory if there is none. */
  private async startAgent(directory: DataDirectory, port: number, signal: AbortSignal): Promise<RunningChild> {
    const { safekeeperId, path } = directory;
    await mkdir(path, { recursive: true });
    const flags = ['--data-dir', path, '--id', String(safekeeperId), '--listen', `127.0.0.1:${port}`];
    return await this.start(titleOf(directory), `safekeeper-${safekeeperId}`, ['agent', ...flags], 'listening', signal);
  }

  private async start(
    title: string,
    logName: string,
    args: readonly string[],
    readyKind: string,
    signal: AbortSignal,
  ): Promise<RunningChild> {
    const logPath = join(this.logDirectory, `${logName}.log`);
    const options = { title, script: this.script, args, logPath, readyKind, startTimeoutMs: START_TIMEOUT_MS };
    const child = await startChild(options, signal);
    this.children.add(child);
    void child.ended.then((how) => {
      if (this.children.delete(child)) this.onUnexpectedEnd(title, how);
    });
    return child;
  }
}

export function titleOf({ safekeeperId }: Pick<DataDirectory, 'safekeeperId'>): string {
  return `safekeeper ${safekeeperId}`;
}
