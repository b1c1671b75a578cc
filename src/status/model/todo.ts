import type { SafekeeperCluster } from '../../api/resources.ts';
import { countOf, sentence } from '../../base/text.ts';
import { type CauseKind, listSteps, nextSteps, type Step } from '../../domain/next-steps/cluster-steps.ts';
import { commandFor } from './advice.ts';
import { answer, type Answer, type ClusterFacts, type Note, waitingIds } from './answer.ts';
import { causesOf, needsPerson } from './causes.ts';
import type { TimelineGroup } from './groups.ts';
import { absentIds, startingIds } from './new-pods.ts';
import { isGivenUp, isUnavailable, severityOf } from './severity.ts';
import type { ViewContext } from './view-context.ts';

/** What should I do? The table in domain/next-steps chooses the steps, and this function only lays them out. */
export function answerTodo(facts: ClusterFacts, context: ViewContext): Answer {
  const { cluster, groups } = facts;
  const { causes, isBlocked } = causesOf(facts, context);
  const has = (kind: CauseKind) => causes.some((cause) => cause.kind === kind);
  const isStopped = isUnavailable(cluster) || groups.some(({ unavailableCount }) => unavailableCount > 0);
  // Stopped commits need no person while all missing safekeepers are starting: commits go on when `restore` has refilled the disks. If
  // `restore` takes too long, a separate step points to its log.
  const expected = [...waitingIds(cluster), ...startingIds(cluster, context.nowMs)];
  const isHealing = expected.length > 0 && absentIds(cluster, context.nowMs).length === 0 && !has('NodeDown');
  const isTidying =
    severityOf(cluster) === 'Redundant' && groups.filter(needsPerson).every(({ example }) => isGivenUp(example));
  const isUrgent = (isStopped && !isHealing) || (isBlocked && !isTidying);
  const steps = nextSteps(isUrgent ? [...causes, { kind: 'Unexplained' }] : causes);
  if (steps.recommended === undefined) return answer('green', 'Nothing');
  const notes = listSteps(steps).map((step) => noteOf(step, cluster, context));
  return isUrgent
    ? { style: 'red', verdict: 'Needs you', notes }
    : { style: 'yellow', verdict: countOf(1 + steps.later.length, 'step'), notes };
}

export function noteOf(
  { text, action, note, about, ...step }: Step<TimelineGroup>,
  cluster: SafekeeperCluster,
  context: ViewContext,
): Note {
  const command = action === undefined ? step.command : commandFor(about?.example ?? cluster, action, context);
  return {
    text: note === undefined ? sentence(text) : `${sentence(text)} ${note}`,
    ...(command === undefined ? {} : { command }),
    ...(about === undefined ? {} : { group: about }),
  };
}
