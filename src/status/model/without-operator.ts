import { annotations, MANAGED_BY } from '../../api/names.ts';
import type { SafekeeperCluster } from '../../api/resources.ts';
import { type Cause, listSteps, nextSteps } from '../../domain/next-steps/cluster-steps.ts';
import { answer } from './answer.ts';
import { noteOf } from './todo.ts';
import type { ViewContext } from './view-context.ts';

/** What can still be said of a cluster that no operator manages. */
export function answersWithoutOperator(cluster: SafekeeperCluster, context: ViewContext) {
  const { spec, status } = cluster;
  const waits =
    spec.protection?.failurePolicy === 'Fail' && (status?.protection?.injection?.by ?? 'Webhook') === 'Webhook';
  const commits = waits
    ? 'Commits do not depend on the operator, but a safekeeper gets no new pod until the operator is back.'
    : 'Commits do not depend on the operator.';
  const notes = listSteps(nextSteps([causeOf(cluster)])).map((step) => noteOf(step, cluster, context));
  return {
    commits: answer('dim', 'Unknown', commits),
    loss: answer('dim', 'Unknown'),
    maintenance: answer('dim', 'Unknown'),
    protection: answer('dim', 'Unknown'),
    pageservers: answer('dim', 'Unknown'),
    work: answer('dim', 'Nothing'),
    todo: { style: 'yellow', verdict: 'Check the operator', notes } as const,
  };
}

function causeOf({ metadata, spec, status }: SafekeeperCluster): Cause {
  // Releases up to 0.3.0 do not store the webhook's name, so assume the usual one.
  const usual = spec.protection?.injectRestore === true ? `${MANAGED_BY}-webhook` : undefined;
  const retry = { key: annotations.retry, value: metadata.resourceVersion ?? 'now' };
  return { kind: 'NoOperator', webhook: status?.protection?.injection?.webhook ?? usual, retry };
}
