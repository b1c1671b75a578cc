import { TIMELINE_NAMES } from '../api/names.ts';
import { type Clock, formatTimestamp } from '../base/clock.ts';
import type { KubeObject } from '../kube/object.ts';

/** How long the operator waits for a deleted object to disappear. After that, the object's status reports that the deletion is held up. */
const DELETION_TIMEOUT_MS = 60_000;

export type Terminating =
  /** The object is expected to disappear. `afterMs` says when to check again. */
  { readonly kind: 'Expected'; readonly afterMs: number } | { readonly kind: 'Held'; readonly message: string };

/**
 * Decides what to do about an object that is being deleted. Undefined if the object is not being deleted. The operator no longer manages
 * such an object, but a finalizer may keep the object from disappearing. The object's status must then be changed, or the status would go
 * on saying that all is safe.
 */
export function judgeTerminating(
  { kind, metadata }: KubeObject,
  clock: Pick<Clock, 'wallTimeMs'>,
): Terminating | undefined {
  const { deletionTimestamp, finalizers = [] } = metadata;
  if (deletionTimestamp === undefined) return undefined;
  const sinceMs = Date.parse(deletionTimestamp);
  const afterMs = sinceMs + DELETION_TIMEOUT_MS - clock.wallTimeMs();
  // Cap the wait. Otherwise the check would be postponed for long if the operator's clock shows a much earlier time than the API server's.
  if (afterMs > 0) return { kind: 'Expected', afterMs: Math.min(afterMs, DELETION_TIMEOUT_MS) };
  const holder = finalizers.length === 0 ? '' : `, and is held up by the finalizer ${finalizers.join(', ')}`;
  const result =
    kind === TIMELINE_NAMES.kind
      ? 'the operator no longer uses this object'
      : 'the operator no longer restores replicas in this cluster';
  const message = `the deletion of this object began at ${formatTimestamp(sinceMs)}${holder}. So ${result}.`;
  return { kind: 'Held', message };
}
