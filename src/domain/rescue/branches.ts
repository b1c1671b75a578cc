import { createHash } from 'node:crypto';
import type { TenantTimelineId, TimelineId } from '../ids.ts';
import { formatLsn, type Lsn } from '../lsn.ts';
import type { PageserverAnswer } from './pageserver.ts';

// "Branches" in docs/internals/rescue.md. A branch reads its ancestor at the branch point, whatever history has got there.

/** What a timeline's rescue, or the plan for one, says of its branches. */
export interface LostBranches {
  /** Id of the rescue. */
  readonly rescue: string;
  readonly ids: readonly TimelineId[];
  /** Until the rescue has ended, a compute or remote storage may still bring their branch points back. */
  readonly isFinal: boolean;
}

/** One step from a branch to its ancestor. */
export interface BranchLink {
  readonly branch: TimelineId;
  readonly ancestor: TimelineId;
  /** Whether the pageserver has the ancestor up to the branch point, and the operator has judged the ancestor. */
  readonly isReached: boolean;
  readonly lost: LostBranches | undefined;
  /** The id of the rescue that has cut the branch off, if any timeline's branch facts name it or its ancestor as lost. */
  readonly lostWith: string | undefined;
}

/** Why a branch cannot go on. With `lostWith` it is lost. Without, it waits until `ancestor` has the branch point again. */
export interface Ancestry {
  readonly ancestor: TimelineId | undefined;
  readonly lostWith: string | undefined;
}

/** A list of this length stands for all branches. */
export const LOST_BRANCHES_MAX = 1_000;

/**
 * Undefined if all ancestors are sound. `storedWith` is the rescue that the branch has stored as the cause of its loss. That
 * outlives the ancestor's object, and only the same rescue can take it back.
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

/** The branches that a rescue has lost in the end, when the old history is back up to `keptLsn`. */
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

/** The branch in which a person is advised to go on, where the timeline itself cannot. */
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
