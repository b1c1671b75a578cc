import { cut } from '../../api/bounds.ts';
import { describeMaintenanceBlockers, type Maintenance } from '../../api/maintenance.ts';
import { findMissingPod, isUnderWay } from '../../api/protection.ts';
import { USUAL_MEMBER_COUNT } from '../../domain/membership.ts';
import { findCondition } from '../../kube/reporting/conditions.ts';
import {
  type ClusterView,
  entryOf,
  idOf,
  isServing,
  isVerified,
  neededIds,
  wasVerified,
} from '../pods/cluster-view.ts';
import { layoutOf } from '../pods/identities.ts';
import { isPersistent } from '../pods/layout.ts';
import { isReady, isTerminating, type Pod } from '../pods/pod.ts';

// Rules that say whether the cluster can do without a given safekeeper. gate.ts and the plan for the PodDisruptionBudget use these rules.
// The rules check the pods as well as `status.maintenance`, because that field is out of date as soon as a safekeeper restarts. If it is
// unknown whether the cluster can do without a safekeeper, that safekeeper's pod must not be removed.

/** Why the pod has to stay, as a message; undefined if it may be removed. */
export function objectionTo(view: ClusterView, pod: Pod, losesDisk = false): string | undefined {
  const keepsDisk = !losesDisk && isPersistent(layoutOf(pod, view.identities));
  // A safekeeper that is down and keeps its disk may always be restarted, because no timeline loses anything by that.
  if (keepsDisk && !isReady(pod) && entryOf(view, pod)?.reachable !== true) return undefined;
  const id = idOf(view, pod);
  if (id === undefined) return `it is not known which safekeeper runs in pod ${pod.metadata.name}`;
  const { timelines, conditions } = view.status;
  const lacksQuorum =
    (timelines?.unavailable ?? 0) > 0 || findCondition(conditions, 'QuorumIntact')?.status === 'False';
  if (!keepsDisk && lacksQuorum)
    return "some timelines have no majority, and this safekeeper's disk may have their last copy";
  // Normally a safekeeper may stop only after all others were seen with all their replicas. That rule is skipped if this safekeeper was not
  // seen with all its own (`isVerified` is false). Otherwise two safekeepers with bad replicas would each wait for the other's repair, even
  // if they have no timeline in common.
  return objection(view, id, isVerified(view, pod));
}

/**
 * Why a drain may not evict a pod now; undefined if an eviction is allowed. A drain may pick any of the pods, so the cluster must be able
 * to spare whichever pod is picked.
 */
export function objectionToAny(view: ClusterView): string | undefined {
  return objection(view, undefined, true);
}

/**
 * Why the data on the safekeeper's disk must not be discarded; undefined if it may be. The main condition for discarding the data is that
 * every other safekeeper has all its replicas.
 */
export function whyDiskStays(view: ClusterView, id: number | undefined): string | undefined {
  const [unproven] = othersWithout(view, id, (pod) => isVerified(view, pod));
  if (unproven !== undefined) return `safekeeper ${unproven} has not been seen with all its replicas yet`;
  const known = new Set([...view.identities, ...(view.status.safekeepers ?? [])].map((each) => each.id));
  if (known.size < USUAL_MEMBER_COUNT && view.spec.protection?.acceptedFindings?.includes('TooFewSafekeepers') !== true)
    return "fewer than three safekeepers are known, so this safekeeper's disk may have the last copy of the WAL";
  if (mayHaveAllTimelines(view, id))
    return "the other safekeepers have no timeline, and this safekeeper's disk was never read, so that disk may have timelines that exist nowhere else";
  return view.status.missing === undefined
    ? undefined
    : "some timelines are missing, and this safekeeper's disk may have their last copy";
}

/**
 * Whether this safekeeper's disk may hold the cluster's only timelines. For example, safekeepers 1 and 2 are empty, and the operator has
 * never been able to read safekeeper 3. The cluster then looks empty, but safekeeper 3 may have timelines.
 */
export function mayHaveAllTimelines({ status, identities }: ClusterView, id: number | undefined): boolean {
  const isUnread = status.safekeepers?.find((each) => each.id === id)?.timelines === undefined;
  const wasEmpty =
    status.protection?.observedEmpty === true && identities.find((each) => each.id === id)?.hadTimelines === false;
  return isUnread && status.timelines?.total === 0 && !wasEmpty;
}

/**
 * Whether the safekeeper has ever responded to the operator. If not, its disk may hold timelines that the operator does not know.
 *
 * Do not use the status field `hadTimelines` for this. It can be set without any response, when a person writes the safekeeper's id into a
 * pod annotation.
 */
export function wasEverRead({ status, identities }: ClusterView, id: number): boolean {
  return (
    status.safekeepers?.find((each) => each.id === id)?.timelines !== undefined ||
    identities.find((each) => each.id === id)?.dataDirectory !== undefined
  );
}

/** Why the state of the pods forbids an eviction now, as `status.maintenance` reports it. */
export type Hold = Pick<Maintenance, 'message' | 'needed'>;

/**
 * Why a drain may not evict a safekeeper's pod now, in the form that the cluster's status shows. Undefined if a pod may be evicted, or if
 * the safekeepers do not run in pods.
 */
export function holdOf(view: ClusterView): Hold | undefined {
  const why = view.spec.source.kind === 'pods' ? objectionToAny(view) : undefined;
  if (why === undefined) return undefined;
  const staying = view.pods.filter((pod) => objectionTo(view, pod) !== undefined);
  const ids = new Set(staying.flatMap((pod) => idOf(view, pod) ?? []));
  return { message: cut(why), needed: [...ids].sort((a, b) => a - b) };
}

function objection(view: ClusterView, id: number | undefined, awaitsVerification: boolean): string | undefined {
  const { maintenance } = view.status;
  const [absent] = absentIds(view, id);
  if (absent !== undefined) return `safekeeper ${absent} has no ready pod that responds to the operator`;
  if (findMissingPod(view.status.protection) !== undefined)
    return 'a pod is missing, and may belong to a safekeeper that the operator has never seen';
  if (maintenance === undefined) return 'the operator has not read the timelines';
  if (!maintenance.allowed && (id === undefined || maintenance.needed?.includes(id) !== false))
    return describeMaintenanceBlockers(maintenance);
  const repaired = podToRepair(view);
  if (repaired !== undefined && idOf(view, repaired) !== id)
    return `pod ${repaired.metadata.name} is about to be restarted for a repair`;
  const isProven = (pod: Pod) => isServing(view, pod) && (isVerified(view, pod) || wasVerified(view, pod));
  const [unverified] = awaitsVerification ? othersWithout(view, id, isProven) : [];
  return unverified === undefined
    ? undefined
    : `safekeeper ${unverified} has not been seen with all its replicas since it started`;
}

/** The safekeepers, other than `id`, that timelines depend on and that are not serving now. */
export function absentIds(view: ClusterView, id: number | undefined): number[] {
  return othersWithout(view, id, (pod) => isServing(view, pod));
}

function othersWithout(view: ClusterView, id: number | undefined, fits: (pod: Pod) => boolean): number[] {
  // Besides the safekeepers that timelines depend on, check the one that is being restarted for a repair. Do so even if a person has
  // declared that safekeeper gone for good (`rescue --gone`).
  const repair = view.status.protection?.repair;
  const restarted = repair !== undefined && isUnderWay(repair) ? [repair.safekeeper] : [];
  return [...new Set([...neededIds(view), ...restarted])].filter(
    (other) => other !== id && !view.pods.some((pod) => idOf(view, pod) === other && fits(pod)),
  );
}

/** The pod that is about to be restarted for a repair (`status.protection.repair`). Undefined once that pod is terminating. */
export function podToRepair({ status, pods }: ClusterView): Pod | undefined {
  const repair = status.protection?.repair;
  return isUnderWay(repair)
    ? pods.find((pod) => pod.metadata.uid === repair?.podUid && !isTerminating(pod))
    : undefined;
}
