import { isConnected } from '../recovery/fence.ts';
import type { SafekeeperId } from '../ids.ts';
import { compareLogEnds } from '../log-position.ts';
import type { Members } from './members.ts';
import { quorumSize } from '../membership.ts';
import type { Observation } from '../observation.ts';
import type { Replacements } from './replacement.ts';
import { isWitness, type Replica, type Witness } from '../replicas/replica-state.ts';

/**
 * How many migrations may run at once. Running several at once saves time: if a member is dead, each migration takes 8 to 15 s, which the
 * storage controller spends mostly waiting. The number is limited because the controller's database refuses some migrations when many begin
 * together.
 */
export const MIGRATIONS_MAX = 8;

/** A change of a timeline's safekeepers that the storage controller has to carry out. */
export interface Migration {
  /**
   * `Abort` undoes a change that was begun to replace a safekeeper. That works only until the storage controller has stored the final
   * configuration.
   */
  readonly kind: 'Migrate' | 'Abort';
  /** The safekeeper that leaves the timeline. */
  readonly leaving: SafekeeperId;
  /**
   * The new members, in the storage controller's own order. The controller would treat the same ids in another order as
   * a different change.
   */
  readonly target: readonly SafekeeperId[];
  /**
   * New members that may have lost the timeline since the change began. Only a recovery may restore their replicas. The storage controller
   * would copy the timeline without a fence, which is unsafe because these members may already have acknowledged WAL and voted.
   */
  readonly empty: readonly SafekeeperId[];
  /**
   * The safekeepers that this change removes from the timeline. Removing one while it is unreachable can lose WAL. When that safekeeper
   * returns, the storage controller tells it to delete the timeline. The safekeeper then also deletes the timeline's WAL in remote storage,
   * which the members still need.
   */
  readonly givenUpBy: readonly SafekeeperId[];
  /** The safekeepers that this change removes from the timeline (`givenUpBy`), and that do not respond now but may return. */
  readonly absent: readonly SafekeeperId[];
}

export interface MigrationInput {
  readonly members: Members | undefined;
  readonly replacements: Replacements;
  /** Safekeepers whose replacement in this timeline is known to have begun. */
  readonly begun: readonly SafekeeperId[];
  /** Whether the storage controller has confirmed the newest configuration. */
  readonly isConfirmed: boolean;
  /** Whether a safekeeper may be replaced now. */
  readonly mayLeave: (id: SafekeeperId) => boolean;
  /**
   * Whether a member that the migration adds is known to have lost no WAL. Either it has an intact replica, or it has not received the
   * timeline yet. The latter is known only if the member was removed from this timeline in the past, and still responds "deleted".
   */
  readonly isUntouched: (id: SafekeeperId) => boolean;
  /** True if a lost replica cannot be recovered during the running migration, because too few new members are reachable and intact. */
  readonly isStuck: boolean;
  /** Whether a safekeeper may be removed from the timeline: it responds, or is gone for good. */
  readonly mayRemoveMember: (id: SafekeeperId) => boolean;
}

/**
 * Plans the next migration that replaces a member by its successor. Only for a timeline with a membership configuration.
 *
 * A migration that the operator has begun is always finished or aborted, because until then every commit needs a majority of both the old
 * and the new members. It counts as finished only once the storage controller confirms it. Before that, computes may not know the new
 * members, even if the safekeepers do.
 */
export function planMigration(input: MigrationInput): Migration | undefined {
  const { members, replacements, begun } = input;
  if (members === undefined || members.membership.generation === 0) return undefined;
  const current = members.membership.members.map(({ id }) => id);
  const next = members.membership.newMembers?.map(({ id }) => id);
  const change = (
    kind: Migration['kind'],
    leaving: SafekeeperId,
    target: readonly SafekeeperId[],
    givenUpBy: readonly SafekeeperId[],
  ): Migration => {
    const absent = givenUpBy.filter((id) => !input.mayRemoveMember(id));
    return { kind, leaving, target, empty: [], givenUpBy, absent };
  };
  if (next !== undefined) {
    const leaving = current.find((id) => !next.includes(id));
    if (leaving === undefined) return undefined;
    const added = next.filter((id) => !current.includes(id));
    const removed = current.filter((id) => !next.includes(id));
    const successor = replacements.get(leaving);
    if (successor !== undefined && next.includes(successor)) {
      const empty = added.filter((id) => !input.isUntouched(id));
      // A new member may have lost its replica, and too few of the new members are intact to recover it. So abort the migration, and begin
      // it again later. In between only the old members count, and a recovery can restore any replica that they have lost.
      if (empty.length > 0 && input.isStuck) return change('Abort', leaving, current, [...added, ...removed]);
      return { ...change('Migrate', leaving, next, removed), empty };
    }
    // The spec no longer asks for this migration, so abort it if the operator began it. It may be too late for that: the storage controller
    // may have stored the migration's result without telling any safekeeper yet. The controller then answers the request to abort by
    // finishing the migration.
    return begun.includes(leaving) ? change('Abort', leaving, current, [...added, ...removed]) : undefined;
  }
  const moved = input.isConfirmed ? [] : begun.filter((id) => !current.includes(id));
  // A migration has already taken the safekeepers in `moved` out of the configuration, but the storage controller has not confirmed that it
  // is finished. So request the migration again. Those safekeepers may still have their old replicas.
  if (moved[0] !== undefined) return change('Migrate', moved[0], current, moved);
  for (const [leaving, successor] of replacements) {
    if (!current.includes(leaving) || current.includes(successor) || !input.mayLeave(leaving)) continue;
    const target = current.map((id) => (id === leaving ? successor : id));
    return change('Migrate', leaving, target, [leaving]);
  }
  // If the operator has requested a migration that the spec no longer asks for, abort it, even though no replica shows a migration. The
  // storage controller may have begun the migration without telling any safekeeper.
  const unwanted = input.isConfirmed ? undefined : begun.find((id) => !replacements.has(id));
  return unwanted === undefined ? undefined : change('Abort', unwanted, current, []);
}

/**
 * The new members that hold up a migration because they lack WAL. The storage controller finishes a migration only when a majority of the
 * new members has caught up with the most advanced replica. The result is empty once a majority has caught up. It is also empty while a
 * compute is connected, because the compute sends the missing WAL.
 */
export function laggardsOf({ kind, target }: Migration, replicas: readonly Replica[]): SafekeeperId[] {
  const witnesses = replicas.filter(isWitness);
  if (kind === 'Abort' || witnesses.some(isConnected)) return [];
  const isBehind = ({ status }: Witness) => witnesses.some((other) => compareLogEnds(status, other.status) < 0);
  const lagging = witnesses.filter((witness) => target.includes(witness.id) && isBehind(witness));
  const levelCount = witnesses.filter(({ id }) => target.includes(id)).length - lagging.length;
  return levelCount < quorumSize(target.length) ? lagging.map(({ id }) => id) : [];
}

/**
 * Returns the former members whose leftover replicas can be deleted after a finished migration. The candidates (`givenUpBy`) are the
 * safekeepers that the migration has removed. A leftover replica is kept in two cases:
 * - A current member is unreachable, or has no intact replica.
 * - The leftover replica knows of commits that are not on a majority of the current members.
 */
export function leftBehind(
  givenUpBy: readonly SafekeeperId[],
  { all, sets, membership }: Members,
  replicas: readonly Replica[],
  observation: Observation,
): SafekeeperId[] {
  const witnesses = replicas.filter(isWitness);
  if (sets.length > 1 || witnesses.length < replicas.length) return [];
  return givenUpBy.filter((id) => {
    const answer = observation.get(id)?.answer;
    if (answer?.kind !== 'Status' || all.includes(id)) return false;
    const { commitLsn, membership: own } = answer.status;
    const isOutdated = own.generation > 0 && own.generation < membership.generation;
    const holders = witnesses.filter(({ status }) => status.flushLsn >= commitLsn);
    return isOutdated && holders.length >= quorumSize(all.length);
  });
}
