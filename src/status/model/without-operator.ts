import { annotations, MANAGED_BY } from '../../api/names.ts';
import type { SafekeeperCluster } from '../../api/resources.ts';
import { marked } from '../../domain/next-steps/way.ts';
import { commandFor } from './advice.ts';
import { answer, type Note } from './answer.ts';
import type { ViewContext } from './view-context.ts';

/** What can still be said of a cluster that no operator manages. */
export function answersWithoutOperator(cluster: SafekeeperCluster, context: ViewContext) {
  const { spec, status } = cluster;
  const waits =
    spec.protection?.failurePolicy === 'Fail' && (status?.protection?.injection?.by ?? 'Webhook') === 'Webhook';
  const commits = waits
    ? 'Commits do not depend on the operator, but a safekeeper gets no new pod until it is back.'
    : 'Commits do not depend on the operator.';
  const others = wayOut(cluster, context);
  const look = {
    text: `${others.length === 0 ? '' : 'Recommended: '}Find out why the operator's pods do not run. If it has none, install it again.`,
    command: commandFor(cluster, { kind: 'ListOperators' }, context),
  };
  return {
    commits: answer('dim', 'Unknown', commits),
    loss: answer('dim', 'Unknown'),
    maintenance: answer('dim', 'Unknown'),
    protection: answer('dim', 'Unknown'),
    pageservers: answer('dim', 'Unknown'),
    work: answer('dim', 'Nothing'),
    todo: { style: 'yellow', verdict: 'Check the operator', notes: [look, ...others] } as const,
  };
}

function wayOut(cluster: SafekeeperCluster, context: ViewContext): Note[] {
  // Releases up to 0.3.0 do not store the name.
  const usual = cluster.spec.protection?.injectRestore === true ? `${MANAGED_BY}-webhook` : undefined;
  const name = cluster.status?.protection?.injection?.webhook ?? usual;
  if (name === undefined) return [];
  const retry = {
    kind: 'RetryWorkloads',
    key: annotations.retry,
    value: cluster.metadata.resourceVersion ?? 'now',
  } as const;
  const { text } = marked({
    onlyIf: 'the operator cannot be started, and new pods or drains wait for it',
    price:
      'new pods lack the restore container, so start no safekeeper on an empty disk until you have installed the operator again',
    text: "Uninstall the operator's webhook, which also removes its disruption budgets.",
  });
  return [
    {
      text,
      command: commandFor(cluster, { kind: 'DeleteWebhook', name }, context),
    },
    {
      text: 'After that alternative, have the missing pods created at once.',
      command: commandFor(cluster, retry, context),
    },
  ];
}
