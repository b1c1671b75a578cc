import type { SafekeeperId } from '../../../domain/ids.ts';
import type { Inventory, SafekeeperView } from './inventory.ts';
import type { Ownership } from '../../../recovery/access/ownership.ts';

/**
 * Notices that all safekeepers lost all their timelines while no operator ran. Of most of them there is only the
 * number in the cluster's status.
 */
export class EmptiedCluster {
  /** How many timelines are missing, at least. */
  count: number;
  /** Number of timelines in each safekeeper's last list; undefined once the new lists have been judged. */
  private listedBefore: ReadonlyMap<SafekeeperId, number> | undefined;

  /** `count` is what a former operator found. */
  constructor(count: number, listedBefore: ReadonlyMap<SafekeeperId, number>) {
    this.count = count;
    this.listedBefore = listedBefore;
  }

  /**
   * Judges a scan. `expected` are the safekeepers that should respond; none while some are unknown. `namedCount`
   * timelines are known by name, and report their own loss.
   */
  follow(
    { views }: Pick<Inventory, 'views'>,
    expected: readonly SafekeeperView[],
    ownership: Pick<Ownership, 'lastListOf'> | undefined,
    namedCount: number,
  ): void {
    const listedCount = Math.max(0, ...[...views.values()].map(({ timelines }) => timelines?.size ?? 0));
    const areAllListed = expected.length > 0 && expected.every(({ timelines }) => timelines !== undefined);
    if (this.listedBefore !== undefined && (listedCount > 0 || areAllListed)) {
      const counts = expected.map(({ id }) => this.listedBefore?.get(id) ?? 0);
      if (listedCount === 0) this.count = Math.max(this.count, Math.max(0, ...counts) - namedCount);
      this.listedBefore = undefined;
    }
    // The storage controller knows the names, so each timeline has an alarm of its own.
    const areNamed = expected.length > 0 && expected.every(({ id }) => ownership?.lastListOf(id) !== undefined);
    // Fewer may be new ones: a compute creates its timeline again, empty.
    if (areNamed || listedCount >= this.count) this.count = 0;
  }
}
