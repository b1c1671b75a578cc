import { podMarks } from '../../api/protection.ts';
import type { Pod } from './pod.ts';
import { withoutInjection } from './restore-container.ts';
import type { Workload } from './workloads.ts';

/** Matches the labels that StatefulSets and ReplicaSets add to the pods that they create. */
const CONTROLLER_LABEL =
  /^(statefulset\.kubernetes\.io\/pod-name|apps\.kubernetes\.io\/pod-index|controller-revision-hash|pod-template-hash)$/;
const OUR_MARKS: ReadonlySet<string> = new Set(Object.values(podMarks));

/**
 * The pod that the workload's controller would create to replace `pod`. If there is no workload, the new pod is assumed to have the same
 * spec as `pod`.
 */
export function nextPodOf(pod: Pod, workload: Workload | undefined): Pod {
  const { name, namespace = '', labels, annotations, ownerReferences = [] } = pod.metadata;
  const common = {
    name,
    namespace,
    // Clear `blockOwnerDeletion`, because setting it requires a permission on the owner.
    ownerReferences: ownerReferences.map((owner) => ({ ...owner, blockOwnerDeletion: false })),
  };
  if (workload === undefined) {
    const isTheirs = (key: string) => !OUR_MARKS.has(key);
    const metadata = { ...common, labels: only(labels, isTheirs), annotations: only(annotations, isTheirs) };
    const spec = only(withoutInjection(pod.spec), (key) => key !== 'nodeName' && key !== 'ephemeralContainers');
    return { apiVersion: 'v1', kind: 'Pod', metadata, spec };
  }
  const { template, volumeClaimTemplates = [] } = workload.spec;
  const isClaimed = (volume: { readonly name: string }) =>
    volumeClaimTemplates.some(({ metadata }) => metadata?.name === volume.name);
  const volumes = [
    ...(pod.spec.volumes?.filter(isClaimed) ?? []),
    ...(template.spec.volumes?.filter((volume) => !isClaimed(volume)) ?? []),
  ];
  const metadata = {
    ...common,
    labels: { ...template.metadata?.labels, ...only(labels, (key) => CONTROLLER_LABEL.test(key)) },
    annotations: template.metadata?.annotations ?? {},
  };
  return { apiVersion: 'v1', kind: 'Pod', metadata, spec: { ...template.spec, volumes } };
}

function only<Fields extends object>(fields: Fields | undefined, isKept: (key: string) => boolean): Fields {
  return Object.fromEntries(Object.entries(fields ?? {}).filter(([key]) => isKept(key))) as Fields;
}
