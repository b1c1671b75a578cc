import { countOf } from '../../base/text.ts';
import { isApiError } from '../../kube/api-error.ts';
import type { KubeClient } from '../../kube/kube-client.ts';
import { getIfPossible } from '../api-calls.ts';
import { command, setting } from '../findings/finding.ts';
import { claimNameOf, readDisk } from '../nodes/facts.ts';
import { ONLY_RETAINS, volumePermissions } from '../nodes/permissions.ts';
import type { ClusterView } from '../pods/cluster-view.ts';
import { nodeOfVolume } from '../pods/nodes.ts';
import { POLICIES } from '../proofs/asker.ts';
import type { Installation } from './installation.ts';

/**
 * The delay that `check` proposes: how long a node must be down before the operator replaces a volume on that node. Most machines reboot in
 * less time.
 */
export const USUAL_DELAY = { replaceVolumesAfter: '10m' };

export const REPLACEMENT_NOTE =
  `The volumes are bound to their nodes. If a safekeeper's node stays down for ${USUAL_DELAY.replaceVolumesAfter}, or stays drained that long in an upgrade, the safekeeper gets a new volume: ` +
  'the operator deletes the PVC but retains the old volume, and restore refills the new volume. This happens only while the other safekeepers have all their replicas. To replace volumes only by hand, remove replaceVolumesAfter.';

/** Whether at least one safekeeper has a volume that is bound to a node. False if the user may not read the volumes. */
export async function hasLocalVolumes(client: KubeClient, view: ClusterView, signal: AbortSignal): Promise<boolean> {
  try {
    for (const pod of view.pods) {
      const { volume } = await readDisk(client, view.namespace, claimNameOf(view, pod), signal);
      if (nodeOfVolume(volume, []) !== undefined) return true;
    }
  } catch (error) {
    if (!isApiError(error, 'Forbidden')) throw error;
  }
  return false;
}

/**
 * The notes that `check` prints about an existing cluster's disks: volumes that are bound to nodes, old volumes that were kept after a
 * replacement, and replicas in quarantine.
 */
export async function notesOnVolumes(client: KubeClient, view: ClusterView, signal: AbortSignal): Promise<string[]> {
  const lacksSetting =
    view.spec.protection?.replaceVolumesAfter === undefined && (await hasLocalVolumes(client, view, signal));
  return [
    ...(lacksSetting
      ? [
          `The volumes are bound to their nodes, so a person has to replace the volume when a node dies. To leave that to the operator, run ${command(view, setting(USUAL_DELAY))}. Then run check again, and apply its output.`,
        ]
      : []),
    ...(view.status.protection?.retainedVolumes ?? []).map(
      ({ volume, safekeeper }) =>
        `Volume ${volume} is an old volume of safekeeper ${safekeeper}, and its WAL is outdated. When you no longer need that volume, run ${command(view, { kind: 'DeleteVolume', volume })}, and wipe its disk.`,
    ),
    ...(view.status.protection?.quarantines ?? []).map(
      ({ pod, entries }) =>
        `Pod ${pod} started with ${countOf(entries, 'replica')} in quarantine/ of its data directory. Delete such a replica only after the status of its timeline says "Safe". An entry whose name ends in .tail is a copy of WAL that a compute later overwrote. That copy may contain commits that the timeline has lost: see docs/guides/restore.md#tails.`,
    ),
  ];
}

/**
 * The manifests that allow the operator to replace volumes. Empty unless `replaceVolumesAfter` is set and Kubernetes supports admission
 * policies, which are needed to restrict these permissions.
 */
export function permissionsForVolumes(
  { name, account, guard }: Installation,
  namespace: string,
  protection: { readonly replaceVolumesAfter?: string | undefined } | undefined,
): object[] {
  return protection?.replaceVolumesAfter === undefined || guard === 'Unsupported'
    ? []
    : volumePermissions(name, account, namespace);
}

/**
 * Whether the installed admission policy that limits the operator's changes to volumes is outdated. The policy of release 0.2.0 allows more
 * changes than the policy of this release. False if the policy cannot be read.
 */
export async function hasOtherVolumePolicy(client: KubeClient, { name }: Installation, signal: AbortSignal) {
  const policy = await getIfPossible(client, POLICIES, { name: `${name}-volumes` }, signal);
  return typeof policy === 'object' && !JSON.stringify(policy).includes(ONLY_RETAINS);
}
