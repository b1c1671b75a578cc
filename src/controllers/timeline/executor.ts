import type { SafekeeperTimeline } from '../../api/resources.ts';
import { Failure } from '../../base/failure.ts';
import type { Logger } from '../../base/log.ts';
import { semanticEqual } from '../../base/semantic-equal.ts';
import { answersOf } from '../../domain/observation.ts';
import { isConnected } from '../../domain/recovery/fence.ts';
import { type Action, type Veto, vetoOf } from '../../domain/recovery/actions.ts';
import type { SafekeeperId } from '../../domain/ids.ts';
import { laggardsOf } from '../../domain/members/migration.ts';
import type { PlanInput } from '../../domain/recovery/plan.ts';
import type { RecoveryIntent } from '../../domain/recovery/recovery-intent.ts';
import type { Planned } from '../../domain/recovery/recovery-plan.ts';
import type { ObjectKey } from '../../kube/object.ts';
import type { OperatorMetrics } from '../../observability/operator-metrics.ts';
import { RecoveryEngine } from '../../recovery/engine.ts';
import type { Slot } from '../recoveries/admission/admission.ts';
import { Claim } from './claim.ts';
import { exclude, startMigration, takeMigrationTurn } from './migration.ts';
import { type CurrentObjects, findStaleInput } from './stale-input.ts';
import { RecoveryTask, type TaskOrder } from '../recoveries/recovery-task.ts';
import { sourceOf } from '../recoveries/replica-reads.ts';
import { Rescuer } from './rescue/rescuer.ts';
import { parentToUpload, uploadForBranches } from './rescue/retired-parent.ts';
import { showsRecovery } from './status.ts';
import {
  type Acted,
  brakeOf,
  correlation,
  type Decision,
  type Observed,
  type ReconcileContext,
  type WantedMigration,
} from './steps.ts';

export interface ExecutorOptions {
  readonly log: Logger;
  readonly current: CurrentObjects;
  /** Returns a random number, uniform in [0, 1). */
  readonly random: () => number;
  /** Whether this operator is certain to be the only leader. */
  readonly isLeading: () => boolean;
  readonly metrics: Pick<OperatorMetrics, 'elections'>;
  /** Requests a reconcile. */
  readonly enqueue: (key: ObjectKey) => void;
  /** Cancels every recovery when the operator stops or no longer leads. */
  readonly signal: AbortSignal;
}

/**
 * Carries out the plan, which is the third step of a reconcile. All changes to a timeline go through this class. It checks whether a change
 * is forbidden by a pause, by `recovery.mode`, by the storm brake, or because the operator is no longer the leader. The exception is the
 * restart of a pod for a repair or a rescue, which the protection controller carries out (see `allowsRestart` in judge.ts).
 */
export class Executor {
  private readonly options: ExecutorOptions;
  private readonly rescuer: Rescuer;
  private readonly running = new Set<Promise<void>>();

  constructor(options: ExecutorOptions) {
    this.options = options;
    this.rescuer = new Rescuer({
      veto: (observed) => this.veto('Rescue', observed),
      log: options.log,
    });
  }

  get runningCount(): number {
    return this.running.size;
  }

  /** Resolves when no recovery is running. Abort `options.signal` before you call it. */
  async settled(): Promise<void> {
    await Promise.all(this.running);
  }

  /**
   * Cancels a running recovery if a person has paused or disabled recoveries. It is called before the replicas are read, so that slow reads
   * do not delay the cancellation.
   */
  supervise(context: ReconcileContext): void {
    const { task } = context.tracking;
    const veto = task === undefined ? undefined : this.veto('Pull', context);
    if (veto === 'Paused') task?.cancel(new Failure(veto, 'recovery was paused'));
    if (veto === 'RecoveryDisabled') task?.cancel(new Failure(veto, 'recovery was disabled'));
  }

  /**
   * Takes the next step of the timeline's rescue if one is under way. Otherwise carries out the ordinary recovery plan from `planRecovery`.
   * That plan is also used in the phase of a rescue in which the remaining replica (the survivor) is copied to the other members.
   */
  async act(observed: Observed, decision: Decision, signal: AbortSignal): Promise<Acted> {
    const acted =
      (await this.rescuer.advance(observed, decision, signal)) ??
      (await this.rescuer.offer(observed, decision, await this.actAsPlanned(observed, decision, signal), signal));
    const parent = parentToUpload(observed, acted);
    if (parent !== undefined && this.veto('Rescue', observed) === undefined)
      await uploadForBranches(observed, parent, this.options.log, signal);
    return acted;
  }

  private async actAsPlanned(observed: Observed, decision: Decision, signal: AbortSignal): Promise<Acted> {
    const {
      key,
      cluster,
      tracking: { task },
    } = observed;
    const { planned } = decision;
    if (task !== undefined) {
      cancelIfObsolete(task, planned);
      return { planned };
    }
    const migration = decision.actions.find((action) => action.kind === 'Migrate')?.migration;
    const { migrations } = cluster;
    const wanted =
      migration === undefined || migrations === undefined
        ? undefined
        : { migration, migrations, laggards: laggardsOf(migration, planned.replicas) };
    // If the timeline no longer needs a migration, remove it from the queue of migrations, so that it does not hold up other timelines.
    if (wanted === undefined) migrations?.withdraw(key);
    // No recovery runs during a migration, because the storage controller makes the new members copy the timeline.
    const acted: Acted =
      wanted?.migrations.isRunning(key) === true
        ? { planned, held: 'Migrating' }
        : await this.run(observed, decision, wanted, signal);
    if (acted.held !== 'Queued') cluster.admission.withdraw(key);
    return { ...acted, wanted };
  }

  /**
   * Holds back a prepared pull or migration, so that the caller can first record it in the timeline's status.
   * - After the status is written, call `start` on the returned object.
   * - If the write fails, for example because the SafekeeperTimeline has changed, only dispose the object. That drops the pull or
   *   migration.
   */
  hold(context: ReconcileContext, { pending }: Acted): Disposable & { start(): void } {
    const start = () => {
      if (pending === undefined || this.veto(pending.kind, context) !== undefined) return;
      pending.start();
      pending = undefined;
    };
    return { start, [Symbol.dispose]: () => pending?.drop() };
  }

  private veto(kind: Action['kind'] | 'Rescue', context: ReconcileContext): Veto | undefined {
    const { paused, settings, cluster } = context;
    return vetoOf(kind, {
      isPaused: (paused ?? cluster.paused) !== undefined,
      mode: settings.mode,
      isBraked: brakeOf(context) !== undefined,
      isLeading: !this.options.signal.aborted && !cluster.connection.closed.aborted && this.options.isLeading(),
    });
  }

  /**
   * Carries out the planned actions in order. It stops at the first recovery, or at the first migration that may start now, and skips the
   * remaining actions.
   */
  private async run(
    observed: Observed,
    { input, planned, actions }: Decision,
    wanted: WantedMigration | undefined,
    signal: AbortSignal,
  ): Promise<Acted> {
    for (const action of actions) {
      const held = this.veto(action.kind, observed);
      switch (action.kind) {
        case 'Exclude':
          if (held === undefined) await exclude(observed, action, this.options.log, signal);
          break;
        case 'Deliver':
          if (held === undefined) await engineOf(observed).deliver(action.missed, signal);
          break;
        case 'Migrate':
          if (held !== undefined) wanted?.migrations.pass(observed.key);
          else if (wanted !== undefined && (await takeMigrationTurn(observed, wanted, planned, signal))) {
            const pending = {
              kind: action.kind,
              start: () => startMigration(observed, wanted),
              drop: () => wanted.migrations.pass(observed.key),
            };
            return { planned, held: 'Migrating', pending };
          }
          break;
        case 'Inspect':
        case 'Fence':
        case 'Pull':
          return held === undefined ? await this.recover(observed, input, signal) : { planned, held };
      }
    }
    return { planned };
  }

  /**
   * Checks the safekeepers' disks as the plan asks, and prepares the recovery. The checks are costly, so in the mode `Automatic` they wait
   * until the concurrency limits let this timeline's recovery begin. In other modes they run at once.
   */
  private async recover(observed: Observed, input: PlanInput, signal: AbortSignal): Promise<Acted> {
    const engine = engineOf(observed);
    using claim = new Claim(observed);
    const planned = await engine.decide(input, signal, ({ disks, ownership, space }, sofar) => {
      const isCostly = disks.length > 0 || ownership === true;
      return !isCostly || input.policy.mode !== 'Automatic' || claim.enter(sofar, space);
    });
    const { plan } = planned;
    if (plan.kind === 'Inspect') return { planned, held: claim.isQueued ? 'Queued' : 'Uninspected' };
    if (plan.kind !== 'Fence' && plan.kind !== 'Pull') return { planned };
    const held = this.veto(plan.kind, observed);
    if (held !== undefined) return { planned, held };
    if (plan.kind === 'Fence') {
      const raised = await engine.refill(plan.refill, signal);
      if (raised?.kind === 'Raised') observed.tracking.keepFence(plan.refill.fence);
      if (raised?.kind === 'Raised' && raised.interrupts) this.options.metrics.elections.inc();
      return { planned };
    }
    const slot = await claim.handOver(planned, plan.intent, signal);
    return slot === undefined
      ? { planned, held: 'Queued' }
      : { planned, pending: this.prepare(observed, input, plan.intent, slot) };
  }

  private prepare(
    observed: Observed,
    { recorded, baseline, sources }: PlanInput,
    intent: RecoveryIntent,
    slot: Slot,
  ): NonNullable<Acted['pending']> {
    const { log, current, random, isLeading, metrics, enqueue, signal } = this.options;
    const { key, cluster, tracking, object, spec, settings, clock } = observed;
    // Remember the settings on which this recovery is based, so that `findStaleInput` can detect a later change. Copy the fields of
    // `cluster`, because that object is updated whenever the SafekeeperCluster changes.
    const basis = { object, spec, cluster: { key: cluster.key, uid: cluster.uid, spec: cluster.spec } };
    const isUnannounced = needsNoAnnouncement(observed, intent);
    const isShown = ({ status }: SafekeeperTimeline) =>
      tracking.refused !== undefined ||
      showsRecovery(status, task) ||
      (isUnannounced && semanticEqual(status, object?.status));
    const order: TaskOrder = {
      ...observed,
      intent,
      recorded,
      baseline,
      sources,
      log,
      isLeading,
      engine: engineOf(observed),
      pullTimeoutMs: settings.pullTimeoutMs,
      stallTimeoutMs: settings.stallTimeoutMs,
      onElection: () => metrics.elections.inc(),
      objection: (signal) => findStaleInput(basis, current, isShown, clock, signal),
    };
    const id = Math.floor(random() * 2 ** 32)
      .toString(16)
      .padStart(8, '0');
    const task = new RecoveryTask(order, id, (tracking.failed?.count ?? 0) + 1, slot);
    tracking.begin(task);
    const start = () => {
      const running = task.run(signal).then(() => {
        this.running.delete(running);
        enqueue(key);
      });
      this.running.add(running);
      const { recipient, donor, fence, forced } = intent;
      log.info(
        { ...correlation(observed), safekeeper: recipient, recovery: id, donor, term: fence.term, forced },
        'Recovery started',
      );
    };
    const drop = () => {
      slot[Symbol.dispose]();
      tracking.endTask();
    };
    return { kind: 'Pull', isUnannounced, start, drop };
  }
}

/**
 * Whether a recovery may start before it is recorded in the timeline's status. That is allowed when very many timelines have lost a
 * replica, because writing all their statuses would take longer than most copies. The status is still written first in these cases, because
 * an operator that restarts has to know what happened:
 * - A compute is connected, so that raising the term (the fence) interrupts it.
 * - An earlier attempt has failed, so that a backoff applies.
 * - The recovery rests on a person's decision, or the timeline has had a rescue.
 */
function needsNoAnnouncement(
  { cluster, tracking, settings, rescue, observation }: Observed,
  { forced }: RecoveryIntent,
): boolean {
  const isRoutine = settings.mode === 'Automatic' && !forced && rescue === undefined && tracking.failed === undefined;
  return cluster.trackings.isMassLoss && isRoutine && !answersOf(observation).some(isConnected);
}

/** Cancels a recovery whose recipient is no longer a member, or whose timeline was deleted. */
function cancelIfObsolete(task: RecoveryTask, { plan, members }: Planned): void {
  const { recipient } = task.intent;
  if (members?.all.includes(recipient) === false)
    task.cancel(new Failure('NotMember', `safekeeper ${recipient} is no longer a member`));
  if (plan.kind === 'Blocked' && plan.reason === 'TimelineDeleted')
    task.cancel(new Failure('TimelineDeleted', 'the timeline was deleted'));
}

/** Creates the `RecoveryEngine`, which has the steps of a recovery, and gives it the operator's connections to the safekeepers. */
function engineOf(context: ReconcileContext): RecoveryEngine {
  const { cluster, timeline, tracking, record, clock } = context;
  const handle = (id: SafekeeperId) => cluster.safekeepers.get(id);
  return new RecoveryEngine({
    timeline,
    source: sourceOf(context),
    disks: tracking.disks,
    clientOf: (id) => handle(id)?.client,
    readDisk: async (id, signal) => await handle(id)?.disk.ask(timeline, signal),
    readSpace: async (id, signal) =>
      await handle(id)
        ?.space.measure(signal)
        .catch(() => undefined),
    readProcess: async (id, signal) =>
      await handle(id)
        ?.process.get(signal)
        .catch(() => undefined),
    readOwnership: async (id, signal) => {
      const sinceMs = record.losses.get(id)?.reportedSinceMs ?? clock.monotonicMs();
      const answer = (await cluster.ownership?.of(id, timeline, sinceMs, signal)) ?? 'NoAnswer';
      // Remember that the storage controller has reported the timeline as deleted. Once the tenant is detached, the controller can no
      // longer say whether the timeline was deleted.
      if (answer === 'Deleted') record.learnDeletion([id], 'Controller');
      return answer;
    },
  });
}
