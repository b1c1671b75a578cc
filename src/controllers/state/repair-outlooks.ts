import type { SafekeeperId } from '../../domain/ids.ts';
import type { Blocker } from '../../protection/disruptions/blocker.ts';
import type { RepairOutlook } from '../../protection/scanned-cluster.ts';
import { semanticEqual } from '../../base/semantic-equal.ts';

const UNREAD: Blocker = { reason: 'SiteUnread', message: 'the operator has not read the pods', isPassing: true };

/** What the protection controller will do about bad replicas, so that a timeline asks for a person only when one is needed. */
export class RepairOutlooks {
  private outlooks: ReadonlyMap<number, RepairOutlook> = new Map();
  private refusalOfAll: Blocker | undefined = UNREAD;

  /** The outlook for a safekeeper. One without a pod has no obstacles yet. */
  of(id: SafekeeperId): RepairOutlook {
    return this.outlooks.get(Number(id)) ?? { obstacles: [], refusals: [], backoff: undefined };
  }

  /** False for a pod that the operator never restarts, such as one whose data would be deleted with it. */
  isManaged(id: SafekeeperId): boolean {
    return !this.of(id).obstacles.some(({ reason }) => reason === 'Unmanaged');
  }

  /** Why the safekeeper would not come back from a restart. */
  strandingOf(id: SafekeeperId): Blocker | undefined {
    return this.of(id).obstacles.find(({ reason }) => ['OutOfOrder', 'Stranded', 'SuccessorRefused'].includes(reason));
  }

  /** Why `repair --all` would refuse now; undefined if it is allowed. */
  whyNotRestartAll(): Blocker | undefined {
    return this.refusalOfAll;
  }

  updateRestartOfAll(refusal: Blocker | undefined): void {
    this.refusalOfAll = refusal;
  }

  /** Returns the safekeepers whose outlook has changed. */
  update(outlooks: ReadonlyMap<number, RepairOutlook>): number[] {
    const changed = [...outlooks].filter(([id, outlook]) => !semanticEqual(outlook, this.outlooks.get(id)));
    this.outlooks = outlooks;
    return changed.map(([id]) => id);
  }
}
