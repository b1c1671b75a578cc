import type { OperatorLease } from '../../api/cluster-status.ts';
import type { SafekeeperCluster } from '../../api/resources.ts';
import { type Reason, REASONS } from '../../domain/conditions/reasons.ts';
import { formatTenantTimelineId } from '../../domain/ids.ts';
import { keyOf, type ObjectKey } from '../../kube/object.ts';
import type { ConditionClaim } from '../../kube/reporting/conditions.ts';
import { semanticEqual } from '../../base/semantic-equal.ts';
import { cut } from '../../api/bounds.ts';
import type { Census } from './census.ts';
import { describeForgottenSeals } from './forgotten-seals.ts';
import type { ClusterRuntime } from '../state/cluster-runtime.ts';

/** Reasons by which the operator reports problems of its own installation in a cluster's conditions. */
export const NOTICE_REASONS = [
  'AnotherOperator',
  'DefinitionsOutdated',
  'LeftoverReplicas',
  'LeftoverSeals',
  'ObjectsRefused',
  'PageserverSilent',
  'PageserverStuck',
  'RecordsIncomplete',
  'StorageControllerSilent',
  'TermAheadOfClock',
] as const satisfies readonly Reason[];
export type NoticeReason = (typeof NOTICE_REASONS)[number];

export interface Notice extends ConditionClaim {
  readonly type: NoticeReason;
  readonly reason: NoticeReason;
}

export interface NoticesOptions {
  readonly lease: OperatorLease | undefined;
  /** Names the fields that the CRDs on the API server lack; undefined when there are none. */
  readonly outdated: () => string | undefined;
}

/** Finds problems with the installation of the operator, not with a cluster. */
export class Notices {
  private readonly options: NoticesOptions;
  /** Clusters whose status has had our own lease. */
  private readonly claimed = new Set<ObjectKey>();

  constructor(options: NoticesOptions) {
    this.options = options;
  }

  of(cluster: SafekeeperCluster): Notice[] {
    const { lease, outdated } = this.options;
    const { status } = cluster;
    const key = keyOf(cluster);
    const isOurs = lease !== undefined && semanticEqual(status?.lease, lease);
    if (isOurs) this.claimed.add(key);
    const notices: Notice[] = [];
    // Before our first write another lease may be that of a former operator.
    if (!isOurs && status?.lease !== undefined && this.claimed.has(key)) {
      const { namespace, name } = status.lease;
      const message = `Another operator manages this cluster as well: the one with the lease ${namespace}/${name}. Stop one of the two, or limit it to other namespaces.`;
      notices.push(notice('AnotherOperator', message));
    }
    const problem = outdated();
    if (problem !== undefined) notices.push(notice('DefinitionsOutdated', problem));
    return notices;
  }

  forget(key: ObjectKey): void {
    this.claimed.delete(key);
  }
}

/** Problems that would otherwise only be noticed when a disk is lost. */
export function noticesOf(
  cluster: ClusterRuntime,
  { aheadOfClock, leftoverCount }: Pick<Census, 'aheadOfClock' | 'leftoverCount'>,
): Notice[] {
  const { creations, ownership, pageservers } = cluster;
  const stuck = describeStuckPageserver(cluster);
  const when = (detail: string | number | undefined, reason: NoticeReason, text: string) =>
    detail === undefined ? [] : [notice(reason, cut(`${text}: ${detail}`))];
  return [
    ...when(
      creations.lastingRefusal,
      'ObjectsRefused',
      'The API server refuses SafekeeperTimelines, so timelines are healed without an object, and decisions about them cannot be made',
    ),
    ...when(
      ownership?.lastingProblem,
      'StorageControllerSilent',
      'The storage controller gives no usable response, so no lost replica is restored',
    ),
    ...when(
      pageservers?.positions.lastingProblem,
      'PageserverSilent',
      'A pageserver gives no usable response, so replicas are not compared with its position',
    ),
    ...(stuck === undefined ? [] : [notice('PageserverStuck', stuck)]),
    ...when(
      aheadOfClock,
      'TermAheadOfClock',
      `${REASONS.TermAheadOfClock} Check the clocks of the nodes. The first such timeline`,
    ),
    ...when(
      leftoverCount || undefined,
      'LeftoverReplicas',
      `${REASONS.LeftoverReplicas} They endanger nothing, and are not restored. Timelines`,
    ),
    ...when(describeForgottenSeals(cluster), 'LeftoverSeals', `${REASONS.LeftoverSeals} Timelines`),
    ...when(
      cluster.timelines.ledgerProblem,
      'RecordsIncomplete',
      `${REASONS.RecordsIncomplete} After a restart, volumes that went back in time may pass for healthy. The last write of its ConfigMaps has failed`,
    ),
  ];
}

export function describeStuckPageserver({ pageservers }: ClusterRuntime): string | undefined {
  const [first] = pageservers?.positions.stuck() ?? [];
  return first === undefined
    ? undefined
    : `${REASONS.PageserverStuck} Read its log, and do not restart it. The first such timeline: ${formatTenantTimelineId(first)}`;
}

function notice(reason: NoticeReason, message: string): Notice {
  return { type: reason, status: 'True', reason, message };
}
