import type { Clock } from '../../../base/clock.ts';
import type { SafekeeperId } from '../../../domain/ids.ts';

/** After this time a restart is an incident like any other absence. */
const RESTART_MS = 120_000;

interface Planned {
  readonly id: SafekeeperId;
  /** Of the pod that goes. */
  readonly uid: string;
  readonly isDue: () => boolean;
  isBack: boolean;
}

/** The last restart that began with a turn or an eviction, as the pods show it. It changes what people are told, and never a decision. */
export class PlannedRestarts {
  private last: Planned | undefined;

  /** The safekeeper, also while it catches up in its new pod. */
  get current(): SafekeeperId | undefined {
    return this.last?.isDue() === false ? this.last.id : undefined;
  }

  /** The same until its new pod has been ready. A later absence is not planned. */
  get away(): SafekeeperId | undefined {
    return this.last?.isBack === false ? this.current : undefined;
  }

  begin(id: SafekeeperId, uid: string, clock: Pick<Clock, 'monotonicMs'>): void {
    if (this.last?.uid === uid) return;
    const untilMs = clock.monotonicMs() + RESTART_MS;
    this.last = { id, uid, isDue: () => clock.monotonicMs() >= untilMs, isBack: false };
  }

  noteReady(id: SafekeeperId, uid: string): void {
    if (this.last?.id === id && this.last.uid !== uid) this.last.isBack = true;
  }
}
