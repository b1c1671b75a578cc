import type { Clock } from '../../base/clock.ts';
import { NEVER_ABORTED } from '../../base/deadline.ts';
import { SharedReading } from '../../base/shared-reading.ts';
import type { MeasuredSpace } from '../../domain/observation.ts';
import { spaceFor } from '../../domain/recovery/recovery-rules.ts';

/**
 * The longest time that a reading of the disk usage can take. A released reservation is remembered this long, because a
 * reading that began before the release may not include the copy's bytes.
 */
const READING_MS_MAX = 10_000;
/** How often the disk usage is read for display, so that people can see a disk fill up. */
const REFRESH_MS = 60_000;

interface Reservation {
  readonly sizeBytes: number;
  /** The monotonic time in ms at which the copy ended; undefined while the copy is running. */
  releasedMs: number | undefined;
}

interface DatedReading {
  readonly startedMs: number;
  readonly usage: Omit<MeasuredSpace, 'kind'> | undefined;
}

export interface SpaceMeasurement extends MeasuredSpace {
  /** The bytes that other copies have reserved, and may still write. They are not added to `usedBytes`. */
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
   * `readUsage` returns undefined if the safekeeper does not report its disk usage, and must have its own timeout. For
   * a `Remote` disk, callers that ask at about the same time share one reading. A `Local` disk is read for each caller,
   * because that is cheap.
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

  /**
   * Reserves space for a copy, until the result is disposed. Undefined if the free space is too small, after the
   * reservations of other copies are subtracted. Rejects like {@link measure}.
   */
  async reserve(sizeBytes: number, signal: AbortSignal): Promise<Disposable | undefined> {
    const { startedMs, usage } = await this.read(signal);
    // Do not await from here on, so that no other copy can reserve the same space between the check and the
    // reservation.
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
   * The reserved bytes that a reading of the disk usage may not include, if the reading began at `sinceMs`. What a
   * running copy has already written counts both as used and as reserved, so the estimate errs on the safe side.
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
