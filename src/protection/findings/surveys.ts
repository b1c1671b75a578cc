import type { Clock } from '../../base/clock.ts';
import type { SafekeeperClient } from '../../safekeeper/http-api/client.ts';
import type { ClusterView } from '../pods/cluster-view.ts';
import { type Survey, survey } from './survey.ts';

const RETRY_MS = 60_000;
/**
 * Spaces out the requests for a safekeeper's settings and timelines. The pause between two requests is at least this value times the number
 * of timelines, because each timeline adds about 1.5 KiB to the response.
 */
const PAUSE_PER_TIMELINE_MS = 50;

/**
 * Asks each safekeeper for its settings and timelines, and keeps the last result (a {@link Survey}). The safekeepers are asked one at a
 * time and in the background, so that this does not delay updates of the PodDisruptionBudget.
 */
export class Surveys {
  readonly results = new Map<number, Survey>();
  private readonly started = new Map<number, { readonly atMs: number; readonly podUid: string | undefined }>();
  private readonly clock: Clock;
  private readonly onResult: () => void;
  private isRunning = false;

  constructor(clock: Clock, onResult: () => void) {
    this.clock = clock;
    this.onResult = onResult;
  }

  startNext(
    { status, spec }: ClusterView,
    clientOf: (id: number) => SafekeeperClient | undefined,
    stop: AbortSignal,
  ): void {
    const { safekeepers = [] } = status;
    for (const map of [this.results, this.started])
      for (const id of map.keys()) if (safekeepers.every((each) => each.id !== id)) map.delete(id);
    const atMs = this.clock.monotonicMs();
    const due = safekeepers.find(({ id, reachable, podUid, timelines = 0 }) => {
      const last = this.started.get(id);
      if (!reachable || last === undefined || last.podUid !== podUid) return reachable;
      const isCurrent = this.results.get(id)?.timelines?.count === timelines;
      const pauseMs = isCurrent ? spec.inventory.verifyIntervalMs : RETRY_MS;
      return atMs - last.atMs >= Math.max(pauseMs, timelines * PAUSE_PER_TIMELINE_MS);
    });
    const client = due === undefined ? undefined : clientOf(due.id);
    if (this.isRunning || due === undefined || client === undefined) return;
    this.isRunning = true;
    this.started.set(due.id, { atMs, podUid: due.podUid });
    void survey(client, stop).then((result) => {
      this.results.set(due.id, { ...this.results.get(due.id), ...result });
      this.isRunning = false;
      if (!stop.aborted) this.onResult();
    });
  }
}
