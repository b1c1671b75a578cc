import { podMarks } from '../../../api/protection.ts';
import { restoreState } from '../../../protection/pods/layout.ts';
import type { Pod } from '../../../protection/pods/pod.ts';

// Tracks seals that a person has removed by hand (*lifted*). A safekeeper's API does not show that, so the command that
// lifts a seal also annotates the pod.

export interface Lifted {
  /**
   * When `restore` finished the run that left these seals. The pod annotation that lists removed seals is valid only for that run, because
   * a later run in the same pod may have sealed the timelines again.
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
 * The value of the pod annotation that says which seals a person has removed. It has the time at which `restore` ended, and the indexes of
 * the removed seals in `sealed`, the list of sealed timelines that `restore` has reported.
 */
export function formatLifted({ reportedAt, timelineIds }: Lifted, sealed: readonly string[]): string {
  return [reportedAt, ...sealed.flatMap((id, index) => (timelineIds.includes(id) ? index : []))].join();
}
