import type { SafekeeperTimeline } from '../src/api/resources.ts';
import type { SafekeeperId } from '../src/domain/ids.ts';
import { findCondition } from '../src/kube/reporting/conditions.ts';

/** State of a timeline in its SafekeeperTimeline, and how much of it is on the watched safekeeper's disk. */
export interface TimelineRow {
  readonly name: string;
  /** `2/3`, or `-` before the first status. */
  readonly redundancy: string;
  readonly state: RowState;
  /** Reason of the most relevant condition. */
  readonly reason: string;
  readonly message: string;
  /** The safekeeper that it is, or was, copied from. */
  readonly donor: number | undefined;
  readonly bytesOnDisk: number;
  readonly bytesExpected: number;
}

/** `Restored`: Ready after a recovery. */
export type RowState = 'Unseen' | 'Ready' | 'Lost' | 'Copying' | 'Restored' | 'Stalled';

/** `watched` is the safekeeper whose disk is shown. */
export function timelineRow(
  { metadata, status = {} }: SafekeeperTimeline,
  watched: SafekeeperId,
  bytes: Pick<TimelineRow, 'bytesOnDisk' | 'bytesExpected'>,
): TimelineRow {
  const { conditions, redundancy = '-', message = '', history = [] } = status;
  const ready = findCondition(conditions, 'Ready');
  const reconciling = findCondition(conditions, 'Reconciling');
  const stalled = findCondition(conditions, 'Stalled');
  const [last] = history;
  const restored = last?.outcome === 'Recovered' && last.recipient === Number(watched);
  const shown = { name: metadata.name, redundancy, message, donor: status.donor ?? last?.donor, ...bytes };
  if (ready === undefined || ready.status === 'Unknown') return { ...shown, state: 'Unseen', reason: 'Observing' };
  if (ready.status === 'True') {
    return { ...shown, state: restored ? 'Restored' : 'Ready', reason: restored ? 'Recovered' : 'Ready' };
  }
  if (stalled?.status === 'True') return { ...shown, state: 'Stalled', reason: stalled.reason };
  const reason = reconciling?.status === 'True' ? reconciling.reason : ready.reason;
  return { ...shown, state: reason === 'Pulling' || reason === 'Verifying' ? 'Copying' : 'Lost', reason };
}

/** Whether safekeeper `id` has lost its replica, according to the object. */
export function isLostOn({ status }: SafekeeperTimeline, id: SafekeeperId): boolean {
  return status?.replicas?.some((replica) => replica.safekeeperId === Number(id) && replica.state === 'Lost') ?? false;
}
