import type { SafekeeperId } from '../domain/ids.ts';
import type { MissedMembership } from '../domain/members/membership-change.ts';
import type {
  DiskEvidence,
  Evidence,
  Observation,
  OwnershipEvidence,
  ProcessStart,
  SpaceEvidence,
} from '../domain/observation.ts';
import type { Plan, PlanInput, Refill } from '../domain/recovery/plan.ts';
import { type Confirmation, confirmIntent, type Recheck } from '../domain/recovery/recovery-confirm.ts';
import type { RecoveryIntent } from '../domain/recovery/recovery-intent.ts';
import { type Planned, planRecovery } from '../domain/recovery/recovery-plan.ts';
import type { SafekeeperClient } from '../safekeeper/http-api/client.ts';
import { readReplicas } from './access/read-replicas.ts';
import type { KnownDisks } from './known-disks.ts';
import { type FenceTarget, letCatchUp, letSettle, type RaisedFence, raiseFence } from './raise-fence.ts';

/** Access to the members of one timeline. Each read returns undefined without a response. */
export interface RecoverySite extends FenceTarget {
  readonly clientOf: (id: SafekeeperId) => SafekeeperClient | undefined;
  readonly disks: KnownDisks;
  readDisk(id: SafekeeperId, signal: AbortSignal): Promise<DiskEvidence | undefined>;
  readSpace(id: SafekeeperId, signal: AbortSignal): Promise<SpaceEvidence | undefined>;
  /** Only needed for evidence that the caller does not bring. */
  readProcess?(id: SafekeeperId, signal: AbortSignal): Promise<ProcessStart | 'NotOffered' | undefined>;
  readOwnership?(id: SafekeeperId, signal: AbortSignal): Promise<OwnershipEvidence | undefined>;
}

type Inspect = Extract<Plan, { kind: 'Inspect' }>;

/**
 * The steps of every recovery up to the copy, for the operator, `restore` and `install`: decide, fence, confirm. The caller
 * copies. Without a response no step goes on.
 */
export class RecoveryEngine {
  private readonly site: RecoverySite;

  constructor(site: RecoverySite) {
    this.site = site;
  }

  /**
   * Plans, and reads the evidence that the plan asks for, until it needs no more. It is still `Inspect` when a safekeeper
   * does not respond, or `mayRead` says no.
   */
  async decide(
    input: PlanInput,
    signal: AbortSignal,
    mayRead: (wanted: Inspect, planned: Planned) => boolean = () => true,
  ): Promise<Planned> {
    for (let { evidence } = input; ;) {
      const elapsedMs = this.site.source.clock.monotonicMs() - input.nowMs;
      const planned = planRecovery({ ...input, evidence, wallTimeMs: input.wallTimeMs + elapsedMs });
      const { disks } = this.site;
      if (planned.plan.kind === 'Pull' && disks.forgetAged(input.nowMs)) {
        evidence = { ...evidence, disks: disks.valid(input.observation) };
        continue;
      }
      if (planned.plan.kind !== 'Inspect' || !mayRead(planned.plan, planned)) return planned;
      const more = await this.inspect(planned.plan, input.observation, evidence, signal);
      if (countOf(more) === countOf(evidence)) return planned;
      evidence = more;
    }
  }

  /** Lets a lagging witness catch up, raises the fence, and waits until a copy may begin. */
  async fence(intent: RecoveryIntent, signal: AbortSignal): Promise<RaisedFence> {
    const reads = await letCatchUp(intent, this.site, signal);
    const raised = await raiseFence(intent, reads, this.site, signal);
    if (raised.kind === 'Raised') await letSettle(intent, raised, this.site, signal);
    return raised;
  }

  /** Judges the final read. If the plan still holds, copy at once. */
  confirm(intent: RecoveryIntent, look: Omit<Recheck, 'evidence'>): Confirmation {
    return confirmIntent(intent, { ...look, evidence: { disks: this.site.disks.valid() } });
  }

  /** Sends a configuration to the members that missed it. Safekeepers only accept higher generations, so it may be repeated. */
  async deliver({ membership, missedBy }: MissedMembership, signal: AbortSignal): Promise<void> {
    const { clientOf, timeline } = this.site;
    await Promise.allSettled(
      missedBy.map(async (id) => await clientOf(id)?.switchMembership(timeline, membership, signal)),
    );
    signal.throwIfAborted();
  }

  /**
   * Makes a compute refill a hollow replica. It raises a fence, and then sends the configuration that the replica
   * lacks. The configuration lets the replica vote, so the replica first gets the term below which it must not vote.
   */
  async refill(refill: Refill, signal: AbortSignal): Promise<RaisedFence | undefined> {
    const { raised, admits, recipient } = refill;
    if (admits === undefined) {
      // A hollow replica endangers commits, so this fence waits for no lagging witness.
      const reads = await readReplicas(this.site.source, raised, signal);
      return await raiseFence(refill, reads, this.site, signal);
    }
    const { clientOf, timeline } = this.site;
    try {
      await clientOf(recipient)?.termBump(timeline, admits.term, signal);
      await clientOf(recipient)?.switchMembership(timeline, admits.membership, signal);
    } catch {
      signal.throwIfAborted();
    }
    return undefined;
  }

  private async inspect(
    wanted: Inspect,
    observation: Observation,
    known: Evidence,
    signal: AbortSignal,
  ): Promise<Evidence> {
    const { site } = this;
    const [spaces, processes, ownership] = await Promise.all([
      withRead(known.spaces, [wanted.space], (id) => site.readSpace(id, signal)),
      withRead(known.processes, wanted.processes, (id) => site.readProcess?.(id, signal)),
      known.ownership === 'NotConfigured' || wanted.ownership !== true
        ? Promise.resolve(known.ownership)
        : withRead(known.ownership, [wanted.space], (id) => site.readOwnership?.(id, signal)),
      ...wanted.disks.map(async (id) => site.disks.note(id, observation, await site.readDisk(id, signal))),
    ]);
    signal.throwIfAborted();
    return { disks: site.disks.valid(observation), spaces, processes, ownership };
  }
}

async function withRead<Value>(
  known: ReadonlyMap<SafekeeperId, Value>,
  ids: readonly SafekeeperId[],
  read: (id: SafekeeperId) => Promise<Value | undefined> | undefined,
): Promise<ReadonlyMap<SafekeeperId, Value>> {
  const values = new Map(known);
  await Promise.all(
    ids.map(async (id) => {
      const value = await read(id);
      if (value !== undefined) values.set(id, value);
    }),
  );
  return values;
}

function countOf({ disks, spaces, processes, ownership }: Evidence): number {
  return disks.size + spaces.size + processes.size + (ownership === 'NotConfigured' ? 0 : ownership.size);
}
