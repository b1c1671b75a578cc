import { createHash } from 'node:crypto';
import type { TenantTimelineId, TimelineId } from '../ids.ts';
import { formatLsn, type Lsn } from '../lsn.ts';
import type { PageserverAnswer } from './pageserver.ts';

// Which branches a rescue loses ("Branches" in docs/internals/rescue.md). A branch reads its ancestor's data at the
// branch point, even if a different history has since written up to that LSN.

/** What a timeline's rescue, or the plan for one, says of its branches. */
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
  /** Whether the pageserver has the ancestor up to the branch point, and the operator has judged the ancestor. */
  readonly isReached: boolean;
  readonly lost: LostBranches | undefined;
  /**
   * The id of the rescue that gave up the branch point, if any timeline's `BranchFacts` list this branch or its ancestor as lost.
   */
  readonly lostWith: string | undefined;
}

/**
 * Why a branch cannot go on. If `lostWith` has a rescue's id, that rescue has lost the branch. Otherwise the branch
 * waits until `ancestor` has the WAL up to the branch point again.
 */
export interface Ancestry {
  readonly ancestor: TimelineId | undefined;
  readonly lostWith: string | undefined;
}

/** The most lost branches that are stored. A list of this length means that all of the timeline's branches are lost. */
export const LOST_BRANCHES_MAX = 1_000;

/**
 * Says why a branch cannot go on; undefined if all its ancestors are sound. `storedWith` is the id of the rescue that the branch
 * itself has stored as the cause of its loss. The branch stays lost even after the ancestor's object is deleted, unless that same
 * rescue no longer lists the branch as lost.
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

/** The branches that are lost at the end of a rescue, once the old history's WAL is back up to `keptLsn`. */
export function lostBranchesAfter(
  pageserver: PageserverAnswer,
  {
    lostBranches: planned,
    replacedBytes,
  }: { readonly lostBranches: readonly TimelineId[]; readonly replacedBytes: bigint },
  keptLsn: Lsn,
): readonly TimelineId[] {
  if (pageserver.kind !== 'Position') return planned;
  // A branch belongs to the new history if the plan does not list it, and the pageserver reaches its branch point.
  const beyond = branchesBeyond(pageserver, keptLsn).flatMap(({ timelineId, lsn }) =>
    planned.includes(timelineId) || lsn > pageserver.highestLsn ? timelineId : [],
  );
  return [...new Set([...beyond, ...(replacedBytes > 0n ? planned : [])])].sort().slice(0, LOST_BRANCHES_MAX);
}

/** The id of the branch that a person is advised to create when the timeline itself cannot go on. */
export function advisedBranchOf({ timelineId }: TenantTimelineId, lsn: Lsn): string {
  return createHash('sha256')
    .update(`${timelineId} ${formatLsn(lsn)}`)
    .digest('hex')
    .slice(0, timelineId.length);
}

export function hasAdvisedBranch(timeline: TenantTimelineId, pageserver: PageserverAnswer): boolean {
  if (pageserver.kind !== 'Position') return false;
  const id = advisedBranchOf(timeline, pageserver.lowestLsn);
  return pageserver.branches?.some(({ timelineId }) => timelineId === id) === true;
}
