import { describeDetached } from '../../api/maintenance.ts';
import { countOf, formatCount } from '../../base/text.ts';
import { findCondition } from '../../kube/reporting/conditions.ts';
import { doCommitsWait, isUnavailable, severityOf } from './severity.ts';
import { type Answer, answer, type ClusterFacts, unreachableIds } from './answer.ts';
import { sizeOf } from './groups.ts';
import { nameSafekeepers } from './words.ts';

/** Can the databases commit? The operator sees only safekeepers, not computes, so it can usually say only "probably not". */
// oxlint-disable-next-line complexity
export function answerCommits({ cluster, groups }: ClusterFacts): Answer {
  const { timelines, conditions } = cluster.status ?? {};
  const counts: { readonly total?: number; readonly unavailable?: number | undefined } = timelines ?? {};
  const total = Math.max(counts.total ?? 0, sizeOf(groups));
  const stopped = Math.max(
    counts.unavailable ?? 0,
    groups.reduce((sum, group) => sum + group.unavailableCount, 0),
  );
  const away = unreachableIds(cluster);
  const cause = away.length === 0 ? '' : `The operator cannot reach ${nameSafekeepers(away)}.`;
  const isQuorumLost = severityOf(cluster) === 'QuorumLost' || groups.some(({ severity }) => severity === 'QuorumLost');
  if (stopped > 0) {
    const who = `${formatCount(stopped)} of ${countOf(total, 'timeline')} ${stopped === 1 ? 'has' : 'have'} no majority.`;
    return answer('red', stopped < total ? 'Not all' : 'Probably not', who, cause);
  }
  if (isUnavailable(cluster)) return answer('red', 'Probably not', cause);
  if (isQuorumLost) return answer('red', 'Perhaps not', 'Some timelines have lost their quorum.', cause);
  if (timelines === undefined) return answer('dim', 'Unknown', 'The timelines have not been read.');
  const available = findCondition(conditions, 'Available');
  const waiting = sizeOf(groups.filter(({ example }) => doCommitsWait(example)));
  if (waiting > 0 && waiting === total) return answer('red', 'No', 'Commits wait for a recovery.');
  if (doCommitsWait(cluster)) return answer('red', 'Not all', available?.message ?? '');
  if (waiting > 0) return answer('red', 'Not all', `Commits of ${countOf(waiting, 'timeline')} wait for a recovery.`);
  const isKnown =
    available === undefined
      ? timelines.redundant + sizeOf(groups.filter(hasMajorityLeft)) >= total && (total > 0 || away.length === 0)
      : available.status === 'True';
  if (!isKnown) return answer('dim', 'Unknown', available?.message ?? 'Not all timelines were read.', cause);
  return answer('green', 'Yes', total === 0 ? 'There is no timeline yet.' : 'Every timeline has a majority.');
}

function hasMajorityLeft({ severity, example }: ClusterFacts['groups'][number]): boolean {
  return severity !== 'Redundant' && findCondition(example.status?.conditions, 'QuorumIntact')?.status === 'True';
}

/** May a safekeeper be stopped? */
export function answerMaintenance({ cluster, groups }: ClusterFacts): Answer {
  const { maintenance, safekeepers = [], timelines } = cluster.status ?? {};
  if (maintenance?.allowed === false) {
    if (isUnavailable(cluster)) return answer('yellow', 'No', 'Some timelines already have no majority.');
    if (maintenance.message !== undefined)
      return answer('yellow', 'No', `Stop no safekeeper now: ${maintenance.message}.`);
    if (maintenance.holding === 0) return answer('yellow', 'No', 'No safekeeper responds, so nothing is known.');
    const who = countOf(maintenance.holding, 'timeline has', 'timelines have');
    return answer(
      'yellow',
      'No',
      `Stop no other safekeeper now: ${who} no replica to spare${describeDetached(maintenance)}.`,
    );
  }
  const troubled = groups.filter(({ severity, replicas }) => severity !== 'Redundant' && replicas.size > 0);
  const faulty = troubled.filter(
    ({ reason }) => !['TimelineDeleted', 'TimelineNotFound', 'Retired'].includes(reason ?? ''),
  );
  // `status.maintenance` is based only on the timelines that the cluster's status counts as degraded. If the groups
  // show more faulty timelines than that, replicas were lost since, and `status.maintenance` is out of date.
  const considered = maintenance === undefined ? 0 : (timelines?.degraded ?? 0);
  if (isUnavailable(cluster) || sizeOf(faulty) > considered) {
    return answer('yellow', 'Not now', 'Some timelines lack replicas.');
  }
  if (maintenance === undefined) return answer('dim', 'Unknown', 'The operator has not checked that yet.');
  if (safekeepers.length < 3) {
    return answer('yellow', 'With downtime', 'With fewer than three safekeepers every commit needs all of them.');
  }
  return answer('green', 'Yes', 'One at a time.');
}
