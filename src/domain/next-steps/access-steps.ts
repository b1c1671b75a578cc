import type { Advice } from '../advice.ts';

// What a person should do if the operator cannot use a safekeeper or the storage controller. Used by both
// cluster-steps.ts and timeline-steps.ts.

export type AccessCause =
  | {
      readonly kind: 'IdConflict';
      /** Whether the safekeeper's previous process may still be running, at the address of its previous pod. */
      readonly hasFormerProcess: boolean;
      /** Whether `spec.safekeepers` names the safekeepers. Otherwise they are found by their pods. */
      readonly isListed: boolean;
    }
  | { readonly kind: 'TokenRefused'; readonly secret: { readonly name: string; readonly key: string } | undefined }
  | { readonly kind: 'ControllerRefuses' };

export function restoreAccess(cause: AccessCause): Advice {
  switch (cause.kind) {
    case 'IdConflict':
      if (cause.hasFormerProcess)
        return {
          text: "The safekeeper's old process may still run at its former address, although the old pod is gone. Keep the new pod. Either reconnect the node on which the old process ran, or switch that node off",
        };
      return cause.isListed
        ? { text: 'Correct spec.safekeepers of the cluster' }
        : { text: 'Give every safekeeper an id of its own, and delete the pod that should not have this id' };
    case 'TokenRefused':
      return cause.secret === undefined
        ? { text: 'Set spec.auth.tokenSecretRef of the cluster' }
        : {
            text: `Renew the token at key ${cause.secret.key} of Secret ${cause.secret.name} (named in spec.auth.tokenSecretRef)`,
          };
    case 'ControllerRefuses':
      return { text: 'Renew or set spec.storageController.tokenSecretRef', note: 'Until then nothing is restored.' };
  }
}
