import { type SafekeeperId, sortedIds } from '../ids.ts';
import { compareLogEnds } from '../log-position.ts';
import { formatLsn } from '../lsn.ts';
import type { MemberResolution, Members, MemberSources } from './members.ts';
import { NO_MEMBERSHIP, USUAL_MEMBER_COUNT } from '../membership.ts';
import { answersOf, hasAnswered, type Observation, type Reading } from '../observation.ts';

// Determines the members of a timeline that has no membership configuration.

const NAME_MEMBERS = 'spec.members to the ids of all safekeepers that have the timeline or have lost it.';

export function withoutGeneration(observation: Observation, sources: MemberSources): MemberResolution {
  const answered = answersOf(observation);
  const { declared = [], lastKnown = [], listedBy = [] } = sources;
  if (declared.length > 0) return contradiction(declared, observation, sources) ?? fromDeclaration(declared, sources);
  const isNothingNew = answered.every(({ id }) => sources.isReseeded === true && lastKnown.includes(id));
  if (isNothingNew && lastKnown.length > 0) return { kind: 'Members', members: plainMembers(lastKnown) };
  const holders = answered.flatMap(({ id, status }) => [id, ...(status.peers ?? [])]);
  return (
    fromMemory(sources, sortedIds([...holders, ...listedBy])) ??
    fromCompute(observation, sources, sortedIds(holders)) ??
    fromCluster(sources, sortedIds(holders))
  );
}

/**
 * Takes the members from `spec.members`, but distrusts a list of even length unless it names the whole cluster. A timeline has an odd
 * number of members, so such a list probably omits one. People easily name only the safekeepers that still have the timeline. The operator
 * would then overlook the lost replica, and would make copies with too few witnesses.
 */
function fromDeclaration(declared: readonly SafekeeperId[], { cluster }: MemberSources): MemberResolution {
  const members = plainMembers(declared);
  if (members.all.length % 2 === 1 || cluster?.every((id) => declared.includes(id)) === true)
    return { kind: 'Members', members };
  const third =
    declared.length === 2
      ? ' If the timeline has only ever had these two members, name a third. Wait until the timeline is copied to that safekeeper, and then add the safekeeper to the compute’s setting neon.safekeepers.'
      : '';
  const message = `A timeline needs an odd number of members, but spec.members is ${formatIds(declared)}.`;
  if (cluster === undefined) return { kind: 'MembersUnsure', members, message };
  return {
    kind: 'MembersUnknown',
    message: `${message} Set spec.members to the ids of all safekeepers that have the timeline or have lost it.${third}`,
  };
}

/**
 * Looks for evidence that `spec.members` is out of date, because a compute uses, or may use, a safekeeper that the list omits. A replica on
 * an omitted safekeeper is not evidence by itself. It may be left over from a move of the timeline, and then has no WAL that the members
 * lack.
 */
function contradiction(
  declared: readonly SafekeeperId[],
  observation: Observation,
  { cluster = [], listedBy = [], declaredIn, replacements }: MemberSources,
): MemberResolution | undefined {
  const answered = answersOf(observation);
  const inside = answered.filter(({ id }) => declared.includes(id));
  if (inside.length === 0) return undefined;
  const named = `${declaredIn ?? 'spec.members'} is ${formatIds(declared)}`;
  const active = answered.find(
    ({ id, status }) =>
      !declared.includes(id) &&
      (status.computes > 0 || inside.every((member) => compareLogEnds(status, member.status) > 0)),
  );
  if (active !== undefined) {
    const evidence =
      active.status.computes > 0
        ? 'a compute of this timeline connected to it'
        : `later WAL, up to ${formatLsn(active.status.flushLsn)}`;
    return {
      kind: 'MembersUnknown',
      message: `${named}, but safekeeper ${active.id} has ${evidence}. So the list of members may be out of date. Replace it with the ids of the safekeepers that the compute uses.`,
      remedy: 'CorrectMembers',
      ahead: active.status.computes > 0 ? undefined : active.id,
    };
  }
  // Do not wait for a safekeeper that is gone for good, because it will never respond.
  const isUnreachable = ({ id, answer }: Reading) =>
    cluster.includes(id) && listedBy.includes(id) && !hasAnswered(answer) && replacements?.has(id) !== true;
  const unread = [
    ...[...observation.values()].filter(isUnreachable).map(({ id }) => id),
    ...inside.flatMap(({ status }) => status.peers ?? []).filter((id) => cluster.length > 0 && !cluster.includes(id)),
  ].find((id) => !declared.includes(id));
  if (unread === undefined) return undefined;
  const message = `${named}, but safekeeper ${unread} has the timeline too, and the operator cannot read its replica. So that list may be out of date.`;
  return { kind: 'MembersUnsure', members: plainMembers(declared), message };
}

/**
 * Derives the members from a compute's connections. If a compute is connected to three safekeepers, and all others respond "not found",
 * those three are the members. No other safekeeper can be a member that has lost its replica, because a running compute would have created
 * that replica again.
 *
 * The exception is a compute whose machine has died: safekeepers still list its connections, but it creates no replica. The three could
 * then be what is left of five members. So the result is undefined if five or more safekeepers are known to have had the timeline.
 */
function fromCompute(
  observation: Observation,
  { cluster = [], listedBy = [] }: MemberSources,
  holders: readonly SafekeeperId[],
): MemberResolution | undefined {
  const answerOf = (id: SafekeeperId) => observation.get(id)?.answer;
  const hasCompute = (id: SafekeeperId) => {
    const answer = answerOf(id);
    return answer?.kind === 'Status' && answer.status.compute !== 'None';
  };
  const areAllSeen =
    holders.length === USUAL_MEMBER_COUNT &&
    new Set([...holders, ...listedBy]).size < USUAL_MEMBER_COUNT + 2 &&
    holders.every((id) => cluster.includes(id) && hasCompute(id)) &&
    cluster.every((id) => holders.includes(id) || answerOf(id)?.kind === 'NotFound');
  return areAllSeen ? { kind: 'Members', members: plainMembers(holders) } : undefined;
}

/**
 * Returns the members that the timeline had when it was last seen with all its replicas. Adding safekeepers to the cluster does not change
 * that list. The list is not used if a safekeeper outside it has the timeline.
 */
function fromMemory(
  { lastWhole = [], unlisted = [], cluster, replacements }: MemberSources,
  holders: readonly SafekeeperId[],
): MemberResolution | undefined {
  if (lastWhole.length === 0 || holders.some((id) => !lastWhole.includes(id))) return undefined;
  const members = plainMembers(lastWhole);
  // If only one or two members were seen, there may really be three. The third member may have been added to the SafekeeperCluster only
  // after losing its replica. The operator would then never have seen the timeline on that member.
  const added = cluster?.find((id) => !lastWhole.includes(id));
  if (lastWhole.length < USUAL_MEMBER_COUNT && cluster === undefined) return undefined;
  if (lastWhole.length < USUAL_MEMBER_COUNT && added !== undefined) {
    const message = `The timeline was only seen on safekeepers ${formatIds(lastWhole)}, but safekeeper ${added} may be a member that lost its replica earlier. Set ${NAME_MEMBERS}`;
    return { kind: 'MembersUnknown', message };
  }
  // Ignore a safekeeper that is gone for good, because it will never list its timelines.
  const unreachable = unlisted.filter((id) => !lastWhole.includes(id) && replacements?.has(id) !== true);
  if (cluster !== undefined && unreachable.length === 0) return { kind: 'Members', members };
  const who =
    unreachable.length === 0 ? 'a pod that has not reported its id' : `safekeeper ${unreachable.join(' and ')}`;
  return {
    kind: 'MembersUnsure',
    members,
    message: `The timeline was last seen on safekeepers ${formatIds(lastWhole)}, but may have moved to ${who}.`,
  };
}

/**
 * Refuses to guess the members if a known member has been removed from the SafekeeperCluster, because computes may still use the removed
 * member. Say that safekeeper 3 was removed, and safekeeper 4 has got a copy of the timeline, by hand or from `restore`. That copy does not
 * prove that the computes have switched from 3 to 4.
 */
function removedMember(
  { listedBy = [], lastWhole = [], isConfigured, replacements }: MemberSources,
  cluster: readonly SafekeeperId[],
): MemberResolution | undefined {
  // While a timeline has a configuration, `lastWhole` is not kept, and only its members are remembered in `listedBy`.
  const wasMember = (id: SafekeeperId) =>
    lastWhole.includes(id) || (isConfigured === true && replacements?.has(id) !== true);
  const member = listedBy.find((id) => !cluster.includes(id) && wasMember(id));
  if (member === undefined) return undefined;
  const byCompute = cluster.length === USUAL_MEMBER_COUNT ? 'start a compute, or ' : '';
  const message = `Safekeeper ${member} was a member of this timeline, and was removed from the cluster. If the computes' setting neon.safekeepers now names ${formatIds(cluster)}, confirm the new members: ${byCompute}set spec.members to these ids. If computes still use the removed safekeeper, add it again to the SafekeeperCluster. Do so even if that safekeeper is gone for good, and then give it a successor (docs/guides/replacing.md).`;
  return { kind: 'MembersUnknown', message };
}

function fromCluster(sources: MemberSources, holders: readonly SafekeeperId[]): MemberResolution {
  const { cluster, allowsSmallCluster, listedBy = [] } = sources;
  const stranger = cluster === undefined ? undefined : holders.find((id) => !cluster.includes(id));
  if (cluster !== undefined && stranger === undefined) {
    const members = plainMembers(cluster);
    if (cluster.length === USUAL_MEMBER_COUNT) {
      const departed = listedBy.find((id) => !cluster.includes(id));
      if (departed === undefined) return { kind: 'Members', members };
      const message = `Safekeeper ${departed} was removed from the cluster, and may be a member of the timeline.`;
      return removedMember(sources, cluster) ?? { kind: 'MembersUnsure', members, message };
    }
    if (allowsSmallCluster === true && cluster.length > 0 && cluster.length < USUAL_MEMBER_COUNT) {
      const message = `The cluster has only ${cluster.length} of the usual three safekeepers, and the timeline was never seen on every one of them. A safekeeper outside the cluster may be a member, too.`;
      return removedMember(sources, cluster) ?? { kind: 'MembersUnsure', members, message };
    }
  }
  return {
    kind: 'MembersUnknown',
    message:
      'The timeline has no membership configuration and ' +
      (cluster === undefined
        ? 'not every safekeeper of its cluster has reported its id, so the members are unknown. Set '
        : stranger === undefined
          ? `its cluster has ${cluster.length} safekeepers, so the members are unknown. Set `
          : `safekeeper ${stranger} has a replica, but is not in the SafekeeperCluster. Add that safekeeper there, or set `) +
      NAME_MEMBERS,
  };
}

function plainMembers(ids: readonly SafekeeperId[]): Members {
  const all = sortedIds(ids);
  return { all, sets: [all], membership: NO_MEMBERSHIP };
}

export function formatIds(ids: readonly SafekeeperId[]): string {
  return `[${sortedIds(ids).join(', ')}]`;
}
