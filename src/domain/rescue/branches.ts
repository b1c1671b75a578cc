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
  /** Set if a record names the branch or its ancestor as lost: the rescue that has cut it off. */
  readonly lostWith: string | undefined;
}

/** Undefined for a timeline whose ancestors are sound. Without `lostWith` it waits for that ancestor. */
export interface Ancestry {
  readonly ancestor: TimelineId | undefined;
  readonly lostWith: string | undefined;
}

/** A list of this length stands for all branches. */
export const LOST_BRANCHES_MAX = 1_000;

/** `storedWith` is what the branch has stored. It outlives the ancestor's object, and only that same rescue takes it back. */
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

/** The branches that begin behind `lsn`. */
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
  // One that the plan lacks, and that the pageserver reaches, is of the new history.
  const beyond = branchesBeyond(pageserver, keptLsn).flatMap(({ timelineId, lsn }) =>
    planned.includes(timelineId) || lsn > pageserver.highestLsn ? timelineId : [],
  );
  return [...new Set([...beyond, ...(replacedBytes > 0n ? planned : [])])].sort().slice(0, LOST_BRANCHES_MAX);
}

/** The branch in which a person is advised to go on, where the timeline itself cannot. */
export function successorOf({ timelineId }: TenantTimelineId, lsn: Lsn): string {
  return createHash('sha256')
    .update(`${timelineId} ${formatLsn(lsn)}`)
    .digest('hex')
    .slice(0, timelineId.length);
}

export function hasSuccessor(timeline: TenantTimelineId, pageserver: PageserverAnswer): boolean {
  if (pageserver.kind !== 'Position') return false;
  const id = successorOf(timeline, pageserver.lowestLsn);
  return pageserver.branches?.some(({ timelineId }) => timelineId === id) === true;
}
