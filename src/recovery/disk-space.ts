import type { Clock } from '../base/clock.ts';
import { SharedReading } from '../base/shared-reading.ts';
import type { MeasuredSpace, SpaceEvidence } from '../domain/observation.ts';
import { spaceFor } from '../domain/recovery/recovery-rules.ts';

/** Longest time of a reading. */
const READING_MS_MAX = 10_000;

interface Reservation {
  readonly sizeBytes: number;
  /** Monotonic time in ms; undefined while the copy is running. */
  releasedMs: number | undefined;
}

interface DatedReading {
  readonly startedMs: number;
  readonly usage: Omit<MeasuredSpace, 'kind'> | undefined;
}

/**
 * Free space on one recipient's disk ("Free space first" in docs/internals/safety.md), shared by all copies to it. Each copy
 * reserves its size until it has ended. Otherwise several copies together could fill the disk.
 */
export class DiskSpace {
  private readonly reading: SharedReading<DatedReading>;
  private readonly clock: Pick<Clock, 'monotonicMs'>;
  private readonly reservations = new Set<Reservation>();

  /** `read` returns undefined when the safekeeper does not report its disk, and must have its own deadline. */
  constructor(read: (signal: AbortSignal) => Promise<DatedReading['usage']>, clock: Pick<Clock, 'monotonicMs'>) {
    this.clock = clock;
    this.reading = new SharedReading(async (signal) => {
      const startedMs = clock.monotonicMs();
      return { startedMs, usage: await read(signal) };
    }, clock);
  }

  /**
   * The current free space, minus what running copies still need. Rejects with the reading's failure or the signal's
   * reason.
   */
  async measure(signal: AbortSignal): Promise<SpaceEvidence> {
    const { usage } = await this.reading.get(signal);
    return usage === undefined ? { kind: 'NotOffered' } : { kind: 'Measured', ...usage };
  }

  /** Undefined while other copies may need the space. Rejects like {@link measure}. */
  async reserve(sizeBytes: number, signal: AbortSignal): Promise<Disposable | undefined> {
    const { startedMs, usage } = await this.reading.get(signal);
    // No await from here on, so that no other copy can come between.
    if (usage !== undefined) {
      const usedBytes = usage.usedBytes + this.reservedBytes(startedMs);
      const { free, needed } = spaceFor({ kind: 'Measured', ...usage, usedBytes }, sizeBytes);
      if (free < needed) return undefined;
    }
    const reservation: Reservation = { sizeBytes, releasedMs: undefined };
    this.reservations.add(reservation);
    return { [Symbol.dispose]: () => void (reservation.releasedMs ??= this.clock.monotonicMs()) };
  }

  /**
   * Bytes that a reading begun at `sinceMs` may not show yet. Written bytes of a running copy count twice: the estimate
   * errs on the safe side.
   */
  private reservedBytes(sinceMs: number): number {
    let reservedBytes = 0;
    for (const reservation of this.reservations) {
      const { sizeBytes, releasedMs } = reservation;
      if (releasedMs === undefined || releasedMs >= sinceMs) reservedBytes += sizeBytes;
      else if (this.clock.monotonicMs() - releasedMs > READING_MS_MAX) this.reservations.delete(reservation);
    }
    return reservedBytes;
  }
}
