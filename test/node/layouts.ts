// Safekeepers as other charts and operators run them: without restore, and without a Service that publishes unready pods.

const IDS = [1, 2, 3];
const LABELS = { 'app.kubernetes.io/name': 'neon', component: 'wal' };
const CLAIM = { accessModes: ['ReadWriteOnce'], resources: { requests: { storage: '1Gi' } } };
const RESTRICTED = {
  runAsNonRoot: true,
  runAsUser: 1000,
  allowPrivilegeEscalation: false,
  capabilities: { drop: ['ALL'] },
  seccompProfile: { type: 'RuntimeDefault' },
};

export interface Layout {
  readonly name: string;
  /** What `kubectl rollout` takes; undefined for pods that nothing recreates. */
  readonly workloads?: string;
  readonly claimOf: (id: number) => string;
  readonly objects: (image: string) => object[];
}

/** The shell computes id and directory, so that only the running safekeeper can tell them. */
function podSpec(image: string, ordinal: string, claimName?: string) {
  const flags = '--listen-pg=0.0.0.0:5454 --listen-http=0.0.0.0:7676 --broker-endpoint=http://127.0.0.1:50051';
  const container = {
    name: 'main',
    image,
    command: ['sh', '-c', `D=/wal/sk; mkdir -p $D; exec safekeeper --datadir=$D --id=\`expr ${ordinal} + 1\` ${flags}`],
    readinessProbe: { httpGet: { path: '/v1/status', port: 7676 }, periodSeconds: 2, timeoutSeconds: 10 },
    resources: { requests: { cpu: '100m' } },
    securityContext: RESTRICTED,
    volumeMounts: [{ name: 'wal', mountPath: '/wal' }],
  };
  const volumes = claimName === undefined ? [] : [{ name: 'wal', persistentVolumeClaim: { claimName } }];
  return { securityContext: { fsGroup: 1000 }, containers: [container], volumes };
}

function workload(kind: string, name: string, pod: object, spec: object) {
  const labels = { ...LABELS, workload: name };
  return {
    apiVersion: 'apps/v1',
    kind,
    metadata: { name },
    spec: { selector: { matchLabels: labels }, template: { metadata: { labels }, spec: pod }, ...spec },
  };
}

const claimOf = (id: number) => `wal-${id}`;
const CLAIMS = IDS.map((id) => ({
  apiVersion: 'v1',
  kind: 'PersistentVolumeClaim',
  metadata: { name: claimOf(id) },
  spec: CLAIM,
}));

export const LAYOUTS: readonly Layout[] = [
  {
    name: 'one StatefulSet',
    workloads: 'statefulset',
    claimOf: (id) => `wal-sk-${id - 1}`,
    objects: (image) => [
      workload('StatefulSet', 'sk', podSpec(image, '${HOSTNAME##*-}'), {
        replicas: 3,
        serviceName: 'sk',
        volumeClaimTemplates: [{ metadata: { name: 'wal' }, spec: CLAIM }],
      }),
    ],
  },
  {
    name: 'a Deployment each',
    workloads: 'deployment',
    claimOf,
    objects: (image) => [
      ...CLAIMS,
      ...IDS.map((id) =>
        workload('Deployment', `sk-${id - 1}`, podSpec(image, `${id - 1}`, claimOf(id)), {
          strategy: { type: 'Recreate' },
        }),
      ),
    ],
  },
  {
    name: 'bare pods',
    claimOf,
    objects: (image) => [
      ...CLAIMS,
      ...IDS.map((id) => ({
        apiVersion: 'v1',
        kind: 'Pod',
        metadata: { name: `sk-${id - 1}`, labels: LABELS },
        spec: podSpec(image, `${id - 1}`, claimOf(id)),
      })),
    ],
  },
];

export interface Placement {
  readonly storageClassName?: string;
  readonly affinity?: object;
}

/**
 * One StatefulSet whose pods computes find by the names of a headless Service. Without a storage broker they are agents, behind the
 * stand-in for a WAL service.
 */
export function namedSafekeepers(image: string, broker: string | undefined, placement: Placement = {}): object[] {
  const { storageClassName, affinity } = placement;
  const pod = podSpec(image, '${HOSTNAME##*-}');
  const [container] = pod.containers;
  const line = container!.command[2]!;
  const command =
    broker === undefined
      ? `node /stand-in/wal-service.mjs & export BEHIND=127.0.0.1:7677; ${line}`
      : `${line.replace('http://127.0.0.1:50051', broker)} --advertise-pg=$HOSTNAME.sk.neon.svc.cluster.local:5454`;
  const volumeMounts = [...container!.volumeMounts, { name: 'stand-in', mountPath: '/stand-in' }];
  const spec = {
    ...pod,
    affinity,
    containers: [{ ...container, command: ['sh', '-c', command], volumeMounts }],
    volumes: [{ name: 'stand-in', configMap: { name: 'stand-in' } }],
  };
  return [
    { apiVersion: 'v1', kind: 'Service', metadata: { name: 'sk' }, spec: { clusterIP: 'None', selector: LABELS } },
    workload('StatefulSet', 'sk', spec, {
      replicas: 3,
      serviceName: 'sk',
      updateStrategy: { type: 'RollingUpdate' },
      volumeClaimTemplates: [{ metadata: { name: 'wal' }, spec: { ...CLAIM, storageClassName } }],
    }),
  ];
}
