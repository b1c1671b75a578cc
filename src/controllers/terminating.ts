import { TIMELINE_NAMES } from '../api/names.ts';
import { type Clock, formatTimestamp } from '../base/clock.ts';
import type { KubeObject } from '../kube/object.ts';

/** How long the operator waits for a deleted object to disappear. After that, the object's status reports that the deletion is held up. */
const DELETION_TIMEOUT_MS = 60_000;

export type Terminating =
  /** The object is expected to disappear. `afterMs` says when to check again. */
  { readonly kind: 'Expected'; readonly afterMs: number } | { readonly kind: 'Held'; readonly message: string };

/**
 * Checks whether the object's deletion is taking too long, for example because of a finalizer. Undefined if the object is not being
 * deleted. The operator stops managing an object as soon as its deletion begins. So an object that lingers needs a new status: its old
 * status would go on saying that all is safe.
 */
export function judgeTerminating(
  { kind, metadata }: KubeObject,
  clock: Pick<Clock, 'wallTimeMs'>,
): Terminating | undefined {
  const { deletionTimestamp, finalizers = [] } = metadata;
  if (deletionTimestamp === undefined) return undefined;
  const sinceMs = Date.parse(deletionTimestamp);
  const afterMs = sinceMs + DELETION_TIMEOUT_MS - clock.wallTimeMs();
  // Wait at most `DELETION_TIMEOUT_MS`. The deletion time comes from the API server's clock. If that clock is an hour faster than the
  // operator's, `afterMs` is an hour too long.
  if (afterMs > 0) return { kind: 'Expected', afterMs: Math.min(afterMs, DELETION_TIMEOUT_MS) };
  const holder = finalizers.length === 0 ? '' : `, and is held up by the finalizer ${finalizers.join(', ')}`;
  const result =
    kind === TIMELINE_NAMES.kind
      ? 'the operator no longer uses this object'
      : 'the operator no longer restores replicas in this cluster';
  const message = `the deletion of this object began at ${formatTimestamp(sinceMs)}${holder}. So ${result}.`;
  return { kind: 'Held', message };
}
