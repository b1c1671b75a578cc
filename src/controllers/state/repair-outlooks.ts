import type { SafekeeperId } from '../../domain/ids.ts';
import type { Deadlock } from '../../domain/next-steps/restart.ts';
import type { Blocker } from '../../protection/disruptions/blocker.ts';
import type { RepairOutlook } from '../../protection/scanned-cluster.ts';
import { semanticEqual } from '../../base/semantic-equal.ts';

const UNREAD: Blocker = { reason: 'SiteUnread', message: 'the operator has not read the pods', isPassing: true };

/**
 * For each safekeeper, whether the operator will restart its pod to repair bad replicas, and what stands in the way. A timeline's status
 * uses this to ask a person for help only if the operator will not repair the replica by itself.
 */
export class RepairOutlooks {
  private outlooks: ReadonlyMap<number, RepairOutlook> = new Map();
  private refusalOfAll: Blocker | undefined = UNREAD;

  /**
   * Whether the operator will restart this safekeeper's pod to repair bad replicas, and what stands in the way. For a safekeeper without a
   * pod, no obstacle is known yet, so the result lists none.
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
   * Detects a deadlock between two timelines. One needs this safekeeper's pod restarted for a repair. The other cannot spare the safekeeper
   * during a restart, and cannot be healed first either. Undefined if there is no deadlock.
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
