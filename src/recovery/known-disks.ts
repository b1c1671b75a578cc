import type { Clock } from '../base/clock.ts';
import type { SafekeeperId } from '../domain/ids.ts';
import type { DiskEvidence, Observation, ReplicaStatus } from '../domain/observation.ts';
import { statusOf } from '../domain/replicas/replica-state.ts';

/** How long the result of a check counts: files may be deleted or put back meanwhile. */
export const DISK_RECHECK_MS = 10 * 60_000;

/** The same for the good result that a copy relies on. */
const COPY_RECHECK_MS = 20_000;

interface Checked {
  readonly evidence: DiskEvidence;
  /** Where the replica's log was. */
  readonly at: Pick<ReplicaStatus, 'flushLsn' | 'term'> | undefined;
  /** Monotonic time. */
  checkedMs: number;
}

/**
 * Whether the members can read their WAL of one timeline. A good result counts until the log moves or it expires. Damage
 * counts until the next check, because more WAL brings no file back.
 */
export class KnownDisks {
  private readonly clock: Pick<Clock, 'monotonicMs'>;
  private readonly disks = new Map<SafekeeperId, Checked>();

  /** `damaged` were found so before. */
  constructor(clock: Pick<Clock, 'monotonicMs'>, damaged: readonly SafekeeperId[] = []) {
    this.clock = clock;
    for (const id of damaged) this.suspect(id, { kind: 'Missing', segments: [] });
  }

  /** The results that count for this observation. Without one, only damage. */
  valid(observation: Observation = new Map()): Map<SafekeeperId, DiskEvidence> {
    const valid = [...this.disks].filter(([id, { at, evidence, checkedMs }]) => {
      const status = statusOf(observation, id);
      const isUnmoved = status !== undefined && status.flushLsn === at?.flushLsn && status.term === at.term;
      return evidence.kind === 'Missing' || (isUnmoved && this.clock.monotonicMs() < checkedMs + DISK_RECHECK_MS);
    });
    return new Map(valid.map(([id, { evidence }]) => [id, evidence]));
  }

  /** Forgets the good results from before `beforeMs` that are too old for a copy. Returns whether there were any. */
  forgetAged(beforeMs: number): boolean {
    const oldestMs = Math.min(beforeMs, this.clock.monotonicMs() - COPY_RECHECK_MS);
    const aged = [...this.disks].filter(
      ([, { evidence, checkedMs }]) => evidence.kind !== 'Missing' && checkedMs < oldestMs,
    );
    for (const [id] of aged) this.disks.delete(id);
    return aged.length > 0;
  }

  /** Whether damage has to be checked again. */
  isDue(id: SafekeeperId): boolean {
    const checked = this.disks.get(id);
    return checked?.evidence.kind === 'Missing' && this.clock.monotonicMs() >= checked.checkedMs + DISK_RECHECK_MS;
  }

  /** Takes the result of a check of an observed replica. No response changes nothing. */
  note(id: SafekeeperId, observation: Observation, evidence: DiskEvidence | undefined): void {
    const status = statusOf(observation, id);
    if (status === undefined || evidence === undefined) return;
    const at = { flushLsn: status.flushLsn, term: status.term };
    this.disks.set(id, { evidence, at, checkedMs: this.clock.monotonicMs() });
  }

  /** Takes damage that is checked again at once. */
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
