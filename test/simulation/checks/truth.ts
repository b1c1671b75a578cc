import { isMadeByInventory } from '../../../src/api/names.ts';
import type { RescueEntry } from '../../../src/api/rescue.ts';
import { compareLogs } from '../neon/log.ts';
import { isMajority } from '../neon/membership.ts';
import type { Replica } from '../neon/safekeeper.ts';
import type { Timeline } from '../neon/timeline.ts';
import type { World } from '../world.ts';

// How things really are, whatever the product sees or says.

export function isAbsent({ neon }: World, timeline: Timeline, id: number): boolean {
  return !neon.safekeeper(id).disk.has(timeline);
}

/** The replica is there, but has lost WAL, a vote or its control file, or has commits that a rescue has given up. */
export function hasGoneBack(world: World, timeline: Timeline, id: number): boolean {
  if (isAbsent(world, timeline, id)) return false;
  const { log, commit } = world.neon.safekeeper(id).disk.get(timeline)!;
  if (world.pageserver && !timeline.hasLostCommits && timeline.heldIn(log) < Math.floor(commit)) return true;
  // Only a pageserver has what lies before the start of a log.
  if (!world.pageserver && (log.history[0]?.start ?? 0) > 0) return true;
  return !world.isIntact(timeline, id) || world.neon.safekeeper(id).isRolledBack(timeline);
}

/** Members that respond, and have all that they have ever promised. */
export function witnessesOf(world: World, timeline: Timeline): number[] {
  return timeline.members.filter(
    (id) => world.neon.isReachable(id) && !isAbsent(world, timeline, id) && !hasGoneBack(world, timeline, id),
  );
}

/** No majority could have committed without one of the witnesses. */
export function hasEnoughWitnesses(world: World, timeline: Timeline): boolean {
  const witnesses = witnessesOf(world, timeline);
  return !timeline.hasLostCommits && !isMajority(timeline.members, (id) => !witnesses.includes(id));
}

/** No compute streams to both such a replica and a seed, though neither lacks a commit: their term histories begin differently. */
export function hasDiskFromBeforeSeeds({ neon }: World, timeline: Timeline): boolean {
  const starts = timeline.members.flatMap((id) => neon.safekeeper(id).replica(timeline)?.log.history[0]?.start ?? []);
  // Nobody knows what was committed on seeds that are all gone.
  const replicas = timeline.members.flatMap((id) => neon.safekeeper(id).replica(timeline) ?? []);
  const isOld = ({ start = 0, log }: Replica) =>
    start < timeline.seededAt || (log.history[0]?.start ?? Infinity) < timeline.acceptedStart;
  const areAllOld = replicas.length > 0 && replicas.every(isOld);
  return timeline.hasAcceptedLoss && (new Set(starts).size > 1 || areAllOld);
}

/** The pageserver has lost the WAL before the start of all replicas, and so can read none of them. */
export function beginsAfterPageserver({ neon, pageserver }: World, timeline: Timeline): boolean {
  const starts = timeline.members.map((id) => neon.safekeeper(id).replica(timeline)?.start ?? 0);
  return pageserver !== undefined && Math.min(...starts) > pageserver.of(timeline).memory;
}

/** The pageserver alone has the WAL between its last upload and the start of all replicas, so its crash would break the timeline. */
export function dependsOnPageserver({ neon, pageserver }: World, timeline: Timeline): boolean {
  const starts = timeline.members.map((id) => neon.safekeeper(id).replica(timeline)?.start ?? 0);
  return pageserver !== undefined && !timeline.isGivenUp && Math.min(...starts) > pageserver.of(timeline).uploaded;
}

/** A branch cannot be read until a compute starts on its ancestor. */
export function hasStarvedBranch({ neon, pageserver }: World): boolean {
  return neon.liveTimelines.some((each) => pageserver?.starvesBranch(each));
}

/** A compute has begun it again on empty replicas. Even if that has lost nothing, nobody can know it, so a person has to decide. */
export function hasBegunAgain(world: World, timeline: Timeline): boolean {
  return (
    timeline.members.some(
      (id) =>
        (world.neon.safekeeper(id).replica(timeline)?.log.history[0]?.start ?? 0) >
        Math.max(timeline.seededAt, timeline.acceptedStart),
    ) && !isUnderWay(rescueOf(world, timeline))
  );
}

/** No member lacks anything, though some may be unreachable. */
export function hasAllData(world: World, timeline: Timeline): boolean {
  const isComplete = (id: number) => !isAbsent(world, timeline, id) && !hasGoneBack(world, timeline, id);
  return !timeline.hasLostCommits && timeline.membership.newMembers === undefined && timeline.members.every(isComplete);
}

/** A dead compute looks like an idle one that does not reach a member which has started since. */
export function seemsDetached({ neon }: World, timeline: Timeline, members = timeline.members): boolean {
  return (
    timeline.deadConnections.size > 0 && members.some((id) => timeline.connectionsTo(neon.safekeeper(id)).length === 0)
  );
}

export function isHealthy(world: World, timeline: Timeline): boolean {
  const isConnected = (timeline.compute?.cutOffFrom.length ?? 0) === 0 && !seemsDetached(world, timeline);
  return isConnected && hasAllData(world, timeline) && timeline.members.every(world.neon.isReachable);
}

/** Only a check that forbids an alarm may ask this. A check of the word "Safe" has to use {@link isHealthy}, or it would skip such shards. */
export function needsNoAlarm(world: World, timeline: Timeline): boolean {
  return isHealthy(world, timeline) && !hasShardOfOtherHistory(world, timeline);
}

/** One shard has read WAL that the replicas have since replaced. It can never read on, however complete the replicas are. */
function hasShardOfOtherHistory({ neon, pageserver }: World, timeline: Timeline): boolean {
  if (pageserver?.isSharded !== true) return false;
  const replicas = timeline.members.flatMap((id) => neon.safekeeper(id).replica(timeline) ?? []);
  return pageserver
    .shardsOf(timeline)
    .some((shard) => replicas.length > 0 && replicas.every((each) => pageserver.contradicts(timeline, each, shard)));
}

/** The safekeeper has a successor, or its machine is scrapped. */
export function isGoneForGood({ retired, nodes, neon }: World, id: number): boolean {
  return retired.has(id) || nodes?.scrapped.has(nodes.hostOf(neon.safekeeper(id))) === true;
}

/** The storage controller ends a migration only when a majority of the new members is level, and only a compute sends WAL. */
export function waitsForCompute({ neon }: World, timeline: Timeline): boolean {
  const { members, newMembers } = timeline.membership;
  if (newMembers === undefined || timeline.compute !== undefined) return false;
  const logsOf = (ids: readonly number[]) =>
    ids.filter(neon.isReachable).flatMap((id) => neon.safekeeper(id).replica(timeline)?.log ?? []);
  const isLevel = (id: number) =>
    logsOf([id]).some((log) => logsOf(members).every((old) => compareLogs(log, old) >= 0));
  const hasLaggard = newMembers.some((id) => logsOf([id]).length > 0 && !isLevel(id));
  return hasLaggard && !isMajority(newMembers, isLevel);
}

/** Safekeepers in service that have a replica, though they are no members. */
export function straysOf(world: World, timeline: Timeline): number[] {
  return world.inService
    .filter(({ id, disk }) => disk.has(timeline) && !timeline.members.includes(id))
    .map(({ id }) => id);
}

/** A deleted timeline still has a replica, or a person's object. That is worth a warning, but endangers nothing. */
export function hasLeftovers(world: World): boolean {
  const isLeft = (timeline: Timeline) =>
    world.inService.some(({ disk }) => disk.has(timeline)) || hasPersonsObject(world, timeline);
  return world.neon.timelines.some((timeline) => timeline.isDeleted && isLeft(timeline));
}

export function hasPersonsObject({ resources }: World, timeline: Timeline): boolean {
  const object = resources.objectOf(timeline);
  return object !== undefined && !isMadeByInventory(object.metadata.labels);
}

/** Safekeepers that `spec.replace` calls gone for good, and that respond. */
export function revenantsOf({ retired, neon }: World): number[] {
  return [...retired].filter(neon.isReachable);
}

export function describeReplicas(world: World, timeline: Timeline): string {
  const describe = (id: number) => {
    const state = isAbsent(world, timeline, id) ? 'absent' : hasGoneBack(world, timeline, id) ? 'broken' : 'intact';
    return `${id} ${state}${world.neon.isReachable(id) ? '' : ' and unreachable'}`;
  };
  return `${timeline.name} (${timeline.members.map(describe).join(', ')})`;
}

export function rescueOf({ resources }: World, timeline: Timeline): RescueEntry | undefined {
  return resources.objectOf(timeline)?.status?.rescue;
}

export function isUnderWay(entry: RescueEntry | undefined): boolean {
  return entry !== undefined && !['Planned', 'Done', 'Abandoned', 'Retired'].includes(entry.phase);
}

/** The operator asks which history a branch has, and an ancestor has really had two, or has no replica. */
export function asksAboutBranch({ neon, pageserver, resources }: World): boolean {
  const ancestors = neon.liveTimelines.flatMap((each) => pageserver?.lineOf(each).slice(1) ?? []);
  return (
    resources.status.state === 'BranchInDoubt' &&
    ancestors.some((each) => each.hasEverForked || each.hasAcceptedLoss || neon.holdersOf(each).length === 0)
  );
}
