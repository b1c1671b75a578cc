import type { SafekeeperCluster, SafekeeperTimeline } from '../../api/resources.ts';
import { type Severity, SEVERITIES, type SeverityCounts, severityOf, NO_COUNTS } from './severity.ts';

type Ranked = SafekeeperTimeline | SafekeeperCluster;

/** Sorts the worst first: by severity, then by fewer replicas present, then by namespace and name. */
export function compareWorst(a: Ranked, b: Ranked): number {
  return (
    rankOf(severityOf(a)) - rankOf(severityOf(b)) ||
    presentCount(a) - presentCount(b) ||
    compareText(a.metadata.namespace, b.metadata.namespace) ||
    compareText(a.metadata.name, b.metadata.name)
  );
}

/**
 * Keeps the worst `limit` of any number of objects, with at most twice as many in memory, and counts all by severity.
 * Objects requested by name are always kept.
 */
export class WorstOf<T extends Ranked> {
  readonly limit: number;
  private readonly isNamed: (object: T) => boolean;
  private readonly named: T[] = [];
  private readonly counted: Record<Severity, number> = { ...NO_COUNTS };
  private kept: T[] = [];
  /**
   * The least bad object that was kept at the last trimming. An object that sorts after it cannot be among the worst.
   */
  private bound: T | undefined;
  private boundRank = 0;

  constructor(limit: number, isNamed: (object: T) => boolean = () => false) {
    this.limit = limit;
    this.isNamed = isNamed;
  }

  get counts(): SeverityCounts {
    return this.counted;
  }

  add(object: T): void {
    const severity = severityOf(object);
    this.counted[severity]++;
    if (this.isNamed(object)) {
      this.named.push(object);
      return;
    }
    if (this.bound !== undefined) {
      const distance = rankOf(severity) - this.boundRank;
      if (distance > 0 || (distance === 0 && compareWorst(this.bound, object) <= 0)) return;
    }
    this.kept.push(object);
    if (this.kept.length <= 2 * this.limit) return;
    this.kept = this.worstKept();
    this.bound = this.kept.at(-1);
    this.boundRank = this.bound === undefined ? 0 : rankOf(severityOf(this.bound));
  }

  /** The worst first. */
  worst(): T[] {
    return [...this.named, ...this.worstKept()].sort(compareWorst);
  }

  private worstKept(): T[] {
    return this.kept.toSorted(compareWorst).slice(0, this.limit);
  }
}

/** Counts of the objects that are not in `shown`. */
export function leftOut(counts: SeverityCounts, shown: readonly Ranked[]): SeverityCounts {
  const left: Record<Severity, number> = { ...counts };
  for (const object of shown) left[severityOf(object)]--;
  return left;
}

export function totalOf(counts: SeverityCounts): number {
  return SEVERITIES.reduce((sum, severity) => sum + counts[severity], 0);
}

function rankOf(severity: Severity): number {
  return SEVERITIES.indexOf(severity);
}

/**
 * The number of present replicas, read from `status.redundancy` (`2/3`). Zero for a cluster, which has no such field,
 * and for a timeline without a status.
 */
function presentCount({ status }: Ranked): number {
  const redundancy = status !== undefined && 'redundancy' in status ? status.redundancy : undefined;
  return Number.parseInt(redundancy ?? '', 10) || 0;
}

function compareText(a: string, b: string): number {
  return a === b ? 0 : a < b ? -1 : 1;
}
