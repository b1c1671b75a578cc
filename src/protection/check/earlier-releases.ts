import type { StoredFinding } from '../../api/protection.ts';
import { CONTAINER_REVISION } from '../../api/roster.ts';
import { findRestore, restoreReport, restoreState } from '../pods/layout.ts';
import type { Pod } from '../pods/pod.ts';

// An upgrade of the operator changes neither the pods, nor their templates, nor the permissions in their namespace.
// This file recognizes what is left of earlier releases.

/** These match messages, because the status may be from another release, whose findings differ in nothing else. */
const NO_DRY_RUN = /^The next pod of .* has not been tried yet/;
const NO_PERMISSION = /^Allow dry runs of pods/;
const NO_PULL = /^None of .* has pulled the image/;
const NO_START = /^No start has shown yet/;

/**
 * Whether the finding only asks for a proof that an upgrade alone cannot bring. `check` tolerates it, so that a script
 * which passed before the upgrade still does.
 */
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
