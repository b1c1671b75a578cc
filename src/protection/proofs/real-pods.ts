import { cut } from '../../api/bounds.ts';
import type { RefusedDryRun } from '../../api/protection.ts';
import { formatTimestamp } from '../../base/clock.ts';
import type { ClusterView } from '../pods/cluster-view.ts';
import { findRestore } from '../pods/layout.ts';
import { NO_POLICIES } from './asker.ts';
import type { Rehearsal } from './rehearsals.ts';

/**
 * If the API server is refusing the dry runs of new pods, returns its error message and the time at which the refusals began. Otherwise
 * returns undefined.
 */
export function followRefusal(
  before: RefusedDryRun | undefined,
  rehearsals: readonly Rehearsal[] | undefined,
  nowMs: number,
): RefusedDryRun | undefined {
  const messages = rehearsals?.flatMap((rehearsal) => refusalOf(rehearsal) ?? []) ?? [];
  const isOpen = rehearsals?.some(({ admission }) => admission === undefined || admission.kind === 'Unknown') ?? true;
  const [message] = messages;
  if (message === undefined) return isOpen ? before : undefined;
  return before !== undefined && messages.includes(before.message)
    ? before
    : { message, since: formatTimestamp(nowMs) };
}

/**
 * Ignores the refusal of a dry run if the API server has admitted a real pod since the refusals began. The admitted pod shows that the
 * refusal does not apply to real pods.
 */
export function overruleByRealPods(
  { pods }: ClusterView,
  rehearsal: Rehearsal,
  refused: RefusedDryRun | undefined,
): Rehearsal {
  const { admission, restore } = rehearsal;
  if (refused === undefined || refusalOf(rehearsal) !== refused.message) return rehearsal;
  const isAdmitted = pods.some(
    (pod) =>
      (restore !== 'Webhook' || findRestore(pod) !== undefined) &&
      (refused.message === NO_POLICIES || Date.parse(pod.metadata.creationTimestamp ?? '') > Date.parse(refused.since)),
  );
  if (!isAdmitted) return rehearsal;
  const missesWebhook = admission !== undefined && 'missesWebhook' in admission && admission.missesWebhook;
  return { ...rehearsal, admission: missesWebhook ? { kind: 'NotInjected' } : { kind: 'Admitted', pod: undefined } };
}

/**
 * The message with which the API server refused the dry run, without the pod's name. Undefined unless the refusal may be limited to dry
 * runs. An unreachable webhook or a full quota does not count, because it blocks real pods too.
 */
function refusalOf({ admission, next }: Rehearsal): string | undefined {
  if (admission?.kind !== 'PodRefused' && admission?.kind !== 'NotAllowed') return undefined;
  const { message } = admission;
  return /failed calling webhook|exceeded quota/.test(message)
    ? undefined
    : cut(message.replaceAll(next.metadata.name, ''));
}
