import { bounds } from '../../api/bounds.ts';
import {
  BAD_REPLICAS_MAX,
  type ProtectionStatus,
  type Repair,
  REPAIR_TIMELINES_MAX,
  type RepairBackoff,
} from '../../api/protection.ts';
import { formatTimestamp } from '../../base/clock.ts';
import { type ClusterView, entryOf, idOf } from '../pods/cluster-view.ts';
import { layoutOf } from '../pods/identities.ts';
import { findRestore, findSafekeeper, isPersistent, readsRoster } from '../pods/layout.ts';
import { isReady, isTerminating, type Pod, workloadOf } from '../pods/pod.ts';
import { isLabelled, isUnderWay, neededIds, podToRepair } from './budget-plan.ts';

const FIRST_PAUSE_MS = 60_000;
const PAUSE_MAX_MS = 24 * 60 * 60_000;
const CRASHES_MIN = 2;

export type Repairs = Pick<ProtectionStatus, 'repair' | 'backoffs'>;

/**
 * The cluster's one repair as it should be recorded now. `wanted` has the timelines of each safekeeper that may be
 * restarted. Only a safekeeper whose same replicas are bad again has to wait.
 */
export function planRepair(view: ClusterView, wanted: ReadonlyMap<number, readonly string[]>, nowMs: number): Repairs {
  const { repair: last, backoffs: stored = [] } = view.status.protection ?? {};
  // After a step of the clock a time may be far in the future.
  const backoffs = stored.filter(({ until }) => Math.abs(nowMs - Date.parse(until)) <= PAUSE_MAX_MS);
  const result = (repair: Repair | undefined, all = backoffs) => ({
    repair,
    backoffs: all.length > 0 ? all : undefined,
  });
  const othersThan = (id: number) => backoffs.filter(({ safekeeper }) => safekeeper !== id);
  if (last !== undefined && isUnderWay(last)) {
    const repair = advanceRepair(view, last, wanted.has(last.safekeeper));
    // Only a restart that took place, and had its witnesses, delays the next one.
    if (isUnderWay(repair) || podToRepair(view) !== undefined || !doOthersServe(view, last.safekeeper))
      return result(repair);
    return result(
      repair,
      [...othersThan(last.safekeeper), backoffAfter(last, nowMs)].slice(-bounds.safekeeperCountMax),
    );
  }
  for (const [safekeeper, names] of wanted) {
    const timelines = names.toSorted().slice(0, REPAIR_TIMELINES_MAX);
    const earlier = backoffs.find((each) => each.safekeeper === safekeeper);
    const isRepeated = timelines.slice(0, BAD_REPLICAS_MAX).every((name) => earlier?.timelines.includes(name) === true);
    const repeats = isRepeated ? earlier : undefined;
    if (repeats !== undefined && nowMs < Date.parse(repeats.until)) continue;
    const podUid = view.pods.find((pod) => entryOf(view, pod)?.id === safekeeper && mayRestart(view, pod))?.metadata
      .uid;
    if (podUid === undefined) continue;
    const [isCrashing, restarts] = [names.length === 0 || undefined, (repeats?.restarts ?? 0) + 1];
    return result({ safekeeper, podUid, timelines, isCrashing, restarts, decidedAt: formatTimestamp(nowMs) });
  }
  return result(last);
}

function backoffAfter({ safekeeper, timelines, restarts }: Repair, nowMs: number): RepairBackoff {
  const until = formatTimestamp(nowMs + Math.min(PAUSE_MAX_MS, FIRST_PAUSE_MS * 4 ** (restarts - 1)));
  return { safekeeper, timelines: timelines.slice(0, BAD_REPLICAS_MAX), restarts, until };
}

function advanceRepair(view: ClusterView, repair: Repair, isWanted: boolean): Repair {
  const pod = podToRepair(view);
  const ended = { ...repair, timelines: [], isCrashing: undefined };
  if (pod !== undefined)
    return isWanted && mayRestart(view, pod) ? repair : { ...ended, restarts: Math.max(0, repair.restarts - 1) };
  const isBack = view.pods.some(
    (each) => idOf(view, each) === repair.safekeeper && entryOf(view, each)?.reachable === true && !isTerminating(each),
  );
  return isBack || !neededIds(view).includes(repair.safekeeper) ? ended : repair;
}

/**
 * Safekeepers that have served from their pod, and now end at each start: an empty control file does that. The kubelet
 * restarts only their container, so no `restore` looks at the disk.
 */
export function crashingIds(view: ClusterView): number[] {
  return view.pods.flatMap((pod) => {
    const entry = entryOf(view, pod);
    const container = pod.status?.containerStatuses?.find(({ name }) => name === findSafekeeper(pod)?.name);
    const { restartCount = 0, state, lastState } = container ?? {};
    const { exitCode = 0 } = state?.terminated ?? lastState?.terminated ?? {};
    // Waiting for an image is no crash, and is how a person stops a safekeeper.
    const isDown = state?.terminated !== undefined || state?.waiting?.reason === 'CrashLoopBackOff';
    const isCrashing = restartCount >= CRASHES_MIN && isDown && exitCode !== 0;
    return isCrashing && entry?.reachable === false && isLabelled(view, pod, 'verified') ? entry.id : [];
  });
}

/** Whether the pod comes back, with its disk and a `restore` that reads the roster, and all others still serve. */
export function mayRestart(view: ClusterView, pod: Pod): boolean {
  return (
    !isTerminating(pod) &&
    ['StatefulSet', 'Deployment'].includes(workloadOf(pod)?.kind ?? '') &&
    isPersistent(layoutOf(pod, view.identities)) &&
    (findRestore(pod) === undefined || readsRoster(pod)) &&
    doOthersServe(view, idOf(view, pod))
  );
}

function doOthersServe(view: ClusterView, ownId: number | undefined): boolean {
  const serves = (id: number) =>
    view.pods.some((each) => entryOf(view, each)?.id === id && isReady(each) && !isTerminating(each));
  return neededIds(view).every((id) => id === ownId || serves(id));
}
