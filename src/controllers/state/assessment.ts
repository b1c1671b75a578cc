import type { SafekeeperId } from '../../domain/ids.ts';
import { areMajority } from '../../domain/membership.ts';
import type { Condition, ConditionType, Reason } from '../../domain/conditions/reasons.ts';
import { hasNoneToSpare, type TimelineVerdict } from '../../domain/maintenance/timeline-verdict.ts';
import { type Redundancy, redundancyLevel } from '../../observability/operator-metrics.ts';
import type { Inventory } from '../access/inventory/inventory.ts';
import type { TimelineRecord } from './record.ts';
import { memoized } from './shared.ts';

/** How a timeline counts in its cluster's totals, PodDisruptionBudget and metrics. */
export interface Assessment {
  /**
   * `Uncounted` means that the timeline does not count in any total. That applies to a timeline that is being deleted, is left over from a
   * deletion, or is retired. It also applies if a SafekeeperTimeline names a timeline that no safekeeper has.
   */
  readonly state: 'Redundant' | 'Degraded' | 'Unread' | 'Uncounted';
  /**
   * `ready` is the reason of the condition Ready. The next two fields are the reasons of Reconciling and Stalled, if
   * those conditions are True.
   */
  readonly ready: Reason;
  readonly reconciling: Reason | undefined;
  readonly stalled: Reason | undefined;
  readonly redundancy: Redundancy;
  readonly isUnavailable: boolean;
  readonly commitsWait: boolean;
  /** Whether the timeline forbids stopping a safekeeper. That is so unless the timeline is known to have a replica to spare. */
  readonly holdsMaintenance: boolean;
}

const UNREAD: Assessment = {
  state: 'Unread',
  ready: 'Observing',
  reconciling: 'Observing',
  stalled: undefined,
  redundancy: 'unknown',
  isUnavailable: false,
  commitsWait: false,
  holdsMaintenance: true,
};

/**
 * Returns a function that assesses a timeline from two sources: the result of its last reconcile (its verdict), and the last scan. Because
 * of the scan, a safekeeper counts as unreachable at once, even before its timelines are read again. Equal results share one object.
 */
export function assessor(inventory: Inventory): (record: TimelineRecord) => Assessment {
  const current = memoized((verdict: TimelineVerdict) => assess(verdict, inventory));
  // Assesses a timeline whose last reconcile may be out of date. If the timeline was redundant, it now counts as unread. If it was
  // degraded, it stays degraded until it is read again.
  const voided = memoized((verdict: TimelineVerdict) => {
    const last = current(verdict);
    return last.state === 'Redundant' ? UNREAD : { ...last, holdsMaintenance: !verdict.isObsolete };
  });
  return ({ verdict, isStale }) => (verdict === undefined ? UNREAD : isStale ? voided(verdict) : current(verdict));
}

function assess(verdict: TimelineVerdict, { views }: Inventory): Assessment {
  const { conditions, sets, memberCount, isObsolete } = verdict;
  const find = (type: ConditionType, status?: Condition['status']) =>
    conditions.find((condition) => condition.type === type && condition.status === (status ?? condition.status));
  const stateOf = (id: SafekeeperId) => views.get(id)?.state.kind ?? 'Unreachable';
  const reachableCount = verdict.witnesses.filter((id) => stateOf(id) === 'Reachable').length;
  const isAway = find('Ready', 'True') !== undefined && reachableCount < verdict.witnesses.length;
  const { status, reason } = isAway ? AWAY : (find('Ready') ?? AWAY);
  // Do not count a stuck replica as present, because it accepts no commits.
  const presentCount = reachableCount - Number(reason === 'ReplicaStuck');
  const isCounted =
    reason !== 'TimelineNotFound' &&
    reason !== 'Retired' &&
    verdict.isLeftover !== true &&
    !(isObsolete && status === 'Unknown');
  const isJudged = !isObsolete && sets.length > 0 && status !== 'Unknown';
  const isLostEverywhere = reason === 'MembersUnknown' && verdict.having.length + verdict.unanswered.length === 0;
  const serving = verdict.serving.filter((id) => stateOf(id) !== 'Unreachable');
  return {
    state: isCounted ? STATES[status] : 'Uncounted',
    ready: reason,
    reconciling: isAway ? 'WaitingForWitnesses' : find('Reconciling', 'True')?.reason,
    stalled: find('Stalled', 'True')?.reason,
    redundancy: isJudged
      ? redundancyLevel(`${presentCount}/${memberCount}`, find('QuorumIntact', 'False') !== undefined)
      : isLostEverywhere
        ? 'below'
        : 'unknown',
    isUnavailable: isLostEverywhere || (isJudged && !areMajority(serving, sets)),
    commitsWait: find('Available')?.reason === 'CommitsWaiting',
    holdsMaintenance: hasNoneToSpare(verdict, (id) => stateOf(id) === 'Reachable'),
  };
}

const AWAY = { status: 'False', reason: 'ReplicaUnreachable' } as const;
const STATES = { True: 'Redundant', False: 'Degraded', Unknown: 'Unread' } as const;
