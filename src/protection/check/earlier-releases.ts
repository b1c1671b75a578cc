import type { StoredFinding } from '../../api/protection.ts';
import { CONTAINER_REVISION } from '../../api/roster.ts';
import { findRestore, restoreReport, restoreState } from '../pods/layout.ts';
import type { Pod } from '../pods/pod.ts';

// What an upgrade of the operator leaves as it was: the pods, their templates, and the permissions in their namespace.

/** The findings are read from the status, also of other releases, where only their messages tell them apart. */
const NO_DRY_RUN = /^The next pod of .* has not been tried yet/;
const NO_PERMISSION = /^Allow dry runs of pods/;
const NO_PULL = /^None of .* has pulled the image/;
const NO_START = /^No start has shown yet/;

/** Whether the finding only asks for a proof that an upgrade alone does not bring. A script that passed before still does. */
export function awaitsProof({ reason, message, fix }: StoredFinding, pods: readonly Pod[]): boolean {
  if (reason !== 'Undetermined') return false;
  if (!NO_START.test(message)) return NO_DRY_RUN.test(message) || NO_PERMISSION.test(fix) || NO_PULL.test(message);
  const reports = pods.filter(hasRestored).map(restoreReport);
  return reports.some((each) => each?.revision === undefined) && reports.every((each) => each?.proof === undefined);
}

/** Whether the pod's `restore` container is of an earlier release. Without its report, only the image can tell. */
export function isOutdated(pod: Pod, operatorImage: string): boolean {
  const report = restoreReport(pod);
  if (report !== undefined) return (report.revision ?? 0) < CONTAINER_REVISION;
  const container = findRestore(pod);
  return container !== undefined && container.image !== operatorImage;
}

function hasRestored(pod: Pod): boolean {
  return restoreState(pod)?.terminated !== undefined;
}
