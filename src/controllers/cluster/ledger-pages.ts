import { clusterUidOf, configMapName, fileName, JOURNAL, PAGES } from '../../api/ledger.ts';
import { labels } from '../../api/names.ts';
import { isApiError } from '../../kube/api-error.ts';
import { CONFIG_MAPS } from '../../kube/core-objects.ts';
import type { KubeClient } from '../../kube/kube-client.ts';
import type { PageStore } from '../state/ledger.ts';
import { unlessGone } from '../timeline/stale-input.ts';

// Access to the ConfigMaps of the ledger. The ConfigMaps have no owner reference to the SafekeeperCluster, because with such a reference
// Argo CD would refresh its application at every write of the ledger. So Kubernetes does not delete the ConfigMaps together with the
// SafekeeperCluster, and the operator has to clean them up.

export type LedgerClient = Pick<KubeClient, 'apply' | 'delete' | 'get' | 'mergePatch'>;

/**
 * Tells Stakater's Reloader to ignore the ledger's ConfigMaps. If the safekeepers' pod template mounts these ConfigMaps, Reloader would
 * otherwise restart the safekeepers at every write of the ledger.
 */
const annotations = { 'reloader.stakater.com/ignore': 'true' };

export function configMapPages(client: LedgerClient, namespace: string, clusterUid: string): PageStore {
  let isJournalShared = false;
  const noteSharing = (page: number, files: object = {}) => {
    if (page === JOURNAL) isJournalShared = Object.keys(files).some((file) => file !== fileName(clusterUid, page));
  };
  return {
    namespace,
    get isJournalShared() {
      return isJournalShared;
    },
    async read(page, signal) {
      const object = await unlessGone(client.get(CONFIG_MAPS, { namespace, name: configMapName(page) }, signal));
      noteSharing(page, object?.binaryData);
      const value = object?.binaryData?.[fileName(clusterUid, page)];
      return value === undefined ? undefined : Buffer.from(value, 'base64');
    },
    async write(page, bytes, signal) {
      const at = { namespace, name: configMapName(page) };
      const binaryData = { [fileName(clusterUid, page)]: bytes.toString('base64') };
      const patch = { metadata: { annotations }, binaryData };
      const patched = await unlessGone(client.mergePatch(CONFIG_MAPS, at, patch, signal));
      noteSharing(page, patched?.binaryData);
      if (patched !== undefined) return;
      // Create the ConfigMap by server-side apply, not by a create request. RBAC can restrict an apply to the ledger's ConfigMap names,
      // whereas the permission to create would cover every name.
      const metadata = { ...at, annotations, labels: { [labels.managedBy]: 'safekeeper-operator' } };
      const fieldManager = `safekeeper-operator-${clusterUid}`;
      await client.apply(CONFIG_MAPS, { metadata, binaryData }, { fieldManager, force: true }, signal);
    },
  };
}

/**
 * Removes the data of deleted clusters from the ledger's ConfigMaps. The ConfigMap for recent changes (`JOURNAL`) is cleaned last. So a
 * clean `JOURNAL` shows that the other ConfigMaps are clean too, and need not be read.
 */
export async function removeOrphanedPages(
  client: LedgerClient,
  namespace: string,
  exists: (clusterUid: string) => boolean,
  signal: AbortSignal,
): Promise<void> {
  const find = async (page: number) => {
    const object = await unlessGone(client.get(CONFIG_MAPS, { namespace, name: configMapName(page) }, signal));
    const files = Object.keys(object?.binaryData ?? {});
    const orphans = files.filter((file) => !exists(clusterUidOf(file) ?? ''));
    return object === undefined || orphans.length === 0 ? undefined : { metadata: object.metadata, files, orphans };
  };
  try {
    for (const page of (await find(JOURNAL)) === undefined ? [] : PAGES.toReversed()) {
      const found = await find(page);
      if (found === undefined) continue;
      const { metadata, files, orphans } = found;
      const binaryData = Object.fromEntries(orphans.map((file) => [file, null]));
      const preconditions = { resourceVersion: metadata.resourceVersion ?? '' };
      if (orphans.length < files.length) await client.mergePatch(CONFIG_MAPS, metadata, { binaryData }, signal);
      else await client.delete(CONFIG_MAPS, metadata, { preconditions }, signal);
    }
  } catch (error) {
    // Ignore `Forbidden`. A namespace that is being deleted loses its role bindings, and its ConfigMaps are deleted
    // anyway.
    if (!isApiError(error, 'Forbidden')) throw error;
  }
}
