import type { V1Deployment } from '@kubernetes/client-node';
import { type Pod, PODS } from '../../kube/core-objects.ts';
import { podTrouble } from '../../kube/pod-trouble.ts';
import { isApiError } from '../../kube/api-error.ts';
import type { KubeClient, Selection } from '../../kube/kube-client.ts';
import type { BuiltIn, KubeObject, ResourceType } from '../../kube/object.ts';
import type { OperatorNotice } from '../model/operator-notice.ts';

const NAME_LABEL = 'app.kubernetes.io/name';
/**
 * Two selectors find the operator's pods. The label `name` depends on the Helm release, and earlier versions lack the label `component`.
 */
const SELECTORS = ['app.kubernetes.io/component=safekeeper-operator', `${NAME_LABEL}=safekeeper-operator`];
const DEFAULT_NAMESPACE = 'safekeeper-operator';

type Deployment = BuiltIn<V1Deployment>;

const DEPLOYMENTS: ResourceType<Deployment> = {
  group: 'apps',
  version: 'v1',
  plural: 'deployments',
  kind: 'Deployment',
  namespaced: true,
};

/** A notice for each installation of the operator whose pods all fail to start. Objects that the user may not list are skipped. */
export async function findStartProblems(client: KubeClient, signal: AbortSignal): Promise<OperatorNotice[]> {
  const [pods, deployments] = await Promise.all([listOwn(client, PODS, signal), listOwn(client, DEPLOYMENTS, signal)]);
  const notices = new Map<string, OperatorNotice>();
  const note = (object: KubeObject, problem: string | undefined) => {
    const { namespace = '', deletionTimestamp } = object.metadata;
    if (problem === undefined || deletionTimestamp !== undefined) return;
    notices.set(installationOf(object), { kind: 'NotStarting', namespace, problem });
  };
  for (const pod of pods) note(pod, podTrouble(pod)?.problem);
  // If a quota or an admission policy refuses the pods, no pod exists, and only the Deployment shows the problem.
  for (const each of deployments)
    note(each, each.status?.conditions?.find(({ type }) => type === 'ReplicaFailure')?.message);
  for (const pod of pods.filter(isRunning)) notices.delete(installationOf(pod));
  return [...notices.values()];
}

function installationOf({ metadata }: KubeObject): string {
  return `${metadata.namespace}/${metadata.labels?.[NAME_LABEL]}`;
}

function isRunning({ status }: Pod): boolean {
  return status?.containerStatuses?.every(({ state }) => state?.running !== undefined) === true;
}

/**
 * Lists the operator's own pods or Deployments. Reads only the first page for each of the `SELECTORS`. An object that
 * matches both selectors is returned twice.
 */
async function listOwn<T extends KubeObject>(
  client: KubeClient,
  type: ResourceType<T>,
  signal: AbortSignal,
): Promise<T[]> {
  const list = async (selection: Selection) => {
    try {
      return (await client.list(type, selection, undefined, signal)).items;
    } catch (error) {
      if (isApiError(error, 'Forbidden') || isApiError(error, 'NotFound')) return undefined;
      throw error;
    }
  };
  const lists = SELECTORS.map(
    async (labelSelector) =>
      (await list({ labelSelector })) ?? (await list({ labelSelector, namespace: DEFAULT_NAMESPACE })) ?? [],
  );
  return (await Promise.all(lists)).flat();
}
