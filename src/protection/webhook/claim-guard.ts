import { SELECTED_NODE } from '../pods/nodes.ts';

// Keeps a safekeeper's new volume off the nodes of the other safekeepers. A topology spread constraint cannot do that alone: it counts
// pods, so another safekeeper's node looks free while that safekeeper's pod is being created again.
//
// Before the scheduler binds a pod with a new claim, it writes the chosen node into an annotation of the claim. If the API server refuses
// that write, no volume is provisioned, and the scheduler tries again later.

/** A PersistentVolumeClaim, and the nodes on which it must not get its volume. */
export interface GuardedClaim {
  readonly claim: string;
  readonly avoidNodes: readonly string[];
}

/** The scheduler shows this text in the pod's events. */
export const NODE_IS_TAKEN =
  'the chosen node has the volume of another safekeeper, so this safekeeper waits for a node of its own';

/**
 * A CEL condition that matches an attempt to assign the claim to one of `avoidNodes`. Every matching update is refused: by the webhook, or
 * by `failurePolicy: Fail` while no operator runs.
 *
 * If the claim is already on one of those nodes, its updates do not match. Otherwise even its finalizer could not be removed.
 */
export function choosesAvoidedNode({ claim, avoidNodes }: GuardedClaim): string {
  const hasAvoidedNode = (object: string) => {
    const all = `${object}.metadata.annotations`;
    return `(has(${all}) && "${SELECTED_NODE}" in ${all} && ${all}["${SELECTED_NODE}"] in ${JSON.stringify(avoidNodes)})`;
  };
  return `request.name == ${JSON.stringify(claim)} && ${hasAvoidedNode('object')} && !${hasAvoidedNode('oldObject')}`;
}
