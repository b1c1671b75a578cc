import type { SafekeeperId } from '../ids.ts';
import type { Answer, Observation } from '../observation.ts';

/**
 * Maps each safekeeper that is gone for good to its successor. The successor becomes a member instead, in timelines without a membership
 * configuration ("Replaced safekeepers" in docs/internals/recovery.md).
 */
export type Replacements = ReadonlyMap<SafekeeperId, SafekeeperId>;

/**
 * The lists of safekeepers from which a timeline's members are derived if it has no membership configuration. `MemberSources` in members.ts
 * explains each field.
 */
interface Sources {
  readonly declared: readonly SafekeeperId[] | undefined;
  readonly cluster: readonly SafekeeperId[] | undefined;
  readonly lastKnown?: readonly SafekeeperId[];
  readonly lastWhole?: readonly SafekeeperId[];
  readonly listedBy?: readonly SafekeeperId[];
  readonly unlisted?: readonly SafekeeperId[];
  readonly former?: readonly SafekeeperId[];
  readonly hasMoved?: boolean;
}

export interface Replaced<Some extends Sources> {
  /** The observation without the responses of replaced safekeepers. */
  readonly observation: Observation;
  readonly sources: Some;
  /** Members of this timeline that were replaced. They must never serve it again. */
  readonly former: readonly SafekeeperId[];
}

/**
 * Detects that an entry of `spec.replace` was changed or removed after it took effect, and returns an error message. Say that safekeeper 4
 * has taken the place of safekeeper 3, and the entry is then removed. Safekeeper 4 has to stay a member. If 3 took its place back, two
 * computes with different lists of safekeepers could both commit.
 */
export function findTakenPlace(
  observation: Observation,
  { declared = [], lastWhole = [], lastKnown = [], former = [], hasMoved }: Sources,
  replacements: Replacements,
): string | undefined {
  const known = declared.length > 0 ? declared : lastWhole;
  const isOpen = (id: SafekeeperId) => {
    const successor = replacements.get(id);
    return !lastKnown.includes(id) && (successor === undefined || !lastKnown.includes(successor));
  };
  if (![...former, ...replacements.keys()].some((id) => known.includes(id) && isOpen(id))) return undefined;
  const taker = lastKnown.find(
    (id) => !known.includes(id) && !replacements.has(id) && (hasMoved === true || hasStatus(id, observation)),
  );
  if (taker === undefined) return undefined;
  const members = lastKnown.map((id) => replacements.get(id) ?? id).join(', ');
  return `Safekeeper ${taker} became a member through an entry of spec.replace that has since been changed or removed. It must stay a member, because computes may use it. Set spec.members to [${members}].`;
}

/**
 * Replaces each safekeeper of `spec.replace` by its successor, in all lists from which the members are derived. Returns an error message
 * instead if that would leave the timeline with fewer members.
 */
export function replaceMembers<Some extends Sources>(
  observation: Observation,
  sources: Some,
  replacements: Replacements,
): Replaced<Some> | string {
  const { declared = [], lastWhole = [], lastKnown = [], cluster = [], former: before = [] } = sources;
  const known = [declared, lastWhole, lastKnown, cluster].find((ids) => ids.length > 0) ?? [];
  const hasTimeline = (id: SafekeeperId | undefined) => id !== undefined && hasStatus(id, observation);
  const hasMoved = (id: SafekeeperId) =>
    before.includes(id) && (sources.hasMoved === true || lastWhole.includes(replacements.get(id) ?? id));
  const former = [...replacements.keys()].filter(
    (id) =>
      (known.includes(id) || before.includes(id)) &&
      // A replaced safekeeper that still runs stays a member until its successor has the timeline.
      (hasMoved(id) || hasTimeline(replacements.get(id)) || findReturned([id], observation) === undefined),
  );
  if (former.length === 0) return { observation, sources, former };
  for (const id of former) {
    const successor = replacements.get(id) ?? id;
    // Reject a successor that would replace two members, or that is a member already. That can be checked only if the members are known.
    // Otherwise `known` is the whole cluster, and every successor would look like a member.
    if (known === cluster || !known.includes(id)) continue;
    const twin = former.find((other) => other !== id && known.includes(other) && replacements.get(other) === successor);
    if (twin !== undefined) {
      return `Safekeepers ${id} and ${twin} are members of this timeline, and both have the successor ${successor}. Name another successor for one of them in spec.replace.`;
    }
    if (known.includes(successor)) {
      return `Safekeeper ${id} is to be replaced by ${successor}, which has this timeline already. Set spec.members to [${known.filter((other) => other !== id).join(', ')}] and one more safekeeper, so that the timeline keeps its number of members.`;
    }
  }
  // A safekeeper that is named in `spec.replace`, but still runs, stays a member until its successor has the timeline. That holds even if
  // other members of the timeline have been replaced already.
  const isStaying = (id: SafekeeperId) => known.includes(id) && !former.includes(id);
  const replace = (ids: readonly SafekeeperId[]) => [
    ...new Set(ids.map((id) => (isStaying(id) ? id : (replacements.get(id) ?? id)))),
  ];
  const replaceKnown = (ids: readonly SafekeeperId[] | undefined) => (ids === undefined ? undefined : replace(ids));
  const without = (ids: readonly SafekeeperId[]) => ids.filter((id) => !former.includes(id));
  return {
    observation: new Map(
      [...observation]
        .filter(([id]) => !former.includes(id))
        .map(([id, reading]) => [id, { ...reading, answer: withoutPeers(reading.answer, without) }]),
    ),
    sources: {
      ...sources,
      declared: replaceKnown(sources.declared),
      cluster: replaceKnown(sources.cluster),
      lastKnown: replace(lastKnown),
      lastWhole: replace(lastWhole),
      listedBy: without(sources.listedBy ?? []),
      unlisted: without(sources.unlisted ?? []),
    },
    former,
  };
}

function hasStatus(id: SafekeeperId, observation: Observation): boolean {
  return observation.get(id)?.answer.kind === 'Status';
}

/** Removes replaced safekeepers from a replica's list of peers, because peers remember each other for a while. */
function withoutPeers(answer: Answer, without: (ids: readonly SafekeeperId[]) => SafekeeperId[]): Answer {
  if (answer.kind !== 'Status' || answer.status.peers === undefined) return answer;
  return { ...answer, status: { ...answer.status, peers: without(answer.status.peers) } };
}

/** A replaced member that still responds in any way. A compute with the old list of safekeepers could use it. */
export function findReturned(former: readonly SafekeeperId[], observation: Observation): SafekeeperId | undefined {
  return former.find((id) => {
    const answer = observation.get(id)?.answer;
    return answer !== undefined && answer.kind !== 'Unreachable';
  });
}
