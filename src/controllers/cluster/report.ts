import type { OperatorLease, SafekeeperClusterStatus } from '../../api/cluster-status.ts';
import type { SafekeeperCluster } from '../../api/resources.ts';
import type { Clock } from '../../base/clock.ts';
import type { Logger } from '../../base/log.ts';
import type { Reason } from '../../domain/conditions/reasons.ts';
import { claimConditions, findCondition } from '../../kube/reporting/conditions.ts';
import type { EventRecorder } from '../../kube/reporting/events.ts';
import { keyOf, type ObjectKey } from '../../kube/object.ts';
import type { StatusWriter } from '../../kube/reporting/status-writer.ts';
import { hasProtectionChanged, type ProtectionReconciler } from '../../protection/reconcile.ts';
import { NOTICE_REASONS, Notices, type NoticesOptions } from './notices.ts';
import { clusterEvents, needsClusterStatusUpdate } from './status.ts';

export interface ClusterReporterOptions {
  readonly statusWriter: Pick<StatusWriter<SafekeeperClusterStatus, SafekeeperCluster>, 'write'>;
  readonly events: Pick<EventRecorder, 'record'>;
  readonly clock: Pick<Clock, 'wallTimeMs'>;
  readonly log: Logger;
  /** The lease of this operator; undefined when it runs without one. */
  readonly lease?: OperatorLease | undefined;
  /** Adds to a cluster's status the fields about protection, which come from the controller that manages the pods with `restore`. */
  readonly complete?: ProtectionReconciler['complete'];
  readonly outdated: NoticesOptions['outdated'];
  /**
   * Removes fields that the CRD on the API server does not know. The API server drops such fields, so the new status would otherwise always
   * differ from the stored one.
   */
  readonly storable: (status: SafekeeperClusterStatus) => SafekeeperClusterStatus;
}

/** Publishes the state of a cluster: writes the status when something changed, and sends events for the changes. */
export class ClusterReporter {
  private readonly options: ClusterReporterOptions;
  private readonly notices: Notices;

  constructor(options: ClusterReporterOptions) {
    this.options = options;
    this.notices = new Notices({ lease: options.lease, outdated: options.outdated });
  }

  async report(object: SafekeeperCluster, seen: SafekeeperClusterStatus, signal: AbortSignal): Promise<void> {
    const { statusWriter, storable, events, log, lease, clock } = this.options;
    const before = object.status ?? {};
    const notices = this.notices.of(object);
    const { generation } = object.metadata;
    const added = claimConditions(before.conditions ?? [], notices, generation, clock.wallTimeMs());
    const own = { ...seen, conditions: [...(seen.conditions ?? []), ...added], lease };
    const status = this.options.complete?.(object, own) ?? own;
    const stored = storable(status);
    if (!needsClusterStatusUpdate(before, stored) && !hasProtectionChanged(before, stored)) return;
    await statusWriter.write(object, status, signal);
    const warnings = NOTICE_REASONS.flatMap((reason) => {
      const message = findCondition(status.conditions, reason)?.message;
      const hasChanged = message !== undefined && findCondition(before.conditions, reason) === undefined;
      return hasChanged ? [{ type: 'Warning' as const, reason, message }] : [];
    });
    for (const event of [...clusterEvents(before, status), ...warnings]) {
      events.record(object, event);
      log.info({ cluster: keyOf(object), reason: event.reason, detail: event.message }, 'Cluster changed');
    }
    for (const { id, lost = 0 } of status.safekeepers ?? []) {
      const lostBefore = before.safekeepers?.find((earlier) => earlier.id === id)?.lost ?? 0;
      if (lost > 0 && lostBefore === 0)
        log.warn({ cluster: keyOf(object), safekeeper: id, count: lost }, 'Safekeeper lost timelines');
    }
  }

  /** Sends a warning event, for something that has no place in the status. */
  warn(object: SafekeeperCluster, reason: Reason, message: string): void {
    this.options.events.record(object, { type: 'Warning', reason, message });
    this.options.log.warn({ cluster: keyOf(object), reason }, message);
  }

  forget(key: ObjectKey): void {
    this.notices.forget(key);
  }
}
