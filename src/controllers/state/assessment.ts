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
   * `ready`, `reconciling` and `stalled` are the reasons of the timeline's conditions `Ready`, `Reconciling` and `Stalled`. The last two
   * fields are undefined unless their condition is True.
   */
  readonly ready: Reason;
  readonly reconciling: Reason | undefined;
  readonly stalled: Reason | undefined;
  readonly redundancy: Redundancy;
  readonly isUnavailable: boolean;
  readonly commitsWait: boolean;
  /**
   * Whether this timeline keeps safekeepers from being stopped for maintenance. True if the timeline is already short of a working replica
   * and cannot spare another, or if its state is unknown.
   */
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
 * Returns a function that gives a timeline's current state. The function corrects the result of the timeline's last reconcile with the last
 * scan. So a replica counts as unreachable as soon as a scan finds its safekeeper down, without waiting for the timeline's next reconcile.
 * Timelines in the same state share one result object.
 */
export function assessor(inventory: Inventory): (record: TimelineRecord) => Assessment {
  const current = memoized((verdict: TimelineVerdict) => assess(verdict, inventory));
  // The state of a timeline whose last reconcile may be out of date. Until the timeline is read again, assume no good news: a timeline that
  // was `Redundant` becomes `Unread` (state unknown), and a timeline that was `Degraded` stays `Degraded`.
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
