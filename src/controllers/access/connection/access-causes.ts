import type { ClusterSpec } from '../../../api/cluster-spec.ts';
import type { AccessCause } from '../../../domain/next-steps/access-steps.ts';

/** Why the responses for a safekeeper id must not be used. */
export interface IdConflict {
  readonly problem: string;
  /** Set if the safekeeper's previous process may still be running, at the address of its previous pod. */
  readonly hasFormerProcess?: true;
}

export function idConflict({ source }: Pick<ClusterSpec, 'source'>, { hasFormerProcess }: IdConflict): AccessCause {
  return { kind: 'IdConflict', hasFormerProcess: hasFormerProcess === true, isListed: source.kind === 'static' };
}

/** The cause to report when a safekeeper refuses the operator's credentials. */
export function tokenRefused({ tokenSecretRef }: Pick<ClusterSpec, 'tokenSecretRef'>): AccessCause {
  return { kind: 'TokenRefused', secret: tokenSecretRef };
}
