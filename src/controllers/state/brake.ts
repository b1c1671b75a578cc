import type { ClusterSpec } from '../../api/cluster-spec.ts';
import { stormBrake } from '../../domain/recovery/storm-brake.ts';
import type { Inventory } from '../access/inventory/inventory.ts';
import { isGoneForGood } from './replacements.ts';
import type { TimelineTable } from './table.ts';

/**
 * Computing the storm brake's state may visit every lost replica, so the state is cached during a large loss. For example, with 500
 * timelines that lack a replica, the cache outlasts 5 changes of the `TimelineTable`. It never outlasts the next scan.
 */
const LOSSES_PER_CHANGE = 100;

interface Derived {
  readonly spec: ClusterSpec;
  readonly inventory: Inventory;
  /** This result expires when the `TimelineTable` reaches this revision. */
  readonly untilRevision: number;
  readonly reason: string | undefined;
}

/**
 * The storm brake of one cluster, which stops recoveries while several safekeepers fail at once
 * (docs/internals/recovery.md). It is computed from the `TimelineTable` on demand, so nobody has to update it.
 */
export class Brake {
  private readonly table: TimelineTable;
  private readonly onSwitch: () => void;
  private last: Derived | undefined;

  /** `onSwitch` is called when a computation finds that the brake has been engaged or released. */
  constructor(table: TimelineTable, onSwitch: () => void) {
    this.table = table;
    this.onSwitch = onSwitch;
  }

  /** Why the storm brake is engaged; undefined if recoveries may start. */
  reason(spec: ClusterSpec): string | undefined {
    const { last, table } = this;
    if (last?.spec === spec && last.inventory === table.inventory && table.revision < last.untilRevision)
      return last.reason;
    this.last = derive(table, spec);
    if ((last?.reason === undefined) !== (this.last.reason === undefined)) this.onSwitch();
    return this.last.reason;
  }
}

function derive(table: TimelineTable, spec: ClusterSpec): Derived {
  const { inventory, revision, size } = table;
  const expected = [...inventory.views.values()].filter((view) => !isGoneForGood(spec, view));
  const lost = table.mayLossesBeSpread ? [...table.lostReplicas()] : [];
  const reason = stormBrake({
    safekeeperCount: expected.length,
    unreachableCount: expected.filter(({ state }) => state.kind === 'Unreachable').length,
    timelineCount: size,
    lost,
    gracePeriodMs: spec.recovery.gracePeriodMs,
    maxUnavailable: spec.recovery.maxUnavailablePercent / 100,
    maxLost: spec.recovery.maxLostPercent / 100,
  });
  return { spec, inventory, untilRevision: revision + 1 + Math.floor(table.lossCount / LOSSES_PER_CHANGE), reason };
}
