import type { StoredFinding } from '../../api/protection.ts';
import { countOf } from '../../base/text.ts';
import type { FINDING_REASONS } from '../findings/finding.ts';
import { type ClusterView, idOf } from '../pods/cluster-view.ts';
import { findRestore } from '../pods/layout.ts';

/**
 * The lines in which `check` lists the checks that have passed. A check has passed if its facts could be read and it has produced no
 * finding. So the caller must pass all findings, even those that are hidden from the user because the spec accepts them or the proposed
 * spec would resolve them.
 */
export function describePassed(view: ClusterView, findings: ReadonlyArray<Pick<StoredFinding, 'reason'>>): string[] {
  const { pods, spec } = view;
  if (pods.length === 0) return [];
  const lacks = (...reasons: Array<(typeof FINDING_REASONS)[number]>) =>
    reasons.every((reason) => findings.every((each) => each.reason !== reason));
  const isAllRead = lacks('Undetermined');
  const checks: ReadonlyArray<readonly [hasPassed: boolean, text: string]> = [
    [
      pods.every((pod) => idOf(view, pod) !== undefined) && lacks('EqualIds', 'TooFewSafekeepers'),
      `There are ${countOf(pods.length, 'safekeeper')}, each with its own id.`,
    ],
    [lacks('DataVolumeUnknown', 'NoPersistentVolume'), 'Each safekeeper keeps its data on a persistent volume.'],
    [
      pods.length > 1 && pods.every((pod) => pod.spec.nodeName !== undefined) && lacks('MajorityOnOneNode'),
      'No node runs a majority of the safekeepers.',
    ],
    [
      isAllRead && lacks('SafekeeperTooOld', 'PostgresVersionUnknown', 'TooMuchWal'),
      "The safekeepers' versions are supported, and no timeline has too much WAL to copy.",
    ],
    [
      findings.length === 0 && pods.every((pod) => findRestore(pod) !== undefined),
      'Each pod has the restore container, which refills an empty disk before its safekeeper starts.',
    ],
    [
      findings.length === 0 && spec.protection?.guardRollouts === true && view.status.protection !== undefined,
      'Rollouts replace one pod at a time.',
    ],
  ];
  return checks.flatMap(([hasPassed, text]) => (hasPassed ? text : []));
}
