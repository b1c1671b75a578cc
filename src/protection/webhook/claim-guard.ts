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
 * A CEL condition that is true if an update assigns the claim to one of `avoidNodes`. The webhook refuses every such update. While no
 * operator runs, `failurePolicy: Fail` makes the API server refuse the update instead, which has the same effect. Other updates of claims
 * are not sent to the webhook. A claim that is already assigned to one of those nodes can still be changed, for example to remove its
 * finalizer.
 */
export function choosesAvoidedNode({ claim, avoidNodes }: GuardedClaim): string {
  const hasAvoidedNode = (object: string) => {
    const all = `${object}.metadata.annotations`;
    return `(has(${all}) && "${SELECTED_NODE}" in ${all} && ${all}["${SELECTED_NODE}"] in ${JSON.stringify(avoidNodes)})`;
  };
  return `request.name == ${JSON.stringify(claim)} && ${hasAvoidedNode('object')} && !${hasAvoidedNode('oldObject')}`;
}
