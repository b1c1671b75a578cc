import type { Stage } from './stage.ts';

/** Of the safekeepers' pods. */
export const LABELS = { app: 'safekeeper' };
export const DISCOVERY = { pods: { selector: { matchLabels: LABELS } } };

export function createPod({ kubernetes }: Stage, name: string, podIP: string | undefined, labels = {}): void {
  kubernetes.put('pods', {
    apiVersion: 'v1',
    kind: 'Pod',
    metadata: { name, labels: { ...LABELS, ...labels } },
    spec: { containers: [{ name: 'main', image: 'none' }] },
    status: { phase: 'Pending', ...(podIP && { podIP, podIPs: [{ ip: podIP }] }) },
  });
}

export function deletePod({ kubernetes }: Stage, name: string): void {
  kubernetes.delete('pods', name);
}

/** Puts safekeeper N into the pod sk-N at 10.0.0.N. */
export function createPods(world: Stage): void {
  for (const { id } of world.addresses) {
    world.route(`10.0.0.${id}`, id);
    createPod(world, `sk-${id}`, `10.0.0.${id}`);
  }
}
