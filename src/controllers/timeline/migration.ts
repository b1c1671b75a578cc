import { describeError, Failure } from '../../base/failure.ts';
import type { Logger } from '../../base/log.ts';
import type { Action } from '../../domain/recovery/actions.ts';
import type { Outcome } from '../../domain/conditions/conditions.ts';
import { formatTenantTimelineId, type SafekeeperId } from '../../domain/ids.ts';
import type { Migration } from '../../domain/members/migration.ts';
import { witnessesOf } from '../../domain/recovery/recovery-intent.ts';
import type { Planned } from '../../domain/recovery/recovery-plan.ts';
import { ATTEMPTS_BEFORE_STALLED } from '../../domain/recovery/recovery-policy.ts';
import { spaceFor } from '../../domain/recovery/recovery-rules.ts';
import type { ObjectKey } from '../../kube/object.ts';
import type { ClusterRuntime } from '../state/cluster-runtime.ts';
import type { SafekeeperHandle } from '../access/connection/safekeeper-handle.ts';
import type { Migrations } from '../recoveries/migrations.ts';
import { BLOCKED_RECHECK_MS } from './requeue.ts';
import type { Observed, ReconcileContext, WantedMigration } from './steps.ts';

/**
 * After an outage, a safekeeper must be reachable for this long before a timeline is migrated to it. Say that a timeline was moved away
 * from safekeeper 2 while that safekeeper was down. Once safekeeper 2 is back, the storage controller takes up to 14 s to delete the old
 * replica there. If the timeline moved back in that time, the deletion would hit the new replica, and would also remove the timeline's WAL
 * from remote storage.
 */
const DELETIONS_MS = 30_000;
/**
 * Whether a migration may go on although this safekeeper is unreachable. A person must have given the safekeeper up, by naming it in
 * `spec.replace` or by removing it from `spec.safekeepers`. A missing pod is not enough, because the pod may return.
 */
export function mayBeUnreachable(id: SafekeeperId, { spec, safekeepers }: ClusterRuntime): boolean {
  return spec.replace.has(id) || (spec.source.kind === 'static' && !safekeepers.has(id));
}

/**
 * Whether the operator may ask the storage controller to start this migration now. Migrations take turns in a queue. A timeline whose
 * migration cannot start for a reason of its own leaves the queue, so that it does not hold up the others.
 */
export async function takeMigrationTurn(
  observed: Observed,
  wanted: WantedMigration,
  planned: Planned,
  signal: AbortSignal,
): Promise<boolean> {
  const { key, clock } = observed;
  const {
    migration: { kind, empty, absent },
    migrations,
  } = wanted;
  if (empty.length + absent.length > 0 || clock.monotonicMs() < (migrations.failure(key, kind)?.againMs ?? 0)) {
    migrations.pass(key);
    return false;
  }
  if (!migrations.mayStart(key, kind === 'Abort' || (planned.members?.sets.length ?? 0) > 1)) return false;
  const objection = await migrationBlocker(observed, wanted.migration, planned, signal);
  if (objection !== undefined) migrations.postpone(key, objection);
  return objection === undefined;
}

/** Starts the migration. The request is cancelled if an outgoing member stops responding. */
export function startMigration(
  { key, cluster, timeline }: ReconcileContext,
  { migration, migrations }: WantedMigration,
): void {
  migrations.start(key, timeline, migration, async (signal) => {
    const givenUpBy = migration.givenUpBy.filter((id) => !mayBeUnreachable(id, cluster));
    return (await Promise.all(givenUpBy.map((id) => isReachable(cluster.safekeepers.get(id), signal)))).every(Boolean);
  });
}

/**
 * Deletes the replicas that a migration has left on former members. Such replicas remain if the storage controller was interrupted during
 * the migration. The controller would delete them later, but its deletion also removes the timeline's WAL from remote storage. Deleting the
 * replicas first keeps that WAL. Throws only if the signal is aborted.
 */
export async function exclude(
  { cluster, timeline }: ReconcileContext,
  { from, membership }: Extract<Action, { kind: 'Exclude' }>,
  log: Logger,
  signal: AbortSignal,
): Promise<void> {
  for (const id of from) {
    const fields = { timeline: formatTenantTimelineId(timeline), safekeeper: id };
    try {
      await cluster.safekeepers.get(id)?.client.exclude(timeline, membership, signal);
      log.info(fields, 'Deleted a replica that was left over from a migration');
    } catch (error) {
      signal.throwIfAborted();
      log.warn(
        { ...fields, error: describeError(error) },
        'A replica that was left over from a migration is still there',
      );
    }
  }
}

/**
 * Whether the safekeeper responds. The request gets the usual timeout and not a shorter one, because a busy safekeeper may take seconds to
 * respond. The operator rarely has to wait for that timeout: a safekeeper that is down usually refuses the connection at once.
 */
async function isReachable(
  safekeeper: Pick<SafekeeperHandle, 'id' | 'identity'> | undefined,
  signal: AbortSignal,
): Promise<boolean> {
  if (safekeeper === undefined) return false;
  try {
    // Compare the id, because the address may belong to another safekeeper by now.
    return (await safekeeper.identity.get(signal)).id === safekeeper.id;
  } catch (error) {
    signal.throwIfAborted();
    return !(error instanceof Failure) || !['Unreachable', 'DeadlineExceeded'].includes(error.reason);
  }
}

/**
 * Why the timeline cannot be copied to its new member now; undefined if it can. A migration that began anyway would get stuck halfway, in
 * the joint configuration. In that configuration, commits need a majority of the new members too. Free space is checked because the copy
 * could fill the new member's disk, and so stop that safekeeper's other timelines.
 */
async function migrationBlocker(
  { cluster, observation, clock }: Observed,
  migration: Migration,
  { members, replicas }: Planned,
  signal: AbortSignal,
): Promise<string | undefined> {
  const joining = migration.target.find((id) => members?.all.includes(id) === false);
  if (joining === undefined) return undefined;
  const answer = observation.get(joining)?.answer.kind ?? 'Unreachable';
  if (answer === 'NotLoaded') return `safekeeper ${joining} has a directory of the timeline that it cannot load`;
  if (answer === 'Unreachable' || answer === 'Unknown') return `safekeeper ${joining} is unreachable`;
  const foundAtMs = cluster.inventory.views.get(joining)?.foundAtMs ?? Number.NEGATIVE_INFINITY;
  if (clock.monotonicMs() - foundAtMs < DELETIONS_MS) return `safekeeper ${joining} has only just started`;
  const sizeBytes = Math.max(0, ...witnessesOf(replicas).map(({ status }) => status.snapshotSizeBytes));
  const space = await cluster.safekeepers
    .get(joining)
    ?.space.measure(signal)
    .catch(() => undefined);
  signal.throwIfAborted();
  if (space === undefined) return `safekeeper ${joining} does not report its free space`;
  if (space.kind === 'NotOffered') return undefined;
  const { free, needed } = spaceFor(space, sizeBytes);
  return free < needed ? `the disk of safekeeper ${joining} has no space for the timeline` : undefined;
}

/**
 * The outcome to report while a migration waits to start or to be retried. Usually this is the timeline's ordinary outcome, which is passed
 * as `otherwise`. If that outcome is about unavailable members or conflicting membership configurations, the result says instead that the
 * timeline waits for the migration.
 */
export function beforeMigration(context: ReconcileContext, wanted: WantedMigration, otherwise: Outcome): Outcome {
  const { migration, migrations } = wanted;
  const againMs = migrations.failure(context.key, migration.kind)?.againMs ?? 0;
  if (otherwise.kind === 'Settled' && againMs > context.clock.monotonicMs())
    return { ...otherwise, untilMs: Math.min(otherwise.untilMs ?? againMs, againMs) };
  const isAboutMembers =
    (otherwise.kind === 'Wait' && otherwise.reason === 'WaitingForWitnesses') ||
    (otherwise.kind === 'Blocked' && otherwise.reason === 'GenerationConflict');
  return isAboutMembers ? waitForMigration(context, wanted) : otherwise;
}

export function waitForMigration(context: ReconcileContext, wanted: WantedMigration): Outcome {
  const { migration, migrations } = wanted;
  const { key, clock, tracking, settings } = context;
  const failure = migrations.failure(key, migration.kind);
  const nowMs = clock.monotonicMs();
  const silentForMs = (id: SafekeeperId) => nowMs - (tracking.memory.since.get(id)?.sinceMs ?? nowMs);
  const isOverdue = migration.absent.some((id) => silentForMs(id) >= settings.unknownTimeoutMs);
  const { controllerOutage: outage } = migrations;
  const isFailing =
    (failure?.count ?? 0) >= ATTEMPTS_BEFORE_STALLED ||
    (outage !== undefined && nowMs - outage.sinceMs >= settings.unknownTimeoutMs);
  return {
    kind: 'Wait',
    reason: 'Migrating',
    ready: 'ReplicaUnreachable',
    stalled: isOverdue ? 'ReplicaUnreachable' : isFailing ? 'RecoveryKeepsFailing' : undefined,
    // This is the latest time for the next reconcile. The timeline is enqueued earlier if its migration gets its turn.
    untilMs: failure !== undefined && failure.againMs > nowMs ? failure.againMs : nowMs + BLOCKED_RECHECK_MS,
    message: describe(migration, migrations, key) + (failure === undefined ? '' : describeLaggards(wanted)),
  };
}

function describeLaggards({ laggards }: WantedMigration): string {
  if (laggards.length === 0) return '';
  return ` The WAL on safekeeper ${laggards.join(' and ')} is behind, and no compute is connected. Start one: the compute sends the missing WAL.`;
}

function describe(migration: Migration, migrations: Migrations, key: ObjectKey): string {
  const { kind, leaving, target, empty, absent } = migration;
  const what =
    kind === 'Abort'
      ? `The storage controller has to abort the replacement of safekeeper ${leaving}`
      : `The storage controller has to move the timeline away from safekeeper ${leaving}, to safekeepers ${target.join(', ')}`;
  if (absent.length > 0)
    return `${what}. The operator first waits for safekeeper ${absent.join(' and ')} to respond. Without that wait, the storage controller would later delete that safekeeper's replica together with the timeline's WAL in remote storage. If that safekeeper is gone for good, name it in spec.replace.`;
  if (empty.length > 0) return `${what}. Before that, safekeeper ${empty.join(' and ')} needs a copy of the timeline.`;
  const obstacle = migrations.controllerOutage?.problem ?? migrations.objection(key);
  if (obstacle !== undefined) return `${what}. That is not possible yet: ${obstacle}.`;
  const failure = migrations.failure(key, kind);
  return failure === undefined || failure.count === 0
    ? `${what}.`
    : `${what}. The request is repeated, because attempt ${failure.count} failed: ${failure.problem}.`;
}
