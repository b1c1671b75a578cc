import type { StoredFinding } from '../../api/protection.ts';
import { CONTAINER_REVISION } from '../../api/roster.ts';
import { findRestore, restoreReport, restoreState } from '../pods/layout.ts';
import type { Pod } from '../pods/pod.ts';

// Recognizes what earlier releases of the operator have installed. An upgrade of the operator does not change the safekeepers' pods, their
// templates, or the permissions in their namespace.

/**
 * These patterns recognize findings that merely say "not tested yet", for example that no dry run has been made. They match the text,
 * because nothing else is reliable: other findings have the `reason` `Undetermined` too, and the status may have been written by another
 * release of the operator.
 */
const NO_DRY_RUN = /^The next pod of .* has not been tried yet/;
const NO_PERMISSION = /^Allow dry runs of pods/;
const NO_PULL = /^None of .* has pulled the image/;
const NO_START = /^No start has shown yet/;

/**
 * Whether the finding only says that something has not been tested yet, for example in a dry run. Upgrading the operator can cause such
 * findings in an existing cluster. They do not make `check` fail, so that the upgrade does not break scripts that run `check`.
 */
export function awaitsProof({ reason, message, fix }: StoredFinding, pods: readonly Pod[]): boolean {
  if (reason !== 'Undetermined') return false;
  if (!NO_START.test(message)) return NO_DRY_RUN.test(message) || NO_PERMISSION.test(fix) || NO_PULL.test(message);
  const reports = pods.filter(hasRestored).map(restoreReport);
  return reports.some((each) => each?.revision === undefined) && reports.every((each) => each?.proof === undefined);
}

/**
 * Whether the pod's `restore` container is from an earlier release. Normally the revision number in the container's termination message
 * tells. If there is no such message, the result is true if the container's image differs from the operator's.
 */
export function isOutdated(pod: Pod, operatorImage: string): boolean {
  const report = restoreReport(pod);
  if (report !== undefined) return (report.revision ?? 0) < CONTAINER_REVISION;
  const container = findRestore(pod);
  return container !== undefined && container.image !== operatorImage;
}

function hasRestored(pod: Pod): boolean {
  return restoreState(pod)?.terminated !== undefined;
}
