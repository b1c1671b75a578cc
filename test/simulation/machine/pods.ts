import type { Pod } from '../../../src/protection/pods/pod.ts';
import { nodeNamed } from '../../support/protection/nodes.ts';
import type { Kubernetes, Stored } from './kubernetes.ts';

export const POD_LABELS = { app: 'safekeeper' };
export const CONTAINER = {
  name: 'safekeeper',
  args: ['-D', '/data'],
  volumeMounts: [{ name: 'data', mountPath: '/data' }],
};

const PROBE_INTERVAL_MS = 2_000;

interface Budget {
  readonly minAvailable: number;
  readonly selector: { readonly matchLabels: Readonly<Record<string, string>> };
}

/** The safekeepers' pods, as a StatefulSet and the kubelet keep them. */
export class Pods {
  private readonly kubernetes: Kubernetes;
  private readonly probes = new Map<string, () => boolean>();
  private createdCount = 0;

  constructor(kubernetes: Kubernetes) {
    this.kubernetes = kubernetes;
    kubernetes.time.every(PROBE_INTERVAL_MS, () => this.probe());
  }

  /** Returns its URL. A pod that a scheduler has bound is started as it is. */
  create(
    ordinal: number,
    probe: () => boolean,
    admit = (pod: Stored) => pod,
    podIP = addressOf(++this.createdCount),
  ): string {
    const name = nameOf(ordinal);
    this.probes.set(name, probe);
    const nodeName = `node-${ordinal}`;
    const bound = this.kubernetes.get('pods', name);
    if (!bound && !this.kubernetes.get('nodes', nodeName)) this.kubernetes.put('nodes', { ...nodeNamed(nodeName) });
    const pod =
      bound ??
      admit({
        apiVersion: 'v1',
        kind: 'Pod',
        metadata: { name, labels: POD_LABELS },
        spec: {
          nodeName,
          containers: [CONTAINER],
          volumes: [{ name: 'data', persistentVolumeClaim: { claimName: name } }],
        },
      });
    const status = { phase: 'Running', podIP, podIPs: [{ ip: podIP }], ...readiness(false, this.kubernetes) };
    this.kubernetes.put('pods', { ...pod, status: { ...status, ...initStatus(pod, { running: {} }) } });
    return `http://${podIP}:7676`;
  }

  delete(ordinal: number): void {
    const { status } = (this.kubernetes.get('pods', nameOf(ordinal)) ?? {}) as { status?: { phase?: string } };
    if (status?.phase !== 'Pending') this.kubernetes.delete('pods', nameOf(ordinal));
  }

  endInitContainer(ordinal: number, message: string): void {
    const pod = this.kubernetes.get('pods', nameOf(ordinal));
    // Its node may be cut off, and its pod collected.
    if (pod === undefined || (pod as unknown as Pod).status?.phase === 'Pending') return;
    const [startedAt, finishedAt] = [
      pod.metadata.creationTimestamp,
      new Date(this.kubernetes.time.wallMs).toISOString(),
    ];
    const status = initStatus(pod, { terminated: { exitCode: 0, message, startedAt, finishedAt } });
    this.kubernetes.patch('pods', nameOf(ordinal), { status });
  }

  /** The kubelet has started the safekeeper's container again. */
  countRestart(ordinal: number): void {
    const { status } = (this.kubernetes.get('pods', nameOf(ordinal)) ?? {}) as Partial<Pod>;
    if (status === undefined) return;
    const restartCount = (status.containerStatuses?.[0]?.restartCount ?? 0) + 1;
    const containerStatuses = [{ name: 'safekeeper', restartCount, state: { running: {} } }];
    this.kubernetes.patch('pods', nameOf(ordinal), { status: { containerStatuses } });
  }

  private probe(): void {
    for (const pod of this.kubernetes.list('pods')) {
      const { nodeName } = pod.spec as { nodeName?: string };
      if (nodeName === undefined || this.kubernetes.silentNodes.has(nodeName)) continue;
      const responds = this.probes.get(pod.metadata.name)?.();
      if (responds === undefined || responds === isReady(pod)) continue;
      this.kubernetes.patch('pods', pod.metadata.name, { status: readiness(responds, this.kubernetes) });
    }
  }
}

/** As Kubernetes' disruption controller counts. */
export function allowsEviction(kubernetes: Kubernetes, budget: Stored): boolean {
  const { minAvailable, selector } = budget.spec as Budget;
  const isSelected = ({ metadata }: Stored) =>
    Object.entries(selector.matchLabels).every(([name, value]) => metadata.labels?.[name] === value);
  const isHealthy = (pod: Stored) => isReady(pod) && pod.metadata.deletionTimestamp === undefined;
  return kubernetes.list('pods').filter(isSelected).filter(isHealthy).length > minAvailable;
}

function nameOf(ordinal: number): string {
  return `safekeeper-${ordinal}`;
}

function readiness(responds: boolean, { time }: Kubernetes) {
  const lastTransitionTime = new Date(time.wallMs).toISOString();
  const status = responds ? 'True' : 'False';
  return { conditions: ['Ready', 'ContainersReady'].map((type) => ({ type, status, lastTransitionTime })) };
}

function initStatus({ spec }: Stored, state: object) {
  const { initContainers } = spec as { initContainers?: Array<{ name: string }> };
  return initContainers && { initContainerStatuses: initContainers.map(({ name }) => ({ name, state })) };
}

function isReady({ status }: Stored): boolean {
  return (status as Partial<ReturnType<typeof readiness>>).conditions?.[0]?.status === 'True';
}

/** A year has more pods than the range for documentation has addresses. */
function addressOf(count: number): string {
  return count < 256 ? `192.0.2.${count}` : `198.18.${count >> 8}.${count % 256}`;
}
