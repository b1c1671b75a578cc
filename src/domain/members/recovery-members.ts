import { formatIds, withoutGeneration } from './derived-members.ts';
import { type SafekeeperId, sortedIds } from '../ids.ts';
import type { MemberResolution, Members, MemberSources } from './members.ts';
import { type Membership, NO_MEMBERSHIP } from '../membership.ts';
import { answersOf, hasAnswered, type Observation, type Reading } from '../observation.ts';
import { findTakenPlace, replaceMembers, type Replacements } from './replacement.ts';

interface Configured {
  readonly id: SafekeeperId;
  readonly membership: Membership;
}

const NOBODY: Replacements = new Map();
/**
 * Determines a timeline's members. The configuration with the highest generation is binding. Without a configuration,
 * the custom resources decide. Members are never guessed ("Generations" in docs/internals/recovery.md).
 */
export function resolveMembers(observation: Observation, sources: MemberSources): MemberResolution {
  const answered = answersOf(observation);
  const configured = answered.map(({ id, status }) => ({ id, membership: status.membership }));
  const generation = Math.max(0, ...configured.map(({ membership }) => membership.generation));
  const placed = placedMembers(observation, configured, generation, sources);
  if (placed !== undefined) return withoutGeneration(observation, { ...sources, lastKnown: placed });
  if (generation > 0) {
    const deleted = [...observation.values()].flatMap(({ id, answer }) => (answer.kind === 'Deleted' ? [id] : []));
    return fromGeneration(configured, deleted, generation, sources);
  }
  const { replacements = NOBODY } = sources;
  const taken = findTakenPlace(observation, sources, replacements);
  if (taken !== undefined) return { kind: 'MembersUnknown', message: taken, remedy: 'CorrectMembers' };
  if (replacements.size === 0) return withoutGeneration(observation, sources);
  const replaced = replaceMembers(observation, sources, replacements);
  if (typeof replaced === 'string') return { kind: 'MembersUnknown', message: replaced, remedy: 'CorrectMembers' };
  const resolution = withoutGeneration(replaced.observation, replaced.sources);
  if (!('members' in resolution)) return resolution;
  const { former } = replaced;
  const successors = resolution.members.all.flatMap((id) => replacements.get(id) ?? []);
  const replacing = { ...(former.length > 0 && { former }), ...(successors.length > 0 && { successors }) };
  return { ...resolution, members: { ...resolution.members, ...replacing } };
}

/**
 * A rescue that replaces all replicas may find that the old replicas have missed a migration: the storage controller has a newer
 * configuration with other members. This function then returns the controller's members, provided that no former member may still have a
 * replica (see {@link findFormerHolder}). In all other cases it returns undefined.
 */
function placedMembers(
  observation: Observation,
  answered: readonly Configured[],
  generation: number,
  { placement, isReseeded, isReplaced }: MemberSources,
): readonly SafekeeperId[] | undefined {
  if (isReseeded !== true || placement === undefined || placement.generation <= generation) return undefined;
  const { members } = placement;
  const newest = answered.find(({ membership }) => membership.generation === generation)?.membership ?? NO_MEMBERSHIP;
  const isOther = setKey(setsOf(newest)) !== setKey([members]);
  return isOther && findFormerHolder(observation, members, isReplaced) === undefined ? members : undefined;
}

/**
 * Finds a safekeeper outside `members` that may still have a replica. That is a safekeeper which reports a replica, or one which gives no
 * usable response and has not been declared gone for good. A rescue would leave such a replica in place, and the pageserver could then read
 * WAL from that old replica instead of from the new ones.
 */
export function findFormerHolder(
  observation: Observation,
  members: readonly SafekeeperId[],
  isReplaced: MemberSources['isReplaced'],
): Reading | undefined {
  return [...observation.values()].find(({ id, answer }) => {
    if (members.includes(id) || answer.kind === 'NotFound' || answer.kind === 'Deleted') return false;
    return hasAnswered(answer) || isReplaced?.(id) !== true;
  });
}

function fromGeneration(
  answered: readonly Configured[],
  deleted: readonly SafekeeperId[],
  generation: number,
  sources: MemberSources,
): MemberResolution {
  const newest = answered.filter(({ membership }) => membership.generation === generation);
  const membership = newest[0]?.membership ?? NO_MEMBERSHIP;
  const sets = setsOf(membership);
  const all = sortedIds(sets.flat());
  const [current = [], added = []] = sets;
  const unseeded = added.filter((id) => !current.includes(id) && deleted.includes(id));
  const members: Members = { all, sets, membership, ...(unseeded.length === 0 ? {} : { unseeded }) };
  if (sets.some((set) => set.length === 0)) {
    return {
      kind: 'MembersUnknown',
      message: `Generation ${generation} of the timeline's configuration names no members.`,
    };
  }
  const key = setKey(sets);
  if (newest.slice(1).some((replica) => setKey(setsOf(replica.membership)) !== key)) {
    return { kind: 'GenerationConflict', message: `Replicas of generation ${generation} disagree on the members.` };
  }
  if (sources.declared !== undefined && setKey([sources.declared]) !== setKey([members.all])) {
    const field = sources.declaredIn ?? 'spec.members';
    return {
      kind: 'GenerationConflict',
      message:
        `${field} is ${formatIds(sources.declared)}, but generation ${generation} of the timeline's own configuration ` +
        `is ${formatIds(members.all)}, which takes precedence. Correct or remove ${field}.`,
    };
  }
  // Compare only current members, because a safekeeper that left the timeline may keep an older configuration for ever.
  const behind = answered.find(({ id, membership }) => membership.generation !== generation && all.includes(id));
  return behind === undefined
    ? { kind: 'Members', members }
    : {
        kind: 'GenerationsDiffer',
        members,
        message: `Replicas have different membership generations (${behind.membership.generation} and ${generation}).`,
      };
}

function setsOf(membership: Membership): SafekeeperId[][] {
  const sets = [membership.members, ...(membership.newMembers === null ? [] : [membership.newMembers])];
  return sets.map((set) => sortedIds(set.map((member) => member.id)));
}

/** Turns sets of members into a string, so that they can be compared for equality. */
export function setKey(sets: readonly (readonly SafekeeperId[])[]): string {
  return sets.map((set) => sortedIds(set).join(',')).join('|');
}
