import { hasTwoHistories } from '../../domain/history/baseline.ts';
import { bounds } from '../../api/bounds.ts';
import type { SafekeeperClusterStatus } from '../../api/cluster-status.ts';
import { type SafekeeperId, sortedIds } from '../../domain/ids.ts';
import type { Reason } from '../../domain/conditions/reasons.ts';
import { type Assessment, assessor } from '../state/assessment.ts';
import type { Backlog } from '../state/backlog.ts';
import type { TimelineRecord } from '../state/record.ts';
import type { TimelineTable } from '../state/table.ts';
import type { Maintenance } from '../../api/maintenance.ts';
import { dependsOn } from '../../domain/maintenance/timeline-verdict.ts';
import type { Inventory } from '../access/inventory/inventory.ts';

export type TimelineCounts = NonNullable<SafekeeperClusterStatus['timelines']>;

/** Totals over all timelines of a cluster. */
export interface Census {
  readonly counts: TimelineCounts;
  /** The states of the timelines that are degraded (see state/assessment.ts). A state that several timelines share appears once. */
  readonly troubles: readonly Assessment[];
  readonly quorumLostCount: number;
  /**
   * `undecidedCount`: timelines without a quorum that wait for a person's decision. `rescuingCount`: timelines that are
   * being rescued.
   */
  readonly undecidedCount: number;
  readonly rescuingCount: number;
  /** How many of the timelines in `undecidedCount` have two conflicting histories of committed WAL. */
  readonly conflictCount: number;
  /**
   * Whether the command `rescue` could start the rescue of at least one timeline now. That command sees only timelines that have a
   * SafekeeperTimeline object.
   */
  readonly isAnyRescuable: boolean;
  /** The number of retired timelines. The other counts do not include them. */
  readonly retiredCount: number;
  readonly commitsWaitingCount: number;
  /** Deleted timelines of which a safekeeper still has a replica. */
  readonly leftoverCount: number;
  /** Whether the cluster has safekeepers, and all of them respond. */
  readonly areAllUp: boolean;
  readonly lostOn: ReadonlyMap<SafekeeperId, number>;
  readonly maintenance: Maintenance;
  readonly missing: SafekeeperClusterStatus['missing'];
  /**
   * A timeline (`tenant/timeline`) whose term shows that a clock is or was wrong. Recoveries derive terms from the current time, so a term
   * can be read as a time. This timeline's term lies well in the future.
   */
  readonly aheadOfClock: string | undefined;
  /**
   * The safekeepers to which a running compute does not stream WAL. Unlike `maintenance.detached`, this list ignores timelines in which a
   * member was replaced, because their computes may simply not know the new member yet.
   */
  readonly detached: readonly SafekeeperId[];
}

const RECOVERING: ReadonlySet<Reason | undefined> = new Set(['Queued', 'Pulling', 'Verifying', 'Rescuing']);

/**
 * Counts the timelines, and decides whether a safekeeper may be stopped. Two things forbid a stop:
 * - A timeline has no replica to spare. Its commits would stop, and one more lost disk could lose commits.
 * - A migration is running. If a timeline leaves a safekeeper that is down, the storage controller deletes the old replica later, and that
 *   deletion also removes WAL from remote storage.
 */
// oxlint-disable-next-line complexity
export function takeCensus(
  table: TimelineTable,
  isMigrating: (record: TimelineRecord) => boolean,
  presence = table.inventory,
  backlog?: Pick<Backlog, 'isDue'>,
): Census {
  const assess = assessor(presence);
  const isUp = isUpIn(presence);
  let [isMoving, isAnyRescuable] = [false, false];
  const tally = new Map<Assessment, number>();
  const lostOn = new Map<SafekeeperId, number>();
  const holding: TimelineRecord[] = [];
  const missing: string[] = [];
  let aheadOfClock: string | undefined;
  let [leftoverCount, retiredCount, backlogCount, conflictCount] = [0, 0, 0, 0];
  for (const record of table.values()) {
    const assessment = assess(record);
    if (record.verdict?.isLeftover === true) leftoverCount++;
    if (assessment.ready === 'Retired') retiredCount++;
    if (assessment.state === 'Uncounted') continue;
    if (assessment.reconciling === 'GracePeriod' && backlog?.isDue(record.name.key) === true) backlogCount++;
    if (isUndecided(assessment) && hasTwoHistories(record.positions.baseline)) conflictCount++;
    tally.set(assessment, (tally.get(assessment) ?? 0) + 1);
    for (const id of record.losses.keys()) lostOn.set(id, (lostOn.get(id) ?? 0) + 1);
    const isMoved = record.memberFacts.replaced.length > 0 && isMigrating(record);
    isMoving ||= isMoved;
    isAnyRescuable ||= record.verdict?.isRescuable === true && record.object !== undefined;
    if (assessment.holdsMaintenance || isMoved) holding.push(record);
    if (
      assessment.holdsMaintenance &&
      record.object === undefined &&
      record.verdict?.having.length === 0 &&
      record.losses.size > 0 &&
      table.listers(record).length === 0
    )
      missing.push(record.name.key);
    if (record.verdict?.isTermAhead === true) aheadOfClock ??= record.name.key;
  }
  const count = (fits: (assessment: Assessment) => boolean) =>
    [...tally].reduce((sum, [assessment, times]) => sum + (fits(assessment) ? times : 0), 0);
  const ids = [...presence.views.keys()];
  const detached = sortedIds(holding.flatMap(({ verdict }) => verdict?.detached ?? []));
  const { unnamedCount } = table;
  const outsideCount = unnamedCount + table.unseenCount;
  // If no safekeeper responds, the state of the timelines is unknown, so no safekeeper may be stopped.
  const isUnknown = outsideCount > 0 || !ids.some(isUp);
  const allowed = holding.length === 0 && !isUnknown;
  const isNeeded = (id: SafekeeperId) => isUnknown || isMoving || holding.some((record) => dependsOn(record, id, isUp));
  return {
    counts: {
      total: count(() => true) + outsideCount,
      redundant: count(({ state }) => state === 'Redundant'),
      degraded: count(({ state }) => state === 'Degraded') + outsideCount,
      recovering: count(({ reconciling }) => RECOVERING.has(reconciling)) + backlogCount,
      blocked: count(({ stalled }) => stalled !== undefined),
      unavailable: count(({ isUnavailable }) => isUnavailable) + outsideCount || undefined,
    },
    troubles: [...tally.keys()].filter(({ state }) => state === 'Degraded'),
    quorumLostCount: count(({ redundancy }) => redundancy === 'below') + unnamedCount,
    undecidedCount: count(isUndecided),
    conflictCount,
    rescuingCount: count(({ reconciling, stalled }) => (reconciling ?? stalled) === 'Rescuing'),
    commitsWaitingCount: count(({ commitsWait }) => commitsWait),
    isAnyRescuable,
    leftoverCount,
    retiredCount,
    areAllUp: ids.length > 0 && ids.every(isUp),
    lostOn,
    maintenance: {
      allowed,
      needed: allowed ? undefined : sortedIds(ids.filter(isNeeded)).map(Number),
      detached: detached.length > 0 ? detached.map(Number).slice(0, bounds.safekeeperCountMax) : undefined,
      holding: holding.length + outsideCount,
      heldBy: holding
        .flatMap(({ object }) => object?.name ?? [])
        .sort()
        .slice(0, bounds.heldByCountMax),
    },
    missing:
      missing.length + unnamedCount === 0
        ? undefined
        : { count: missing.length + unnamedCount, names: missing.sort().slice(0, bounds.missingCountMax) },
    aheadOfClock,
    detached: sortedIds(
      holding.flatMap(({ verdict, memberFacts }) => (memberFacts.replaced.length > 0 ? [] : (verdict?.detached ?? []))),
    ),
  };
}

function isUndecided({ stalled }: Assessment): boolean {
  return stalled === 'QuorumLost' || stalled === 'AllReplicasLost';
}

export function isUpIn({ views }: Inventory): (id: SafekeeperId) => boolean {
  return (id) => views.get(id)?.state.kind === 'Reachable';
}
