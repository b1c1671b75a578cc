import { lastFound, type SafekeeperClusterStatus } from '../../api/cluster-status.ts';
import { CONDITION_TYPES } from '../../api/condition.ts';
import { toSafekeeperId } from '../../api/fields.ts';
import type { SafekeeperCluster } from '../../api/resources.ts';
import {
  conditionsOfVerdict,
  type OutcomeEvent,
  pauseEventOf,
  type ResourceProblem,
  SEVERAL_CAUSES,
  stateOf,
  type Verdict,
} from '../../domain/conditions/conditions.ts';
import {
  AVAILABILITY_UNKNOWN,
  AVAILABLE,
  COMMITS_WAITING,
  QUORUM_PRESENT,
  QUORUM_UNKNOWN,
  UNAVAILABLE,
} from '../../domain/conditions/quorum-conditions.ts';
import type { Condition, ConditionType, Reason } from '../../domain/conditions/reasons.ts';
import { listSteps, nextSteps } from '../../domain/next-steps/cluster-steps.ts';
import { claimConditions, findCondition, ownConditions } from '../../kube/reporting/conditions.ts';
import { semanticEqual } from '../../base/semantic-equal.ts';
import { POSITIONS_AGE_MS_MAX } from '../state/stored-facts.ts';
import { cut } from '../../api/bounds.ts';
import type { Census } from './census.ts';
import { healingOf } from './healing.ts';
import { withLastPlaces } from './last-places.ts';
import { censusOf, maintenanceOf } from './maintenance.ts';
import type { ClusterRuntime } from '../state/cluster-runtime.ts';
import { NOTICE_REASONS, noticesOf } from './notices.ts';
import { countReplacements } from '../state/replacements.ts';
import { startsOf } from './starts.ts';
import { describeUnavailable, ID_ZERO, internalError, judgeCluster, needsYou } from './verdict.ts';
import { storeMessage } from '../../api/command.ts';

/**
 * Builds the status of a scanned cluster. `refillRemaining` is the number of timelines that `restore` has yet to copy. If it is undefined,
 * the progress of a refill is kept from the last status.
 */
export function buildClusterStatus(
  object: SafekeeperCluster,
  cluster: ClusterRuntime,
  wallTimeMs: number,
  refillRemaining?: number,
): SafekeeperClusterStatus {
  const { timelines } = cluster;
  const census = censusOf(cluster);
  const stored = timelines.stored.write(
    timelines.values(),
    [...cluster.safekeepers.keys()],
    timelines.ledgerProblem === undefined,
  );
  const { safekeepers = [], maintenance } = maintenanceOf(cluster, census);
  const isRefilling = safekeepers.some(({ waiting }) => waiting === true);
  const { causes = [], ...judged } = judgeCluster(cluster, census, object.status?.protection);
  const address = { namespace: cluster.namespace, cluster: cluster.name };
  const verdict = { ...judged, message: storeMessage(judged.message, listSteps(nextSteps(causes)), address) };
  const claims = conditions(object, verdict, cluster.paused, census, wallTimeMs);
  const { generation } = object.metadata;
  const found = noticesOf(cluster, census);
  const notices = claimConditions(object.status?.conditions ?? [], found, generation, wallTimeMs);
  const placed = withLastPlaces(
    safekeepers,
    lastFound(object.status),
    cluster.podSearch?.pods ?? [],
    cluster.discovery?.unidentified,
  );
  const orderedAtMs = (id: number) => cluster.podWatch.restarts.orderedAtMs(toSafekeeperId(id));
  const starts = startsOf(placed, object.status?.internal?.starts, orderedAtMs, wallTimeMs);
  return {
    observedGeneration: object.metadata.generation,
    state: stateOf(claims),
    message: verdict.message,
    safekeepers: placed,
    maintenance,
    timelines: census.counts,
    healing: healingOf(object.status ?? {}, { counts: census.counts, isRefilling, refillRemaining }, wallTimeMs),
    missing: census.missing,
    ...stored,
    replacements: countReplacements(cluster.spec, timelines),
    internal: starts === undefined ? undefined : { starts },
    conditions: [...claims, ...notices],
  };
}

/** The status of a cluster that the operator cannot manage, for example because its spec or its credentials are unusable. */
export function buildProblemStatus(
  object: SafekeeperCluster,
  reason: ResourceProblem,
  message: string,
  wallTimeMs: number,
): SafekeeperClusterStatus {
  const verdict = reason === 'InternalError' ? internalError(message) : needsYou(reason, message);
  const { generation } = object.metadata;
  const claims = conditions(object, verdict, undefined, undefined, wallTimeMs);
  // Keep the list of safekeepers in the status while the cluster is unusable. Otherwise the operator would forget a safekeeper whose pod
  // disappears meanwhile. After a change of the spec, the addresses and states in the list may be wrong. The list is then stored without
  // them, in `internal.foundBefore`.
  const safekeepers = object.status?.observedGeneration === generation ? object.status?.safekeepers : undefined;
  const foundBefore = lastFound(object.status).map(({ id, pod, node, timelines }) => ({ id, pod, node, timelines }));
  return {
    observedGeneration: generation,
    state: stateOf(claims),
    message: cut(verdict.message),
    safekeepers,
    internal: safekeepers === undefined && foundBefore.length > 0 ? { foundBefore } : undefined,
    missing: object.status?.missing,
    baselines: object.status?.baselines,
    records: object.status?.records,
    conditions: claims,
  };
}

/**
 * Whether the status has changed enough to be written. Changes of `lastSeen` alone, and of most messages, are not
 * enough.
 */
export function needsClusterStatusUpdate(before: SafekeeperClusterStatus, after: SafekeeperClusterStatus): boolean {
  const significantFields = (status: SafekeeperClusterStatus) => {
    const { observedGeneration, state, timelines, safekeepers, missing, maintenance, replacements } = status;
    return JSON.stringify([
      // Each of these entries has a timeline's name and its WAL positions. Compare only the names, because the positions always change.
      [status.baselines, status.records?.positions].map((entries) => entries?.map((entry) => entry.split(' ', 1))),
      observedGeneration,
      state,
      // While a timeline has lost its quorum, a change of the message alone is worth a write. The message then tells people whether they
      // can run the command `rescue` now.
      findCondition(status.conditions, 'QuorumIntact')?.status === 'False' && status.message,
      // Sort the counts by name before comparing, because the API server returns fields in a different order than they were written in.
      Object.entries(timelines ?? {})
        .filter(([, count]) => count !== undefined)
        .toSorted(([a], [b]) => (a < b ? -1 : 1)),
      replacements?.map(({ safekeeper, by, ...counts }) => [
        safekeeper,
        by,
        counts.timelines,
        counts.copied,
        counts.waiting,
        counts.problem,
      ]),
      [missing?.count, missing?.names],
      status.healing?.remaining,
      [maintenance?.allowed, maintenance?.holding, maintenance?.heldBy, maintenance?.budget],
      [maintenance?.needed, maintenance?.detached, maintenance?.gone, maintenance?.message],
      safekeepers?.map(({ restarting }) => restarting),
      safekeepers?.map(
        ({ id, url, pod, node, podUid, podRestarts, reachable, verified, waiting, timelines: count, lost }) => {
          return [id, url, pod, node, podUid, podRestarts, reachable, verified, waiting, count, lost];
        },
      ),
      ownConditions(status.conditions, [...CONDITION_TYPES, ...NOTICE_REASONS])?.map(
        ({ type, status, reason, observedGeneration: of, message }) => [
          type,
          status,
          reason,
          of,
          type === 'Paused' ||
          SEVERAL_CAUSES.has(reason) ||
          reason === 'ReplicaUnreachable' ||
          reason === 'ReplicaDetached' ||
          reason === 'LeftoverReplicas' ||
          reason === 'LeftoverSeals'
            ? message
            : undefined,
        ],
      ),
    ]);
  };
  const seenAtMs = ({ safekeepers = [] }: SafekeeperClusterStatus) =>
    Math.max(0, ...safekeepers.map(({ lastSeen = '' }) => Date.parse(lastSeen) || 0));
  const arePositionsOld = Math.abs(seenAtMs(after) - seenAtMs(before)) >= POSITIONS_AGE_MS_MAX;
  return (
    significantFields(before) !== significantFields(after) ||
    hasDiskChanged(before, after) ||
    !semanticEqual(before.internal?.starts, after.internal?.starts) ||
    !semanticEqual(before.lease, after.lease) ||
    before.records?.keepsLedger !== after.records?.keepsLedger ||
    !semanticEqual(before.records?.groups, after.records?.groups) ||
    (arePositionsOld && !semanticEqual(before.records, after.records))
  );
}

function hasDiskChanged(before: SafekeeperClusterStatus, { safekeepers = [] }: SafekeeperClusterStatus): boolean {
  return safekeepers.some(({ id, disk }) => {
    const known = before.safekeepers?.find((each) => each.id === id)?.disk;
    // Do not write the status only because a disk's free space has become unknown. The free space is unknown after every restart of the
    // operator, until the operator has read it again.
    if (disk === undefined || known === undefined) return disk !== undefined;
    return Math.abs(disk.freeBytes - known.freeBytes) > disk.capacityBytes / 100;
  });
}

/** The Kubernetes events that report a change of the cluster's status, such as a new reason of `Ready`, or the start of a pause. */
export function clusterEvents(before: SafekeeperClusterStatus, after: SafekeeperClusterStatus): OutcomeEvent[] {
  const find = ({ conditions: claims }: SafekeeperClusterStatus, type: ConditionType) => findCondition(claims, type);
  const paused = find(after, 'Paused');
  const pause = pauseEventOf(
    paused?.status === 'True' ? paused.message : undefined,
    find(before, 'Paused')?.status === 'True',
  );
  const events = pause === undefined ? [] : [pause];
  const hasZero = ({ safekeepers }: SafekeeperClusterStatus) => safekeepers?.some(({ id }) => id === 0) === true;
  if (hasZero(after) && !hasZero(before)) {
    events.push({ type: 'Warning', reason: 'SafekeeperIdZero', message: ID_ZERO });
  }
  const [was, is] = [find(before, 'Ready'), find(after, 'Ready')];
  const isPlanned = (status: SafekeeperClusterStatus) => find(status, 'Reconciling')?.reason === 'Restarting';
  // A planned restart gets no event, unless it has taken too long and no longer counts as planned.
  if (is === undefined || isPlanned(after) || (is.reason === was?.reason && !isPlanned(before))) return events;
  const { message } = is;
  if (is.reason === 'InternalError') return [...events, { type: 'Warning', reason: is.reason, message }];
  // No warning for a member that has just returned and is catching up.
  if (is.status === 'Unknown' || is.reason === 'ReplicaDetached') return events;
  // The cast to `Reason` is safe, because only the operator writes the condition `Ready`.
  if (is.status === 'False') return [...events, { type: 'Warning', reason: is.reason as Reason, message }];
  return was?.status === 'False' && !isPlanned(before)
    ? [...events, { type: 'Normal', reason: 'Recovered', message }]
    : events;
}

function conditions(
  object: SafekeeperCluster,
  verdict: Verdict,
  paused: string | undefined,
  census: Census | undefined,
  wallTimeMs: number,
): NonNullable<SafekeeperClusterStatus['conditions']> {
  const claims = [
    ...conditionsOfVerdict({ ...verdict, message: cut(verdict.message) }, paused),
    ...majorityConditions(census),
  ];
  return claimConditions(object.status?.conditions ?? [], claims, object.metadata.generation, wallTimeMs);
}

/** The conditions `QuorumIntact` and `Available`. */
function majorityConditions(census: Census | undefined): Condition[] {
  if (census === undefined)
    return [{ ...QUORUM_UNKNOWN, message: 'The cluster is not being observed.' }, AVAILABILITY_UNKNOWN];
  const {
    quorumLostCount,
    commitsWaitingCount,
    counts: { unavailable, total, redundant, degraded },
  } = census;
  const message = `Timelines that have lost their quorum: ${quorumLostCount}.`;
  const lost: Condition = { type: 'QuorumIntact', status: 'False', reason: 'QuorumLost', message };
  // If a timeline's members are unknown and some of its replicas are missing or unreachable, nobody can tell whether a majority is left.
  const isInDoubt = census.troubles.some(
    ({ redundancy, holdsMaintenance }) => redundancy === 'unknown' && holdsMaintenance,
  );
  // If a safekeeper is unreachable, the operator cannot tell whether every timeline still has a majority, in two cases:
  // - It has not read the replicas of some timelines yet.
  // - It knows no timeline at all. There may still be timelines whose last replicas are on the unreachable safekeeper.
  const isUnread = !census.areAllUp && (total === 0 || redundant + degraded < total);
  if (unavailable === undefined && (isInDoubt || isUnread))
    return [quorumLostCount > 0 ? lost : QUORUM_UNKNOWN, AVAILABILITY_UNKNOWN];
  const waiting = {
    ...COMMITS_WAITING,
    message: `Timelines whose commits wait for a recovery: ${commitsWaitingCount}.`,
  };
  if (unavailable === undefined)
    return [quorumLostCount > 0 ? lost : QUORUM_PRESENT, commitsWaitingCount > 0 ? waiting : AVAILABLE];
  const stopped = { ...UNAVAILABLE, message: `${describeUnavailable(unavailable)}: no majority is reachable.` };
  return [quorumLostCount > 0 ? lost : QUORUM_UNKNOWN, stopped];
}
