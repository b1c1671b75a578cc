import type { SafekeeperId } from '../ids.ts';
import type { MissedMembership } from '../members/membership-change.ts';
import type { Membership } from '../membership.ts';
import { leftBehind, type Migration, type MigrationInput, planMigration } from '../members/migration.ts';
import type { Plan, PlanInput } from './plan.ts';
import { hasWitnessBound, witnessesOf } from './recovery-intent.ts';
import { sameAnswerForMs } from './recovery-memory.ts';
import type { Planned } from './recovery-plan.ts';
import type { RecoveryPolicy } from './recovery-policy.ts';
import { isWitness, type Replica } from '../replicas/replica-state.ts';

/** Everything that the operator ever does to a timeline. */
export type Action =
  /**
   * Makes former members delete the replicas that are left over from a migration. The storage controller normally requests these deletions
   * itself, but it may have been interrupted.
   */
  | { readonly kind: 'Exclude'; readonly from: readonly SafekeeperId[]; readonly membership: Membership }
  | { readonly kind: 'Migrate'; readonly migration: Migration }
  | { readonly kind: 'Deliver'; readonly missed: MissedMembership }
  | Extract<Plan, { kind: 'Inspect' | 'Fence' | 'Pull' }>;

/** The migrations that `spec.replace` and `spec.drain` ask for in a timeline with membership generations, and how far they have got. */
export interface Moves extends Pick<MigrationInput, 'replacements' | 'begun' | 'isConfirmed'> {
  /** Whether `spec.replace` says that a safekeeper is gone for good. A safekeeper that is only in `spec.drain` must still respond. */
  readonly isReplaced: (id: SafekeeperId) => boolean;
  /** Whether a migration may remove a safekeeper from the timeline although it does not respond. */
  readonly mayBeUnreachable: (id: SafekeeperId) => boolean;
}

/** All actions for a plan, in the order in which they are tried. */
export function planActions(input: PlanInput, planned: Planned, moves: Moves | undefined): Action[] {
  const { plan, members, replicas, missed } = planned;
  const actions: Action[] = [];
  const migration = moves === undefined ? undefined : migrationOf(input, planned, moves);
  if (migration !== undefined && members !== undefined) {
    const from = leftBehind(migration.givenUpBy, members, replicas, input.observation);
    if (from.length > 0) actions.push({ kind: 'Exclude', from, membership: members.membership });
    actions.push({ kind: 'Migrate', migration });
  }
  if (missed !== undefined) actions.push({ kind: 'Deliver', missed });
  if (plan.kind === 'Inspect' || plan.kind === 'Fence' || plan.kind === 'Pull') actions.push(plan);
  return actions;
}

export interface Permissions {
  readonly isPaused: boolean;
  readonly mode: RecoveryPolicy['mode'];
  readonly isBraked: boolean;
  readonly isLeading: boolean;
}

export type Veto = 'Paused' | 'RecoveryDisabled' | 'StormBrake' | 'NotLeading';

/**
 * Why an action may not run now. The storm brake does not stop a migration that has begun, because until the migration ends, every commit
 * needs a majority of both the old and the new members.
 */
export function vetoOf(
  kind: Action['kind'] | 'Rescue',
  { isPaused, mode, isBraked, isLeading }: Permissions,
): Veto | undefined {
  if (isPaused) return 'Paused';
  if (kind === 'Inspect') return undefined;
  // In the mode `Propose`, the operator acts only with a person's approval. Two actions cannot be approved, and are therefore forbidden in
  // that mode: `Deliver` (sending a membership configuration) and `Fence` (raising the members' term without making a copy).
  const isUnasked = kind === 'Deliver' || kind === 'Fence';
  if (mode === 'Disabled' || (mode === 'Propose' && isUnasked)) return 'RecoveryDisabled';
  if (isBraked && (kind === 'Pull' || kind === 'Fence')) return 'StormBrake';
  return isLeading ? undefined : 'NotLeading';
}

function migrationOf(input: PlanInput, planned: Planned, moves: Moves): Migration | undefined {
  const { observation, memory, nowMs, policy, brake } = input;
  const { plan, members, replicas } = planned;
  const answerOf = (id: SafekeeperId) => observation.get(id)?.answer.kind ?? 'Unknown';
  if (plan.kind === 'Blocked' && plan.reason === 'TimelineDeleted' && witnessesOf(replicas).length < 2)
    return undefined;
  const isGone = (id: SafekeeperId) =>
    moves.isReplaced(id) &&
    answerOf(id) === 'Unreachable' &&
    sameAnswerForMs(memory, observation, id, nowMs) >= policy.unknownTimeoutMs;
  // A timeline with five members can have two members that are gone for good. The replacement of one need not wait for the other, as long
  // as enough intact replicas are reachable for a safe copy.
  const hasBound = members !== undefined && hasWitnessBound(members, witnessesOf(replicas));
  const areOthersReady = (id: SafekeeperId) =>
    replicas.every(
      (replica) => isWitness(replica) || (isGone(replica.id) && (replica.id === id || (hasBound && isGone(id)))),
    );
  return planMigration({
    ...moves,
    members,
    mayLeave: (id) => brake === undefined && (isGone(id) || !moves.isReplaced(id)) && areOthersReady(id),
    isUntouched: (id) =>
      answerOf(id) === 'Deleted' || replicas.some((replica) => replica.id === id && isWitness(replica)),
    isStuck: brake === undefined && isStuck(input, planned),
    mayRemoveMember: (id) =>
      moves.mayBeUnreachable(id) || (answerOf(id) !== 'Unreachable' && answerOf(id) !== 'Unknown'),
  });
}

/**
 * Whether a migration has been blocking recoveries for too long. During a migration, a recovery needs enough witnesses among both the old
 * and the new members. So a migration blocks recoveries if the old members have enough witnesses, but the new members do not.
 */
function isStuck({ observation, memory, policy, nowMs }: PlanInput, { members, replicas }: Planned): boolean {
  const witnesses = witnessesOf(replicas);
  const [current] = members?.sets ?? [];
  if (members === undefined || current === undefined || hasWitnessBound(members, witnesses)) return false;
  const isLasting = ({ id, state }: Replica) =>
    sameAnswerForMs(memory, observation, id, nowMs) >=
    (state === 'Lost' ? policy.gracePeriodMs : policy.unknownTimeoutMs);
  return (
    hasWitnessBound({ ...members, sets: [current] }, witnesses) &&
    replicas.every((replica) => isWitness(replica) || isLasting(replica))
  );
}
