import { createHash } from 'node:crypto';
import type { Baseline } from '../history/baseline.ts';
import { formatTenantTimelineId, type SafekeeperId } from '../ids.ts';
import { INVALID_LSN, type Lsn } from '../lsn.ts';
import { type Draft, type EarlierPlan, lostBytesOf, type RescueInput, type RescueRefusal } from './rescue-plan.ts';

// Computes the id of a rescue's plan. A person's decision has to name that id, so the decision is valid only for the loss that the plan
// showed.

const ID_HEX_DIGITS = 12;

/**
 * Computes the plan's id: a hash of the timeline, the LSN up to which WAL is kept, and all that is given up. If the only difference from
 * the earlier plan is that more WAL is kept, the id stays the same, so that a person's decision stays valid.
 */
export function identify(
  { timeline, members, replicas, decision, baseline }: RescueInput,
  plan: Draft,
  salt: string,
  earlier?: EarlierPlan,
) {
  const { survivor, absent, deletes, pageserverLsn, lostBranches } = plan;
  const given = [members.sets.join('|'), members.membership.generation, absent.join('+'), deletes.join('+')];
  const lostBytes = lostBytesOf(plan);
  const boundBy = (lost: bigint, from = survivor) => [salt, from, ...given, lost, pageserverLsn === undefined];
  const hash = (parts: readonly unknown[]) =>
    createHash('sha256').update(parts.join(' ')).digest('hex').slice(0, ID_HEX_DIGITS);
  const idOf = (keepLsn: Lsn, lost = lostBytes, from = survivor) =>
    hash([...boundBy(lost, from), formatTenantTimelineId(timeline), keepLsn, ...lostBranches]);
  if (earlier === undefined || earlier.keepLsn > plan.lsn) return { id: idOf(plan.lsn), keepLsn: plan.lsn };
  // Release 0.1.1 of the operator hashed fewer fields into the id. Still accept a decision for a plan that was stored by that release.
  const isOfRelease =
    decision?.id === earlier.id && earlier.id === hash(boundBy(lostBytes)) && lostBranches.length === 0;
  // While a compute writes, a different replica may be the most advanced at each read. So the id stays the same if the survivor changes to
  // another replica whose last WAL is from the same term.
  const writerOf = (id: SafekeeperId | undefined) => replicas.find((each) => each.id === id)?.status?.lastLogTerm;
  const equals = survivor === undefined ? [survivor] : members.all.filter((id) => writerOf(id) === writerOf(survivor));
  // Check whether this plan differs from the earlier plan only by keeping more WAL. To check, compute the id again with the earlier
  // `keepLsn`, and compare the result with the earlier id. The id also depends on the number of lost bytes, which may have changed since
  // the earlier plan. That plan's number has to be reconstructed, so try three cases:
  // - The additional WAL is new commits. As many bytes are lost as before.
  // - The earlier plan counted the additional WAL as lost. To get the earlier number, count the lost bytes from `earlier.keepLsn`.
  // - Both: the additional WAL has all that the earlier plan counted as lost, up to the baseline's end, and new commits after that.
  const lostUpTo = (committedLsn: Lsn) => lostBytesOf({ ...plan, lsn: earlier.keepLsn, committedLsn });
  const lostBefore = [lostBytes, lostUpTo(plan.committedLsn)];
  if (baseline !== undefined && plan.committedLsn <= plan.lsn) lostBefore.push(lostUpTo(baseline.endLsn));
  const hasOnlyGained = lostBefore.some((lost) =>
    equals.some((from) => earlier.id === idOf(earlier.keepLsn, lost, from)),
  );
  return isOfRelease || hasOnlyGained
    ? { id: earlier.id, keepLsn: earlier.keepLsn }
    : { id: idOf(plan.lsn), keepLsn: plan.lsn };
}

/**
 * The version of the plan from which the plan's id is computed. It leaves out a loss that grows with every commit. Otherwise the id would
 * change all the time, and no decision would ever match it.
 */
export function withoutGrowingLoss(
  plan: Draft,
  refusal: RescueRefusal | undefined,
  baseline: Baseline | undefined,
): Draft {
  // With these refusals the timeline can only be retired. Retiring deletes no WAL, so the id need not cover the size of the loss. That size
  // may still be growing: a compute may be writing to a replica that the rescue cannot use, or writing WAL that only some shards read.
  if (refusal === 'WalBehindGap' || refusal === 'ShardsDiffer' || refusal === 'HistoriesJoined')
    return { ...plan, committedLsn: INVALID_LSN, replacedBytes: 0n };
  // If the baseline describes the history of a compute that started on outdated replicas, `committedLsn` grows with each commit of that
  // compute. The plan gives up all those commits anyway.
  const followsForeign = baseline?.replacedBytes !== undefined && plan.foreignTerm === baseline.term;
  return followsForeign ? { ...plan, committedLsn: INVALID_LSN } : plan;
}

/**
 * Adds the id of the last rescue to the salt, unless the salt contains that id already.
 *
 * The salt is hashed into a plan's id, so that each loss gets a new id. The salt is the last value of the annotation
 * `safekeeper.dev/rescue` that the operator has handled. But `autoRescue` begins a rescue without an annotation, and so leaves the salt
 * unchanged. If an idle timeline were then lost again, the new plan would get the id of the last rescue. The stored state of that rescue
 * would be mistaken for the state of the new one.
 */
export function withLastRescue(salt: string, lastId = ''): string {
  return salt.includes(lastId) ? salt : `${salt} ${lastId}`;
}
