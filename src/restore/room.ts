import type { DiskUsage, DiskUsageProbe } from '../disk/disk-usage.ts';
import type { MeasuredRoom } from '../domain/observation.ts';
import { roomFor } from '../domain/recovery-rules.ts';

/** Measured room, minus what running restores will still need. */
export interface UnreservedRoom extends MeasuredRoom {
  readonly reservedBytes: number;
}

/**
 * Free space on our own disk ("Room first" in docs/internals/safety.md), minus what running restores will still need.
 */
export class Room {
  private readonly probe: DiskUsageProbe;
  private readonly dataDirectory: string;
  private reservedBytes = 0;

  constructor(probe: DiskUsageProbe, dataDirectory: string) {
    this.probe = probe;
    this.dataDirectory = dataDirectory;
  }

  async measure(): Promise<UnreservedRoom> {
    return this.unreserved(await this.probe(this.dataDirectory));
  }

  /** Returns undefined when there is not enough, for example because another restore has reserved it. */
  async reserve(sizeBytes: number): Promise<Disposable | undefined> {
    const usage = await this.probe(this.dataDirectory);
    // No await from here on, so that no other reservation can come between.
    const { free, needed } = roomFor(this.unreserved(usage), sizeBytes);
    if (free < needed) return undefined;
    this.reservedBytes += sizeBytes;
    return { [Symbol.dispose]: () => void (this.reservedBytes -= sizeBytes) };
  }

  private unreserved({ capacityBytes, usedBytes }: DiskUsage): UnreservedRoom {
    // Bytes that are already written count twice: the estimate errs on the safe side.
    return {
      kind: 'Measured',
      capacityBytes: Number(capacityBytes),
      usedBytes: Number(usedBytes) + this.reservedBytes,
      reservedBytes: this.reservedBytes,
    };
  }
}
