import type { SafekeeperCluster } from '../../api/resources.ts';
import type { Style } from '../../terminal/line.ts';
import type { Advice } from './advice.ts';
import type { TimelineGroup } from './groups.ts';

export interface Note extends Advice {
  /** The timelines that it is about. */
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
 * What an answer is based on. The cluster's status counts all timelines, but follows them by some seconds. The groups
 * are current, but have only the timelines that have an object and were requested.
 */
export interface ClusterFacts {
  readonly cluster: SafekeeperCluster;
  readonly groups: readonly TimelineGroup[];
}

export function answer(style: Style, verdict: string, ...texts: readonly string[]): Answer {
  return { style, verdict, notes: texts.filter((text) => text !== '').map((text) => ({ text })) };
}

/** Safekeepers that should respond and do not. A replaced one is gone for good. */
export function unreachableIds({ spec, status }: SafekeeperCluster): number[] {
  const isGone = (id: number) => spec.replace?.some(({ safekeeper }) => safekeeper === id) === true;
  return (status?.safekeepers ?? [])
    .filter(
      ({ id, reachable, waiting, restarting }) => !reachable && waiting !== true && restarting !== true && !isGone(id),
    )
    .map(({ id }) => id);
}

/** Safekeepers that do not run yet, because `restore` does. It does in every planned restart. */
export function waitingIds({ status }: SafekeeperCluster): number[] {
  return (status?.safekeepers ?? [])
    .filter(({ waiting, restarting }) => waiting === true && restarting !== true)
    .map(({ id }) => id);
}
