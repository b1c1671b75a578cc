import { formatTenantTimelineId, parseTenantId, parseTimelineId, type TenantTimelineId } from '../../domain/ids.ts';

/** A timeline with its key in maps: `tenant/timeline`. */
export interface TimelineName extends TenantTimelineId {
  readonly key: string;
}

interface MarkedName extends TimelineName {
  /** The number of the last `toMap` call whose list had this name. `toMap` uses it to skip duplicates. */
  mark: number;
}

/** `keepOnly` drops the unused names only once they outnumber the used names by more than this. */
const UNUSED_MIN = 1_000;

/**
 * Keeps one copy of each timeline's name, however many safekeepers list it in however many scans. So an unchanged scan
 * needs no further memory.
 */
export class TimelineNames {
  private names = new Map<string, MarkedName>();
  private lists = 0;

  intern({ tenantId, timelineId }: TenantTimelineId): TimelineName {
    const key = formatTenantTimelineId({ tenantId, timelineId });
    const seen = this.names.get(key);
    if (seen !== undefined) return seen;
    const name: MarkedName = { key, tenantId, timelineId, mark: 0 };
    this.names.set(key, name);
    return name;
  }

  /**
   * Turns a list into a map by key. Returns `before` itself if the list has the same timelines. Their order is ignored,
   * because it may differ from one response to the next.
   */
  toMap(
    list: readonly TimelineName[],
    before: ReadonlyMap<string, TimelineName> | undefined,
  ): ReadonlyMap<string, TimelineName> {
    const mark = ++this.lists;
    let distinctCount = 0;
    let isKnown = before !== undefined;
    for (const name of list as readonly MarkedName[]) {
      if (name.mark === mark) continue;
      name.mark = mark;
      distinctCount++;
      isKnown &&= before?.has(name.key) === true;
    }
    if (isKnown && before?.size === distinctCount) return before;
    return new Map(list.map((name) => [name.key, name]));
  }

  /** Drops the names that are not in `used`, but only once there are many of them (see `UNUSED_MIN`). */
  keepOnly(used: ReadonlyMap<string, unknown>): void {
    if (this.names.size <= 2 * used.size + UNUSED_MIN) return;
    this.names = new Map([...this.names].filter(([key]) => used.has(key)));
  }
}

/** Parses a key of the form `tenant/timeline`. */
export function parseTimelineKey(key: string): TenantTimelineId | undefined {
  const [tenant = '', timeline = ''] = key.split('/');
  const [tenantId, timelineId] = [parseTenantId(tenant), parseTimelineId(timeline)];
  return tenantId === undefined || timelineId === undefined ? undefined : { tenantId, timelineId };
}
