import type { OperatorLease } from '../../api/cluster-status.ts';
import type { SafekeeperCluster } from '../../api/resources.ts';
import { type Reason, REASONS } from '../../domain/conditions/reasons.ts';
import { formatTenantTimelineId } from '../../domain/ids.ts';
import { keyOf, type ObjectKey } from '../../kube/object.ts';
import type { ConditionClaim } from '../../kube/reporting/conditions.ts';
import { semanticEqual } from '../../base/semantic-equal.ts';
import { storeMessage } from '../../api/command.ts';
import type { Census } from './census.ts';
import { describeForgottenSeals } from './forgotten-seals.ts';
import type { ClusterRuntime } from '../state/cluster-runtime.ts';
import { sentence } from '../../base/text.ts';
import type { Alarm } from '../../domain/advice.ts';
import { NOTICE_STEPS } from '../../domain/next-steps/notice-steps.ts';

/** The reasons of problems that get their own condition in the cluster's status. The reason is also the condition's type. */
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
  /** Returns a message that names the fields missing from the installed CRDs. Undefined if no field is missing. */
  readonly outdated: () => string | undefined;
}

/** Finds problems with the installation of the operator, not with a cluster. */
export class Notices {
  private readonly options: NoticesOptions;
  /** Clusters whose status has, at some time, named this operator's leader-election Lease. */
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
    // Each operator writes the name of its leader-election Lease into the cluster's status. Report a second operator only if another Lease
    // has replaced ours there. If ours was never there, the other Lease may just be left from an earlier installation.
    const other = !isOurs && this.claimed.has(key) ? status?.lease : undefined;
    return store(cluster.metadata, {
      AnotherOperator: when(
        other,
        ({ namespace, name }) =>
          `Another operator manages this cluster as well: the one with the lease ${namespace}/${name}.`,
      ),
      DefinitionsOutdated: outdated(),
    });
  }

  forget(key: ObjectKey): void {
    this.claimed.delete(key);
  }
}

/** Finds the cluster's hidden problems, such as an unreachable pageserver, which people would otherwise notice only when a disk is lost. */
export function noticesOf(
  cluster: ClusterRuntime,
  { aheadOfClock, leftoverCount }: Pick<Census, 'aheadOfClock' | 'leftoverCount'>,
): Notice[] {
  const { creations, ownership, pageservers } = cluster;
  return store(cluster, {
    ObjectsRefused: when(
      creations.lastingRefusal,
      (refusal) =>
        `The API server refuses to create SafekeeperTimeline objects. A timeline without an object is still healed, but you cannot approve a recovery or start a rescue for that timeline. The API server's response: ${sentence(refusal)}`,
    ),
    StorageControllerSilent: when(
      ownership?.lastingProblem,
      (problem) =>
        `The storage controller gives no usable response, so no lost replica is restored: ${sentence(problem)}`,
    ),
    PageserverSilent: when(
      pageservers?.positions.lastingProblem,
      (problem) =>
        `A pageserver gives no usable response, so replicas are not compared with its position: ${sentence(problem)}`,
    ),
    PageserverStuck: describeStuckPageserver(cluster),
    TermAheadOfClock: when(aheadOfClock, (first) => `${REASONS.TermAheadOfClock} The first such timeline: ${first}.`),
    LeftoverReplicas: when(
      leftoverCount || undefined,
      (count) =>
        `${REASONS.LeftoverReplicas} These replicas endanger nothing, and the operator does not restore their timelines. Number of such timelines: ${count}.`,
    ),
    LeftoverSeals: describeForgottenSeals(cluster),
    RecordsIncomplete: when(
      cluster.timelines.ledgerProblem,
      (problem) =>
        `${REASONS.RecordsIncomplete} If the operator restarts, it may mistake rolled-back volumes for healthy ones. The ledger (the ConfigMaps with the timelines' positions) could not be updated: ${sentence(problem)}`,
    ),
  });
}

export function describeStuckPageserver({ pageservers }: ClusterRuntime): string | undefined {
  const [first] = pageservers?.positions.stuck() ?? [];
  if (first === undefined && pageservers?.positions.mayStillBeStuck !== true) return undefined;
  const which = first === undefined ? '' : ` The first such timeline: ${formatTenantTimelineId(first)}.`;
  return REASONS.PageserverStuck + which;
}

function when<Detail>(detail: Detail | undefined, describe: (detail: Detail) => string): string | undefined {
  return detail === undefined ? undefined : describe(detail);
}

/**
 * Maps the reason of each current problem to its message. Advice for the user is added later, from `NOTICE_STEPS`. Only `LeftoverSeals`
 * comes with its advice, because that advice has commands for particular pods.
 */
type Problems = { readonly [Key in keyof typeof NOTICE_STEPS]?: string | undefined } & {
  readonly LeftoverSeals?: Alarm | undefined;
};

function store({ name, namespace }: Pick<ClusterRuntime, 'name' | 'namespace'>, problems: Problems): Notice[] {
  const alarmOf = (reason: NoticeReason) => {
    if (reason === 'LeftoverSeals') return problems[reason];
    const message = problems[reason];
    return message === undefined ? undefined : { message, advice: NOTICE_STEPS[reason] };
  };
  return (Object.keys(problems) as NoticeReason[]).flatMap((reason) => {
    const alarm = alarmOf(reason);
    if (alarm === undefined) return [];
    const message = storeMessage(alarm.message, alarm.advice, { namespace, cluster: name });
    return { type: reason, status: 'True', reason, message };
  });
}
