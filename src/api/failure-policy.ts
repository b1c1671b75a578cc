import type { Advice } from '../domain/advice.ts';
import type { ProtectionStatus } from './protection.ts';

// What `status` and `check` say about pods that are created while no operator runs.

export const GAP =
  'A pod that is created while no operator runs, as when a whole cluster starts, can lack the restore container. An empty disk can then lose commits.';

export const CLOSE_GAP = {
  text: 'Let such pods wait for the operator',
  action: { kind: 'SetCluster', spec: { protection: { failurePolicy: 'Fail' } } },
} as const satisfies Advice;

export const WAIT_PRICE: Advice = {
  text: 'The price: while no operator runs, a deleted pod is not created again, and commits stop if a second pod is deleted. Pods need not wait if the API server has MutatingAdmissionPolicy, or if the restore container is in the pod template. To add that container to the template, run what this prints',
  action: { kind: 'PrintPatches' },
};

/**
 * Whether a pod that is created while no operator runs can start without `restore`. A MutatingAdmissionPolicy does not rule that out,
 * because the policy adds `restore` only while the pod template is unchanged since the operator last saw it.
 */
export function mayMissRestore(
  settings: { readonly injectRestore?: boolean | undefined; readonly failurePolicy?: string | undefined } | undefined,
  status: ProtectionStatus | undefined,
): boolean {
  return settings?.injectRestore === true && settings.failurePolicy !== 'Fail' && status?.injection?.by !== 'Template';
}
