import { bounds } from '../../api/bounds.ts';
import type { QuarantineEntry, RestoreEntry } from '../../api/protection.ts';
import { restoreReport, restoreState } from './layout.ts';
import type { Pod } from './pod.ts';

/**
 * Adds the refills that the pods' `restore` containers report to the list `before`. Existing entries are returned as the same objects, so
 * that callers can recognize the new entries with `===`.
 */
export function updateRestores(before: readonly RestoreEntry[], pods: readonly Pod[]): RestoreEntry[] {
  const added = pods.flatMap((pod) => {
    const { name } = pod.metadata;
    const { finishedAt } = restoreState(pod)?.terminated ?? {};
    const report = restoreReport(pod);
    if (report === undefined || report.restored === 0 || typeof finishedAt !== 'string') return [];
    if (before.some((entry) => entry.pod === name && entry.finishedAt === finishedAt)) return [];
    return { pod: name, finishedAt, timelines: report.restored, bytes: report.bytes };
  });
  return [...before, ...added]
    .sort((a, b) => b.finishedAt.localeCompare(a.finishedAt))
    .slice(0, bounds.historyCountMax);
}

/** How much each pod's disk has in `quarantine/`, as reported by `restore`. Undefined if no pod reports anything there. */
export function quarantinesOf(pods: readonly Pod[]): QuarantineEntry[] | undefined {
  const entries = pods.flatMap((pod) => {
    const quarantine = restoreReport(pod)?.quarantine;
    return quarantine === undefined ? [] : { pod: pod.metadata.name, ...quarantine };
  });
  return entries.length === 0 ? undefined : entries.slice(0, bounds.safekeeperCountMax);
}
