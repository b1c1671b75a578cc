import { assert } from '../base/assert.ts';
import { describeError, Failure } from '../base/failure.ts';
import { explainDiskFailures } from '../disk/disk-failure.ts';
import { formatTenantTimelineId } from '../domain/ids.ts';
import { replanDelayMs, retryDelayMs, urgentDelayMs } from '../domain/recovery/recovery-policy.ts';
import { INITIAL_TERM, maxTerm } from '../domain/term.ts';
import type { OwnDecision } from '../recovery/own-decision.ts';
import { type ConfirmedRecovery, OwnRecovery } from '../recovery/own-recovery.ts';
import type { Peer } from '../recovery/access/peers.ts';
import type { CommittedPrefix } from '../transfer/recipient/committed-prefix.ts';
import type { Timeline } from '../transfer/timelines/timeline.ts';
import { walServiceRemedy } from '../transfer/wal-services.ts';
import { isLeftover } from '../domain/start/peer-hints.ts';
import type { KnownTimeline } from './inventory.ts';
import { knownMembers } from '../domain/members/known-members.ts';
import type { SpaceEvidence } from '../domain/observation.ts';
import type { ReplicaStateKind } from '../domain/replicas/replica-state.ts';
import { whyOutdated } from '../domain/start/outdated.ts';
import type { TimelineOutcome } from './outcome.ts';
import { mayBeHollow, ownStatus } from './own-replica.ts';
import { replaceReplica } from './quarantine.ts';
import { plantSeed, putBack } from './rescue-replicas.ts';
import type { RestoreContext } from './restore-context.ts';

/** State of a timeline's restore after a step. */
export type Step =
  /** `isOwed` is false if somebody has asked for the timeline, but it was refused because it does not belong on this safekeeper. */
  | { readonly kind: 'Ended'; readonly outcome: TimelineOutcome; readonly isOwed?: false }
  /** The step is to be repeated at `atMs`, a monotonic time. */
  | { readonly kind: 'Later'; readonly atMs: number; readonly reason: string; readonly message: string };

type Act = Extract<OwnDecision, { kind: 'Act' }>;

const SPACE_RECHECK_MS = 1_000;
const ASK_AGAIN_MS = 5_000;
/**
 * How often the peers are asked before a seed is created, and for how long at least. A rescue may restart several pods
 * together. They start some seconds apart, and each needs responses from the others.
 */
const SEED_PATIENCE = { askAgainMs: 500, timeoutMsMin: 15_000 };
/** Failures that end the whole run: little or nothing can be written, so the other timelines would fail too. */
const DISK_REASONS: ReadonlySet<string> = new Set(['DiskFull', 'DiskFailed']);

/** Restores one timeline step by step. */
export class TimelineRestore implements AsyncDisposable {
  readonly known: KnownTimeline;
  private readonly context: RestoreContext;
  private readonly recovery: OwnRecovery;
  private readonly hadReplica: boolean;
  /** The disk space that the restores of other timelines had reserved at the last decision. */
  private reservedBytes = 0;
  private unansweredSinceMs: number | undefined;
  private prefix: CommittedPrefix | undefined;
  private hasTriedAhead = false;
  private failures = 0;
  private discarded = 0;

  constructor(context: RestoreContext, known: KnownTimeline) {
    const key = formatTenantTimelineId(known);
    const { map, peers, sinceMs, unknownTimeoutMs, fencing, readOwnership, clock } = context;
    this.context = context;
    this.known = known;
    this.hadReplica = this.present() !== undefined || context.faults.has(key);
    const told = context.told.timelines.get(key);
    const toldMembers = told?.hasGeneration === false && known.hasGeneration !== true ? told.members : undefined;
    const declared = declaredFor(known, context);
    this.recovery = new OwnRecovery({
      timeline: known,
      ownId: map.safekeeperId,
      peers,
      listedBy: known.listedBy,
      declared: declared ?? toldMembers ?? knownMembers(known, context.memberSets ?? [], peers.everybody),
      baseline: told?.positions().baseline,
      acceptedLoss: told?.acceptedLoss,
      needsSeeds: told?.needsSeeds,
      sinceMs,
      unknownTimeoutMs,
      fencing,
      ownTerm: maxTerm(
        this.present()?.controlFile.term ?? INITIAL_TERM,
        context.quarantinedTerms.get(key) ?? INITIAL_TERM,
      ),
      fence: context.fences.get(key),
      measureSpace: (signal) => this.measureSpace(signal),
      readOwnership: (question, signal) => readOwnership(known, question, signal),
      isNamedMember: told?.members?.includes(map.safekeeperId),
      clock,
    });
  }

  /** Throws the signal's reason, or a Failure `DiskFull` or `DiskFailed`, which ends the whole run. */
  async step(signal: AbortSignal): Promise<Step> {
    const { faults } = this.context;
    const key = formatTenantTimelineId(this.known);
    const fault = faults.get(key);
    // A replica that only looks hollow is not yet known to be bad. `keep` checks it again, and may ask the peers for
    // their statuses.
    const isBad = fault !== undefined && fault.reason !== 'ReplicaHollow';
    const step =
      (await this.followRescue(fault?.state === 'Sealed', signal)) ??
      (isBad ? undefined : await this.keep(signal)) ??
      (await this.recover(signal));
    if (step.kind === 'Ended' && step.outcome.kind === 'Restored') faults.delete(key);
    return step;
  }

  /** The states of the other members at the last decision. */
  get others(): readonly ReplicaStateKind[] {
    return this.recovery.replicas.flatMap(({ id, state }) => (id === this.context.map.safekeeperId ? [] : state));
  }

  /** If a bad replica could not be replaced, puts what is wrong with it at the start of the outcome's message. */
  explain(outcome: TimelineOutcome): TimelineOutcome {
    const fault = this.context.faults.get(formatTenantTimelineId(this.known));
    if (fault === undefined || (outcome.kind !== 'Refused' && outcome.kind !== 'Failed')) return outcome;
    const message = `The replica needs a repair (${fault.problem}). ${outcome.message}`;
    return { kind: outcome.kind, reason: fault.reason, message };
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.prefix?.[Symbol.asyncDispose]();
  }

  /**
   * Carries out a rescue: puts the old replica back from quarantine, or creates a seed. Undefined if the replica is to
   * be kept or copied as usual.
   */
  private async followRescue(isSealed: boolean, signal: AbortSignal): Promise<Step | undefined> {
    const { context, known, recovery } = this;
    const id = { tenantId: known.tenantId, timelineId: known.timelineId };
    const result =
      (isSealed ? await putBack(context, id, recovery, signal) : undefined) ??
      (await plantSeed(context, id, recovery, signal));
    if (result === undefined) return undefined;
    return result.kind === 'Unanswered' ? this.waitForAnswers(result.message, SEED_PATIENCE) : ended(result);
  }

  /** The step for a replica that is on the disk and stays there. Undefined if there is no replica, or if it is to be replaced. */
  private async keep(signal: AbortSignal): Promise<Step | undefined> {
    const { map, replaceHollow } = this.context;
    const unloaded = map.unloaded.find(({ id }) => formatTenantTimelineId(id) === formatTenantTimelineId(this.known));
    if (unloaded !== undefined) {
      const message = `The replica is on the disk but cannot be loaded (${unloaded.problem}). It is never overwritten. Inspect its directory and move it to quarantine/.`;
      return ended({ kind: 'Refused', reason: 'ReplicaCorrupt', message });
    }
    const present = this.present();
    if (present !== undefined) {
      const problem = await this.whatIsWrongWith(present, signal);
      if (problem === undefined) return ended({ kind: 'Kept' });
      if (problem.reason === 'WaitingForWitnesses') return this.waitForAnswers(problem.message);
      if (problem.reason !== 'ReplicaHollow' || !replaceHollow) return ended({ kind: 'Refused', ...problem });
    }
    return undefined;
  }

  private async recover(signal: AbortSignal): Promise<Step> {
    const told = this.context.told.timelines.get(formatTenantTimelineId(this.known));
    if (told?.isSuccessor === true && this.present() === undefined) return ended({ kind: 'NotOurs' });
    const decision = await this.recovery.decide(signal);
    if (told?.isDeleted === true)
      return this.refuse({
        kind: 'Refused',
        reason: 'TimelineDeleted',
        message: 'The operator has seen that the timeline was deleted.',
      });
    switch (decision.kind) {
      case 'NotMember':
        if (!this.known.isNamed) return ended({ kind: 'NotOurs' });
        return {
          kind: 'Ended',
          outcome: { kind: 'Refused', reason: 'NotAMember', message: decision.message },
          isOwed: false,
        };
      case 'Wait':
        return { kind: 'Later', atMs: decision.untilMs, reason: decision.reason, message: decision.message };
      case 'Refused':
        if (decision.reason !== 'RecipientDiskFull' || this.reservedBytes === 0) return this.refuse(decision);
        // The restores of other timelines have reserved some of the disk space, and may release it.
        return this.waitForSpace(decision.message);
      case 'Act':
        // If `act` has only copied WAL in advance of the fence, the plan is out of date, so plan again.
        return (await this.act(decision, signal)) ?? (await this.recover(signal));
    }
  }

  private refuse(outcome: Extract<TimelineOutcome, { kind: 'Refused' }>): Step {
    const { map, peers, told, log } = this.context;
    const [holder] = this.known.listedBy;
    if (outcome.reason === 'AllReplicasLost' && holder !== undefined) {
      const message = `Safekeeper ${holder} lists the timeline but does not serve it. If restore is running on that safekeeper too, that safekeeper has the last replica. Keep its disk.`;
      return ended({ ...outcome, message });
    }
    const { observation } = this.recovery;
    const isWanted = told.timelines.get(formatTenantTimelineId(this.known))?.isDeleted === false;
    if (
      outcome.reason !== 'TimelineDeleted' ||
      !isLeftover(observation, map.safekeeperId, peers.silent.length === 0, isWanted)
    )
      return ended(outcome);
    if (this.known.isNamed) return { kind: 'Ended', outcome, isOwed: false };
    log.warn(
      { tenant: this.known.tenantId, timeline: this.known.timelineId },
      'the timeline was deleted, so it is not restored',
    );
    return ended({ kind: 'NotOurs' });
  }

  private present(): Timeline | undefined {
    const lookup = this.context.map.find(this.known);
    return lookup.kind === 'Present' ? lookup.timeline : undefined;
  }

  /**
   * Says what is wrong with an existing replica, if anything. The peers are asked for their statuses only if the
   * replica is already suspect, or if their lists of timelines do not rule out that it is hollow.
   */
  private async whatIsWrongWith(
    present: Timeline,
    signal: AbortSignal,
  ): Promise<{ readonly reason: string; readonly message: string } | undefined> {
    const { map } = this.context;
    if ((await map.files.status(present.directory)) === undefined) {
      const message = "The timeline's directory was moved away while restore ran. The next run restores it.";
      return { reason: 'ReplicaDamaged', message };
    }
    const isAccused = this.context.faults.has(formatTenantTimelineId(this.known));
    if (isAccused || mayBeHollow(present, this.known)) {
      const { positions, members, needsSeeds } =
        this.context.told.timelines.get(formatTenantTimelineId(this.known)) ?? {};
      const outdated =
        positions === undefined
          ? undefined
          : whyOutdated(ownStatus(present), map.safekeeperId, positions(), members, needsSeeds);
      const hollow =
        outdated === undefined
          ? await this.recovery.hollowness(ownStatus(present), isAccused, signal)
          : ({ kind: 'Hollow', message: outdated } as const);
      if (hollow.kind === 'Hollow') {
        const message = `The replica is hollow (it lacks WAL that it once had): ${hollow.message}; --replace-hollow moves the replica to quarantine and restores it.`;
        return { reason: 'ReplicaHollow', message };
      }
      if (hollow.kind === 'Unknown') {
        const message =
          'The replica is there, but may lack WAL that it once had: the peers that could tell are unreachable.';
        return { reason: 'WaitingForWitnesses', message };
      }
    }
    return undefined;
  }

  /**
   * Repeats the step later, because some peers have not responded. After the timeout the timeline ends as refused, so
   * that an unchecked replica is never reported as intact.
   */
  private waitForAnswers(
    message: string,
    { askAgainMs, timeoutMsMin } = { askAgainMs: ASK_AGAIN_MS, timeoutMsMin: 0 },
  ): Step {
    const { clock, unknownTimeoutMs } = this.context;
    this.unansweredSinceMs ??= clock.monotonicMs();
    if (clock.monotonicMs() - this.unansweredSinceMs >= Math.max(unknownTimeoutMs, timeoutMsMin)) {
      return ended({ kind: 'Refused', reason: 'WaitingForWitnesses', message });
    }
    return this.later(askAgainMs, 'WaitingForWitnesses', message);
  }

  /**
   * Measures the free space. WAL that this restore has already copied counts as free, because it is part of the space that the
   * copy needs.
   */
  private async measureSpace(signal: AbortSignal): Promise<SpaceEvidence> {
    const space = await this.context.space.measure(signal);
    if (space.kind !== 'Measured') return space;
    this.reservedBytes = space.reservedBytes;
    return { ...space, usedBytes: space.usedBytes - (this.prefix?.sizeBytes ?? 0) };
  }

  private waitForSpace(message: string): Step {
    return this.later(SPACE_RECHECK_MS, 'RecipientDiskFull', message);
  }

  /** Raises the fence and copies the replica. Returns undefined if it has only copied WAL in advance of the fence. */
  private async act(act: Act, signal: AbortSignal): Promise<Step | undefined> {
    const { intent } = act;
    const { permitsOf, space, fences } = this.context;
    // Reserve the disk space first, so that the restores of other timelines take it into account.
    using reserved = await space.reserve(Math.max(0, intent.snapshotSizeBytes - (this.prefix?.sizeBytes ?? 0)), signal);
    if (reserved === undefined)
      return this.waitForSpace('The copy waits for disk space that other copies have reserved.');
    using _permit = await permitsOf(intent.donor).acquire(signal);
    if (act.interrupts && !this.hasTriedAhead) {
      await this.copyAhead(act, signal);
      return undefined;
    }
    const key = formatTenantTimelineId(this.known);
    if (intent.isUnfenced !== true) fences.set(key, intent.fence);
    const confirmed = await this.recovery.confirm(intent, signal);
    if (confirmed.kind === 'Discarded') return this.discard(confirmed.message);
    // The donor is chosen again at the final read, after the fence. That choice may differ from the planned donor.
    const isPlanned = confirmed.donor.id === intent.donor;
    using otherPermit = isPlanned ? undefined : permitsOf(confirmed.donor.id).tryAcquire();
    if (!isPlanned && otherPermit === undefined) return this.discard('the new donor is at its concurrency limit');
    try {
      const outcome = await explainDiskFailures('the timeline cannot be written', () => this.pull(confirmed, signal));
      fences.delete(key);
      return ended(outcome);
    } catch (error) {
      signal.throwIfAborted();
      return this.retry(confirmed, error);
    }
  }

  /**
   * Copies most of the WAL before the fence is raised. That keeps the time from the fence to the safekeeper's start
   * short, during which commits may pause.
   */
  private async copyAhead({ intent, commitsWait }: Act, signal: AbortSignal): Promise<void> {
    const { map, peers, log, claimDirectory, own } = this.context;
    const id = { tenantId: this.known.tenantId, timelineId: this.known.timelineId };
    const donor = peers.get(intent.donor);
    assert(donor !== undefined, 'a donor is a peer');
    this.hasTriedAhead = true;
    try {
      this.prefix = await explainDiskFailures('the timeline cannot be written', async () => {
        await claimDirectory();
        const peer = { host: donor.url, client: donor.client };
        return await own.copyAhead(map, peer, id, this.copyOptions(donor, commitsWait), signal);
      });
    } catch (error) {
      signal.throwIfAborted();
      if (error instanceof Failure && DISK_REASONS.has(error.reason)) throw error;
      const fields = { tenant: id.tenantId, timeline: id.timelineId, problem: describeError(error) };
      log.warn(fields, 'the early copy of WAL failed; restore will raise the term first, and then copy all WAL');
    }
  }

  private copyOptions(donor: Peer, commitsWait: boolean) {
    const { transfers, stallTimeoutMs, rate, peers } = this.context;
    const witnesses = peers.known
      .filter((other) => other !== donor && this.recovery.observation.get(other.id)?.answer.kind === 'Status')
      .map(({ url, client }) => ({ host: url, client }));
    return { transfers, stallTimeoutMs, rate: commitsWait ? undefined : rate, witnesses };
  }

  private async pull(confirmed: ConfirmedRecovery, signal: AbortSignal): Promise<TimelineOutcome> {
    const { map, remoteStorage, claimDirectory } = this.context;
    await claimDirectory();
    const { donor, donorStatus, floor, expected, membership } = confirmed;
    const id = { tenantId: this.known.tenantId, timelineId: this.known.timelineId };
    const promise = {
      id,
      donor: donor.url,
      recipient: map.safekeeperId,
      remoteStorage,
      server: donorStatus.server,
      ...expected,
      termFloor: floor,
      membership,
    };
    const peer = { host: donor.url, client: donor.client, status: donorStatus };
    const rule = { generation: membership?.generation, ignore: false };
    let setAside: string | undefined;
    const replace = async (install: () => Promise<unknown>) => (setAside = await replaceReplica(map, id, install));
    const replacing =
      this.hadReplica && (await map.files.status(map.directoryOf(id))) !== undefined ? replace : undefined;
    const options = { ...this.copyOptions(donor, confirmed.commitsWait), replacing, prefix: this.prefix };
    await this.context.own.pull(map, peer, promise, rule, options, signal);
    const { flushLsn } = map.get(id);
    return { kind: 'Restored', donor: donor.id, flushLsn, setAside };
  }

  private discard(message: string): Step {
    const delayMs = replanDelayMs(++this.discarded);
    if (delayMs !== undefined) return this.later(delayMs, 'WaitingForWitnesses', message);
    return ended({
      kind: 'Failed',
      reason: 'RecoveryKeepsFailing',
      message: `The state of the members keeps changing: ${message}.`,
    });
  }

  /** Handles a failed copy. A failure that may be temporary is retried with growing pauses. */
  private retry({ donor, donorStatus, commitsWait }: ConfirmedRecovery, error: unknown): Step {
    const { reason, retry } = error instanceof Failure ? error : { reason: 'RecoveryFailed', retry: 'backoff' };
    if (DISK_REASONS.has(reason)) throw error;
    const atBoundary =
      reason === 'SnapshotBroken' && donorStatus.flushLsn % BigInt(donorStatus.server.walSegmentSize) === 0n
        ? ` (its WAL ends exactly on a segment boundary, which a safekeeper cannot send as a snapshot: ${walServiceRemedy(donor.url)}, or write one more WAL record on the compute)`
        : '';
    const message = `Copying from safekeeper ${donor.id} failed: ${describeError(error)}${atBoundary}`;
    if (retry !== 'backoff') return ended({ kind: 'Refused', reason, message });
    if (++this.failures >= this.context.attemptsMax)
      return ended({ kind: reason === 'WalDamaged' ? 'Refused' : 'Failed', reason, message });
    const delayMs = retryDelayMs(this.failures, 'Stopped');
    return this.later(commitsWait ? urgentDelayMs(delayMs) : delayMs, reason, message);
  }

  private later(afterMs: number, reason: string, message: string): Step {
    return { kind: 'Later', atMs: this.context.clock.monotonicMs() + afterMs, reason, message };
  }
}

/**
 * The members from `--members`, if they apply to this timeline. Together with `--repair`, the flag is meant for the
 * repaired timelines. It then applies to another timeline only if it names all peers that have that timeline. If that
 * other timeline is sealed, the flag has to name every known peer, because unknown members may be the very reason for
 * the seal.
 */
function declaredFor(
  known: KnownTimeline,
  { declared, repair = [], peers, faults }: RestoreContext,
): RestoreContext['declared'] {
  if (declared === undefined || repair.length === 0) return declared;
  const isRepaired = repair.some((id) => formatTenantTimelineId(id) === formatTenantTimelineId(known));
  const isSealed = faults.get(formatTenantTimelineId(known))?.state === 'Sealed';
  const possible = isSealed ? peers.known.map(({ id }) => id) : known.listedBy;
  return isRepaired || possible.every((id) => declared.includes(id)) ? declared : undefined;
}

function ended(outcome: TimelineOutcome): Step {
  return { kind: 'Ended', outcome };
}
