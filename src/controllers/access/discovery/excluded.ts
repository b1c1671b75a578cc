import { isDeepStrictEqual } from 'node:util';
import type { PodDiscovery } from '../../../api/discovery.ts';
import type { SafekeeperId } from '../../../domain/ids.ts';
import { isApiError } from '../../../kube/api-error.ts';
import type { KubeClient } from '../../../kube/kube-client.ts';
import type { Discovery } from './pod-directory.ts';
import { listPods } from './pods.ts';

const NONE: ReadonlySet<SafekeeperId> = new Set();

/**
 * Safekeepers that a person has taken out of the cluster by another selector: their pods are still there, but do not match
 * any more. A safekeeper whose pod is gone may return, and stays. Throws when the API server is unreachable.
 */
export async function findExcluded(
  client: Pick<KubeClient, 'list'>,
  namespace: string,
  selectors: { readonly before: PodDiscovery; readonly now: PodDiscovery },
  { safekeepers }: Pick<Discovery, 'safekeepers'>,
  signal: AbortSignal,
): Promise<ReadonlySet<SafekeeperId>> {
  const { before, now } = selectors;
  if (isDeepStrictEqual(before.selector, now.selector)) return NONE;
  try {
    const lists = await Promise.all([before, now].map((settings) => listPods(client, namespace, settings, signal)));
    const [existing, selected] = lists.map((list) =>
      list.kind === 'Pods' ? new Set(list.pods.map(({ uid }) => uid)) : undefined,
    );
    if (existing === undefined || selected === undefined) return NONE;
    const isExcluded = (uid = '') => existing.has(uid) && !selected.has(uid);
    return new Set(safekeepers.filter(({ podUid }) => isExcluded(podUid)).map(({ id }) => id));
  } catch (error) {
    // The search itself says what a person has to change.
    if (isApiError(error, 'Forbidden') || isApiError(error, 'BadRequest')) return NONE;
    throw error;
  }
}
