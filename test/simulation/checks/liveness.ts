import { EMPTY_LOG } from '../neon/log.ts';
import { isMajority } from '../neon/membership.ts';
import type { Timeline } from '../neon/timeline.ts';
import { parsePosition } from '../neon/wire.ts';
import type { World } from '../world.ts';
import type { Finding } from './findings.ts';
import { type Knowledge, showsDeletion } from './knowledge.ts';
import { premisesOfCalm } from './reports.ts';
import {
  asksAboutBranch,
  beginsAfterPageserver,
  dependsOnPageserver,
  hasStarvedBranch,
  describeReplicas,
  hasBegunAgain,
  hasDiskFromBeforeSeeds,
  hasEnoughWitnesses,
  hasGoneBack,
  hasLeftovers,
  isAbsent,
  needsNoAlarm,
  isUnderWay,
  rescueOf,
  revenantsOf,
  seemsDetached,
  waitsForCompute,
  witnessesOf,
} from './truth.ts';

/** What the product still owes, in a world without outages. */
export function* unfinishedWork(world: World, knowledge: Knowledge): Generator<Finding> {
  const { neon, resources } = world;
  if (needsPerson(world)) return;
  const assuming = premisesOfCalm(world, knowledge);
  const restoring = world.inService.find((each) => world.isInitializing(each));
  if (restoring !== undefined) {
    if (!neon.liveTimelines.every((timeline) => canHeal(world, timeline))) return;
    // It has no memory, and no --members here.
    // Beside fewer than three, a new pod may be a member that nobody has seen, so it waits for a person.
    const hasUnseen = world.protection && world.setup.safekeepers < Math.min(3, neon.safekeepers.length);
    const premises = {
      'Members were seen':
        !hasUnseen &&
        (world.protection === undefined || knowledge.identified.has(restoring.id)) &&
        (world.setup.generations !== 'None' || (neon.safekeepers.length === 3 && world.setup.safekeepers === 3)),
      'A deletion was seen': neon.timelines.every(
        (each) => !each.isDeleted || neon.holdersOf(each).length === 0 || showsDeletion(world, each),
      ),
    };
    return yield { kind: 'restore does not end', detail: `safekeeper ${restoring.id}`, assuming: premises };
  }

  const podless = world.nodes && world.inService.find(({ process }) => process === undefined);
  if (podless) return yield { kind: 'a safekeeper does not start', detail: `${podless.id}: ${resources.describe()}` };

  const isSealed = (timeline: Timeline) => world.inService.some(({ seals }) => seals.has(timeline));
  // A seal is lifted by a restart, which a timeline with a hollow replica holds up.
  const waitsForPerson = (timeline: Timeline) =>
    (isSealed(timeline) ? neon.liveTimelines : [timeline]).some((each) => isStillHollow(knowledge, each));
  for (const timeline of neon.liveTimelines.filter((each) => canHeal(world, each) && !waitsForPerson(each))) {
    const found = (kind: string): Finding => ({
      kind,
      detail: `${describeReplicas(world, timeline)}; ${resources.describe(timeline)}`,
      assuming: {
        ...(resources.status.state === 'StormBrake' && assuming),
        // A seal is lifted by a restart, which any other timeline of that safekeeper has to allow.
        'Members were seen': (isSealed(timeline) ? neon.liveTimelines : [timeline]).every((each) =>
          knowledge.knowsMembers(each),
        ),
        'Clocks agree': knowledge.of(timeline).areFencesInOrder,
      },
    });
    if (timeline.members.some((id) => isAbsent(world, timeline, id)))
      yield found(
        seemsRolledBack(world, knowledge, timeline)
          ? 'a shorter copy causes a needless question'
          : 'a lost replica is not restored',
      );
    else if (world.moves.some(({ from }) => timeline.members.includes(from))) yield found('a timeline is not moved');
  }

  if (!neon.liveTimelines.every((timeline) => needsNoAlarm(world, timeline))) return;
  const mixedCount = neon.liveTimelines.filter((each) => hasDiskFromBeforeSeeds(world, each)).length;
  const { degraded = 0 } = resources.status.timelines ?? {};
  if (neon.liveTimelines.some((each) => hasBegunAgain(world, each) || lacksSurvivorsTail(world, each))) return;
  if (neon.liveTimelines.some((each) => !each.isGivenUp && beginsAfterPageserver(world, each))) return;
  if (neon.liveTimelines.some((each) => dependsOnPageserver(world, each))) return;
  if (resources.status.state === 'BranchWaitsForWal' && hasStarvedBranch(world)) return;
  if (neon.liveTimelines.some((each) => needsRecordBesideCompute(world, each))) return;
  if (asksAboutBranch(world) || (degraded > 0 && degraded <= mixedCount)) return;
  const detail = resources.describe();
  const laggingCount = neon.liveTimelines.filter((each) => lagsAfterLoss(world, each)).length;
  if (resources.status.state === 'ReplicaHollow' && degraded > 0 && degraded <= laggingCount)
    yield { kind: 'a replica that only lags has to be repaired', detail, assuming };
  else if (!resources.saysSafe && !hasLeftovers(world)) yield { kind: 'an alarm outlasts its cause', detail, assuming };
  else if (!resources.allowsStop && !neon.timelines.some(seemsInUse))
    yield { kind: 'a healthy cluster blocks evictions', detail, assuming };
  else if (resources.status.protection?.outages?.length) yield { kind: 'an outage outlasts its cause', detail };
}

/** No Postgres can start until the rescue writes a record, and a person has to stop the compute first. `unfinishedRescues` expects that to end. */
function needsRecordBesideCompute(world: World, timeline: Timeline): boolean {
  return (
    isUnderWay(rescueOf(world, timeline)) &&
    timeline.compute !== undefined &&
    world.pageserver?.isStartable(timeline) === false
  );
}

/** Safekeepers still list the dead compute of a deleted timeline. The check is repeated when its connections have timed out. */
function seemsInUse({ isDeleted, deadConnections }: Timeline): boolean {
  return isDeleted && deadConnections.size > 0;
}

/** A person has accepted a loss, a member lacks commits that were kept, and no compute sends them. The advised repair still has to help. */
function lagsAfterLoss({ neon, resources }: World, timeline: Timeline): boolean {
  const hollow = resources.objectOf(timeline)?.status?.replicas?.filter(({ state }) => state === 'Hollow') ?? [];
  const lags = (id: number) => timeline.heldIn(neon.safekeeper(id).replica(timeline)!.log) < timeline.acknowledged.end;
  return (
    timeline.hasAcceptedLoss &&
    !timeline.compute &&
    hollow.length > 0 &&
    hollow.every((each) => lags(each.safekeeperId))
  );
}

/** What it owes beside a pageserver, once a person has followed its advice and agrees to every plan. */
export function* unfinishedRescues(world: World, knowledge: Knowledge): Generator<Finding> {
  const { neon, resources, setup } = world;
  for (const timeline of neon.liveTimelines.filter((each) => !each.isGivenUp)) {
    const entry = rescueOf(world, timeline);
    const found = (kind: string): Finding => ({
      kind,
      detail: `${describeReplicas(world, timeline)}; ${resources.describe(timeline)} ${JSON.stringify(entry)}`,
      assuming: { 'Members were seen': neon.liveTimelines.every((each) => knowledge.knowsMembers(each)) },
    });
    const isBeyondHelp =
      (entry?.refusal === 'ConfigurationUnknown' && (!setup.storageController || timeline.membership.newMembers)) ||
      timeline.members.some((id) => world.retired.has(id));
    if (isBeyondHelp) continue;
    if (isUnderWay(entry)) yield found('a rescue does not end');
    else if (
      entry?.phase === 'Planned' ||
      (entry?.phase === 'Abandoned' && resources.describe(timeline).startsWith('Rescuing'))
    )
      yield found('a plan is not carried out');
    else if (/^(QuorumLost|AllReplicasLost)/.test(resources.objectOf(timeline)?.status?.state ?? ''))
      yield found('a lost quorum gets no plan');
  }
}

/** The product never overwrites a replica, restarts an unprotected pod, accepts a loss, or takes back a migration to members that are mostly gone. */
function canHeal(world: World, timeline: Timeline): boolean {
  const { newMembers } = timeline.membership;
  return (
    (newMembers === undefined || isMajority(newMembers, (id) => !world.retired.has(id))) &&
    hasEnoughWitnesses(world, timeline) &&
    !timeline.isGivenUp &&
    !hasBegunAgain(world, timeline) &&
    !hasDiskFromBeforeSeeds(world, timeline) &&
    !waitsForCompute(world, timeline) &&
    world.inService.every((each) => !each.seals.has(timeline) || mayBeRestarted(world, each.id)) &&
    !timeline.computeList
      .concat(timeline.members)
      .some((id) => !world.retired.has(id) && hasGoneBack(world, timeline, id))
  );
}

/**
 * Not while the restart would leave a timeline to replicas that vote without their history. One that has lost its quorum in
 * any other way excuses only its own seals.
 */
function mayBeRestarted(world: World, id: number): boolean {
  const mayVote = (each: Timeline, other: number) =>
    !witnessesOf(world, each).includes(other) && !world.neon.safekeeper(other).seals.has(each);
  const heldBy = (each: Timeline, holder: number) =>
    each.heldIn(world.neon.safekeeper(holder).replica(each)?.log ?? EMPTY_LOG);
  const isNeeded = (each: Timeline) =>
    !hasEnoughWitnesses(world, each) &&
    each.members.some(
      (other) =>
        other !== id && mayVote(each, other) && (world.isIntact(each, id) || heldBy(each, other) < heldBy(each, id)),
    );
  const seemsNeeded = (each: Timeline) => {
    const others = each.members.filter((other) => other !== id);
    return world.neon.holdersOf(each).includes(id) && seemsDetached(world, each, others);
  };
  return (
    world.protection !== undefined && world.neon.liveTimelines.every((each) => !isNeeded(each) && !seemsNeeded(each))
  );
}

/**
 * After two histories no member is known to merely lag, so one with less WAL than the survivor is replaced. `unfinishedRescues` expects
 * that to end.
 */
function lacksSurvivorsTail(world: World, timeline: Timeline): boolean {
  const entry = rescueOf(world, timeline);
  const endOf = (id: number) => world.neon.safekeeper(id).replica(timeline)?.log.end ?? Infinity;
  return (
    entry?.phase === 'Copying' &&
    timeline.hasEverForked &&
    world.protection === undefined &&
    timeline.members.some((id) => endOf(id) < parsePosition(entry.lsn))
  );
}

/** A member that may have gone back, and lags now, cannot show that it has all that it had acknowledged. Only a compute changes that. */
export function isStillHollow(knowledge: Knowledge, timeline: Timeline): boolean {
  return timeline.compute === undefined && knowledge.of(timeline).doubted.length > 0;
}

/** A second disk was lost before the operator could tell the first one's shorter copy from a rollback. Its advice still has to help. */
export function seemsRolledBack({ resources }: World, knowledge: Knowledge, timeline: Timeline): boolean {
  const hollow = resources.objectOf(timeline)?.status?.replicas?.filter(({ state }) => state === 'Hollow') ?? [];
  return hollow.some(({ safekeeperId }) => knowledge.of(timeline).shortened.includes(safekeeperId));
}

/** Where the product is meant to stop. A history goes on after a person has followed the advice. */
function needsPerson(world: World): boolean {
  const { neon, resources, unlisted, retired } = world;
  const lacking = neon.safekeepers.filter(({ id }) =>
    neon.liveTimelines.some((each) => each.members.includes(id) && !(neon.isReachable(id) && world.isIntact(each, id))),
  );
  const isStorm = resources.status.state === 'StormBrake' && lacking.length > 1;
  // The pod of a replaced safekeeper has to be removed, whether it runs or waits in `restore`.
  const isBack = revenantsOf(world).length > 0 || [...retired].some((id) => world.isInitializing(neon.safekeeper(id)));
  const hasHollowVoter = neon.liveTimelines.some(
    (each) => each.hasEverForked || each.members.some((id) => hasGoneBack(world, each, id)),
  );
  const awaitsRestartOfAll =
    hasHollowVoter && neon.liveTimelines.some((each) => resources.describe(each).includes('repair --all'));
  return isStorm || isBack || awaitsRestartOfAll || [...unlisted].some((id) => !retired.has(id));
}
