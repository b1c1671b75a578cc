import { type Node, type PersistentVolume, ZONE } from '../../../src/protection/pods/nodes.ts';

export const HOSTNAME = 'kubernetes.io/hostname';

export interface NodeOptions {
  readonly zone?: string | undefined;
  /** When it stopped reporting, in RFC 3339. */
  readonly downSince?: string | undefined;
  readonly spec?: NonNullable<Node['spec']>;
}

export function nodeNamed(name: string, { zone, downSince, spec = {} }: NodeOptions = {}): Node {
  const ready = downSince === undefined ? { status: 'True' } : { status: 'Unknown', lastTransitionTime: downSince };
  return {
    apiVersion: 'v1',
    kind: 'Node',
    metadata: { name, labels: { [HOSTNAME]: name, ...(zone === undefined ? {} : { [ZONE]: zone }) } },
    spec,
    status: { conditions: [{ type: 'Ready', ...ready }], allocatable: { cpu: '2', memory: '4Gi' } },
  };
}

/** An unclaimed volume of the class `local`. */
export function volumeOn(name: string, value: string, key = HOSTNAME): PersistentVolume {
  return {
    apiVersion: 'v1',
    kind: 'PersistentVolume',
    metadata: { name },
    spec: {
      storageClassName: 'local',
      capacity: { storage: '10Gi' },
      accessModes: ['ReadWriteOnce'],
      persistentVolumeReclaimPolicy: 'Delete',
      local: { path: `/mnt/${name}` },
      nodeAffinity: {
        required: { nodeSelectorTerms: [{ matchExpressions: [{ key, operator: 'In', values: [value] }] }] },
      },
    },
  };
}
