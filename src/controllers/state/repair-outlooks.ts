import type { SafekeeperId } from '../../domain/ids.ts';
import type { Deadlock } from '../../domain/next-steps/restart.ts';
import type { Blocker } from '../../protection/disruptions/blocker.ts';
import type { RepairOutlook } from '../../protection/scanned-cluster.ts';
import { semanticEqual } from '../../base/semantic-equal.ts';

const UNREAD: Blocker = { reason: 'SiteUnread', message: 'the operator has not read the pods', isPassing: true };

/**
 * What the protection controller will do about each safekeeper's bad replicas (its *outlook*). A timeline's reconcile reads this, so that
 * its status asks a person to act only if the operator will not repair the replica by itself.
 */
export class RepairOutlooks {
  private outlooks: ReadonlyMap<number, RepairOutlook> = new Map();
  private refusalOfAll: Blocker | undefined = UNREAD;

  /**
   * What will happen to the safekeeper's bad replicas. If the safekeeper has no pod, the result lists no obstacles to a repair, because
   * none are known yet.
   */
  of(id: SafekeeperId): RepairOutlook {
    return this.outlooks.get(Number(id)) ?? { obstacles: [], refusals: [], backoff: undefined };
  }

  /**
   * Whether the operator may ever restart the safekeeper's pod by itself. False if, for example, deleting the pod would also delete the
   * safekeeper's data.
   */
  isManaged(id: SafekeeperId): boolean {
    return !this.of(id).obstacles.some(({ reason }) => reason === 'Unmanaged');
  }

  /** Why the safekeeper would not start again if its pod were deleted. Undefined if no such reason is known. */
  strandingOf(id: SafekeeperId): Blocker | undefined {
    return this.of(id).obstacles.find(({ reason }) => ['OutOfOrder', 'Stranded', 'NextPodRefused'].includes(reason));
  }

  /**
   * Undefined unless the repair of this safekeeper is deadlocked. In a deadlock, the safekeeper's pod may not be restarted because another
   * timeline depends on the safekeeper, and that other timeline cannot be healed first.
   */
  deadlockOf(id: SafekeeperId): Deadlock | undefined {
    return isHeld(this.of(id)) ? { refusalOfAll: this.refusalOfAll } : undefined;
  }

  /** Stores what will happen to each safekeeper's bad replicas, and returns the safekeepers for which that has changed. */
  update(outlooks: ReadonlyMap<number, RepairOutlook>, refusalOfAll: Blocker | undefined): number[] {
    const hasWayOutChanged = refusalOfAll?.reason !== this.refusalOfAll?.reason;
    const changed = [...outlooks].filter(
      ([id, outlook]) => !semanticEqual(outlook, this.outlooks.get(id)) || (hasWayOutChanged && isHeld(outlook)),
    );
    this.outlooks = outlooks;
    this.refusalOfAll = refusalOfAll;
    return changed.map(([id]) => id);
  }
}

function isHeld({ obstacles }: RepairOutlook): boolean {
  return obstacles.some(({ reason }) => reason === 'Needed');
}
