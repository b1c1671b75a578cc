import type { SafekeeperCluster } from '../../api/resources.ts';
import { keyOf, type ObjectKey } from '../../kube/object.ts';
import type { Line } from '../../terminal/line.ts';
import { ageOf } from '../../terminal/quantities.ts';
import type { ViewContext } from './view-context.ts';
import { wrapAfter } from './wrap.ts';
import { commandOf } from '../../domain/advice.ts';
import { sentence } from '../../base/text.ts';

/** Why a status may be outdated. */
export type OperatorNotice =
  /** No operator manages these clusters any more. */
  | {
      readonly kind: 'Absent';
      readonly lease: ObjectKey;
      /** Undefined when the lease no longer exists. */
      readonly renewedAt: string | undefined;
      readonly clusters: readonly ObjectKey[];
    }
  /** An operator is installed in `namespace`, but none of its pods runs. */
  | { readonly kind: 'NotStarting'; readonly namespace: string; readonly problem: string }
  /** It is not known whether an operator is running. */
  | { readonly kind: 'Unknown'; readonly problem: string };

export function isAbsent({ kind }: OperatorNotice): boolean {
  return kind === 'Absent';
}

/** Whether two notices say the same. */
export function isSameNotice(a: OperatorNotice, b: OperatorNotice): boolean {
  return a.kind === 'Absent'
    ? b.kind === 'Absent' && a.lease === b.lease
    : b.kind === a.kind && a.problem === b.problem;
}

export function describeNotice(notice: OperatorNotice, nowMs: number): string {
  if (notice.kind === 'Unknown') return `It is not known whether an operator is running: ${notice.problem}.`;
  if (notice.kind === 'NotStarting') {
    const command = commandOf({ kind: 'DescribeWorkloads' }, notice);
    return `The operator's pods cannot start: ${sentence(notice.problem)} Run \`${command}\`.`;
  }
  const { lease, renewedAt, clusters } = notice;
  const whom = clusters.length === 1 ? `cluster ${clusters[0]}` : `${clusters.length} clusters`;
  const age = ageOf(renewedAt, nowMs);
  const why =
    age === undefined ? `there is no lease ${lease}` : `no operator has renewed the lease ${lease} for ${age}`;
  return `No operator manages ${whom}: ${why}. The status may be out of date.`;
}

export function noticeLines(notice: OperatorNotice, context: ViewContext): Line[] {
  const { glyphs, nowMs } = context;
  const text = describeNotice(notice, nowMs);
  return notice.kind !== 'Unknown'
    ? wrapAfter(`${glyphs.needsYou} `, text, 'red', context)
    : wrapAfter(`${glyphs.unseen} `, text, 'dim', context);
}

/**
 * Marks the status of a cluster that no operator manages as out of date: its message is labelled as the last known one,
 * and all conditions but Paused are removed. Any other cluster is returned unchanged.
 */
export function asKnown(cluster: SafekeeperCluster, notices: readonly OperatorNotice[]): SafekeeperCluster {
  const { status } = cluster;
  const isStale = notices.some((notice) => notice.kind === 'Absent' && notice.clusters.includes(keyOf(cluster)));
  if (!isStale || status === undefined) return cluster;
  const conditions = (status.conditions ?? []).filter(({ type }) => type === 'Paused');
  return { ...cluster, status: { ...status, conditions, message: `Last known status: ${status.message ?? 'none'}` } };
}
