import type { Clock } from '../base/clock.ts';
import type { SafekeeperId } from '../domain/ids.ts';
import type { DiskEvidence, Observation, ReplicaStatus } from '../domain/observation.ts';
import { statusOf } from '../domain/replicas/replica-state.ts';

/**
 * How long the result of a check of a replica's WAL files is valid. The limit is needed because files may be deleted or
 * put back later.
 */
export const DISK_RECHECK_MS = 10 * 60_000;

/** How old a good result may be if a copy is to rely on it. */
const COPY_RECHECK_MS = 20_000;

interface Checked {
  readonly evidence: DiskEvidence;
  /** The replica's term and the end of its WAL at the time of the check. */
  readonly at: Pick<ReplicaStatus, 'flushLsn' | 'term'> | undefined;
  /** Monotonic time. */
  checkedMs: number;
}

/**
 * Remembers for one timeline whether each member can read its WAL files. A good result is valid until it expires, or
 * until the replica's term or WAL changes. A result of damage is valid until the next check, because new WAL does not
 * bring a missing file back.
 */
export class KnownDisks {
  private readonly clock: Pick<Clock, 'monotonicMs'>;
  private readonly disks = new Map<SafekeeperId, Checked>();

  /** `damaged` are the members that were found damaged earlier. They are due for another check at once. */
  constructor(clock: Pick<Clock, 'monotonicMs'>, damaged: readonly SafekeeperId[] = []) {
    this.clock = clock;
    for (const id of damaged) this.suspect(id, { kind: 'Missing', segments: [] });
  }

  /**
   * The results that are still valid for the replicas as `observation` shows them. Without an observation, only the
   * results of damage are returned.
   */
  valid(observation: Observation = new Map()): Map<SafekeeperId, DiskEvidence> {
    const valid = [...this.disks].filter(([id, { at, evidence, checkedMs }]) => {
      const status = statusOf(observation, id);
      const isUnmoved = status !== undefined && status.flushLsn === at?.flushLsn && status.term === at.term;
      return evidence.kind === 'Missing' || (isUnmoved && this.clock.monotonicMs() < checkedMs + DISK_RECHECK_MS);
    });
    return new Map(valid.map(([id, { evidence }]) => [id, evidence]));
  }

  /**
   * Forgets the good results that are too old for a copy to rely on. Results from `beforeMs` or later are always kept.
   * Returns whether any result was forgotten.
   */
  forgetAged(beforeMs: number): boolean {
    const oldestMs = Math.min(beforeMs, this.clock.monotonicMs() - COPY_RECHECK_MS);
    const aged = [...this.disks].filter(
      ([, { evidence, checkedMs }]) => evidence.kind !== 'Missing' && checkedMs < oldestMs,
    );
    for (const [id] of aged) this.disks.delete(id);
    return aged.length > 0;
  }

  /** Whether the member was found damaged, and is due for another check. */
  isDue(id: SafekeeperId): boolean {
    const checked = this.disks.get(id);
    return checked?.evidence.kind === 'Missing' && this.clock.monotonicMs() >= checked.checkedMs + DISK_RECHECK_MS;
  }

  /**
   * Stores the result of a check. Does nothing if the check got no response, or if `observation` has no status of the
   * replica.
   */
  note(id: SafekeeperId, observation: Observation, evidence: DiskEvidence | undefined): void {
    const status = statusOf(observation, id);
    if (status === undefined || evidence === undefined) return;
    const at = { flushLsn: status.flushLsn, term: status.term };
    this.disks.set(id, { evidence, at, checkedMs: this.clock.monotonicMs() });
  }

  /** Stores suspected damage, and makes the member due for another check at once. */
  suspect(id: SafekeeperId, evidence: DiskEvidence): void {
    this.disks.set(id, { evidence, at: undefined, checkedMs: Number.NEGATIVE_INFINITY });
  }

  expire(): void {
    for (const checked of this.disks.values()) checked.checkedMs = Number.NEGATIVE_INFINITY;
  }

  forget(id: SafekeeperId): void {
    this.disks.delete(id);
  }
}
