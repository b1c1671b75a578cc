import type { SafekeeperId, TenantTimelineId } from '../ids.ts';
import { formatTenantTimelineId } from '../ids.ts';

export interface LostReplica extends TenantTimelineId {
  readonly safekeeperId: SafekeeperId;
  /** Monotonic time in ms. */
  readonly sinceMs: number;
}

/** The state of the cluster at the last scan ("The storm brake" in docs/internals/recovery.md). */
export interface StormInput {
  readonly safekeeperCount: number;
  readonly unreachableCount: number;
  readonly timelineCount: number;
  /** All replicas that are lost now. Old losses count too, so that time alone never releases the storm brake. */
  readonly lost: readonly LostReplica[];
  readonly gracePeriodMs: number;
  /** The largest share of the safekeepers that may be unreachable, from 0 to 1. */
  readonly maxUnavailable: number;
  /** The largest share of the timelines that may lose replicas at once, from 0 to 1. */
  readonly maxLost: number;
}

/** Whether too many safekeepers are unreachable. That points to a network failure, and is no evidence of lost disks. */
export function areTooManyAway({
  safekeeperCount,
  unreachableCount,
  maxUnavailable,
}: Pick<StormInput, 'safekeeperCount' | 'unreachableCount' | 'maxUnavailable'>): boolean {
  return unreachableCount > safekeeperCount * maxUnavailable;
}

/** Why the storm brake is on, or undefined if it is off. Losses on a single safekeeper never turn it on, however many they are. */
export function stormBrake(input: StormInput): string | undefined {
  if (areTooManyAway(input)) {
    return `${input.unreachableCount} of ${input.safekeeperCount} safekeepers are unreachable. No recovery is started until they are back.`;
  }
  if (input.lost.every(({ safekeeperId }) => safekeeperId === input.lost[0]?.safekeeperId)) return undefined;
  const lost = input.lost.toSorted((a, b) => a.sinceMs - b.sinceMs);
  const safekeepers = new Counter();
  const timelines = new Counter();
  let first = 0;
  let worst: { readonly timelines: number; readonly safekeepers: number; readonly losses: number } | undefined;
  for (const [index, replica] of lost.entries()) {
    safekeepers.add(String(replica.safekeeperId));
    timelines.add(formatTenantTimelineId(replica));
    for (
      let oldest = lost[first];
      oldest !== undefined && replica.sinceMs - oldest.sinceMs > input.gracePeriodMs;
      oldest = lost[++first]
    ) {
      safekeepers.remove(String(oldest.safekeeperId));
      timelines.remove(formatTenantTimelineId(oldest));
    }
    const losses = index + 1 - first;
    if (safekeepers.size > 1 && timelines.size > input.timelineCount * input.maxLost && losses > (worst?.losses ?? 0))
      worst = { timelines: timelines.size, safekeepers: safekeepers.size, losses };
  }
  if (worst === undefined) return undefined;
  const advice =
    worst.losses > worst.timelines
      ? 'Keep computes and pageservers running, and follow docs/runbooks/lost-timelines.md.'
      : 'Check the safekeepers and their storage.';
  return `${worst.timelines} ${worst.timelines === 1 ? 'timeline' : 'timelines'} lost replicas on ${worst.safekeepers} safekeepers at once, so no recovery is started. ${advice}`;
}

/** A set that counts how often each key was added. A key stays in the set until it was removed equally often. */
class Counter {
  private readonly counts = new Map<string, number>();

  get size(): number {
    return this.counts.size;
  }

  add(key: string): void {
    this.counts.set(key, (this.counts.get(key) ?? 0) + 1);
  }

  remove(key: string): void {
    const count = (this.counts.get(key) ?? 0) - 1;
    if (count > 0) this.counts.set(key, count);
    else this.counts.delete(key);
  }
}
