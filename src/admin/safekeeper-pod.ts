import type { SafekeeperCluster } from '../api/resources.ts';
import { refused } from '../base/failure.ts';
import { formatSelector } from '../api/pod-selection.ts';
import { identify, layoutOf } from '../protection/pods/identities.ts';
import type { Layout } from '../protection/pods/layout.ts';
import { type Pod, PODS } from '../protection/pods/pod.ts';
import { parseSafekeeperId, type SafekeeperId } from '../domain/ids.ts';
import { listObjects } from '../status/objects/objects.ts';
import { findCluster } from './find.ts';
import type { Session } from './session.ts';

export type NamedSafekeeper = SafekeeperId | { readonly pod: string };

export interface SafekeeperPod {
  readonly pod: Pod;
  readonly layout: Layout;
  /** The pods of the other safekeepers. */
  readonly others: readonly Pod[];
}

/** The id of a safekeeper that was named by its id or its pod. Throws a Failure `Refused`. */
export async function idOfSafekeeper(
  session: Session,
  named: NamedSafekeeper,
  clusterName: string | undefined,
): Promise<SafekeeperId> {
  if (typeof named !== 'object') return named;
  const cluster = await findCluster(session, clusterName);
  // Without `spec.discovery` there is no selector for listing pods. Use the pod names that the operator has taken from the safekeepers'
  // URLs.
  const listed = cluster.spec.discovery === undefined ? cluster.status?.safekeepers : undefined;
  const known = parseSafekeeperId(String(listed?.find(({ pod }) => pod === named.pod)?.id));
  if (known !== undefined) return known;
  const { pods, idOf } = await listPods(session, cluster);
  const pod = pods.find(({ metadata }) => metadata.name === named.pod);
  if (pod === undefined) throw refused(`cluster ${cluster.metadata.name} has no pod ${named.pod}`);
  const id = parseSafekeeperId(String(idOf(pod)));
  if (id === undefined) throw refused(`it is not known which safekeeper runs in pod ${named.pod}`);
  return id;
}

async function listPods({ client, namespace, signal }: Session, { metadata, spec, status }: SafekeeperCluster) {
  const selector = spec.discovery?.pods.selector;
  if (selector === undefined)
    throw refused(`cluster ${metadata.name} has no spec.discovery, so its pods are not known`);
  const pods: Pod[] = [];
  const selection = { namespace, labelSelector: formatSelector(selector) };
  for await (const pod of listObjects(client, PODS, selection, signal, () => void pods.splice(0))) pods.push(pod);
  const identities = status?.protection?.identities ?? [];
  const idOf = (pod: Pod) =>
    status?.safekeepers?.find(({ podUid }) => podUid === pod.metadata.uid)?.id ?? identify(pod, identities);
  return { pods, identities, idOf };
}

/** Finds a safekeeper's pod and volume, also while it does not run. Throws a Failure `Refused`. */
export async function findSafekeeperPod(
  session: Session,
  cluster: SafekeeperCluster,
  id: SafekeeperId,
): Promise<SafekeeperPod> {
  const { metadata } = cluster;
  const { pods, identities, idOf } = await listPods(session, cluster);
  const [pod, another] = pods.filter((each) => idOf(each) === Number(id));
  if (pod === undefined) throw refused(`no pod of cluster ${metadata.name} is known to be safekeeper ${id}`);
  if (another !== undefined)
    throw refused(
      `pods ${pod.metadata.name} and ${another.metadata.name} both have the safekeeper id ${id}, so it is unclear which pod is meant`,
    );
  const layout = layoutOf(pod, identities);
  if (!layout.ok) throw refused(`pod ${pod.metadata.name}: ${layout.error.message}`);
  return { pod, layout: layout.value, others: pods.filter((each) => each !== pod) };
}
