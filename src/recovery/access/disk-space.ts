import type { Clock } from '../../base/clock.ts';
import { NEVER_ABORTED } from '../../base/deadline.ts';
import { SharedReading } from '../../base/shared-reading.ts';
import type { MeasuredSpace } from '../../domain/observation.ts';
import { spaceFor } from '../../domain/recovery/recovery-rules.ts';

/** Longest time of a reading. */
const READING_MS_MAX = 10_000;
/** For people, who watch a disk fill up. */
const REFRESH_MS = 60_000;

interface Reservation {
  readonly sizeBytes: number;
  /** Monotonic time in ms; undefined while the copy is running. */
  releasedMs: number | undefined;
}

interface DatedReading {
  readonly startedMs: number;
  readonly usage: Omit<MeasuredSpace, 'kind'> | undefined;
}

export interface SpaceMeasurement extends MeasuredSpace {
  /** What other copies may still write. It is not part of `usedBytes`. */
  readonly reservedBytes: number;
}

/**
 * Free space on one recipient's disk ("Free space first" in docs/internals/recovery.md), shared by all copies to it. Each copy
 * reserves its size until it has ended. Otherwise several copies together could fill the disk.
 */
export class DiskSpace {
  private readonly read: (signal: AbortSignal) => Promise<DatedReading>;
  private readonly clock: Pick<Clock, 'monotonicMs'>;
  private readonly reservations = new Set<Reservation>();
  private last: DatedReading['usage'];
  private refreshedMs = Number.NEGATIVE_INFINITY;

  /**
   * `readUsage` returns undefined when the safekeeper does not report its disk, and must have its own deadline. A remote
   * disk is read once for all that ask within a moment; a local one is cheap to read.
   */
  constructor(
    readUsage: (signal: AbortSignal) => Promise<DatedReading['usage']>,
    clock: Pick<Clock, 'monotonicMs'>,
    where: 'Remote' | 'Local' = 'Remote',
  ) {
    const read = async (signal: AbortSignal) => ({ startedMs: clock.monotonicMs(), usage: await readUsage(signal) });
    const shared = new SharedReading(read, clock);
    this.clock = clock;
    this.read = where === 'Local' ? read : (signal) => shared.get(signal);
  }

  /** The result of the last {@link refresh}, for people. No decision rests on it. */
  get lastUsage(): DatedReading['usage'] {
    return this.last;
  }

  /** Reads the disk in the background, if that is due. */
  refresh(): void {
    const nowMs = this.clock.monotonicMs();
    if (nowMs - this.refreshedMs < REFRESH_MS) return;
    this.refreshedMs = nowMs;
    this.read(NEVER_ABORTED).then(
      ({ usage }) => (this.last = usage),
      () => (this.last = undefined),
    );
  }

  /** Rejects with the reading's failure or the signal's reason. */
  async measure(signal: AbortSignal): Promise<SpaceMeasurement | { readonly kind: 'NotOffered' }> {
    const { startedMs, usage } = await this.read(signal);
    if (usage === undefined) return { kind: 'NotOffered' };
    return { kind: 'Measured', ...usage, reservedBytes: this.reservedBytes(startedMs) };
  }

  /** Undefined while other copies may need the space. Rejects like {@link measure}. */
  async reserve(sizeBytes: number, signal: AbortSignal): Promise<Disposable | undefined> {
    const { startedMs, usage } = await this.read(signal);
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

/** The free space of a disk on this machine. */
export function localSpace(
  readUsage: () => Promise<{ readonly capacityBytes: bigint; readonly usedBytes: bigint }>,
  clock: Pick<Clock, 'monotonicMs'>,
): DiskSpace {
  const read = async () => {
    const { capacityBytes, usedBytes } = await readUsage();
    return { capacityBytes: Number(capacityBytes), usedBytes: Number(usedBytes) };
  };
  return new DiskSpace(read, clock, 'Local');
}
