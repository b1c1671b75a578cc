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

/** The timelines that a safekeeper owes, from the moment they are heard of until they are complete. It outlives each run. */
export class Debts {
  private readonly open = new Map<string, Entry>();
  /** Sealed, but they turned out not to belong here. */
  private readonly released: TenantTimelineId[] = [];
  private readonly restored = new Set<string>();

  get size(): number {
    return this.open.size;
  }

  get ids(): TenantTimelineId[] {
    return [...this.open.values()].map(({ id }) => id);
  }

  readonly isSealed = (id: TenantTimelineId): boolean => this.open.get(formatTenantTimelineId(id))?.own === 'Sealed';

  /** The first word on what is on the disk stays. */
  add({ tenantId, timelineId }: TenantTimelineId, own: OwnState, hasGeneration?: boolean): void {
    const id = { tenantId, timelineId };
    const key = formatTenantTimelineId(id);
    const known = this.open.get(key) ?? { ...NOT_TRIED, id, own, hasGeneration };
    this.open.set(key, { ...known, hasGeneration: hasGeneration ?? known.hasGeneration });
  }

  /** `others` are the other members as the attempt saw them. */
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

  /** Whether the replica that was on the disk is still in its place when the safekeeper starts. */
  stays(id: TenantTimelineId, circumstances: Circumstances): boolean {
    const key = formatTenantTimelineId(id);
    const debt = this.open.get(key);
    return !this.restored.has(key) && (debt === undefined || !mustSeal(debt, circumstances));
  }

  /** Has the replica sealed, whatever was known of it before. */
  condemn(id: TenantTimelineId, why: string): void {
    this.open.set(formatTenantTimelineId(id), { ...NOT_TRIED, id, own: 'Unfit', hasGeneration: undefined, why });
  }

  /** How many would vote without their history if the safekeeper started now. */
  countUnsealed(circumstances: Circumstances): number {
    return [...this.open.values()].filter((debt) => debt.own !== 'Sealed' && mustSeal(debt, circumstances)).length;
  }

  /** How many a start waits for where nothing would lift their seals. */
  countAwaited(holderCount: number, { timelines }: Told): number {
    return [...this.open].filter(([key, debt]) => isWorthWaiting(debt, holderCount, timelines.has(key))).length;
  }

  /** Why some are left: by what holds up a rescue, then by a lasting reason, otherwise by the first. */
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

  /** Returns the timelines that are sealed now. */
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
