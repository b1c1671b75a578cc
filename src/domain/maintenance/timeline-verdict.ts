import type { Condition } from '../conditions/reasons.ts';
import type { SafekeeperId } from '../ids.ts';
import { areMajority, quorumSize } from '../membership.ts';
import type { LostBranches } from '../rescue/branches.ts';
import type { Seed } from '../rescue/seed.ts';

type Ids = readonly SafekeeperId[];

/** The result of a timeline's last reconcile, without texts and positions. */
export interface TimelineVerdict {
  readonly conditions: readonly Omit<Condition, 'message'>[];
  /** Empty while the members are not known. */
  readonly sets: readonly Ids[];
  /** Of unknown members: all that may be one, at least three, and an odd number. */
  readonly memberCount: number;
  /** Members with their own history, and those that may serve a compute. */
  readonly witnesses: Ids;
  readonly serving: Ids;
  /** Safekeepers that have shown a replica, and those that gave no usable response. Lists have to agree with that. */
  readonly having: Ids;
  readonly unanswered: Ids;
  readonly sealed?: Ids | undefined;
  /** Members whose replica is corrupt or damaged. */
  readonly broken?: Ids | undefined;
  /** Result of `findOutvoted`. */
  readonly outvoted?: Ids | undefined;
  /** Whether it was deleted or never existed, so that it needs no safekeeper. */
  readonly isObsolete: boolean;
  /** Its deletion is beyond doubt: the storage controller has said so, or only a minority still has it. */
  readonly isLeftover?: boolean;
  /** Whether there is more to say than its cluster says, which reports unreachable safekeepers. */
  readonly isRemarkable: boolean;
  /** Whether it has to be read again before its next periodic check. */
  readonly needsAttention: boolean;
  /** Witnesses that the compute does not stream to, or that have not caught up. */
  readonly detached?: Ids | undefined;
  /** The member whose restart would repair its replica. */
  readonly repair?: SafekeeperId | undefined;
  /** The member that its next `restore` should replace, even while too few witnesses respond. */
  readonly bad?: SafekeeperId | undefined;
  /** Id of the proposal by which a person has allowed that repair. */
  readonly acceptedLoss?: string | undefined;
  /** The decision that is being carried out, also while its member is away. A roster may name no other. */
  readonly decisionInForce?: string | undefined;
  /** What that repair puts in place of the replica, if no copy. */
  readonly seed?: Seed | undefined;
  readonly lostBranches?: LostBranches | undefined;
  /** Of a branch: the rescue of an ancestor that has cut it off. */
  readonly lostWith?: string | undefined;
  /** Set during a rescue. `Preparing`: it will soon need a restart. */
  readonly rescue?: 'Preparing' | 'Running' | undefined;
  /** Set while `rescue` would begin one. */
  readonly isRescuable?: boolean | undefined;
  /** The member whose WAL that rescue would keep. It may be hollow. */
  readonly survivor?: number | undefined;
  /** The members that a rescue has given up. */
  readonly gone?: Ids | undefined;
  /** Whether the timeline's settings let the operator restart that one. */
  readonly allowsRestart?: boolean;
  readonly isTermAhead: boolean;
  /** Why the storage controller has not changed its members yet. */
  readonly migrationProblem: string | undefined;
}

/** The members that would go on committing without another one. Every decision to stop a safekeeper rests on this. */
export function soundMembers({ witnesses, detached = [] }: TimelineVerdict): Ids {
  return witnesses.filter((id) => !detached.includes(id));
}

/** What decisions about a whole safekeeper know of each timeline. */
export interface JudgedTimeline {
  readonly name: { readonly key: string };
  readonly verdict: TimelineVerdict | undefined;
  /** Whether something has happened since the verdict that it may not have seen. */
  readonly isStale: boolean;
  /** Whether the safekeeper is a member, or may be. */
  involves(id: SafekeeperId): boolean;
}

/** Whether the loss of one more sound member would stop commits. */
export function hasNoneToSpare(verdict: TimelineVerdict, isUp: (id: SafekeeperId) => boolean): boolean {
  const soundCount = soundMembers(verdict).filter(isUp).length;
  return !verdict.isObsolete && soundCount < verdict.memberCount && soundCount <= quorumSize(verdict.memberCount);
}

/**
 * Whether the timeline cannot do without the safekeeper now, or may not. `isUp`: it responded to the last scan, and is there to
 * stay. `status.maintenance` and the repairs rest on this alone.
 */
export function dependsOn(record: JudgedTimeline, id: SafekeeperId, isUp: (id: SafekeeperId) => boolean): boolean {
  const { verdict } = record;
  if (!record.involves(id) || verdict?.isObsolete === true) return false;
  if (record.isStale || verdict === undefined) return true;
  const { sets, memberCount, serving, unanswered, sealed = [] } = verdict;
  const sound = soundMembers(verdict).filter(isUp);
  // It has no replica to take away, or no better moment will come.
  if (sealed.includes(id) || (sets.length === 1 && !serving.includes(id) && !unanswered.includes(id))) return false;
  if (sound.length >= memberCount) return false;
  const others = sound.filter((other) => other !== id);
  return sets.length === 0 ? others.length < quorumSize(memberCount) : !areMajority(others, sets);
}

export function quorumOf(verdict: TimelineVerdict | undefined) {
  return verdict?.conditions.find(({ type }) => type === 'QuorumIntact')?.status;
}
