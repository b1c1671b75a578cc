import type { ChildProcess } from 'node:child_process';
import { cpSync, mkdirSync, readdirSync, readFileSync, renameSync, rmSync, writeFileSync } from 'node:fs';
import { cp, rm } from 'node:fs/promises';
import { connect, createServer, type Socket } from 'node:net';
import { join } from 'node:path';
import { podMarks } from '../../src/api/protection.ts';
import { PROGRAM } from '../support/cli/run-built.ts';
import { type Kubernetes, PODS } from './kubernetes.ts';
import { ask, DIRECTORY, kill, say, seconds, sleep, start, until } from './machine.ts';
import { addressOf, BROKER, gatePortOf, HTTP_PORT, urlOf, WAL_PORT } from './neon.ts';
import { NEON_BIN } from './programs.ts';

export const POD_LABELS = { app: 'safekeeper' };

const SET = { apiVersion: 'apps/v1', kind: 'StatefulSet', name: 'safekeeper', uid: 'set', controller: true };
const POLL_S = 0.2;
/** A throttled connection makes up for this much of a delay. */
const THROTTLE_SLACK_S = 0.2;
export const REMOTE = join(DIRECTORY, 'remote');

interface InitContainer {
  readonly args: readonly string[];
  readonly env: ReadonlyArray<{ readonly name: string; readonly value?: string }>;
}

/** Brings a pod's projected volume up to date: its roster, its Secrets, and the keys of those of its ConfigMaps that exist. */
async function project(kubernetes: Kubernetes, { metadata, spec }, directory: string): Promise<void> {
  const sources = spec.volumes.flatMap(({ projected }) => projected?.sources ?? []);
  const { items } = await until('the ConfigMaps', () => kubernetes.call('/api/v1/namespaces/default/configmaps'));
  const files = new Map<string, Buffer>(
    items
      .filter((each) => sources.some(({ configMap }) => configMap?.name === each.metadata.name))
      .flatMap(({ binaryData = {} }) => Object.entries(binaryData))
      .map(([key, value]) => [key, Buffer.from(value, 'base64')]),
  ).set('roster', Buffer.from(metadata.annotations?.[podMarks.roster] ?? ''));
  for (const secret of sources.flatMap((each) => each.secret ?? [])) {
    const { data } = await until('a Secret', () =>
      kubernetes.call(`/api/v1/namespaces/default/secrets/${secret.name}`),
    );
    for (const { key, path } of secret.items) files.set(path, Buffer.from(data[key], 'base64'));
  }
  mkdirSync(directory, { recursive: true });
  for (const [name, bytes] of files) {
    writeFileSync(`${directory}.new`, bytes);
    renameSync(`${directory}.new`, join(directory, name));
  }
  for (const name of readdirSync(directory)) if (!files.has(name)) rmSync(join(directory, name));
}

/** A real safekeeper, and what StatefulSet and kubelet do for its pod. Without Kubernetes it is only the process. */
export class Safekeeper {
  readonly id: number;
  readonly disk: string;
  /** Pods so far. */
  starts = 0;
  lastRestoreS = 0;
  /** From its next pod on. */
  hasRemoteStorage = true;
  /** Further flags, from its next pod on. */
  flags: readonly string[] = [];
  private readonly name: string;
  private readonly kubernetes: Kubernetes | undefined;
  private readonly connections = new Set<Socket>();
  /** Kept, so that they stay open. */
  private readonly stalled = new Set<Socket>();
  private process: ChildProcess | undefined;
  private isCut = false;
  private bytesPerSecond: number | undefined;
  private isWanted = false;
  private beforeRestart: (() => void) | undefined;
  private running: Promise<void> | undefined;

  constructor(id: number, kubernetes: Kubernetes | undefined) {
    this.id = id;
    this.name = `safekeeper-${id}`;
    this.disk = join(DIRECTORY, `disk-${id}`);
    this.kubernetes = kubernetes;
    mkdirSync(this.disk);
    createServer((from) => this.forward(from)).listen(gatePortOf(id), '127.0.0.1');
  }

  /** Whether the webhook would add `restore` now. */
  async wouldBeInjected(): Promise<boolean> {
    return (
      (await this.kubernetes?.call(`${PODS}?dryRun=All`, 'POST', this.manifest()))?.spec.initContainers !== undefined
    );
  }

  /** Resolves when the safekeeper responds. */
  async start(): Promise<void> {
    this.schedule();
    await until(`safekeeper ${this.id}`, () => ask(`${urlOf(this.id)}/v1/status`));
  }

  /** From now on it has a pod, also after the operator has deleted one. */
  schedule(): void {
    this.isWanted = true;
    this.running ??= (async () => {
      while (this.isWanted) await this.runPod();
    })();
  }

  async stop(): Promise<void> {
    this.isWanted = false;
    await this.running;
    this.running = undefined;
  }

  /** Stops it, and gives it an empty disk or a snapshot. */
  async replaceDisk(snapshot?: string): Promise<void> {
    await this.stop();
    // Computes reach the other safekeepers through this process, so it must not block.
    await rm(this.disk, { recursive: true });
    if (snapshot === undefined) mkdirSync(this.disk);
    else await cp(snapshot, this.disk, { recursive: true });
    say(`safekeeper ${this.id} has ${snapshot === undefined ? 'lost its disk' : 'a volume from a snapshot'}`);
  }

  /** Only its container restarts, which runs no init container. `damage` is done while the safekeeper is down. */
  async restartContainer(damage: () => void): Promise<void> {
    await new Promise<void>((resolve) => (this.beforeRestart = () => resolve(damage())));
  }

  /** Of one moment, as a volume snapshot is. */
  snapshot(): string {
    rmSync(`${this.disk}-snapshot`, { recursive: true, force: true });
    this.process?.kill('SIGSTOP');
    cpSync(this.disk, `${this.disk}-snapshot`, { recursive: true });
    this.process?.kill('SIGCONT');
    return `${this.disk}-snapshot`;
  }

  /** As on a dead node: its pod stays, and requests get neither a response nor a refusal. */
  freeze(): void {
    this.process!.kill('SIGSTOP');
  }

  thaw(): void {
    this.process!.kill('SIGCONT');
  }

  /** Only computes lose their way to it. */
  cutFromComputes(isCut = true): void {
    this.isCut = isCut;
    if (isCut) for (const socket of this.connections) socket.destroy();
  }

  /** Until `bytesPerSecond` is undefined, no more than that reaches it from computes. */
  throttle(bytesPerSecond: number | undefined): void {
    this.bytesPerSecond = bytesPerSecond;
  }

  /** From now on nothing arrives on its present connections with computes, and it does not see them end. */
  stall(): void {
    for (const socket of this.connections) socket.unpipe().removeAllListeners('close');
    for (const socket of this.connections) this.stalled.add(socket);
    this.connections.clear();
  }

  private forward(from: Socket): void {
    if (this.isCut) return void from.destroy();
    const to = connect(WAL_PORT, addressOf(this.id));
    for (const [one, other] of [
      [from, to],
      [to, from],
    ] as const) {
      this.connections.add(one);
      one
        .setNoDelay()
        .on('error', () => undefined)
        .on('close', () => (this.connections.delete(one), other.destroy()));
      one.pipe(other);
    }
    let dueS = 0;
    from.on('data', ({ length }) => {
      if (this.bytesPerSecond === undefined) return;
      dueS = Math.max(dueS, seconds() - THROTTLE_SLACK_S) + length / this.bytesPerSecond;
      if (dueS <= seconds()) return;
      from.pause();
      void sleep(dueS - seconds()).then(() => from.resume());
    });
  }

  private async runPod(): Promise<void> {
    const { kubernetes, name } = this;
    const path = `${PODS}/${name}`;
    const setStatus = (status: object) => kubernetes?.call(`${path}/status`, 'PATCH', { status });
    const volume = join(DIRECTORY, `projected-${this.id}`);
    let isInitialized = false;
    const readPod = async () => {
      const pod = await kubernetes?.call(path);
      if (pod !== undefined && !isInitialized) await project(kubernetes!, pod, volume);
      return this.isWanted && (kubernetes === undefined || pod !== undefined);
    };
    /** False when the pod has ended first. */
    const follow = async (child: ChildProcess, each?: () => Promise<unknown>) => {
      for (; child.exitCode === null && !this.beforeRestart && (await readPod()); await sleep(POLL_S)) await each?.();
      await kill(child);
      return child.exitCode === 0;
    };
    this.starts++;
    await kubernetes?.ensureNode(`node-${this.id}`);
    const pod = kubernetes && (await until('a new pod', () => kubernetes.call(PODS, 'POST', this.manifest())));
    const [init] = pod?.spec.initContainers ?? [];
    const initStatus = (state: object) =>
      init && {
        initContainerStatuses: [
          { name: init.name, image: init.image, imageID: '', ready: false, restartCount: 0, state },
        ],
      };
    await setStatus({ phase: 'Pending', podIP: addressOf(this.id), ...initStatus({ running: {} }) });
    await readPod();
    const message = join(DIRECTORY, `termination-log-${this.id}`);
    if (init === undefined || (await follow(this.startContainer(init, volume, message)))) {
      isInitialized = true;
      const terminated = init && {
        exitCode: 0,
        message: readFileSync(message, 'utf8'),
        finishedAt: new Date().toISOString(),
      };
      await setStatus({ phase: 'Running', ...initStatus({ terminated }) });
      for (let restartCount = 0; ; restartCount++) {
        let isReady = false;
        this.process = start(name, this.command());
        const container = { name: 'safekeeper', image: 'neon', imageID: '', ready: true, restartCount };
        await follow(this.process, async () => {
          isReady ||=
            (await ask(`${urlOf(this.id)}/v1/status`)) &&
            (await setStatus({ conditions: [{ type: 'Ready', status: 'True' }], containerStatuses: [container] }));
        });
        if (this.beforeRestart === undefined) break;
        this.beforeRestart();
        this.beforeRestart = undefined;
      }
    }
    await kubernetes?.call(path, 'DELETE');
  }

  /** With the injected arguments, but for its mount and its address: all pods share one interface. */
  private startContainer({ args, env: variables }: InitContainer, volume: string, message: string): ChildProcess {
    const own = args.map((each) =>
      each.replace('=/run/safekeeper-operator/', `=${volume}/`).replace('0.0.0.0', addressOf(this.id)),
    );
    const env = {
      ...Object.fromEntries(variables.flatMap(({ name, value }) => (value === undefined ? [] : [[name, value]]))),
      POD_NAME: this.name,
      POD_NAMESPACE: 'default',
      POD_IP: addressOf(this.id),
      KUBERNETES_SERVICE_HOST: 'none',
    };
    const mount = ['unshare', '-Urm', 'sh', '-ec', 'mount --bind "$0" /dev/termination-log; exec "$@"', message];
    writeFileSync(message, '');
    const startedMs = performance.now();
    return start(`restore-${this.id}`, [...mount, process.execPath, PROGRAM, ...own], env).once('exit', () => {
      this.lastRestoreS = (performance.now() - startedMs) / 1_000;
    });
  }

  private command(): string[] {
    const address = addressOf(this.id);
    return [
      join(NEON_BIN, 'safekeeper'),
      '-D',
      this.disk,
      `--id=${this.id}`,
      `--listen-pg=${address}:${WAL_PORT}`,
      `--listen-http=${address}:${HTTP_PORT}`,
      `--broker-endpoint=http://${BROKER}`,
      ...(this.hasRemoteStorage ? [`--remote-storage={local_path='${REMOTE}'}`] : []),
      ...this.flags,
    ];
  }

  private manifest(): object {
    const container = {
      name: 'safekeeper',
      image: 'neon',
      command: this.command(),
      volumeMounts: [
        { name: 'data', mountPath: this.disk },
        { name: 'remote', mountPath: REMOTE },
      ],
    };
    return {
      apiVersion: 'v1',
      kind: 'Pod',
      metadata: { name: this.name, labels: POD_LABELS, ownerReferences: [SET] },
      spec: {
        nodeName: `node-${this.id}`,
        terminationGracePeriodSeconds: 0,
        containers: [container],
        volumes: [
          { name: 'data', persistentVolumeClaim: { claimName: this.name } },
          { name: 'remote', nfs: { server: 'storage.invalid', path: '/wal' } },
        ],
      },
    };
  }
}
