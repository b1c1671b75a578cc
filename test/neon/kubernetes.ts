import type { ChildProcess } from 'node:child_process';
import { existsSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { join, resolve } from 'node:path';
import type { HeapSpaceInfo } from 'node:v8';
import { Agent, fetch } from 'undici';
import { PROGRAM } from '../support/cli/run-built.ts';
import { type KubeApiserver, kubeconfigOf, startKubeApiserver } from '../support/kubernetes/kube-apiserver.ts';
import { nodeNamed } from '../support/protection/nodes.ts';
import { DIRECTORY, kill, run, sleep, start, until } from './machine.ts';

export const PODS = '/api/v1/namespaces/default/pods';

const SYSTEM = 'safekeeper-operator';
const API = '/apis/safekeeper.dev/v1alpha1/namespaces/default';
const ASSETS = process.env['KUBEBUILDER_ASSETS'] ?? '';
const KUBECONFIG = `--kubeconfig=${join(DIRECTORY, 'kubeconfig')}`;
const COLLECTOR = ['--expose-gc', `--import=${join(import.meta.dirname, 'collect-garbage.mjs')}`];

/** A real API server, with the operator as deploy/ installs it. */
export class Kubernetes {
  private readonly server: KubeApiserver;
  private readonly agent: Agent;
  private operator: ChildProcess | undefined;

  private constructor(server: KubeApiserver) {
    this.server = server;
    this.agent = new Agent({ connect: { ca: server.ca } });
  }

  static async start(spec: object): Promise<Kubernetes> {
    const kubernetes = new Kubernetes(await startKubeApiserver(ASSETS));
    const kubectl = (...args: string[]) => run('kubectl', [join(ASSETS, 'kubectl'), KUBECONFIG, ...args]);
    writeFileSync(join(DIRECTORY, 'kubeconfig'), kubeconfigOf(kubernetes.server));
    writeFileSync(join(DIRECTORY, 'operator-kubeconfig'), kubeconfigOf(kubernetes.server, SYSTEM));
    await kubectl('apply', '-k', resolve(import.meta.dirname, '../../deploy'));
    // There is no network of Services here.
    const external = JSON.stringify({ spec: { type: 'ExternalName', externalName: 'localhost' } });
    await kubectl('patch', 'service', `${SYSTEM}-webhook`, '-n', SYSTEM, '-p', external);
    await kubectl('run', 'operator', '--image=operator', '-n', SYSTEM, '--overrides', JSON.stringify(RESTRICTED));
    await kubectl('wait', '--for=condition=Established', 'crd', '--all');
    await kubernetes.createCluster(spec);
    await kubernetes.restartOperator();
    return kubernetes;
  }

  /** Starts an operator that has never seen the safekeepers. */
  async installAnew(): Promise<void> {
    const { spec } = await this.call(`${API}/safekeeperclusters/neon`);
    await this.killOperator();
    await this.call(`${API}/safekeeperclusters`, 'DELETE');
    await this.deleteTimelines();
    await this.createCluster(spec);
    await this.restartOperator();
  }

  private async createCluster(spec: object): Promise<void> {
    const cluster = {
      apiVersion: 'safekeeper.dev/v1alpha1',
      kind: 'SafekeeperCluster',
      metadata: { name: 'neon' },
      spec,
    };
    await until('the cluster object', () => this.call(`${API}/safekeeperclusters`, 'POST', cluster));
  }

  /** As a kubelet registers its node, and the node controller then lifts the taint of a new one. */
  async ensureNode(name: string): Promise<void> {
    await this.call('/api/v1/nodes', 'POST', nodeNamed(name));
    await until(`node ${name}`, () => this.call(`/api/v1/nodes/${name}`, 'PATCH', { spec: { taints: null } }));
  }

  killOperator(): Promise<void> {
    return kill(this.operator);
  }

  async freezeOperator(durationS: number): Promise<void> {
    this.operator!.kill('SIGSTOP');
    await sleep(durationS);
    this.operator!.kill('SIGCONT');
  }

  /** The CPU time of its process so far. */
  operatorCpuS(): number {
    const [user, system] = readFileSync(`/proc/${this.operator!.pid}/stat`, 'utf8')
      .split(') ')[1]!
      .split(' ')
      .slice(11);
    return (Number(user) + Number(system)) / 100;
  }

  /** The spaces of its heap after a full collection. */
  async operatorHeap(): Promise<HeapSpaceInfo[]> {
    const path = join(DIRECTORY, 'heap.json');
    rmSync(path, { force: true });
    this.operator!.kill('SIGUSR2');
    await until('a collection', () => existsSync(path));
    return JSON.parse(readFileSync(path, 'utf8'));
  }

  async restartOperator(): Promise<void> {
    await this.killOperator();
    const flags = ['--kubeconfig=operator-kubeconfig', '--no-leader-elect', `--webhook=${SYSTEM}-webhook`];
    this.operator = start('operator', [process.execPath, ...COLLECTOR, PROGRAM, 'operator', ...flags], {
      HOSTNAME: 'operator',
    });
  }

  /** The JSON of a successful response; otherwise undefined. */
  async call(path: string, method = 'GET', body?: object) {
    const type = method === 'PATCH' ? 'application/merge-patch+json' : 'application/json';
    const headers = { authorization: `Bearer ${this.server.token}`, 'content-type': type };
    const sent = body === undefined ? {} : { body: JSON.stringify(body) };
    const response = await fetch(`${this.server.url}${path}`, { method, headers, ...sent, dispatcher: this.agent });
    const answer = await response.json();
    return response.ok ? answer : undefined;
  }

  async clusterStatus() {
    return (await this.call(`${API}/safekeeperclusters/neon`)).status ?? {};
  }

  async timelines() {
    return (await this.call(`${API}/safekeepertimelines`)).items;
  }

  async deleteTimelines(): Promise<void> {
    await this.call(`${API}/safekeepertimelines`, 'DELETE');
  }

  async timelineObject(timelineId: string) {
    return (await this.timelines()).find(({ spec }) => spec.timelineId === timelineId);
  }

  /** Of all events so far. */
  async reasons(): Promise<string[]> {
    return (await this.call('/api/v1/namespaces/default/events')).items.map(({ reason }) => reason);
  }

  async editCluster(spec: object): Promise<void> {
    await until('the edit', () => this.call(`${API}/safekeeperclusters/neon`, 'PATCH', { spec }));
  }

  command(...args: string[]): Promise<void> {
    return run('commands', [process.execPath, PROGRAM, ...args, KUBECONFIG]);
  }
}

const RESTRICTED = {
  spec: {
    securityContext: { runAsNonRoot: true, seccompProfile: { type: 'RuntimeDefault' } },
    containers: [
      {
        name: 'operator',
        image: 'operator',
        securityContext: { allowPrivilegeEscalation: false, capabilities: { drop: ['ALL'] } },
      },
    ],
  },
};
