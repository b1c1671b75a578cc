import type { Condition } from '../conditions/reasons.ts';
import type { SafekeeperId } from '../ids.ts';
import { areMajority, quorumSize } from '../membership.ts';
import type { LostBranches } from '../rescue/branches.ts';
import type { Seed } from '../rescue/seed.ts';

type Ids = readonly SafekeeperId[];

/** The *verdict* on a timeline: a summary of its last reconcile, without messages and LSNs. */
export interface TimelineVerdict {
  readonly conditions: readonly Omit<Condition, 'message'>[];
  /** The members: one set, or two in a joint configuration. Empty while the members are not known. */
  readonly sets: readonly Ids[];
  /**
   * The number of members. If the members are unknown, this is the number of safekeepers that may be members, rounded
   * up to an odd number of at least three.
   */
  readonly memberCount: number;
  /** `witnesses`: reachable members with an intact replica. `serving`: members that may be serving a compute. */
  readonly witnesses: Ids;
  readonly serving: Ids;
  /**
   * `having`: safekeepers that reported a replica. `unanswered`: safekeepers that gave no usable response. Later scans compare the
   * safekeepers' lists of timelines with these two fields, to notice when the timeline has to be read again.
   */
  readonly having: Ids;
  readonly unanswered: Ids;
  readonly sealed?: Ids | undefined;
  /** Members whose replica is corrupt or damaged. */
  readonly broken?: Ids | undefined;
  /** Whether the timeline was deleted or never existed, so that it needs no safekeeper. */
  readonly isObsolete: boolean;
  /**
   * Whether the timeline is certainly deleted, but some replicas are left over. The deletion is certain if the storage controller has
   * reported it, or if at most a minority of the members can still have a replica.
   */
  readonly isLeftover?: boolean;
  /** Whether the pageserver has joined two histories of WAL, and may still have the corrupt data. */
  readonly hasJoinedData?: boolean | undefined;
  /**
   * Whether the timeline has a problem that is worth reporting for this timeline alone. An unreachable safekeeper is no such problem,
   * because the cluster's status reports it.
   */
  readonly isRemarkable: boolean;
  /** Whether the timeline has to be read again before its next periodic check. */
  readonly needsAttention: boolean;
  /** Members whose replica is intact, but gets no WAL from the compute or has not caught up with the compute. */
  readonly detached?: Ids | undefined;
  /** The member whose replica would be repaired by a restart of its pod. */
  readonly repair?: SafekeeperId | undefined;
  /**
   * The member whose replica `restore` should replace at its next start. Unlike `repair`, this field is set even while too few intact
   * replicas are reachable to make a copy.
   */
  readonly bad?: SafekeeperId | undefined;
  /** Set if a person has accepted that the repair may lose commits: the id of that decision, which is passed on to `restore`. */
  readonly acceptedLoss?: string | undefined;
  /**
   * The id of the decision that currently allows `restore` to give up commits of this timeline. Any other decision for the timeline is
   * removed from the pods' rosters. This field stays set even while the member to be repaired is unreachable.
   */
  readonly decisionInForce?: string | undefined;
  /**
   * The seed (a new replica without WAL) that the restart creates for a rescue. Undefined if the restart copies a
   * replica from a peer.
   */
  readonly seed?: Seed | undefined;
  /**
   * The members on which the rescue has yet to create a seed (a new replica without WAL). Set only if these seeds may be created in any
   * order.
   */
  readonly seedsOn?: Ids | undefined;
  readonly lostBranches?: LostBranches | undefined;
  /**
   * Set if this timeline is a branch, and a rescue of its ancestor has given up the WAL at the branch point. The value is the id of that
   * rescue.
   */
  readonly lostWith?: string | undefined;
  /**
   * The stage of the timeline's rescue, if one is under way.
   * - `Preparing`: the rescue will soon need to restart a pod.
   * - `Resuming`: a compute may already be committing on the seeds.
   */
  readonly rescue?: 'Preparing' | 'Resuming' | 'Running' | undefined;
  /** Whether the command `rescue` could begin a rescue now. */
  readonly isRescuable?: boolean | undefined;
  /**
   * The members whose WAL a rescue would keep, even if their replicas are hollow. If a rescue would keep no replica's WAL, these are the
   * members with the most advanced replicas.
   */
  readonly survivors?: readonly number[] | undefined;
  /** The members that a rescue has given up. */
  readonly gone?: Ids | undefined;
  /** Whether the timeline's settings let the operator restart the member in `repair`. */
  readonly allowsRestart?: boolean;
  readonly isTermAhead: boolean;
  /** Why the storage controller has not changed the timeline's members yet. */
  readonly migrationProblem: string | undefined;
}

/**
 * The members that can acknowledge new commits: they are reachable, have an intact replica, and keep up with the compute. Every decision to
 * stop a safekeeper is based on this list.
 */
export function soundMembers({ witnesses, detached = [] }: TimelineVerdict): Ids {
  return witnesses.filter((id) => !detached.includes(id));
}

/** The facts about one timeline that are used to decide whether a safekeeper may be stopped or repaired. */
export interface JudgedTimeline {
  readonly name: { readonly key: string };
  readonly verdict: TimelineVerdict | undefined;
  /** Whether something has happened since the timeline's last reconcile, so that `verdict` may be out of date. */
  readonly isStale: boolean;
  /** Whether the safekeeper is a member, or may be. */
  involves(id: SafekeeperId): boolean;
}

/** Whether commits would stop if the timeline lost one more of the members that are intact and keep up with the compute. */
export function hasNoneToSpare(verdict: TimelineVerdict, isUp: (id: SafekeeperId) => boolean): boolean {
  const soundCount = soundMembers(verdict).filter(isUp).length;
  return !verdict.isObsolete && soundCount < verdict.memberCount && soundCount <= quorumSize(verdict.memberCount);
}

/**
 * Whether the timeline needs the safekeeper for its quorum now, or might need it. `isUp` tells whether a safekeeper responded to the last
 * scan and is not about to stop. Both `status.maintenance` and the planning of repairs use this function.
 */
export function dependsOn(record: JudgedTimeline, id: SafekeeperId, isUp: (id: SafekeeperId) => boolean): boolean {
  const { verdict } = record;
  if (!record.involves(id) || verdict?.isObsolete === true) return false;
  if (record.isStale || verdict === undefined) return true;
  const { sets, memberCount, serving, having, unanswered, sealed = [] } = verdict;
  const sound = soundMembers(verdict).filter(isUp);
  // A safekeeper whose replica is sealed or missing adds nothing to the quorum, whoever the members are. The exception is a missing replica
  // during a change of members, because that replica may be arriving right now.
  const hasNone = sets.length === 0 ? !having.includes(id) : sets.length === 1 && !serving.includes(id);
  if (sealed.includes(id) || (hasNone && !unanswered.includes(id))) return false;
  if (sound.length >= memberCount) return false;
  const others = sound.filter((other) => other !== id);
  return sets.length === 0 ? others.length < quorumSize(memberCount) : !areMajority(others, sets);
}

export function quorumOf(verdict: TimelineVerdict | undefined) {
  return verdict?.conditions.find(({ type }) => type === 'QuorumIntact')?.status;
}

export function isRetired(verdict: TimelineVerdict | undefined): boolean {
  return verdict?.conditions.some(({ reason }) => reason === 'Retired') === true;
}
