import type { SafekeeperId } from '../ids.ts';

type Ids = readonly SafekeeperId[];

/** What the other safekeepers' lists of timelines show about one timeline. */
export interface Listing {
  readonly listedBy: Ids;
  /** Whether every safekeeper in `listedBy` has also reported the timeline's WAL positions and its connected computes. */
  readonly isReported: boolean;
  readonly hasGeneration: boolean | undefined;
  /**
   * Whether all safekeepers in `listedBy` have the same WAL, or all have a compute. In that case none of them has a
   * replica that is merely left over from a move.
   */
  readonly isInStep?: boolean;
}

/**
 * The members of a timeline without a configuration, if the safekeepers that have it leave no doubt. `memberSets` are
 * the sets of members that the operator has seen; `everybody` is the whole cluster, if all of it has responded.
 */
export function knownMembers(
  { listedBy, isReported, hasGeneration, isInStep }: Listing,
  memberSets: readonly Ids[],
  everybody: Ids | undefined,
): Ids | undefined {
  // The match with `memberSets` does not require `isReported`: a peer whose disk is being refilled lists its timelines, but does not report
  // their positions and computes.
  if (hasGeneration !== false) return undefined;
  const fitting = memberSets.filter((members) => listedBy.every((id) => members.includes(id)));
  if (fitting.length > 0) return fitting.length === 1 ? fitting[0] : undefined;
  // A timeline has an odd number of members. So if three of four safekeepers have it, the fourth is no member. That holds only if the three
  // have the same WAL or all have a compute. A lagging replica may be a leftover from a manual move of the timeline. The fourth safekeeper
  // would then be a member that has lost acknowledged WAL.
  return everybody?.length === 4 && listedBy.length === 3 && isReported && isInStep === true ? listedBy : undefined;
}
