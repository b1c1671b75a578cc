import { type Doubt, doubtAboutNextPod, type NextPodView, OF_NEXT_PODS } from '../disruptions/next-pod-rules.ts';
import type { Evidence } from '../findings/evidence.ts';
import type { ClusterView } from '../pods/cluster-view.ts';
import { findRestore } from '../pods/layout.ts';
import type { Pod } from '../pods/pod.ts';
import { rehearsalOf } from '../proofs/rehearsals.ts';
import { podsOf } from './facts.ts';

/**
 * Hides the finding `PeersUnreachable`, so that `repair --new-disk` only warns about it instead of refusing.
 *
 * The finding says that `restore` could not reach a peer at a pod's last start, so it may be obsolete. Only a restart of that pod clears
 * it, but no pod may restart while a safekeeper is down. The finding would therefore block the command for ever.
 */
export function withoutUnreachedPeers<View extends NextPodView>(view: View): View {
  const { findings, status } = view;
  const counts = ({ reason }: Doubt) => reason !== 'PeersUnreachable';
  const protection =
    status.protection === undefined
      ? undefined
      : { ...status.protection, findings: status.protection.findings.filter(counts) };
  return { ...view, findings: findings?.filter(counts), status: { ...status, protection } };
}

/**
 * Checks for `repair --new-disk` that the new pod would refill its empty disk, and returns the reason if that is doubtful. The check relies
 * on the findings in the cluster's status.
 */
export function whyCommandDoubts(view: ClusterView, next: Pod | undefined): string | undefined {
  if (next !== undefined && findRestore(next) === undefined && view.spec.protection?.injectRestore !== true)
    return `pod ${next.metadata.name} has no restore container: set spec.protection.injectRestore`;
  const doubt = view.status.protection?.findings.find(({ reason }) => OF_NEXT_PODS.includes(reason));
  return doubt?.message.concat(' ', doubt.fix);
}

/**
 * Checks that the safekeeper's new pod would refill its empty disk, before the operator replaces a volume by itself. Returns the reason if
 * that is doubtful.
 *
 * As proof, a dry run must have shown that the new pod gets `restore`. If this safekeeper has no pod to base a dry run on, the dry run of
 * another safekeeper counts.
 */
export function whyNotRefilled(evidence: Evidence, id: number): string | undefined {
  const { status, rehearsals = [], registration } = evidence;
  const reason = doubtAboutNextPod(evidence)?.reason ?? status.protection?.withheld?.reason;
  if (reason !== undefined) return `the new pod's empty disk would not be refilled (${reason})`;
  const [pod] = podsOf(evidence, id);
  const isProven = (pod === undefined ? rehearsals : [rehearsalOf(evidence, pod) ?? []].flat()).some(
    ({ restore, admission }) =>
      admission?.kind === 'Admitted' &&
      (restore === 'Template' || (restore === 'Webhook' && registration?.isRegistered === true)),
  );
  return isProven ? undefined : 'no dry run has shown that the new pod gets the restore container';
}
