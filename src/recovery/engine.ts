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

/** Access to the members of one timeline. Each read returns undefined if it gets no response. */
export interface RecoverySite extends FenceTarget {
  readonly clientOf: (id: SafekeeperId) => SafekeeperClient | undefined;
  readonly disks: KnownDisks;
  readDisk(id: SafekeeperId, signal: AbortSignal): Promise<DiskEvidence | undefined>;
  readSpace(id: SafekeeperId, signal: AbortSignal): Promise<SpaceEvidence | undefined>;
  /** This read and `readOwnership` may be left out if the caller already puts their results into the plan's input. */
  readProcess?(id: SafekeeperId, signal: AbortSignal): Promise<ProcessStart | 'NotOffered' | undefined>;
  readOwnership?(id: SafekeeperId, signal: AbortSignal): Promise<OwnershipEvidence | undefined>;
}

type Inspect = Extract<Plan, { kind: 'Inspect' }>;

/**
 * The steps of every recovery before the copy: decide, raise the fence, and confirm. The operator, `restore` and
 * `install` all use these steps, and then make the copy themselves. A missing response never counts as permission to go
 * on.
 */
export class RecoveryEngine {
  private readonly site: RecoverySite;

  constructor(site: RecoverySite) {
    this.site = site;
  }

  /**
   * Plans the recovery. If the plan is `Inspect`, which asks for more evidence, this method reads that evidence and
   * plans again. The returned plan is `Inspect` only if a read got no response, or if `mayRead` forbids the reads.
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

  /**
   * Checks the intent against the final read of the members. If the intent is confirmed, the caller must start the copy
   * at once.
   */
  confirm(intent: RecoveryIntent, look: Omit<Recheck, 'evidence'>): Confirmation {
    return confirmIntent(intent, { ...look, evidence: { disks: this.site.disks.valid() } });
  }

  /**
   * Sends a membership configuration to the members that have missed it. Repeating that is harmless, because a
   * safekeeper accepts only a higher generation than its own.
   */
  async deliver({ membership, missedBy }: MissedMembership, signal: AbortSignal): Promise<void> {
    const { clientOf, timeline } = this.site;
    await Promise.allSettled(
      missedBy.map(async (id) => await clientOf(id)?.switchMembership(timeline, membership, signal)),
    );
    signal.throwIfAborted();
  }

  /**
   * Takes one of two steps that make a compute send its WAL to an empty, hollow replica. The first step raises a fence.
   * The second step, for a plan with `admits`, sends the membership configuration that the replica lacks. That
   * configuration lets the replica vote, so its term is raised first, to keep it from voting in an old term.
   */
  async refill(refill: Refill, signal: AbortSignal): Promise<RaisedFence | undefined> {
    const { raised, admits, recipient } = refill;
    if (admits === undefined) {
      // Do not wait for a lagging witness to catch up, as `fence` does, because a hollow replica endangers commits.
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
