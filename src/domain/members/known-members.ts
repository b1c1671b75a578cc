import type { SafekeeperId } from '../ids.ts';

type Ids = readonly SafekeeperId[];

/** What the peers' lists say of a timeline. */
export interface Listing {
  readonly listedBy: Ids;
  /** All of these have reported its activity. */
  readonly isReported: boolean;
  readonly hasGeneration: boolean | undefined;
  /** No holder can be an outdated leftover: all have the same WAL, or all have a compute. */
  readonly isInStep?: boolean;
}

/**
 * The members of a timeline without a configuration, where its holders leave no doubt. `memberSets` are those that the
 * operator has seen; `everybody` is the whole cluster, if all of it has responded.
 */
export function knownMembers(
  { listedBy, isReported, hasGeneration, isInStep }: Listing,
  memberSets: readonly Ids[],
  everybody: Ids | undefined,
): Ids | undefined {
  // A peer that is being restored lists timelines without reporting on them, so one report has to do.
  if (hasGeneration !== false) return undefined;
  const fitting = memberSets.filter((members) => listedBy.every((id) => members.includes(id)));
  if (fitting.length > 0) return fitting.length === 1 ? fitting[0] : undefined;
  // Members are an odd number, so the fourth safekeeper is none when the three others have the timeline. One that
  // lags may be left over from a move by hand, and then the fourth has acknowledged what it lacks.
  return everybody?.length === 4 && listedBy.length === 3 && isReported && isInStep === true ? listedBy : undefined;
}
