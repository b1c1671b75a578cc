import { clusterSpecSchema } from '../../../src/api/cluster-spec.ts';
import type { GateView } from '../../../src/protection/disruptions/gate.ts';
import type { ClusterView } from '../../../src/protection/pods/cluster-view.ts';
import { learnIdentities } from '../../../src/protection/pods/identities.ts';
import type { Container, Pod } from '../../../src/protection/pods/pod.ts';
import { planRehearsals } from '../../../src/protection/proofs/rehearsals.ts';

export const SELECTOR = { matchLabels: { app: 'sk' } };
export const VERIFIED = { 'safekeeper.dev/verified': 'main' };
export const GUARDED = { 'safekeeper.dev/guarded': 'main' };

export interface PodChanges {
  readonly metadata?: object;
  readonly labels?: object;
  readonly spec?: object;
  readonly status?: object;
  readonly container?: Partial<Container>;
}

/** A ready pod of a StatefulSet, whose shell computes the id `ordinal + 1`. */
export function pod(id: number, changes: PodChanges = {}): Pod {
  const name = `sk-${id - 1}`;
  const command = ['sh', '-c', 'exec safekeeper -D /data/sk --id=$((${HOSTNAME##*-} + 1))'];
  const ownerReferences = [{ apiVersion: 'apps/v1', kind: 'StatefulSet', name: 'sk', uid: 'sk', controller: true }];
  return {
    apiVersion: 'v1',
    kind: 'Pod',
    metadata: {
      name,
      uid: `uid-${id}`,
      labels: { app: 'sk', ...changes.labels },
      ownerReferences,
      ...changes.metadata,
    },
    spec: {
      nodeName: `node-${id}`,
      containers: [
        { name: 'main', command, volumeMounts: [{ name: 'data', mountPath: '/data' }], ...changes.container },
      ],
      volumes: [{ name: 'data', persistentVolumeClaim: { claimName: `data-${name}` } }],
      ...changes.spec,
    },
    status: { podIP: `10.0.0.${id}`, conditions: [{ type: 'Ready', status: 'True' }], ...changes.status },
  };
}

export const threePods = (changes: PodChanges = {}) => [1, 2, 3].map((id) => pod(id, changes));

/** A healthy cluster whose safekeepers 1, 2, … were seen in these pods. The first three have timelines. */
export function viewOf(pods = threePods(), spec: object = {}): ClusterView {
  const safekeepers = pods.map(({ metadata }, index) => ({
    id: index + 1,
    url: '',
    podUid: metadata.uid,
    reachable: true,
    verified: metadata.labels?.['safekeeper.dev/verified'] !== undefined,
    timelines: index < 3 ? 2 : 0,
  }));
  const status = { safekeepers, maintenance: { allowed: true, holding: 0, heldBy: [] } };
  const protection = { injectRestore: true, guardRollouts: true };
  return {
    name: 'main',
    namespace: 'neon',
    spec: clusterSpecSchema.parse({ discovery: { pods: { selector: SELECTOR } }, protection, ...spec }),
    status,
    pods,
    identities: learnIdentities([], status, pods, () => undefined),
  };
}

export const EMPTY_SITE = {
  nodes: [],
  claims: new Map(),
  volumes: [],
  neighbours: [],
  unscheduled: [],
  missingReference: undefined,
};

/** The operator has its budget, and has found nothing against any next pod. */
export function rehearsed(view: ClusterView, nowMs = 0, owners = new Map()): GateView {
  return {
    ...view,
    nowMs,
    owners,
    budgets: { own: {} as never, foreign: [] },
    sites: new Map(view.pods.map(({ metadata }) => [metadata.uid!, EMPTY_SITE])),
    rehearsals: planRehearsals(view, owners).map((each) => ({
      ...each,
      admission: { kind: 'Admitted', pod: undefined },
    })),
  };
}
