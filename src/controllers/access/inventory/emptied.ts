import type { SafekeeperId } from '../../../domain/ids.ts';
import type { Inventory, SafekeeperView } from './inventory.ts';
import type { Ownership } from '../../../recovery/access/ownership.ts';

/**
 * Notices that all safekeepers lost all their timelines while no operator ran. The operator then does not know the ids of most lost
 * timelines, because the cluster's status stores only how many timelines there were.
 */
export class EmptiedCluster {
  /** A lower bound on the number of timelines that are missing. */
  count: number;
  /**
   * How many timelines each safekeeper listed before this operator process started. Undefined once these numbers have been compared with
   * the safekeepers' current lists.
   */
  private listedBefore: ReadonlyMap<SafekeeperId, number> | undefined;

  /** `count` is the number of missing timelines that the previous operator process found. */
  constructor(count: number, listedBefore: ReadonlyMap<SafekeeperId, number>) {
    this.count = count;
    this.listedBefore = listedBefore;
  }

  /**
   * Updates `count` after a scan. `count` is the number of lost timelines whose ids the operator does not know. A lost timeline with a
   * known id is reported separately.
   * - `expected` has the safekeepers that should respond. It is empty until the operator has identified all safekeepers.
   * - `namedCount` is the number of timelines whose ids the operator knows.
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
    // The storage controller can supply the ids of the lost timelines. All ids are known once it has listed each safekeeper's timelines.
    const areNamed = expected.length > 0 && expected.every(({ id }) => ownership?.lastListOf(id) !== undefined);
    // Stop reporting that the safekeepers have lost all timelines, in two cases:
    // - The ids of the lost timelines are now known. Each loss is then reported separately.
    // - A safekeeper again lists as many timelines as were lost. A shorter list may have only empty replicas that computes have created.
    if (areNamed || listedCount >= this.count) this.count = 0;
  }
}
