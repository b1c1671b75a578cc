import { type Moves, planActions } from '../../domain/recovery/actions.ts';
import type { MemberSources } from '../../domain/members/members.ts';
import { NO_EVIDENCE } from '../../domain/observation.ts';
import { NO_HISTORY, type PlanInput } from '../../domain/recovery/plan.ts';
import { donorTurn } from '../../domain/recovery/recovery-intent.ts';
import { type Planned, planRecovery } from '../../domain/recovery/recovery-plan.ts';
import { recall } from '../../domain/replicas/timeline-facts.ts';
import { movesOf } from '../state/replacements.ts';
import { pendingDecisions } from './decisions.ts';
import { mayBeUnreachable } from './migration.ts';
import { begunMoves } from './replacement.ts';
import { brakeOf, type Decision, type Observed, type ReconcileContext } from './steps.ts';
import { isRestartInVain } from './repair-outcome.ts';
import { sealsOf } from '../../domain/replicas/sealed-replica.ts';

/** The second step of a reconcile: it decides what to do. It sends no request and changes nothing. */
export function plan(observed: Observed): Decision {
  const { cluster, record, timeline, tracking, observation, ownership, clock } = observed;
  const input: PlanInput = {
    ...NO_HISTORY,
    ...recall(record.memberFacts, record.positions),
    observation,
    evidence: {
      ...NO_EVIDENCE,
      disks: tracking.disks.valid(observation),
      ownership: cluster.ownership === undefined ? 'NotConfigured' : (ownership ?? new Map()),
    },
    memory: tracking.memory,
    sources: memberSources(observed),
    policy: observed.settings,
    ingested: observed.ingested,
    hasPageservers: cluster.pageservers !== undefined,
    decisions: pendingDecisions(observed),
    failed: tracking.failed,
    futileRestarts: [...sealsOf(observed).keys()].filter((id) => isRestartInVain(observed, id)),
    fence: tracking.fence,
    donorTurn: donorTurn(timeline, tracking.failed?.count ?? 0),
    brake: brakeOf(observed),
    nowMs: clock.monotonicMs(),
    wallTimeMs: clock.wallTimeMs(),
  };
  const planned = planRecovery(input);
  return { input, planned, actions: planActions(input, planned, movesFor(observed, planned)) };
}

export function memberSources({ cluster, record, tracking, spec }: ReconcileContext): MemberSources {
  const { timelines, safekeepers, inventory } = cluster;
  const { members, membersWhenWhole, holders, deletedOn, replaced, hasMoved, isConfigured } = record.memberFacts;
  const placement = tracking.placement?.answer.placement;
  return {
    declared: spec?.members,
    cluster: cluster.memberIds,
    lastKnown: members,
    isConfigured,
    isReseeded: isConfigured && record.memberFacts.needsSeeds,
    // During a rescue, the operator asks the storage controller for the members. Use that answer unless the baseline has a higher
    // membership generation, which means that the timeline has been migrated since.
    placement: (placement?.generation ?? 0) < (record.positions.baseline?.generation ?? 0) ? undefined : placement,
    isReplaced: (id) => cluster.spec.replace.has(id),
    lastWhole: membersWhenWhole,
    listedBy: [...holders, ...timelines.listers(record).map(({ id }) => id)],
    // The safekeepers that have not sent their list of timelines yet. Any of them may turn out to be a member. A safekeeper that had no
    // timelines when it was last seen is left out, so that no timeline waits for it.
    unlisted: [...safekeepers.keys()].filter(
      (id) => inventory.views.get(id)?.timelines === undefined && timelines.listedCounts.get(id) !== 0,
    ),
    deletedOn,
    // Apply `spec.replace` here only if the timeline has no membership configuration. A timeline with a configuration gets new members only
    // when the storage controller migrates it. That holds even after all its replicas are lost.
    ...(isConfigured ? {} : { replacements: cluster.spec.replace, former: replaced, hasMoved }),
    allowsSmallCluster: true,
  };
}

/** What is known about migrations of this timeline. Undefined without a storage controller. */
function movesFor({ key, cluster, record }: ReconcileContext, { members }: Planned): Moves | undefined {
  const { spec, migrations } = cluster;
  if (migrations === undefined || members === undefined) return undefined;
  const current = members.membership.members.map(({ id }) => id);
  return {
    replacements: movesOf(spec),
    begun: begunMoves(record, movesOf(spec), members),
    isConfirmed: record.memberFacts.computeHasList || migrations.isConfirmed(key, current),
    isReplaced: (id) => spec.replace.has(id),
    mayBeUnreachable: (id) => mayBeUnreachable(id, cluster),
  };
}
