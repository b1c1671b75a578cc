import { CLOSE_GAP, GAP, mayMissRestore } from '../../api/failure-policy.ts';
import { formatSelector } from '../../api/pod-selection.ts';
import { PROTECTED } from '../../api/protection.ts';
import type { SafekeeperCluster } from '../../api/resources.ts';
import { findCondition } from '../../kube/reporting/conditions.ts';
import { commandFor } from './advice.ts';
import { type Answer, answer } from './answer.ts';
import { severityOf } from './severity.ts';
import type { ViewContext } from './view-context.ts';

/** Would the next lost disk be healed? */
export function answerProtection(cluster: SafekeeperCluster, context: ViewContext): Answer {
  const { spec, status } = cluster;
  const condition = findCondition(status?.conditions, PROTECTED);
  if (condition === undefined) return answer('dim', 'Unknown', 'The operator has not checked that yet.');
  if (condition.status === 'True' && mayMissRestore(spec.protection, status?.protection)) {
    // Suggest the fix only while the cluster is healthy. In an incident it would distract from the urgent command.
    const isCalm = severityOf(cluster) === 'Redundant';
    const fix = { text: `${GAP} ${CLOSE_GAP.text}.`, command: commandFor(cluster, CLOSE_GAP.action, context) };
    return { style: 'yellow', verdict: 'Yes', notes: [{ text: condition.message }, isCalm ? fix : { text: GAP }] };
  }
  if (condition.status === 'True') return answer('green', 'Yes', condition.message);
  const first = status?.protection?.findings[0]?.message ?? condition.message;
  return condition.status === 'False' ? answer('yellow', 'No', first) : answer('dim', 'Unknown', first);
}

/** Which pageservers would a rescue use? The operator reports a pageserver's problem only if it lasts longer than a restart would. */
export function answerPageservers({ spec, status }: SafekeeperCluster): Answer {
  if (spec.pageservers === undefined)
    return answer('yellow', 'Not named', 'A rescue needs spec.pageservers when all replicas are lost.');
  const silent = findCondition(status?.conditions, 'PageserverSilent');
  if (silent?.status === 'True') return answer('yellow', 'Not read', silent.message);
  const stuck = findCondition(status?.conditions, 'PageserverStuck');
  if (stuck?.status === 'True') return answer('red', 'Stuck', stuck.message);
  const { urls, pods, autoRescue } = spec.pageservers;
  const which =
    urls?.join(', ') ??
    (pods === undefined
      ? 'The pageservers that the storage controller names'
      : `The pods with ${formatSelector(pods.selector)}`);
  return answer(
    'green',
    'Named',
    `${which}${autoRescue === true ? '. The operator may start a rescue without asking you (autoRescue)' : ''}.`,
  );
}
