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
  /** When a fence may restart a connected compute's walproposer. */
  readonly fencing: RecoveryPolicy['fencing'];
  /** How long to wait for unreachable members, and for other changes. */
  readonly unknownTimeoutMs: number;
  /**
   * The highest term in which an earlier replica on this safekeeper, such as one in quarantine, may have voted; 0 if
   * there is no such replica.
   */
  readonly ownTerm: Term;
  /** The fence that an earlier attempt has raised. Pass it only if the data directory has stayed locked since then. */
  readonly fence?: Fence | undefined;
  /** The baseline (the stored history of the timeline), if the operator has passed it on. */
  readonly baseline?: Baseline | undefined;
  /** Id of a proposal that a person has accepted with `force-donor`. */
  readonly acceptedLoss?: string | undefined;
  /** Free space on our own disk; see "Free space first" in docs/internals/recovery.md. */
  readonly measureSpace: (signal: AbortSignal) => Promise<SpaceEvidence>;
  /**
   * Asks whether the storage controller still assigns the timeline to this safekeeper ("No resurrection" in
   * docs/internals/recovery.md).
   */
  readonly readOwnership: (question: Question, signal: AbortSignal) => Promise<OwnershipEvidence | 'NotConfigured'>;
  /**
   * Whether the operator names this safekeeper as a member. If so, the storage controller is asked for the timeline's
   * members only when a copy is about to be made. That saves time, because the controller answers only ten requests a
   * second for each tenant.
   */
  readonly isNamedMember?: boolean | undefined;
}

/** A recovery whose copy may begin now, because all members were read again just before. */
export interface ConfirmedRecovery {
  readonly kind: 'Confirmed';
  readonly donor: Peer;
  readonly donorStatus: TimelineStatus;
  /** The lowest term that the new replica may have: the highest term in which any member is known to have voted. */
  readonly floor: Term;
  /** The log end that the new replica must at least reach. */
  readonly expected: LogEnd;
  /** The configuration to install; undefined keeps the donor's. */
  readonly membership: Membership | undefined;
  readonly commitsWait: boolean;
}

const RECHECK_MIN_MS = 1_000;

/**
 * A constant start time for our own safekeeper's process, which tells the rules that the safekeeper has not restarted.
 * That is true because the data directory stays locked during the recovery, so no safekeeper can run on it.
 */
const OWN_PROCESS = 0 as ProcessStart;

/** Whether an existing replica is hollow, according to its peers; `Unknown` if too few of them have responded. */
export type Hollowness = { readonly kind: 'Whole' | 'Unknown' } | { readonly kind: 'Hollow'; readonly message: string };

/**
 * Prepares the recovery of one replica on a safekeeper that is not running, for `restore` and `install`. It uses the
 * operator's rules: `planRecovery` decides, and `confirmIntent` checks the decision right before the copy. Observations
 * and the fence are remembered from one decision to the next, so that all attempts share one fence.
 */
export class OwnRecovery {
  private readonly options: OwnRecoveryOptions;
  private readonly reader: MemberReader;
  private readonly disks: KnownDisks;
  private readonly engine: RecoveryEngine;
  private memory: RecoveryMemory;
  private fence: Fence | undefined;
  private waitingSinceMs: number | undefined;
  /** How many copies were confirmed so far. */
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

  /** The members' replicas as the last decision judged them; empty if the members were not known. */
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
    // The wait is over, so reset its timer. Otherwise the time of a long copy would count against the timeout of the
    // next wait.
    if (decision.kind === 'Act') this.waitingSinceMs = undefined;
    return decision.kind === 'OpenWait' ? this.limit(decision) : decision;
  }

  /**
   * Raises the fence, reads all members again and checks whether the plan is still valid. If it is, the caller must
   * start the copy at once. Throws only the signal's reason.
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

  /**
   * Whether our own replica, with the status `own`, is hollow according to its peers. If the replica is already suspect
   * (`isAccused`), it counts as `Whole` only when all peers have responded. Otherwise one response is enough.
   */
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
    // A rescue has marked a peer's `peer_horizon_lsn` as invalid, so that LSN cannot reveal a hollow replica. If our
    // WAL ends before that peer's commit position, our replica may merely lag, or may have lost commits that the rescue
    // has kept. Only the baseline could tell which, so without a baseline the replica counts as hollow.
    if (baseline === undefined && statuses.some((peer) => isVoided(peer) && peer.commitLsn > own.flushLsn))
      return { kind: 'Hollow', message: 'it may lack commits that a rescue has kept' };
    return isHeard ? { kind: 'Whole' } : { kind: 'Unknown' };
  }

  /**
   * Plans the recovery. Undefined if the storage controller assigns the timeline only to other safekeepers, or says
   * that it was deleted.
   */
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
    // If the storage controller was not asked for the timeline's members yet (`isUnplaced`), read no evidence. A plan
    // asks for evidence only if it leads to a copy. In that case, ask for the members and plan again.
    const planned = await this.engine.decide(this.planInput(observation, evidence), signal, () => !isUnplaced);
    return isUnplaced && planned.plan.kind === 'Inspect' ? await this.plan(observation, 'Placement', signal) : planned;
  }

  /**
   * Tests on each given replica whether its compute is alive, and remembers the results. Returns the first error, if
   * any test could not be made.
   */
  private async probe(probes: readonly Probe[], signal: AbortSignal): Promise<string | undefined> {
    const { peers, timeline, clock, acceptedLoss } = this.options;
    const place = async ({ id, ...probe }: Probe) => {
      const peer = peers.get(id);
      assert(peer !== undefined, 'a witness is a peer');
      const isHeard = await probeCompute(peer.client, timeline, probe, clock, signal).catch((error: unknown) => {
        // If a person has accepted a loss, a failed test does not hold up the recovery. It counts as no sign of life.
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

  /**
   * Adds the timeout to a wait, and returns `Refused` once the timeout has passed or waiting no longer helps. Two waits
   * get no timeout, because the rules of recovery end them: the grace period, and the wait for a compute that may be
   * fenced.
   */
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
    // With a short timeout, read the members more often, so that the wait does not end before they were read a second
    // time.
    const recheckMs = Math.min(RECHECK_MS, Math.max(RECHECK_MIN_MS, this.options.unknownTimeoutMs / 10));
    return { kind: 'Wait', reason, message, untilMs: Math.min(untilMs, nowMs + recheckMs, giveUpMs) };
  }
}
