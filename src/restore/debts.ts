import { mapBounded } from '../base/concurrency.ts';
import type { Logger } from '../base/log.ts';
import { formatTenantTimelineId, type TenantTimelineId } from '../domain/ids.ts';
import type { ReplicaStateKind } from '../domain/replicas/replica-state.ts';
import { isLasting, REMOTE_WAL_UNREADABLE, type RestoreFailure } from '../domain/start/restore-failure.ts';
import { type Circumstances, type Debt, isWorthWaiting, mustSeal, type OwnState } from '../domain/start/start-rule.ts';
import type { Stop, TimelineOutcome } from './outcome.ts';
import type { Told } from './restore-options.ts';
import type { StoppedSafekeeper } from './stopped-safekeeper.ts';

interface Entry extends Debt {
  readonly id: TenantTimelineId;
  readonly why: string;
}

const SEAL_CONCURRENCY = 16;
const NOT_TRIED = {
  refusal: undefined,
  others: [],
  why: 'The replica was not restored before the safekeeper started.',
};

/**
 * The *debts* of a safekeeper: timelines that it should have, and that are not complete on its disk. A timeline stays in this
 * list until it is complete, also across several runs of one restore.
 */
export class Debts {
  private readonly open = new Map<string, Entry>();
  /** Sealed timelines that turned out not to belong on this safekeeper. Their seals are removed before the start. */
  private readonly released: TenantTimelineId[] = [];
  private readonly restored = new Set<string>();

  get size(): number {
    return this.open.size;
  }

  get ids(): TenantTimelineId[] {
    return [...this.open.values()].map(({ id }) => id);
  }

  readonly isSealed = (id: TenantTimelineId): boolean => this.open.get(formatTenantTimelineId(id))?.own === 'Sealed';

  wasRestored(id: TenantTimelineId): boolean {
    return this.restored.has(formatTenantTimelineId(id));
  }

  /** Adds a debt. If the timeline is a debt already, it keeps its first `own` state. */
  add({ tenantId, timelineId }: TenantTimelineId, own: OwnState, hasGeneration?: boolean): void {
    const id = { tenantId, timelineId };
    const key = formatTenantTimelineId(id);
    const known = this.open.get(key) ?? { ...NOT_TRIED, id, own, hasGeneration };
    this.open.set(key, { ...known, hasGeneration: hasGeneration ?? known.hasGeneration });
  }

  /** Stores the result of an attempt to restore the timeline. `others` are the states of the other members during that attempt. */
  end(id: TenantTimelineId, outcome: TimelineOutcome, others: readonly ReplicaStateKind[]): void {
    const key = formatTenantTimelineId(id);
    const debt = this.open.get(key);
    if (debt === undefined) return;
    if (outcome.kind === 'Refused' || outcome.kind === 'Failed') {
      const own = outcome.reason === 'ReplicaHollow' ? 'Unfit' : debt.own;
      this.open.set(key, { ...debt, own, others, refusal: outcome.reason, why: outcome.message });
      return;
    }
    this.open.delete(key);
    if (outcome.kind === 'Restored') this.restored.add(key);
    if (outcome.kind === 'NotOurs' && debt.own === 'Sealed') this.released.push(debt.id);
  }

  /**
   * Whether the safekeeper will start with the replica that was on the disk before, because that replica was not
   * replaced and needs no seal.
   */
  stays(id: TenantTimelineId, circumstances: Circumstances): boolean {
    const key = formatTenantTimelineId(id);
    const debt = this.open.get(key);
    return !this.restored.has(key) && (debt === undefined || !mustSeal(debt, circumstances));
  }

  /**
   * Marks the replica as unfit, so that it is sealed before the start. This overrides any earlier state of the debt.
   */
  condemn(id: TenantTimelineId, why: string): void {
    this.open.set(formatTenantTimelineId(id), { ...NOT_TRIED, id, own: 'Unfit', hasGeneration: undefined, why });
  }

  /** How many timelines need a seal and have none yet. Their replicas could vote with incomplete WAL if the safekeeper started now. */
  countUnsealed(circumstances: Circumstances): number {
    return [...this.open.values()].filter((debt) => debt.own !== 'Sealed' && mustSeal(debt, circumstances)).length;
  }

  /**
   * How many timelines `restore` should keep trying to copy before the safekeeper starts. This matters if no operator
   * would replace their seals later. `holderCount` is the number of peers that have any timelines.
   */
  countAwaited(holderCount: number, { timelines }: Told): number {
    return [...this.open].filter(([key, debt]) => isWorthWaiting(debt, holderCount, timelines.has(key))).length;
  }

  /**
   * Why some timelines are still incomplete. Only one reason is reported, in this order of preference: the reason that
   * stopped the whole run, unreadable remote storage (which holds up a rescue), a reason that no retry would remove, or
   * any other.
   */
  failure(stopped: Stop | undefined): RestoreFailure | undefined {
    const all = [...this.open.values()];
    const causes = all.flatMap(({ refusal, why }) => (refusal === undefined ? [] : { reason: refusal, message: why }));
    const cause =
      stopped ?? causes.find(({ reason }) => reason === REMOTE_WAL_UNREADABLE) ?? causes.find(isLasting) ?? causes[0];
    if (cause === undefined) return undefined;
    const affected = all.filter(({ refusal }) => stopped !== undefined || refusal === cause.reason);
    const wasSealed = affected.some(({ own }) => own === 'Sealed') || undefined;
    return { ...cause, wasSealed, count: affected.length, timelines: affected.map(({ id }) => id.timelineId) };
  }

  /** Seals the timelines that need a seal, and removes seals that are no longer needed. Returns the timelines that are sealed now. */
  async seal(own: StoppedSafekeeper, circumstances: Circumstances, log: Logger): Promise<TenantTimelineId[]> {
    for (const id of this.released.splice(0)) await own.unseal(id);
    const sealed = await mapBounded([...this.open.values()], SEAL_CONCURRENCY, async (debt) => {
      const { id, why } = debt;
      if (!mustSeal(debt, circumstances)) {
        if (debt.own === 'Sealed') await own.unseal(id);
        return [];
      }
      await own.seal(id, why);
      log.warn({ tenant: id.tenantId, timeline: id.timelineId, problem: why }, 'replica sealed');
      return [id];
    });
    return sealed.flat();
  }
}
