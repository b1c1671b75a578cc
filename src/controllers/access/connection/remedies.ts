import type { ClusterSpec } from '../../../api/cluster-spec.ts';
import type { Advice } from '../../../domain/advice.ts';

/** The advice for a safekeeper that refuses the operator's credentials. */
export function adviseCredentials({ tokenSecretRef }: Pick<ClusterSpec, 'tokenSecretRef'>): Advice {
  return tokenSecretRef === undefined
    ? { text: 'Set spec.auth.tokenSecretRef of the cluster' }
    : {
        text: `Renew the token at key ${tokenSecretRef.key} of Secret ${tokenSecretRef.name}, to which spec.auth.tokenSecretRef refers`,
      };
}

/** Why the responses for a safekeeper id must not be used. */
export interface IdConflict {
  readonly problem: string;
  /** Set if the safekeeper's previous process may still be running, at the address of its previous pod. */
  readonly hasFormerProcess?: true;
}

export function adviseIds({ source }: Pick<ClusterSpec, 'source'>, { hasFormerProcess }: IdConflict): Advice {
  if (hasFormerProcess === true)
    return {
      text: 'The second address is a process that has outlived its pod: reconnect its node or switch that off, and keep the new pod',
    };
  return source.kind === 'static'
    ? { text: 'Correct spec.safekeepers of the cluster' }
    : { text: 'Give every safekeeper an id of its own, and delete the pod that should not have this one' };
}
