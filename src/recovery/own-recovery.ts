import { assert } from '../base/assert.ts';
import { describeError } from '../base/failure.ts';
import type { Fence } from '../domain/recovery/fence.ts';
import { isVoided } from '../domain/recovery/horizon-probe.ts';
import type { LogEnd } from '../domain/log-position.ts';
import type { Membership } from '../domain/membership.ts';
import {
  type Evidence,
  hasAnswered,
  NO_EVIDENCE,
  type Observation,
  type OwnershipEvidence,
  type ProcessStart,
  type ReplicaStatus,
  type SpaceEvidence,
} from '../domain/observation.ts';
import { isElsewhere } from '../domain/members/ownership.ts';
import { commitsWait } from '../domain/recovery/commits-wait.ts';
import { NO_HISTORY, type PlanInput, type Probe } from '../domain/recovery/plan.ts';
import { donorTurn, membershipToSend, type RecoveryIntent } from '../domain/recovery/recovery-intent.ts';
import { EMPTY_MEMORY, type RecoveryMemory, remember, rememberProbe } from '../domain/recovery/recovery-memory.ts';
import type { Planned } from '../domain/recovery/recovery-plan.ts';
import type { RecoveryPolicy } from '../domain/recovery/recovery-policy.ts';
import { RECHECK_MS } from '../domain/recovery/recovery-rules.ts';
import type { Baseline } from '../domain/history/baseline.ts';
import { withoutOldHorizons } from '../domain/history/old-horizons.ts';
import { judgeReplicas, type Replica } from '../domain/replicas/replica-state.ts';
import { YIELD_MS, yieldsToPeer } from '../domain/start/start-rule.ts';
import { maxTerm, type Term } from '../domain/term.ts';
import type { TimelineStatus } from '../safekeeper/http-api/api.ts';
import { RecoveryEngine } from './engine.ts';
import { KnownDisks } from './known-disks.ts';
import type { Question } from './access/controller-cache.ts';
import { MemberReader, type MemberReaderOptions } from './access/member-reader.ts';
import { type OpenWait, type OwnDecision, toOwnDecision, waitForWitnesses } from './own-decision.ts';
import { probeCompute } from './probe-compute.ts';
import { describeUnheard, type Peer } from './access/peers.ts';

export interface OwnRecoveryOptions extends MemberReaderOptions {
  /** Monotonic time in ms at which the data directory was locked. */
  readonly sinceMs: number;
  /** When a connected compute may be restarted. */
  readonly fencing: RecoveryPolicy['fencing'];
  /** How long to wait for unreachable members, and for other changes. */
  readonly unknownTimeoutMs: number;
  /** Term of an own replica in quarantine, in which it may have voted; otherwise 0. */
  readonly ownTerm: Term;
  /** Raised by an earlier attempt. The data directory must have been locked since then. */
  readonly fence?: Fence | undefined;
  /** The baseline (the stored history of the timeline), if the operator has passed it on. */
  readonly baseline?: Baseline | undefined;
  /** Id of a proposal that a person has accepted with `force-donor`. */
  readonly acceptedLoss?: string | undefined;
  /** Free space on our own disk; see "Free space first" in docs/internals/recovery.md. */
  readonly measureSpace: (signal: AbortSignal) => Promise<SpaceEvidence>;
  /** Whether the storage controller still names the timeline for us ("No resurrection" in docs/internals/recovery.md). */
  readonly readOwnership: (question: Question, signal: AbortSignal) => Promise<OwnershipEvidence | 'NotConfigured'>;
  /**
   * Whether the operator names us as a member. Then only a copy needs the timeline's placement, of which the storage
   * controller serves ten a second for each tenant.
   */
  readonly isNamedMember?: boolean | undefined;
}

/** A recovery that may run now: everything was read again milliseconds ago. */
export interface ConfirmedRecovery {
  readonly kind: 'Confirmed';
  readonly donor: Peer;
  readonly donorStatus: TimelineStatus;
  /** Lowest term for the control file: the highest in which any member is known to have voted. */
  readonly floor: Term;
  /** Least log that the replica must hold. */
  readonly expected: LogEnd;
  /** The configuration to install; undefined keeps the donor's. */
  readonly membership: Membership | undefined;
  readonly commitsWait: boolean;
}

const RECHECK_MIN_MS = 1_000;

/** The data directory is locked while this object exists, so no safekeeper can have run in between. */
const OWN_PROCESS = 0 as ProcessStart;

/** What the peers say about an existing replica; `Unknown` when none of them responds. */
export type Hollowness = { readonly kind: 'Whole' | 'Unknown' } | { readonly kind: 'Hollow'; readonly message: string };

/**
 * Recovers one replica for its own safekeeper, which is not running, by the operator's rules: `planRecovery` decides
 * and `confirmIntent` has the last word. Observations and the fence are remembered from one decision to the next, so
 * that all attempts share the fence.
 */
export class OwnRecovery {
  private readonly options: OwnRecoveryOptions;
  private readonly reader: MemberReader;
  private readonly disks: KnownDisks;
  private readonly engine: RecoveryEngine;
  private memory: RecoveryMemory;
  private fence: Fence | undefined;
  private waitingSinceMs: number | undefined;
  /** Number of started pulls. */
  private attempts = 0;
  private observed: Observation = new Map();
  private unknownTimeoutMs: number;
  private judged: readonly Replica[] = [];

  constructor(options: OwnRecoveryOptions) {
    const { timeline, ownId, sinceMs } = options;
    this.options = options;
    this.reader = new MemberReader(options);
    this.disks = new KnownDisks(options.clock);
    this.engine = new RecoveryEngine({
      timeline,
      source: this.reader.source,
      disks: this.disks,
      clientOf: (id) => options.peers.get(id)?.client,
      readDisk: async (id, signal) => await options.peers.get(id)?.disk.ask(timeline, signal),
      readSpace: (_id, signal) => options.measureSpace(signal),
    });
    const lost = { id: ownId, startedMs: sinceMs, finishedMs: sinceMs, answer: { kind: 'NotFound' as const } };
    this.memory = remember(EMPTY_MEMORY, new Map([[ownId, lost]]), sinceMs);
    this.fence = options.fence;
    this.unknownTimeoutMs = options.unknownTimeoutMs;
  }

  /** What the last decision was based on. */
  get observation(): Observation {
    return this.observed;
  }

  /** The members as it judged them; empty when they were not known. */
  get replicas(): readonly Replica[] {
    return this.judged;
  }

  /** Reads the members once. Throws only the signal's reason. */
  async read(signal: AbortSignal): Promise<Observation> {
    return await this.reader.read(signal);
  }

  /** Reads the members once and decides. Throws only the signal's reason. */
  async decide(signal: AbortSignal): Promise<OwnDecision> {
    const { clock, ownId, isNamedMember } = this.options;
    const observation = await this.reader.read(signal);
    this.observed = observation;
    if (yieldsToPeer(observation, ownId)) this.unknownTimeoutMs = this.options.unknownTimeoutMs + YIELD_MS;
    this.memory = remember(this.memory, observation, clock.monotonicMs());
    const planned = await this.plan(observation, isNamedMember === true ? 'Existence' : 'Placement', signal);
    if (planned === undefined) {
      const message = `The storage controller does not assign this timeline to safekeeper ${ownId}.`;
      return { kind: 'NotMember', message };
    }
    this.judged = planned.members === undefined ? [] : planned.replicas;
    if (planned.missed !== undefined) await this.engine.deliver(planned.missed, signal);
    if (planned.plan.kind === 'Inspect')
      return this.limit(
        waitForWitnesses('Waiting for safekeepers that have not reported the state of their disks yet.'),
      );
    const problem = planned.plan.kind === 'Wait' ? await this.probe(planned.plan.probes ?? [], signal) : undefined;
    if (problem !== undefined)
      return this.limit(waitForWitnesses(`Cannot test whether the compute is still running: ${problem}.`));
    const decision = toOwnDecision(planned, observation, this.options);
    // The wait is over. A copy may take longer than any wait, and must not use up the time of the next one.
    if (decision.kind === 'Act') this.waitingSinceMs = undefined;
    return decision.kind === 'OpenWait' ? this.limit(decision) : decision;
  }

  /**
   * Raises the fence, reads all members again and checks whether the plan is still valid. If it is, carry it out at
   * once. Throws only the signal's reason.
   */
  async confirm(
    intent: RecoveryIntent,
    signal: AbortSignal,
  ): Promise<ConfirmedRecovery | { readonly kind: 'Discarded'; readonly message: string }> {
    const { peers, ownTerm } = this.options;
    if (intent.isUnfenced !== true) this.fence = intent.fence;
    const raised = await this.engine.fence(intent, signal);
    if (raised.kind === 'Election') return { kind: 'Discarded', message: 'a compute is being elected' };
    const recheck = {
      reads: await this.reader.readAgain(intent.members.all, signal),
      process: OWN_PROCESS,
      raisedAtMs: raised.atMs,
      recorded: new Map(),
      baseline: this.options.baseline,
      sources: this.reader.memberSources,
    };
    const confirmation = this.engine.confirm(intent, recheck);
    if (confirmation.kind === 'Discarded') return confirmation;
    this.attempts++;
    const donor = peers.get(confirmation.donor.id);
    const donorStatus = this.reader.statusOf(confirmation.donor.id);
    assert(donor !== undefined && donorStatus !== undefined, 'a donor is a peer that was read');
    const replicas = judgeReplicas(
      intent.members.all,
      withoutOldHorizons(recheck.baseline, recheck.reads),
      new Map(),
      NO_EVIDENCE,
    );
    const { committedBefore } = remember(this.memory, recheck.reads, raised.atMs);
    return {
      kind: 'Confirmed',
      donor,
      donorStatus,
      floor: maxTerm(confirmation.highestTerm, ownTerm),
      expected: confirmation.expected,
      membership: membershipToSend(intent),
      commitsWait: commitsWait(intent.members, replicas, committedBefore),
    };
  }

  /** Whether our own replica with the status `own` is hollow, according to its peers. Only all of them can clear one that `isAccused`. */
  async hollowness(own: ReplicaStatus, isAccused: boolean, signal: AbortSignal): Promise<Hollowness> {
    const { ownId, peers, baseline } = this.options;
    const observation = new Map(await this.reader.read(signal));
    const isAnybodyThere = [...observation.values()].some(({ id, answer }) => id !== ownId && hasAnswered(answer));
    const isHeard = isAccused ? describeUnheard(peers, observation).length === 0 : isAnybodyThere;
    const nowMs = this.options.clock.monotonicMs();
    observation.set(ownId, { id: ownId, startedMs: nowMs, finishedMs: nowMs, answer: { kind: 'Status', status: own } });
    const replicas = judgeReplicas(
      [...observation.keys()],
      withoutOldHorizons(baseline, observation),
      new Map(),
      NO_EVIDENCE,
    );
    const judged = replicas.find(({ id }) => id === ownId);
    if (judged?.state === 'Hollow') return { kind: 'Hollow', message: judged.message };
    const statuses = [...observation.keys()].flatMap((id) => this.reader.statusOf(id) ?? []);
    // Only the baseline tells a replica that lags from one that went back further than the survivor.
    if (baseline === undefined && statuses.some((peer) => isVoided(peer) && peer.commitLsn > own.flushLsn))
      return { kind: 'Hollow', message: 'it may lack commits that a rescue has kept' };
    return isHeard ? { kind: 'Whole' } : { kind: 'Unknown' };
  }

  /** Undefined when the storage controller keeps the timeline elsewhere, or not at all. */
  private async plan(observation: Observation, question: Question, signal: AbortSignal): Promise<Planned | undefined> {
    const { readOwnership, ownId } = this.options;
    const ownership = await readOwnership(question, signal);
    if (isElsewhere(ownership, ownId)) return undefined;
    const isUnplaced = question === 'Existence' && ownership === 'NoAnswer';
    const evidence: Evidence = {
      disks: this.disks.valid(observation),
      spaces: new Map(),
      processes: new Map([[ownId, OWN_PROCESS]]),
      ownership: ownership === 'NotConfigured' ? ownership : new Map(isUnplaced ? [] : [[ownId, ownership]]),
    };
    // Only a plan that leads to a copy asks for evidence.
    const planned = await this.engine.decide(this.planInput(observation, evidence), signal, () => !isUnplaced);
    return isUnplaced && planned.plan.kind === 'Inspect' ? await this.plan(observation, 'Placement', signal) : planned;
  }

  /** Returns why it has failed, if so. */
  private async probe(probes: readonly Probe[], signal: AbortSignal): Promise<string | undefined> {
    const { peers, timeline, clock, acceptedLoss } = this.options;
    const place = async ({ id, ...probe }: Probe) => {
      const peer = peers.get(id);
      assert(peer !== undefined, 'a witness is a peer');
      const isHeard = await probeCompute(peer.client, timeline, probe, clock, signal).catch((error: unknown) => {
        // A person has accepted that the compute may be dead.
        if (acceptedLoss !== undefined) return false;
        throw error;
      });
      this.memory = rememberProbe(this.memory, id, isHeard, clock.monotonicMs());
    };
    const results = await Promise.allSettled(probes.map(place));
    signal.throwIfAborted();
    return results.flatMap((result) => (result.status === 'rejected' ? describeError(result.reason) : []))[0];
  }

  private planInput(observation: Observation, evidence: Evidence): PlanInput {
    const { timeline, ownId, ownTerm, fencing, baseline, acceptedLoss, clock } = this.options;
    const { unknownTimeoutMs } = this;
    return {
      ...NO_HISTORY,
      baseline,
      decisions: { approved: undefined, forced: acceptedLoss },
      observation,
      evidence,
      memory: this.memory,
      sources: this.reader.memberSources,
      policy: { mode: 'Automatic', gracePeriodMs: 0, witnesses: 'All', unknownTimeoutMs, fencing },
      fence: this.fence,
      knownTerm: ownTerm,
      ownRecipient: ownId,
      donorTurn: donorTurn(timeline, this.attempts),
      nowMs: clock.monotonicMs(),
      wallTimeMs: clock.wallTimeMs(),
    };
  }

  /** Gives up a wait that lasts too long, unless the rules end it themselves. */
  private limit({ reason, message, untilMs, isStalled }: OpenWait): OwnDecision {
    const { clock, fencing } = this.options;
    const nowMs = clock.monotonicMs();
    if (reason === 'GracePeriod' || (reason === 'WaitingForCompute' && fencing !== 'Never')) {
      this.waitingSinceMs = undefined;
      return { kind: 'Wait', reason, message, untilMs };
    }
    this.waitingSinceMs ??= nowMs;
    const giveUpMs = this.waitingSinceMs + this.unknownTimeoutMs;
    if (nowMs >= giveUpMs || isStalled) return { kind: 'Refused', reason, message };
    // A short wait must not be over before its second read.
    const recheckMs = Math.min(RECHECK_MS, Math.max(RECHECK_MIN_MS, this.options.unknownTimeoutMs / 10));
    return { kind: 'Wait', reason, message, untilMs: Math.min(untilMs, nowMs + recheckMs, giveUpMs) };
  }
}
