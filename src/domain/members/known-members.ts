import type { SafekeeperId } from '../ids.ts';

type Ids = readonly SafekeeperId[];

/** What the other safekeepers' lists of timelines show about one timeline. */
export interface Listing {
  readonly listedBy: Ids;
  /** Whether every safekeeper in `listedBy` has also reported the timeline's WAL positions and its connected computes. */
  readonly isReported: boolean;
  readonly hasGeneration: boolean | undefined;
  /**
   * Whether all safekeepers in `listedBy` have the same WAL, or all have a compute. If so, all their replicas are in use, and none is
   * merely left over from a move of the timeline to other safekeepers.
   */
  readonly isInStep?: boolean;
}

/**
 * Derives the members of a timeline that has no membership configuration from the safekeepers' lists of timelines. Returns undefined if
 * there is any doubt. `memberSets` are the sets of members that the operator has seen. `everybody` names all safekeepers of the cluster,
 * and is undefined unless all have responded.
 */
export function knownMembers(
  { listedBy, isReported, hasGeneration, isInStep }: Listing,
  memberSets: readonly Ids[],
  everybody: Ids | undefined,
): Ids | undefined {
  // If exactly one known set of members contains all safekeepers that list the timeline, take that set. Their WAL positions and computes
  // (`isReported`) are not required for this, because a safekeeper whose disk is being refilled cannot report them.
  if (hasGeneration !== false) return undefined;
  const fitting = memberSets.filter((members) => listedBy.every((id) => members.includes(id)));
  if (fitting.length > 0) return fitting.length === 1 ? fitting[0] : undefined;
  // If three of four safekeepers have the timeline, those three are its members, because the number of members is odd. But all three
  // replicas must be in use (`isInStep`). Otherwise one may be left over from a manual move, and the fourth safekeeper may be a real member
  // that has lost acknowledged WAL.
  return everybody?.length === 4 && listedBy.length === 3 && isReported && isInStep === true ? listedBy : undefined;
}
