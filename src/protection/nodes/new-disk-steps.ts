import { assertNever } from '../../base/assert.ts';
import { parseJson } from '../../base/json.ts';
import { KubeApiError } from '../../kube/api-error.ts';
import { type Claim, CLAIMS } from '../../kube/core-objects.ts';
import type { KubeClient } from '../../kube/kube-client.ts';
import { VOLUMES } from '../pods/nodes.ts';
import { PODS } from '../pods/pod.ts';
import type { DiskStep, DiskWrite } from './new-disk-plan.ts';

export function isWrite(step: DiskStep): step is DiskWrite {
  return ['Retain', 'DeleteClaim', 'DeletePod', 'CreateClaim'].includes(step.kind);
}

/**
 * Carries out one step of a volume replacement, but only if the step's Kubernetes object is unchanged since the step was planned. Returns a
 * description of what was done. Returns undefined if the object has changed, or if the step must wait.
 */
export async function takeStep(
  client: Pick<KubeClient, 'create' | 'delete' | 'evict' | 'mergePatch'>,
  namespace: string,
  step: DiskWrite,
  signal: AbortSignal,
): Promise<string | undefined> {
  try {
    switch (step.kind) {
      case 'Retain': {
        const { name, resourceVersion } = step.volume.metadata;
        const patch = { metadata: { resourceVersion }, spec: { persistentVolumeReclaimPolicy: 'Retain' } };
        await client.mergePatch(VOLUMES, { name }, patch, signal);
        return `persistentvolume/${name} retained`;
      }
      case 'DeleteClaim': {
        const { name, uid = '', resourceVersion = '' } = step.claim.metadata;
        // Delete the claim only if it is unchanged since it was read. Otherwise it may have been bound to a volume that the operator has
        // not yet protected with the reclaim policy `Retain`. Deleting the claim could then delete that volume too.
        await client.delete(CLAIMS, { namespace, name }, { preconditions: { uid, resourceVersion } }, signal);
        return `persistentvolumeclaim/${name} deleted`;
      }
      case 'DeletePod': {
        const { name, uid = '', resourceVersion = '' } = step.pod.metadata;
        // The preconditions keep the pod from being deleted if it was scheduled meanwhile, or if its kubelet has
        // reported again.
        const options = {
          preconditions: { uid, resourceVersion },
          ...(step.how === 'Force' ? { gracePeriodSeconds: 0 } : {}),
        };
        await client[step.how === 'Evict' ? 'evict' : 'delete'](PODS, { namespace, name }, options, signal);
        return `pod/${name} ${{ Delete: 'deleted', Force: 'force deleted', Evict: 'evicted' }[step.how]}`;
      }
      case 'CreateClaim': {
        const { metadata, spec } = parseJson(step.disk.emptyClaim) as Claim;
        const own = { ...metadata, namespace, name: step.disk.claim };
        await client.create(CLAIMS, { apiVersion: 'v1', kind: CLAIMS.kind, metadata: own, spec }, signal);
        return `persistentvolumeclaim/${own.name} created`;
      }
      default:
        return assertNever(step);
    }
  } catch (error) {
    if (error instanceof KubeApiError && [404, 409, 429].includes(error.code)) return undefined;
    throw error;
  }
}
