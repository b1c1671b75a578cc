import type { Clock } from '../../../base/clock.ts';
import type { SafekeeperId } from '../../../domain/ids.ts';

/** After this time, a planned restart is reported as an incident, like any other absence. */
const RESTART_MS = 120_000;

interface Planned {
  readonly id: SafekeeperId;
  /** UID of the pod that is being restarted. */
  readonly uid: string;
  readonly isDue: () => boolean;
  isBack: boolean;
}

/**
 * Tracks the last planned restart of a safekeeper. A restart is planned in two cases:
 * - The pod was evicted, for example by a node drain.
 * - The operator or the command `repair` deleted the pod while holding the lock that lets only one pod stop at a time.
 */
export class PlannedRestarts {
  private last: Planned | undefined;
  /**
   * The pods that the operator or the command `repair` has deleted in order to restart them, whether or not they were ready. An entry stays
   * until its safekeeper has a ready pod again.
   */
  private readonly orders = new Map<SafekeeperId, Pick<Planned, 'uid' | 'isDue'> & { readonly atMs: number }>();

  /** The safekeeper that is being restarted. It stays set while the safekeeper catches up in its new pod. */
  get current(): SafekeeperId | undefined {
    return this.last?.isDue() === false ? this.last.id : undefined;
  }

  /**
   * The safekeeper that is down for a planned restart. Undefined from the moment its new pod is first ready, so that a second outage right
   * after the restart does not count as planned.
   */
  get away(): SafekeeperId | undefined {
    return this.last?.isBack === false ? this.current : undefined;
  }

  begin(id: SafekeeperId, uid: string, clock: Pick<Clock, 'monotonicMs'>): void {
    if (this.last?.uid === uid) return;
    this.last = { id, uid, isDue: deadline(clock), isBack: false };
  }

  /** The wall-clock time at which the operator or `repair` deleted the safekeeper's pod. */
  orderedAtMs(id: SafekeeperId): number | undefined {
    return this.orders.get(id)?.atMs;
  }

  /** Whether the operator or `repair` has deleted the safekeeper's pod so recently that the restart explains its absence. */
  isExpectedBack(id: SafekeeperId): boolean {
    return this.orders.get(id)?.isDue() === false;
  }

  noteOrder(id: SafekeeperId, uid: string, clock: Pick<Clock, 'monotonicMs' | 'wallTimeMs'>): void {
    if (this.orders.get(id)?.uid !== uid)
      this.orders.set(id, { uid, atMs: clock.wallTimeMs(), isDue: deadline(clock) });
  }

  noteReady(id: SafekeeperId, uid: string): void {
    if (this.orders.get(id)?.uid !== uid) this.orders.delete(id);
    if (this.last?.id === id && this.last.uid !== uid) this.last.isBack = true;
  }
}

function deadline(clock: Pick<Clock, 'monotonicMs'>): Planned['isDue'] {
  const untilMs = clock.monotonicMs() + RESTART_MS;
  return () => clock.monotonicMs() >= untilMs;
}
