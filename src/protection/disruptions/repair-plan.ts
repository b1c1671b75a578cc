import { bounds } from '../../api/bounds.ts';
import {
  BAD_REPLICAS_MAX,
  isUnderWay,
  type ProtectionStatus,
  type Repair,
  REPAIR_TIMELINES_MAX,
  type RepairBackoff,
} from '../../api/protection.ts';
import { formatTimestamp } from '../../base/clock.ts';
import { type ClusterView, entryOf, idOf, isVerified, neededIds, podAfter } from '../pods/cluster-view.ts';
import { findSafekeeper } from '../pods/layout.ts';
import { isTerminating, type Pod } from '../pods/pod.ts';
import { blockersOf, type GateView } from './gate.ts';
import { absentIds, podToRepair } from './may-go.ts';
import type { Trouble, WantedRepairs } from '../scanned-cluster.ts';

const FIRST_PAUSE_MS = 60_000;
const PAUSE_MAX_MS = 24 * 60 * 60_000;
/**
 * A person may declare a safekeeper gone for good (`rescue --gone`), and yet it may come back and be restarted for a repair. The repair
 * then waits only this long for the safekeeper to respond, counted from the decision to restart it.
 */
const GONE_AGAIN_MS = 2 * 60_000;
/**
 * A person may declare a safekeeper gone for good (`rescue --gone`), and yet it may come back and be restarted for a repair. While the new
 * pod's `restore` container responds, the repair waits up to this long for the safekeeper. That is longer than `GONE_AGAIN_MS`, because
 * `restore` may be busy copying timelines.
 */
const GONE_IN_RESTORE_MS = 15 * 60_000;
const CRASHES_MIN = 2;
/**
 * How many times a rescue may restart the same safekeeper without the usual pause between restarts. A rescue needs this many restarts to
 * get WAL from remote storage into the pageserver.
 */
const RESCUE_RESTARTS = 4;
export const RESCUING = 'Rescuing';
export const CRASHING = 'Crashing';
/**
 * The causes of a repair in which the operator only guesses that a restart will help, because no file is known to be bad. If the restart
 * does not help, the operator does not repeat it.
 */
const GUESSES: ReadonlySet<string | undefined> = new Set([CRASHING, 'ReplicaStuck']);
/**
 * The operator restarts a safekeeper that crashes or has a stuck replica, in the hope that this helps. If it does not, another restart is
 * held back, unless other timelines are affected this time. After this many useless restarts, it is held back even then.
 */
const GUESSES_MAX = 2;

export type Repairs = Pick<ProtectionStatus, 'repair' | 'backoffs'>;

/**
 * The cluster's current repair and the results of earlier repairs, as the status should store them now. Only one repair runs at a time.
 * `wanted` lists the safekeepers that need a restart and can stop without harm to their timelines.
 */
// oxlint-disable-next-line complexity
export function planRepair(view: GateView, wanted: WantedRepairs): Repairs {
  const { nowMs } = view;
  const { repair: last, backoffs: stored = [] } = view.status.protection ?? {};
  const backoffs = stored
    // A backoff is the delay before a safekeeper's next restart. Forget a backoff once it has been over for `PAUSE_MAX_MS`. Also forget one
    // that ends more than `PAUSE_MAX_MS` in the future, which happens only if the clock was set back.
    .filter(({ until }) => until === undefined || Math.abs(nowMs - Date.parse(until)) <= PAUSE_MAX_MS)
    .map((backoff) => withResult(view, backoff, wanted, nowMs));
  const result = (repair: Repair | undefined, all = backoffs) => ({
    repair,
    backoffs: all.length > 0 ? all : undefined,
  });
  const mayRestart = (pod: Pod) => !isTerminating(pod) && blockersOf(view, pod, 'Repair').length === 0;
  if (last !== undefined && isUnderWay(last)) {
    const { safekeeper, podUid, restarts } = last;
    const ended = { ...last, timelines: [], isCrashing: undefined };
    const [pod, next] = [podToRepair(view), podAfter(view, safekeeper, podUid)];
    if (pod !== undefined)
      return result(
        wanted.has(safekeeper) && mayRestart(pod) ? last : { ...ended, restarts: Math.max(0, restarts - 1) },
      );
    const crashesAgain = next !== undefined && last.isCrashing === true && isCrashing(next);
    const isBack = next !== undefined && entryOf(view, next)?.reachable === true;
    if (!isBack && !crashesAgain && isAwaited(view, last)) return result(last);
    // If another safekeeper is down, end this attempt without the usual delay before the next one. `restore` had no chance to copy from
    // that safekeeper, so the attempt does not show whether the repair can work.
    if (absentIds(view, safekeeper).length > 0) return result(ended);
    const backoff = { ...backoffAfter(last, nowMs), ...(crashesAgain ? UNCHANGED : {}) };
    const others = backoffs.filter((each) => each.safekeeper !== safekeeper);
    return result(ended, [...others, backoff].slice(-bounds.safekeeperCountMax));
  }
  for (const [safekeeper, trouble] of wanted) {
    const { timelines: names, cause } = trouble;
    const earlier = backoffs.find(
      (each) =>
        each.safekeeper === safekeeper &&
        (isSameTrouble(each, trouble) || isSameGuess(each, cause)) &&
        (each.cause === RESCUING) === (cause === RESCUING),
    );
    if (earlier !== undefined && isSameTrouble(earlier, trouble) && !(nowMs >= Date.parse(earlier.until ?? '')))
      continue;
    const podUid = view.pods.find((pod) => entryOf(view, pod)?.id === safekeeper && mayRestart(pod))?.metadata.uid;
    if (podUid === undefined) continue;
    const timelines = names.toSorted().slice(0, REPAIR_TIMELINES_MAX);
    const [isCrashing, restarts] = [names.length === 0 || undefined, (earlier?.restarts ?? 0) + 1];
    return result({ safekeeper, podUid, timelines, isCrashing, cause, restarts, decidedAt: formatTimestamp(nowMs) });
  }
  return result(last);
}

/**
 * Whether the repair should keep waiting for the restarted safekeeper to come back. It waits as long as timelines depend on that
 * safekeeper. If a person has declared the safekeeper gone for good (`rescue --gone`), the repair still waits for a limited time,
 * because the safekeeper may simply not have finished restarting.
 */
function isAwaited(view: GateView, { safekeeper }: Repair): boolean {
  const isGone = view.status.maintenance?.gone?.includes(safekeeper) === true;
  const isRestoring =
    view.status.safekeepers?.some(({ id, waiting }) => id === safekeeper && waiting === true) === true;
  const isRecent = (view.repairAgeMs ?? 0) < (isRestoring ? GONE_IN_RESTORE_MS : GONE_AGAIN_MS);
  return neededIds(view).includes(safekeeper) || (isGone && isRecent);
}

const UNCHANGED = { result: 'Unchanged', until: undefined } as const;

function isSameGuess(backoff: RepairBackoff, cause: string): boolean {
  return GUESSES.has(cause) && backoff.cause === cause && backoff.result !== 'Succeeded';
}

/** Whether the safekeeper has the same problem as at its last repair. `backoff` describes that repair, and delays the next restart. */
export function isSameTrouble(backoff: RepairBackoff, { timelines: names, cause }: Trouble): boolean {
  const { timelines, restarts } = backoff;
  if (isSameGuess(backoff, cause) && restarts >= GUESSES_MAX) return true;
  const first = names.toSorted().slice(0, BAD_REPLICAS_MAX);
  return first.length === 0 ? timelines.length === 0 : first.every((name) => timelines.includes(name));
}

function backoffAfter({ safekeeper, timelines, cause, restarts }: Repair, nowMs: number): RepairBackoff {
  const rescuePauseMs = restarts < RESCUE_RESTARTS ? 0 : FIRST_PAUSE_MS;
  const pauseMs = cause === RESCUING ? rescuePauseMs : Math.min(PAUSE_MAX_MS, FIRST_PAUSE_MS * 4 ** (restarts - 1));
  const until = formatTimestamp(nowMs + pauseMs);
  return { safekeeper, timelines: timelines.slice(0, BAD_REPLICAS_MAX), cause, restarts, until };
}

function isStepOfRescue({ cause, restarts }: RepairBackoff): boolean {
  return cause === RESCUING && restarts < RESCUE_RESTARTS;
}

/**
 * Records in `backoff.result` whether the safekeeper's last repair has helped. The repair has succeeded once the new pod has all its
 * replicas. It has failed if the same replicas need a repair again without the pod ever getting that far.
 */
function withResult(view: ClusterView, backoff: RepairBackoff, wanted: WantedRepairs, nowMs: number): RepairBackoff {
  const { safekeeper, result, until } = backoff;
  const again = wanted.get(safekeeper);
  if (again !== undefined && isSameTrouble(backoff, again)) {
    if (result === 'Succeeded' || isStepOfRescue(backoff)) return backoff;
    if (!GUESSES.has(again.cause) || again.cause !== backoff.cause)
      return { ...backoff, result: 'Failed', until: until ?? formatTimestamp(nowMs) };
    // The safekeeper still has its problem after the restart, but a compute may yet reconnect and end that problem. So wait until the pause
    // after the restart is over (`until`), and only then record that the restart did not help (`Unchanged`).
    return result === undefined && nowMs < Date.parse(until ?? '') ? backoff : { ...backoff, ...UNCHANGED };
  }
  if (!view.pods.some((pod) => idOf(view, pod) === safekeeper && isVerified(view, pod))) return backoff;
  // The pod looks healthy now, but its last restart did not help, so keep delaying the next one. The problem may only be hidden: for
  // example, the compute that could not reach this safekeeper may be suspended, and will fail again when it resumes.
  if (result === 'Unchanged') return { ...backoff, until: until ?? formatTimestamp(nowMs + PAUSE_MAX_MS) };
  return { ...backoff, result: result ?? 'Succeeded' };
}

/**
 * The safekeepers that once served from their current pod, and now crash at each start, for example on an empty control file. After a crash
 * the kubelet restarts only the safekeeper's container, not the init containers, so `restore` never gets to check the disk.
 */
export function crashingIds(view: ClusterView): number[] {
  return view.pods.flatMap((pod) => {
    const entry = entryOf(view, pod);
    return entry?.reachable === false && isCrashing(pod) ? entry.id : [];
  });
}

function isCrashing(pod: Pod): boolean {
  const container = pod.status?.containerStatuses?.find(({ name }) => name === findSafekeeper(pod)?.name);
  const { restartCount = 0, state, lastState } = container ?? {};
  const { exitCode = 0 } = state?.terminated ?? lastState?.terminated ?? {};
  // Do not count a container that waits for its image as crashing. People stop a safekeeper on purpose by giving it an image that cannot be
  // pulled.
  const isDown = state?.terminated !== undefined || state?.waiting?.reason === 'CrashLoopBackOff';
  return restartCount >= CRASHES_MIN && isDown && exitCode !== 0;
}
