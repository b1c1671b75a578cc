import { NAMED_TIMELINES_MAX } from '../../api/protection.ts';
import { findCondition } from '../../kube/reporting/conditions.ts';
import { findRestore, mountsLedger, readsRoster, restoreReport } from '../pods/layout.ts';
import type { Pod } from '../pods/pod.ts';
import { nextPodOf } from '../pods/next-pod.ts';
import type { Evidence } from './evidence.ts';
import { type Finding, APPLY_PATCHES, finding, findingFor } from './finding.ts';

/** The first revision of the `restore` container (`CONTAINER_REVISION`) that reads the ledger. */
const READING_REVISION = 2;

/**
 * Reports pods whose `restore` cannot read the ledger, the ConfigMaps with each timeline's last known WAL position. `restore` needs these
 * positions to notice that a volume was rolled back to a snapshot, and to keep that volume's outdated replicas from voting. Nothing is
 * reported in a cluster with few timelines, because there all positions fit into an annotation of the pod.
 */
export function checkLedger({ pods, owners, status }: Evidence): Finding[] {
  if ((status.timelines?.total ?? 0) <= NAMED_TIMELINES_MAX || !pods.some(readsRoster)) return [];
  const risk = `With more than ${NAMED_TIMELINES_MAX} timelines, restore needs those positions to notice that a volume was rolled back.`;
  if (findCondition(status.conditions, 'RecordsIncomplete') !== undefined) {
    const message = `The operator cannot write the ConfigMaps with the timelines' positions. ${risk}`;
    return [finding('RecordsIncomplete', message, { text: 'The condition RecordsIncomplete says why' })];
  }
  return findingFor(
    pods.filter((pod) => lacksLedger(pod, nextPodOf(pod, owners.get(pod)?.workload))),
    (names) =>
      finding(
        'RecordsIncomplete',
        `The restore container of ${names} does not read the ConfigMaps with the timelines' positions. ${risk}`,
        APPLY_PATCHES,
      ),
  );
}

/**
 * Whether the pod's replacement would get a `restore` container that does not read the ledger. Only a `restore` that is written into the
 * pod template can be that old. Without one, the webhook adds an up-to-date container, so the result is false.
 */
function lacksLedger(pod: Pod, next: Pod): boolean {
  const report = findRestore(pod)?.image === findRestore(next)?.image ? restoreReport(pod) : undefined;
  const isTooOld = report !== undefined && (report.revision ?? 0) < READING_REVISION;
  return readsRoster(next) && (isTooOld || !mountsLedger(next));
}
