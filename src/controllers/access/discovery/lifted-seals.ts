import { podMarks } from '../../../api/protection.ts';
import { restoreState } from '../../../protection/pods/layout.ts';
import type { Pod } from '../../../protection/pods/pod.ts';

// Tracks seals that a person has removed by hand (*lifted*). A safekeeper's API does not show that, so the command that
// lifts a seal also annotates the pod.

export interface Lifted {
  /**
   * When the init container `restore` last finished in this pod. The annotation that lists the removed seals is valid only if it has this
   * time. Otherwise `restore` has run again since the removal, and may have sealed the same timelines again.
   */
  readonly reportedAt: string;
  readonly timelineIds: readonly string[];
}

export function liftedIn(pod: Pod, sealed: readonly string[] = []): Lifted {
  const reportedAt = restoreState(pod)?.terminated?.finishedAt ?? '';
  const [at, ...indexes] = pod.metadata.annotations?.[podMarks.lifted]?.split(',') ?? [];
  return { reportedAt, timelineIds: sealed.filter((_, index) => at === reportedAt && indexes.includes(`${index}`)) };
}

/**
 * The value of the pod annotation that says which seals a person has removed. `sealed` has the timelines that `restore` has sealed.
 * Example: `2026-01-01T10:00:00Z,0,2` means that `restore` ended at 10:00, and that the seals of `sealed[0]` and `sealed[2]` are removed.
 */
export function formatLifted({ reportedAt, timelineIds }: Lifted, sealed: readonly string[]): string {
  return [reportedAt, ...sealed.flatMap((id, index) => (timelineIds.includes(id) ? index : []))].join();
}
