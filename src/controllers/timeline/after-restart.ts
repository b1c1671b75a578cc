import type { SafekeeperId } from '../../domain/ids.ts';
import { answersOf, type Observation, type OwnershipEvidence } from '../../domain/observation.ts';
import { isUnderWay } from '../../domain/rescue/rescue.ts';
import type { Observed, ReconcileContext } from './steps.ts';

/**
 * If a pod's restart has not repaired a replica, asks the storage controller whether the timeline still belongs on that safekeeper.
 * `restore` asks the same question, and refuses to copy a timeline that is deleted or has other members. If the operator did not ask too,
 * it would restart the pod again and again for a copy that `restore` always refuses.
 */
export async function askAfterRestart(
  context: ReconcileContext,
  reads: Observation,
  signal: AbortSignal,
): Promise<Observed['ownership']> {
  const { cluster, record, timeline, clock } = context;
  const { ownership, repairOutlooks } = cluster;
  if (ownership === undefined) return undefined;
  const hasProblem = record.verdict?.isRemarkable === true;
  const answers = new Map<SafekeeperId, OwnershipEvidence>();
  for (const id of reads.keys()) {
    const { backoff } = repairOutlooks.of(id);
    if (backoff === undefined || backoff.result === 'Succeeded') continue;
    // The replica is still sealed after a repair. Perhaps `restore` refused to copy it because the timeline was deleted or has moved to
    // other safekeepers. Another repair would then be useless, so ask the storage controller. Ask in every reconcile, even if the last
    // repair was for other timelines.
    if (awaitsCopyOverSeal(context, reads, id)) {
      const sinceMs = record.losses.get(id)?.reportedSinceMs ?? clock.monotonicMs();
      const answer = await ownership.of(id, timeline, sinceMs, signal);
      if (answer === 'Deleted' || typeof answer === 'object') answers.set(id, answer);
    } else if (hasProblem && backoff.result === 'Failed' && backoff.timelines.includes(record.name.key)) {
      const answer = await ownership.of(id, timeline, clock.monotonicMs(), signal, 'Existence');
      if (answer === 'Deleted') answers.set(id, answer);
    }
  }
  return answers;
}

function awaitsCopyOverSeal(
  { cluster, timeline, rescue }: ReconcileContext,
  reads: Observation,
  id: SafekeeperId,
): boolean {
  const isSealed = reads.get(id)?.answer.kind === 'NotFound' && cluster.sealOf(id, timeline) !== undefined;
  const awaitsSeed = rescue?.way === 'Pageserver' && isUnderWay(rescue);
  return isSealed && !awaitsSeed && answersOf(reads).length > 0;
}
