import type { SafekeeperCluster } from '../../api/resources.ts';
import type { Style } from '../../terminal/line.ts';
import type { Advice } from './advice.ts';
import type { TimelineGroup } from './groups.ts';

export interface Note extends Advice {
  /** The timelines that the note is about. */
  readonly group?: TimelineGroup;
}

/** The answer to one of the questions that people have in an incident. */
export interface Answer {
  readonly style: Style;
  /** One to three words. */
  readonly verdict: string;
  readonly notes: readonly Note[];
}

/**
 * What an answer is based on. The cluster's status counts all timelines, but lags some seconds behind the timelines' own statuses. The
 * groups are current, but contain only the timelines that have a SafekeeperTimeline and that the user has asked for.
 */
export interface ClusterFacts {
  readonly cluster: SafekeeperCluster;
  readonly groups: readonly TimelineGroup[];
}

export function answer(style: Style, verdict: string, ...texts: readonly string[]): Answer {
  return { style, verdict, notes: texts.filter((text) => text !== '').map((text) => ({ text })) };
}

/** Safekeepers that should respond and do not. A safekeeper that `spec.replace` replaces is gone for good, and so is left out. */
export function unreachableIds({ spec, status }: SafekeeperCluster): number[] {
  const isGone = (id: number) => spec.replace?.some(({ safekeeper }) => safekeeper === id) === true;
  return (status?.safekeepers ?? [])
    .filter(
      ({ id, reachable, waiting, restarting }) => !reachable && waiting !== true && restarting !== true && !isGone(id),
    )
    .map(({ id }) => id);
}

/**
 * Safekeepers that have not started yet, because `restore` is still running in their pods. Planned restarts are left out, because `restore`
 * runs in each of those too.
 */
export function waitingIds({ status }: SafekeeperCluster): number[] {
  return (status?.safekeepers ?? [])
    .filter(({ waiting, restarting }) => waiting === true && restarting !== true)
    .map(({ id }) => id);
}
