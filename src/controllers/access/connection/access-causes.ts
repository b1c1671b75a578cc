import type { ClusterSpec } from '../../../api/cluster-spec.ts';
import type { AccessCause } from '../../../domain/next-steps/access-steps.ts';

/**
 * Why the operator cannot be sure which process has a safekeeper's id, for example because two addresses respond with that id. The operator
 * does not use the safekeeper's responses meanwhile.
 */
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
