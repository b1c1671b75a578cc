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
  // The id includes the survivor, the replica that the plan copies. But while a compute writes, the most advanced replica, and with it the
  // survivor, may be a different one at each read. To keep the id stable, treat all replicas whose last WAL is from the survivor's term as
  // the same survivor.
  const writerOf = (id: SafekeeperId | undefined) => replicas.find((each) => each.id === id)?.status?.lastLogTerm;
  const equals = survivor === undefined ? [survivor] : members.all.filter((id) => writerOf(id) === writerOf(survivor));
  // Keep the earlier id if the only change is that this plan keeps more WAL. To check that, hash this plan with the earlier plan's
  // `keepLsn` and number of lost bytes, and see whether the earlier id comes out.
  //
  // The earlier number of lost bytes is not stored, so try each value that it can have had:
  // - If the additional WAL is new commits, the loss was the same as now.
  // - If the additional WAL was lost and has turned up again, the loss included that WAL.
  // - If it is some of each, the loss included the part up to the baseline's end.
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
 * Returns the plan as it is hashed into its id: without the size of the loss, if that size may still be growing. Otherwise the id would
 * change with every commit, and a person's decision would never match it.
 */
export function withoutGrowingLoss(
  plan: Draft,
  refusal: RescueRefusal | undefined,
  baseline: Baseline | undefined,
): Draft {
  // Leave the size of the loss out of the plan's id if the timeline cannot be rescued, and can only be given up (retired). Retiring deletes
  // no WAL, so a person need not agree to an exact size. And the size may still be growing: a compute may be writing to a replica that the
  // rescue cannot use, or writing WAL that only some shards read.
  if (refusal === 'WalBehindGap' || refusal === 'ShardsDiffer' || refusal === 'HistoriesJoined')
    return { ...plan, committedLsn: INVALID_LSN, replacedBytes: 0n };
  // A compute may have started on outdated replicas, and the baseline may now describe that compute's history. `committedLsn` then grows
  // with each of the compute's commits. Leave it out of the plan's id, because the plan gives up all those commits anyway.
  const followsForeign = baseline?.replacedBytes !== undefined && plan.foreignTerm === baseline.term;
  return followsForeign ? { ...plan, committedLsn: INVALID_LSN } : plan;
}

/**
 * Adds the id of the last rescue to the *salt*, unless the salt contains that id already. The salt is a text that is hashed into a plan's
 * id, so that each loss of a timeline gets a different id.
 *
 * Normally the salt is the last value of the annotation `safekeeper.dev/rescue` that the operator has handled, which changes with each
 * rescue. But `autoRescue` uses no annotation. So without this function, an idle timeline that is lost again after an automatic rescue
 * would get the same id twice. The operator would then mistake the stored state of the old rescue for that of the new one.
 */
export function withLastRescue(salt: string, lastId = ''): string {
  return salt.includes(lastId) ? salt : `${salt} ${lastId}`;
}
