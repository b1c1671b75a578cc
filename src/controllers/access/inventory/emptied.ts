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
   * Updates `count` from a scan. `count` covers only the missing timelines whose ids are unknown, because a timeline with a known id
   * reports its own loss.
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
    // `count` is only for missing timelines whose ids are unknown. Once the storage controller has said which timelines belong on each
    // safekeeper, all ids are known, and each missing timeline is reported on its own.
    const areNamed = expected.length > 0 && expected.every(({ id }) => ownership?.lastListOf(id) !== undefined);
    // End the alarm about missing timelines when their ids are known, or when a safekeeper again lists as many timelines as were missing.
    // The return of just a few timelines is not enough, because computes may have created those again, empty.
    if (areNamed || listedCount >= this.count) this.count = 0;
  }
}
