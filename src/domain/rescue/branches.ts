import { createHash } from 'node:crypto';
import type { TenantTimelineId, TimelineId } from '../ids.ts';
import { formatLsn, type Lsn } from '../lsn.ts';
import type { PageserverAnswer } from './pageserver.ts';

// Decides which branches are lost in a rescue of their ancestor ("Branches" in docs/internals/rescue.md). A branch reads its ancestor's
// data as of the branch point. If the ancestor loses that WAL and writes other WAL in its place, the branch would read the wrong data.

/** The branches that a timeline's rescue, or the plan for that rescue, lists as lost. */
export interface LostBranches {
  /** Id of the rescue. */
  readonly rescue: string;
  readonly ids: readonly TimelineId[];
  /**
   * Whether the rescue has ended. Until then, a compute or remote storage may still bring back the WAL up to the branch
   * points.
   */
  readonly isFinal: boolean;
}

/** The link between a branch and its direct ancestor. */
export interface BranchLink {
  readonly branch: TimelineId;
  readonly ancestor: TimelineId;
  /** Whether the pageserver has the ancestor's WAL up to the branch point. False while the ancestor awaits its first reconcile. */
  readonly isReached: boolean;
  readonly lost: LostBranches | undefined;
  /** Set if the branch or its ancestor is stored as lost (see `BranchFacts`). The value is the id of the rescue that caused the loss. */
  readonly lostWith: string | undefined;
}

/**
 * Why a branch cannot go on. If `lostWith` is set, the branch is lost: the rescue with that id gave up the WAL at the branch point.
 * Otherwise the branch waits until `ancestor` has the WAL up to the branch point again.
 */
export interface Ancestry {
  readonly ancestor: TimelineId | undefined;
  readonly lostWith: string | undefined;
}

/**
 * The maximum number of lost branches that are stored for one timeline. A list of this length means that all of the timeline's branches are
 * lost.
 */
export const LOST_BRANCHES_MAX = 1_000;

/**
 * Says why a branch cannot go on; undefined if its ancestors have all WAL that the branch needs. `links` leads from the branch up through
 * its ancestors.
 *
 * The branch may have been stored as lost earlier. `storedWith` is then the id of the rescue that caused the loss. The branch stays lost
 * until that rescue takes the branch off its list. Deleting the ancestor's SafekeeperTimeline does not change that.
 */
export function judgeAncestry(links: readonly BranchLink[], storedWith: string | undefined): Ancestry | undefined {
  const isListed = ({ branch, lost }: BranchLink) =>
    lost !== undefined && (lost.ids.includes(branch) || lost.ids.length >= LOST_BRANCHES_MAX);
  for (const link of links) {
    const lostWith = isListed(link) && link.lost?.isFinal === true ? link.lost.rescue : link.lostWith;
    if (lostWith !== undefined) return { ancestor: link.ancestor, lostWith };
  }
  const isTakenBack = links.some((link) => link.lost?.rescue === storedWith && !isListed(link));
  if (storedWith !== undefined && !isTakenBack) return { ancestor: links[0]?.ancestor, lostWith: storedWith };
  const open = links.find((link) => !link.isReached || isListed(link));
  return open === undefined ? undefined : { ancestor: open.ancestor, lostWith: undefined };
}

/** The branches that begin after `lsn`. */
export function branchesBeyond(pageserver: PageserverAnswer, lsn: Lsn) {
  return pageserver.kind === 'Position' ? (pageserver.branches ?? []).filter((branch) => branch.lsn > lsn) : [];
}

/** The branches that are lost at the end of a rescue. `keptLsn` is the LSN up to which the WAL from before the loss was recovered. */
export function lostBranchesAfter(
  pageserver: PageserverAnswer,
  { lostBranches: planned }: { readonly lostBranches: readonly TimelineId[] },
  keptLsn: Lsn,
): readonly TimelineId[] {
  if (pageserver.kind !== 'Position') return planned;
  // The rescue has kept the old WAL up to `keptLsn`, so a branch that begins after that LSN is normally lost. The exception is a branch
  // that was created from new WAL, written since the loss. Such a branch is recognized by two signs: the rescue's plan did not list it as
  // lost, and the pageserver has WAL up to its branch point.
  const beyond = branchesBeyond(pageserver, keptLsn).flatMap(({ timelineId, lsn }) =>
    planned.includes(timelineId) || lsn > pageserver.highestLsn ? timelineId : [],
  );
  return beyond.sort().slice(0, LOST_BRANCHES_MAX);
}

/** The id of the branch that a person is advised to create when the timeline itself cannot go on. */
export function advisedBranchOf({ timelineId }: TenantTimelineId, lsn: Lsn): string {
  return createHash('sha256')
    .update(`${timelineId} ${formatLsn(lsn)}`)
    .digest('hex')
    .slice(0, timelineId.length);
}
