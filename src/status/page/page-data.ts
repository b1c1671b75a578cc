import type { SafekeeperTimeline } from '../../api/resources.ts';
import { keyOf, type ObjectKey } from '../../kube/object.ts';
import { groupKeyOf } from '../model/groups.ts';
import { newListOf } from '../model/timeline.ts';
import type { Overview } from '../model/overview.ts';
import { averageRate } from '../model/rates.ts';
import type { ViewContext } from '../model/view-context.ts';
import { UNICODE_GLYPHS } from '../../terminal/glyphs.ts';
import { clusterKeyOf } from '../model/scope.ts';

/** One read of the custom resources, from which all pages are made. */
export interface PageData {
  readonly overview: Overview;
  readonly index: TimelineIndex;
  readonly nowMs: number;
}

/** What the list page keeps of each timeline. The timeline's state and faults come from its group. */
export interface Entry {
  readonly key: ObjectKey;
  readonly cluster: string;
  readonly ids: string;
  readonly newList: string | undefined;
}

/** The names of all timelines, by group. */
export class TimelineIndex {
  private readonly groups = new Map<string, Map<string, Entry>>();

  add(timeline: SafekeeperTimeline): void {
    const [key, groupKey] = [keyOf(timeline), groupKeyOf(timeline)];
    const entries = this.groups.get(groupKey) ?? new Map<string, Entry>();
    entries.set(key, {
      key,
      cluster: clusterKeyOf(timeline),
      ids: `${timeline.spec.tenantId}/${timeline.spec.timelineId}`,
      newList: newListOf(timeline),
    });
    this.groups.set(groupKey, entries);
  }

  get(key: string): Entry | undefined {
    return [...this.groups.values()].find((entries) => entries.has(key))?.get(key);
  }

  find(groupKey: string, text: string): Entry[] {
    return [...(this.groups.get(groupKey)?.values() ?? [])].filter(
      ({ key, ids }) => key.includes(text) || ids.includes(text),
    );
  }
}

export function pageContext(nowMs: number): ViewContext {
  return {
    width: Number.POSITIVE_INFINITY,
    glyphs: UNICODE_GLYPHS,
    nowMs,
    isDetailed: () => true,
    showNamespace: true,
    isContextNamespace: false,
    program: 'kubectl safekeepers',
    connectionArguments: '',
    rateOf: (_key, recovery) => averageRate(recovery, nowMs),
  };
}
