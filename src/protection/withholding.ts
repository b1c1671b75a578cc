import type { PodEvent, Withheld } from '../api/protection.ts';
import { parseRestoreReport } from '../api/roster.ts';
import type { Evidence } from './findings/evidence.ts';
import { idOf, isWithheldFrom, podAfter } from './pods/cluster-view.ts';
import { layoutOf } from './pods/identities.ts';
import { cannotPullRestore, findRestore, hasPulled } from './pods/layout.ts';
import { isReady, type Pod } from './pods/pod.ts';
import { cut } from '../api/bounds.ts';
import { whyNotRestartable } from './pods/restartable.ts';
import { STARTING_MS } from './disruptions/rollout-state.ts';
import { admittedImage } from './proofs/rehearsals.ts';

// Decides when to leave `restore` out of new pods (to *withhold* it). The operator does so if `restore` would keep the pods from starting,
// because a pod without `restore` is better than no pod. But `restore` is never left out if the spec says `failurePolicy: Fail`, or if the
// pod's volume is being replaced by an empty one (webhook/admit.ts).

/**
 * A safekeeper that cannot come back after the operator has evicted its pod, because `restore` keeps the new pod from being created or from
 * starting.
 */
export interface Stuck extends Pick<Withheld, 'reason' | 'message'> {
  readonly safekeeper: number;
  /** The new pod; undefined if the API server refuses it. */
  readonly pod: Pod | undefined;
}

/** Decides which new pods get no `restore`, and why. `generation` is the SafekeeperCluster's `metadata.generation`. */
export function planWithholding(evidence: Evidence, generation: number | undefined): Withheld | undefined {
  const { spec, status, rehearsals, operator, pods } = evidence;
  const before = status.protection?.withheld;
  if (spec.protection?.injectRestore !== true || spec.protection.failurePolicy === 'Fail') return undefined;
  if (rehearsals === undefined || operator === undefined) return before;
  const { image } = operator;
  const failed = before?.image === image && before.generation === generation ? before : undefined;
  const stuck = findStuck(evidence);
  if (stuck !== undefined && !isWithheldFrom(failed, stuck.safekeeper)) {
    const { reason, message, safekeeper } = stuck;
    // If `restore` works in other pods, leave it out only for this safekeeper, not for the whole cluster.
    const worksElsewhere = pods.some((pod) => isReady(pod) && hasPulled(pod, admittedImage(rehearsals, image)));
    const safekeepers = worksElsewhere ? [...(failed?.safekeepers ?? []), safekeeper] : undefined;
    return { reason, message, image, generation, safekeepers };
  }
  if (failed !== undefined && failed.safekeepers === undefined) return failed;
  return (
    foresee(evidence, admittedImage(rehearsals, image), before?.image === undefined ? before : undefined) ?? failed
  );
}

/** Decides to leave `restore` out of new pods as a precaution, if the dry runs show that `restore` would keep a pod from starting. */
function foresee(
  { rehearsals = [], pods }: Evidence,
  image: string,
  before: Withheld | undefined,
): Withheld | undefined {
  if (rehearsals.some(({ admission }) => admission?.kind === 'RestoreRefused')) return { reason: 'RestoreRefused' };
  const lacksSecret = rehearsals.some(({ missingPullSecret }) => missingPullSecret !== undefined);
  // The image of `restore` seems to need a pull secret that is missing. Leave `restore` out, unless some pod has pulled the image anyway.
  //
  // Right after a full outage, however, no pod may have tried the pull yet, and a disk is especially likely to need `restore`. So do not
  // begin to leave it out while all pods are gone or still waiting for their first pull.
  const isUntried = pods.every((pod) => findRestore(pod)?.image === image && !cannotPullRestore(pod));
  if (lacksSecret && !pods.some((pod) => hasPulled(pod, image)))
    return isUntried && before === undefined ? undefined : { reason: 'ImageNotPullable' };
  const isOpen = rehearsals.some(({ admission }) => admission === undefined || admission.kind === 'Unknown');
  return isOpen ? before : undefined;
}

/**
 * The operator's last eviction of a pod, if the operator is still waiting for its outcome.
 *
 * A pod's failure to start is blamed on `restore` only after such an eviction. The safekeeper was then just seen with its replicas, so it
 * can safely start without `restore`. Any other pod that fails to start may have an empty disk, and so may need `restore`.
 */
export function openEviction({ status }: Pick<Evidence, 'status'>): PodEvent | undefined {
  const last = status.protection?.history?.find(({ action, cause }) => action === 'Evicted' && cause !== 'External');
  return last?.result === undefined ? last : undefined;
}

export function findStuck(evidence: Evidence): Stuck | undefined {
  const { pods, nowMs, refusedCreation } = evidence;
  const eviction = openEviction(evidence);
  if (eviction?.safekeeper === undefined) return undefined;
  const { safekeeper, podUid, at } = eviction;
  const pod = podAfter(evidence, safekeeper, podUid);
  if (!(nowMs - Date.parse(pod?.metadata.creationTimestamp ?? at) >= STARTING_MS)) return undefined;
  if (pod === undefined) {
    const isAway = pods.every((each) => idOf(evidence, each) !== safekeeper);
    const isForeseen = evidence.rehearsals?.some(({ admission }) => admission?.kind === 'PodRefused');
    return refusedCreation !== undefined && isAway && isForeseen !== true
      ? { safekeeper, pod, reason: 'RestoreRefused', message: cut(refusedCreation) }
      : undefined;
  }
  const disk = judgeDisk(evidence, pod, Date.parse(at));
  if (disk === 'MayDiffer' || whyNotRestartable(evidence, pod) !== undefined) return undefined;
  if (cannotPullRestore(pod)) return { safekeeper, pod, reason: 'ImageNotPullable' };
  // The new pod has not started. If `restore` is blamed, the operator starts the pod without `restore`. That is unsafe on an empty disk,
  // and an empty disk may be the very reason for the failure. So blame `restore` only if the disk is the same as before the eviction.
  const message = disk === 'Same' ? describeFailure(evidence, pod) : undefined;
  return message === undefined ? undefined : { safekeeper, pod, reason: 'RestoreDoesNotRun', message: cut(message) };
}

/**
 * Whether the pod has the same disk as before the eviction. The disk may differ if the pod's claim was created after the eviction. It may
 * also differ if the node's readiness has changed since, because a node that was down may have come back with a wiped disk.
 */
function judgeDisk({ sites, identities }: Evidence, pod: Pod, sinceMs: number): 'Same' | 'MayDiffer' | 'Unknown' {
  const site = sites?.get(pod.metadata.uid ?? '');
  if (site === undefined) return 'MayDiffer';
  const layout = layoutOf(pod, identities);
  const claim = site.claims.get((layout.ok ? layout.value.volume?.persistentVolumeClaim?.claimName : undefined) ?? '');
  const node = site.nodes.find(({ metadata }) => metadata.name === pod.spec.nodeName);
  const isLater = (time = '') => Date.parse(time) >= sinceMs;
  if (isLater(node?.status?.conditions?.find(({ type }) => type === 'Ready')?.lastTransitionTime)) return 'MayDiffer';
  if (claim === undefined || claim === 'Missing') return 'Unknown';
  return isLater(claim.metadata.creationTimestamp) ? 'MayDiffer' : 'Same';
}

/**
 * Describes why the `restore` container cannot run in this pod. Returns undefined if the container is still at work, or has succeeded.
 *
 * A failure does not count if `restore` has written a report on it. `restore` did run then, and the problem is the disk: `restore` never
 * keeps a safekeeper with an intact disk from starting.
 */
// oxlint-disable-next-line complexity
function describeFailure({ restoring, spec }: Evidence, pod: Pod): string | undefined {
  const status = pod.status?.initContainerStatuses?.find(({ name }) => name === findRestore(pod)?.name);
  const { running, waiting, terminated } = status?.state ?? {};
  const ended = terminated ?? status?.lastState?.terminated;
  if (parseRestoreReport(ended?.message ?? '') !== undefined) return undefined;
  if (ended !== undefined)
    return ended.exitCode === 0 ? undefined : `it exited with code ${ended.exitCode} (${ended.reason ?? 'Error'})`;
  // While `restore` runs, it responds to the operator's scans, but only over plain HTTP. So with HTTPS, its silence is no sign of failure.
  const wouldRespond = spec.source.kind === 'pods' && spec.source.pods.scheme === 'HTTP';
  const isSilent = wouldRespond && restoring?.has(pod.metadata.uid ?? '') !== true;
  if (running !== undefined) return isSilent ? 'the container neither ended nor responded' : undefined;
  return waiting?.reason?.endsWith('Error') === true ? (waiting.message ?? waiting.reason) : undefined;
}
