import type { DiskUsage, DiskUsageProbe } from '../disk/disk-usage.ts';
import type { MeasuredSpace } from '../domain/observation.ts';
import { spaceFor } from '../domain/recovery/recovery-rules.ts';

/** Measured space, minus what running restores will still need. */
export interface UnreservedSpace extends MeasuredSpace {
  readonly reservedBytes: number;
}

/**
 * Free space on our own disk ("Free space first" in docs/internals/safety.md), minus what running restores will still need.
 */
export class FreeSpace {
  private readonly probe: DiskUsageProbe;
  private readonly dataDirectory: string;
  private reservedBytes = 0;

  constructor(probe: DiskUsageProbe, dataDirectory: string) {
    this.probe = probe;
    this.dataDirectory = dataDirectory;
  }

  /** `ownBytes` are the part of a copy that is on the disk already. They count as free for that copy. */
  async measure(ownBytes = 0): Promise<UnreservedSpace> {
    const space = this.unreserved(await this.probe(this.dataDirectory));
    return { ...space, usedBytes: space.usedBytes - ownBytes };
  }

  /** Returns undefined when there is not enough, for example because another restore has reserved it. */
  async reserve(sizeBytes: number): Promise<Disposable | undefined> {
    const usage = await this.probe(this.dataDirectory);
    // No await from here on, so that no other reservation can come between.
    const { free, needed } = spaceFor(this.unreserved(usage), sizeBytes);
    if (free < needed) return undefined;
    this.reservedBytes += sizeBytes;
    return { [Symbol.dispose]: () => void (this.reservedBytes -= sizeBytes) };
  }

  private unreserved({ capacityBytes, usedBytes }: DiskUsage): UnreservedSpace {
    // Bytes that are already written count twice: the estimate errs on the safe side.
    return {
      kind: 'Measured',
      capacityBytes: Number(capacityBytes),
      usedBytes: Number(usedBytes) + this.reservedBytes,
      reservedBytes: this.reservedBytes,
    };
  }
}
