import { bounds } from '../../../api/bounds.ts';
import type { PodDiscovery } from '../../../api/discovery.ts';
import { isTerminating, isUnready, type Pod, type PodLister, PODS, restartsOf } from '../../../kube/core-objects.ts';
import { type PodTrouble, podTrouble } from '../../../kube/pod-trouble.ts';
import { formatSelector, urlOf } from '../../../api/pod-selection.ts';
import { podMarks } from '../../../api/protection.ts';
import { parseRestoreReport, parseRoster, type RestoreReport } from '../../../api/roster.ts';
import { findRestore, flagValue, readLayout } from '../../../protection/pods/layout.ts';
import { type PodStorageReader, storageReaderOf } from '../../../protection/pods/storage-access.ts';
import { statedId } from '../../../protection/pods/pod.ts';
import { type Lifted, liftedIn } from './lifted-seals.ts';

/** A pod of a safekeeper, ready or not. */
export interface SafekeeperPod {
  readonly name: string;
  readonly uid: string;
  /** The safekeeper's URL; undefined while the pod has no address. */
  readonly url: string | undefined;
  /** Why the pod's safekeeper does not run, if that is known. */
  readonly trouble?: PodTrouble | undefined;
  readonly node?: string | undefined;
  readonly ip?: string | undefined;
  /** The restart count of the pod's containers. */
  readonly restarts?: number;
  readonly isTerminating?: boolean;
  readonly isUnready?: boolean;
  /**
   * The id of the safekeeper that is waiting to start in this pod, read from the annotation that the operator writes for `restore`. Set
   * only while the pod's last init container, normally `restore`, is running.
   */
  readonly waitingId?: number | undefined;
  /** The safekeeper's id, if a person has stated it in an annotation. */
  readonly statedId?: number | undefined;
  readonly hasRestore?: boolean;
  /**
   * The timelines that the pod's `restore` could not copy, and for which it has left a placeholder (a *seal*). They are taken from the
   * report of `restore`, because the safekeeper's API shows a sealed replica simply as missing.
   */
  readonly sealed?: RestoreReport['sealed'];
  /** The container and the directory in which a person can remove the pod's seals. Undefined if the pod has no seals. */
  readonly sealsAt?: { readonly container: string; readonly dataDirectory: string } | undefined;
  readonly lifted?: Lifted;
  /** Set if `restore` can read remote storage for a rescue, either in this pod or in the new pod that a restart would create. */
  readonly storageReader?: PodStorageReader | undefined;
}

export type PodList =
  | { readonly kind: 'Pods'; readonly pods: readonly SafekeeperPod[] }
  | { readonly kind: 'TooMany'; readonly message: string };

/** The pods that the selector matches, sorted by name. Pods that have ended (phase `Succeeded` or `Failed`) are left out. */
export async function listPods(
  client: PodLister,
  namespace: string,
  settings: PodDiscovery,
  signal: AbortSignal,
): Promise<PodList> {
  const selection = { namespace, labelSelector: formatSelector(settings.selector) };
  const { items, metadata } = await client.list(PODS, selection, undefined, signal);
  const running = items.filter(({ status }) => status?.phase !== 'Succeeded' && status?.phase !== 'Failed');
  if (running.length > bounds.safekeeperCountMax || (metadata.continue ?? '') !== '') {
    const message = `spec.discovery.pods.selector selects more than ${bounds.safekeeperCountMax} pods. Narrow the selector down to the safekeepers' pods`;
    return { kind: 'TooMany', message };
  }
  const newestFirst = [...running].sort((a, b) => (createdAt(a) < createdAt(b) ? 1 : -1));
  const pods = new Map<string, SafekeeperPod>();
  for (const pod of newestFirst) {
    const url = urlOf(pod, namespace, settings);
    // Keep only the newest pod for each address, because a terminating pod may have the same address as the pod that
    // replaces it.
    const key = url ?? pod.metadata.uid ?? pod.metadata.name;
    const { name, uid = '' } = pod.metadata;
    const ip = pod.status?.podIP;
    if (!pods.has(key))
      pods.set(key, {
        name,
        uid,
        url,
        ip,
        node: pod.spec?.nodeName,
        restarts: restartsOf(pod),
        isTerminating: isTerminating(pod),
        isUnready: isUnready(pod),
        trouble: restoreTrouble(pod) ?? podTrouble(pod),
        waitingId: waitingIdOf(pod),
        statedId: statedId(pod),
        hasRestore: pod.spec !== undefined && findRestore(pod) !== undefined,
        ...sealsOf(pod),
        storageReader: pod.spec?.containers === undefined ? undefined : storageReaderOf(pod),
      });
  }
  return { kind: 'Pods', pods: [...pods.values()].sort((a, b) => (a.name < b.name ? -1 : 1)) };
}

function waitingIdOf({ metadata, status }: Pod): number | undefined {
  const isRunning = status?.initContainerStatuses?.at(-1)?.state?.running !== undefined;
  return isRunning ? parseRoster(metadata.annotations?.[podMarks.roster] ?? '')?.id : undefined;
}

/** The message in which the `restore` container explains why the safekeeper may not start. */
function restoreTrouble({ status }: Pod): PodTrouble | undefined {
  for (const { name, state, lastState } of status?.initContainerStatuses ?? []) {
    const { exitCode = 0, message = '' } = state?.terminated ?? lastState?.terminated ?? {};
    const failure = exitCode === 0 ? undefined : parseRestoreReport(message)?.failure;
    if (failure !== undefined)
      return { problem: `the container ${name} has failed: ${failure.message.replace(/\.$/, '')}` };
  }
  return undefined;
}

function sealsOf(pod: Pod): Pick<SafekeeperPod, 'sealed' | 'sealsAt' | 'lifted'> {
  const reports = pod.status?.initContainerStatuses?.map(({ state }) =>
    parseRestoreReport(state?.terminated?.message ?? ''),
  );
  const sealed = reports?.findLast((report) => report !== undefined)?.sealed;
  const restore = sealed === undefined || pod.spec === undefined ? undefined : findRestore(pod);
  const layout = restore === undefined ? undefined : readLayout(pod, flagValue(restore, '--data-dir'));
  if (layout?.ok !== true) return { sealed };
  const { container, dataDirectory } = layout.value;
  return { sealed, sealsAt: { container: container.name, dataDirectory }, lifted: liftedIn(pod, sealed?.timelines) };
}

/** The pod's creation time. It is an RFC 3339 time in UTC, so it can be compared as text. */
function createdAt({ metadata }: Pod): string {
  return metadata.creationTimestamp ?? '';
}
