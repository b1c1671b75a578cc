import { countOf } from '../../base/text.ts';
import { findCondition } from '../../kube/reporting/conditions.ts';
import { type Answer, answer, type ClusterFacts } from './answer.ts';
import { sizeOf } from './groups.ts';
import { isUnavailable } from './severity.ts';

/** Are acknowledged commits lost? Losing a replica loses no commit as long as the remaining replicas form a quorum. */
export function answerLoss({ cluster, groups }: ClusterFacts): Answer {
  const { conditions, missing, safekeepers = [] } = cluster.status ?? {};
  const quorum = findCondition(conditions, 'QuorumIntact');
  if (missing !== undefined)
    return answer(
      'red',
      'Perhaps',
      `${countOf(missing.count, 'timeline has', 'timelines have')} disappeared from all safekeepers.`,
    );
  const lost = sizeOf(groups.filter(({ severity }) => severity === 'QuorumLost'));
  if (lost > 0 || quorum?.status === 'False') {
    const who = lost === 0 ? 'some timelines' : countOf(lost, 'timeline');
    return answer('red', 'Perhaps', `Too few replicas of ${who} are left, so acknowledged commits may be missing.`);
  }
  if (
    quorum?.status !== 'True' ||
    isUnavailable(cluster) ||
    groups.some(({ unavailableCount }) => unavailableCount > 0)
  )
    return answer('dim', 'Unknown', 'The operator cannot read enough replicas to tell.');
  const replicas = safekeepers.reduce((sum, each) => sum + (each.lost ?? 0), 0);
  const detail = `${countOf(replicas, 'replica is', 'replicas are')} lost, but the remaining replicas have every acknowledged commit.`;
  return answer('green', 'No', replicas === 0 ? '' : detail);
}
