import type { ClusterSpec } from '../../../api/cluster-spec.ts';

/** What to do when a safekeeper refuses the operator's credentials; the end of a sentence. */
export function describeCredentialRemedy({ tokenSecretRef }: Pick<ClusterSpec, 'tokenSecretRef'>): string {
  return tokenSecretRef === undefined
    ? 'Set spec.auth.tokenSecretRef of the cluster'
    : `Renew the token at key ${tokenSecretRef.key} of Secret ${tokenSecretRef.name}, to which spec.auth.tokenSecretRef refers`;
}

export const FORMER_PROCESS = 'which may still be in use at';

/** What to do when safekeepers respond with wrong ids; the end of a sentence. */
export function describeIdRemedy({ source }: Pick<ClusterSpec, 'source'>, problem = ''): string {
  if (problem.includes(FORMER_PROCESS))
    return 'The second address is a process that has outlived its pod: reconnect its node or switch that off, and keep the new pod';
  return source.kind === 'static'
    ? 'Correct spec.safekeepers of the cluster'
    : 'Give every safekeeper an id of its own, and delete the pod that should not have this one';
}
