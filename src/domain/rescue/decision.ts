import type { TenantTimelineId } from '../ids.ts';
import { formatLsn, parseLsn } from '../lsn.ts';
import { sameAnswerForMs } from '../recovery/recovery-memory.ts';
import { gracePeriodOf } from '../recovery/recovery-rules.ts';
import { hasLastWriter } from './last-commits.ts';
import {
  lostBytesOf,
  refusesUnseenCompute,
  type RescueInput,
  type RescueOrder,
  type RescuePlan,
} from './rescue-plan.ts';
import { isUnproven } from './source.ts';

// Parses a person's decision about a rescue, and compares it with the plan. Also says when a rescue may begin without a person.

/**
 * The parsed value of the annotation `safekeeper.dev/rescue`. The value has one of two forms:
 * - `ID timeline=TIMELINE keep=LSN gone=3 delete-outdated` begins a rescue. `keep` is the LSN up to which WAL is kept, according to the
 *   plan that the person was shown.
 * - `ID` and a word from {@link ORDERS}, such as `cancel`, gives any other order.
 *
 * `ID` is the plan's id. That id is a hash which includes the timeline's id, so it is valid for no other timeline.
 */
export interface RescueDecision {
  readonly id: string;
  readonly order: RescueOrder;
  readonly timeline: string | undefined;
  readonly keep: string | undefined;
  readonly gone: readonly string[];
  readonly deletesOutdated: boolean;
}

const ORDERS: ReadonlyMap<string, RescueOrder> = new Map([
  ['cancel', 'Cancel'],
  ['retire', 'Retire'],
  ['keep-branch', 'KeepBranch'],
  ['skip-partial-segments', 'SkipPartialSegments'],
]);

const TERM_OF_PLAN = /^(timeline=[0-9a-f]+|keep=[0-9a-f]+\/[0-9a-f]+|gone=\d+(,\d+)*|delete-outdated)$/;

/** The value to which a person sets the annotation `safekeeper.dev/rescue` to begin the rescue with this plan. */
export function decisionFor({ timelineId }: TenantTimelineId, { id, lsn, absent, deletes }: RescuePlan): string {
  return [
    `${id} timeline=${timelineId} keep=${formatLsn(lsn)}`,
    ...(absent.length > 0 ? [`gone=${absent.join(',')}`] : []),
    ...(deletes.length > 0 ? ['delete-outdated'] : []),
  ].join(' ');
}

export function parseDecision(text: string): RescueDecision {
  const [id = '', ...words] = text.trim().toLowerCase().split(/\s+/);
  const valuesOf = (name: string) => words.flatMap((word) => (word.startsWith(name) ? word.slice(name.length) : []));
  return {
    id,
    order: orderOf(id, [...new Set(words)]),
    timeline: valuesOf('timeline=')[0],
    keep: valuesOf('keep=')[0],
    gone: valuesOf('gone=').flatMap((ids) => ids.split(',')),
    deletesOutdated: words.includes('delete-outdated'),
  };
}

/** What the annotation tells the operator to do. `cancel` takes precedence over any other words, because cancelling gives up no WAL. */
function orderOf(id: string, words: readonly string[]): RescueOrder {
  if ([id, ...words].includes('cancel')) return 'Cancel';
  const [order, another] = words.filter((word) => !TERM_OF_PLAN.test(word));
  const isRepeated = (name: string) => words.filter((word) => word.startsWith(name)).length > 1;
  if (/[^0-9a-f]/.test(id) || another !== undefined || ['timeline=', 'keep='].some(isRepeated)) return 'Unclear';
  return order === undefined ? 'Begin' : (ORDERS.get(order) ?? 'Unclear');
}

/** Whether the person who set the annotation may want the rescue to stop: the annotation says `cancel`, or is unclear. */
export function mayObject(decision: Pick<RescueDecision, 'order'> | undefined): boolean {
  return decision?.order === 'Cancel' || decision?.order === 'Unclear';
}

/**
 * Compares a person's decision with the current plan. `Decided`: the person has agreed to exactly this plan, and to all that it gives up.
 * `Open`: the decision begins no rescue now, but stays valid, for example while a pageserver or a member is unreachable. `Void`: the
 * decision is for another plan, and must never begin a rescue.
 */
export function judgeDecision(
  { timelineId }: TenantTimelineId,
  plan: RescuePlan,
  { id, order, timeline = timelineId, keep, gone, deletesOutdated }: RescueDecision,
): 'Decided' | 'Open' | 'Void' {
  if (order !== 'Begin' || plan.refusal !== undefined || plan.absent.some((each) => !gone.includes(String(each))))
    return 'Open';
  // Check that the plan keeps at least as much WAL as the person was shown (`keep`). A matching id does not prove that, because a plan
  // keeps its id when more WAL turns up. Say that a plan keeps the WAL up to 0/300. Then WAL up to 0/400 turns up, and the person agrees to
  // keep 0/400. If that WAL is lost again, the plan still has the same id, but keeps only 0/300.
  const shownLsn = keep === undefined ? plan.keepLsn : parseLsn(keep);
  const isKept = shownLsn !== undefined && plan.keepLsn <= shownLsn && shownLsn <= plan.lsn;
  if (id !== plan.id || timeline !== timelineId || !isKept) return 'Void';
  return plan.deletes.length === 0 || deletesOutdated ? 'Decided' : 'Open';
}

/**
 * Whether the rescue may begin without a person's decision. That requires that the plan gives up no commit that is known or likely to
 * exist, and that the replicas have stayed lost for the whole grace period.
 */
export function needsNobody(input: RescueInput, plan: RescuePlan, wasAtRest = false): boolean {
  const { memory, observation, nowMs, replicas, policy, ancestry, decision } = input;
  return (
    policy.mode === 'Automatic' &&
    !mayObject(decision) &&
    (wasAtRest || hasLastWriter(input)) &&
    plan.refusal === undefined &&
    plan.pageserverLsn !== undefined &&
    plan.foreignTerm === undefined &&
    !refusesUnseenCompute(input, plan) &&
    // Only a person may let the pageserver read a replica whose WAL is not proven to continue the pageserver's history.
    !(isUnproven(input, plan) && plan.lsn > plan.pageserverLsn) &&
    ancestry === undefined &&
    plan.absent.length + plan.deletes.length + plan.lostBranches.length === 0 &&
    lostBytesOf({ ...plan, remoteLsn: undefined }) === 0n &&
    // If no replica is left to copy, no member has WAL to send, so the pageserver's position should stand still. Make sure that it does. A
    // pageserver that still advances is reading from safekeepers that the operator does not know as members.
    (plan.survivor !== undefined || input.positionUnmovedMs >= gracePeriodOf(input) / 2) &&
    replicas.every(({ id }) => sameAnswerForMs(memory, observation, id, nowMs) >= gracePeriodOf(input))
  );
}
