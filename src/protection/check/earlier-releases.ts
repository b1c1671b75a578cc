import type { StoredFinding } from '../../api/protection.ts';
import { CONTAINER_REVISION } from '../../api/roster.ts';
import { findRestore, restoreReport, restoreState } from '../pods/layout.ts';
import type { Pod } from '../pods/pod.ts';

// Recognizes what earlier releases of the operator have installed. An upgrade of the operator does not change the safekeepers' pods, their
// templates, or the permissions in their namespace.

/**
 * Patterns for the findings that only say that a test has not been made yet. These findings have to be recognized by their text. Their
 * `reason` is `Undetermined`, which other findings have too. No other field can be relied on, because another release of the operator may
 * have written the status.
 */
const NO_DRY_RUN = /^The next pod of .* has not been tried yet/;
const NO_PERMISSION = /^Allow dry runs of pods/;
const NO_PULL = /^None of .* has pulled the image/;
const NO_START = /^No start has shown yet/;

/**
 * Whether the finding only says that a test, such as a dry run, has not been made yet. A SafekeeperCluster that was set up with an earlier
 * release can get such findings when the operator is upgraded. These findings do not make `check` fail, so that a script which passed
 * before the upgrade still passes.
 */
export function awaitsProof({ reason, message, fix }: StoredFinding, pods: readonly Pod[]): boolean {
  if (reason !== 'Undetermined') return false;
  if (!NO_START.test(message)) return NO_DRY_RUN.test(message) || NO_PERMISSION.test(fix) || NO_PULL.test(message);
  const reports = pods.filter(hasRestored).map(restoreReport);
  return reports.some((each) => each?.revision === undefined) && reports.every((each) => each?.proof === undefined);
}

/**
 * Whether the pod's `restore` container is of an earlier release. The container names its revision in its termination message. If there is
 * no such message, any image other than the operator's counts as outdated.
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
