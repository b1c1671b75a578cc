import { parseClusterSpec } from '../api/parse.ts';
import { describeError, Failure, refused } from '../base/failure.ts';
import { countOf } from '../base/text.ts';
import { commandOf, describeAdvice } from '../domain/advice.ts';
import { isApiError } from '../kube/api-error.ts';
import { unlessForbidden } from '../protection/api-calls.ts';
import type { GateView } from '../protection/disruptions/gate.ts';
import { planRestartOfAll } from '../protection/disruptions/restart-all.ts';
import { rolloutStatesOf } from '../protection/disruptions/rollout-state.ts';
import { takeTurnFor } from '../protection/disruptions/turn.ts';
import { type Pod, PODS } from '../protection/pods/pod.ts';
import { readView } from '../protection/pods/read-view.ts';
import { readOwners } from '../protection/pods/workloads.ts';
import { readSites } from '../protection/proofs/site.ts';
import { findCluster } from './find.ts';
import { requireOperator } from './require-operator.ts';
import { confirm, poll, type Session } from './session.ts';

export interface RepairAllOptions {
  readonly cluster?: string;
  readonly dryRun?: boolean;
  readonly yes?: boolean;
}

const TURN_TIMEOUT_MS = 60_000;
const TIMELINES_SHOWN_MAX = 20;

/** Restarts the pods of all safekeepers at the same time. Acts with the user's own permissions. */
export async function repairAll(session: Session, flags: RepairAllOptions): Promise<void> {
  const { client, console, clock, signal } = session;
  const first = await check(session, flags);
  for (const line of first.warnings) console.warn(line);
  const tell = (line: string) => (flags.dryRun === true ? console.print(line) : console.warn(line));
  tell(`These pods will be deleted at the same time, and keep their volumes: ${namesOf(first.pods)}.`);
  for (const line of describePause(first.view, flags.dryRun === true ? Infinity : TIMELINES_SHOWN_MAX)) tell(line);
  if (flags.dryRun === true) return;
  if (flags.yes !== true) await confirm(console, 'the name of the cluster', first.view.name);
  // Check the pods again, because the person may have taken long to confirm. Then take the lock for stopping pods, because somebody else
  // may be about to restart a pod.
  const pods = await poll(
    session,
    TURN_TIMEOUT_MS,
    'no pod was deleted, because the pods kept changing while they were checked',
    async () => {
      const { view, pods: now } = await check(session, flags);
      if (uidsOf(now) !== uidsOf(first.pods)) throw refused('the pods have changed meanwhile, nothing was deleted');
      // Go on without the lock if the user may not patch pods. This command requires only the permission to delete them.
      const taken = await unlessForbidden(takeTurnFor(client, view.pods, now, clock.wallTimeMs(), signal));
      return taken?.length === 0 ? undefined : now;
    },
  );
  await deleteAll(session, pods);
  console.print(`Follow the repair with ${commandOf({ kind: 'Watch' }, session)}`);
}

async function deleteAll({ client, console, signal }: Session, pods: readonly Pod[]): Promise<void> {
  for (const [at, { metadata }] of pods.entries()) {
    try {
      await client.delete(PODS, metadata, { preconditions: { uid: metadata.uid ?? '' } }, signal);
      console.print(`pod/${metadata.name} deleted`);
    } catch (error) {
      if (!(error instanceof Failure)) throw error;
      if (!isApiError(error, 'NotFound') && !isApiError(error, 'Conflict')) {
        const rest = `Not deleted: ${namesOf(pods.slice(at))}. Run the command again when all pods are back`;
        throw new Failure(error.reason, `${describeError(error)}. ${rest}`);
      }
      console.print(`pod/${metadata.name} was already deleted`);
    }
  }
}

function describePause({ status }: GateView, shownMax: number): string[] {
  const groups = status.protection?.timelines?.groups ?? [];
  const known = groups.flatMap(({ names, isDeleted }) => (isDeleted === true ? [] : names)).toSorted();
  const total = Math.max(known.length, status.timelines?.total ?? 0);
  if (total === 0) return ['The operator knows of no timeline whose commits would pause.'];
  const shown = known.slice(0, shownMax);
  return [
    `Commits will pause on ${countOf(total, 'timeline')} until a majority of the safekeepers have restarted and have their replicas. The timelines are:`,
    ...shown.map((name) => `  ${name}`),
    ...(total > shown.length ? [`  and ${total - shown.length} more: every timeline of the cluster`] : []),
  ];
}

/** Throws a Failure `Refused` unless all safekeeper pods may be deleted at the same time. */
async function check(session: Session, flags: RepairAllOptions) {
  const view = await readGateView(session, flags);
  // Require a running operator, because the new pods get their rosters from it.
  const warnings = await requireOperator(session);
  const { pods, blockers } = planRestartOfAll(view);
  const [blocker] = blockers;
  if (blocker === undefined) return { view, pods, warnings };
  const { message, advice } = blocker;
  const remedy = advice === undefined ? '' : `. ${describeAdvice(advice, { ...session, cluster: view.name })}`;
  throw refused(`the pods cannot be restarted together, because ${message}${remedy}`);
}

async function readGateView(session: Session, flags: RepairAllOptions): Promise<GateView> {
  const { client, clock, signal } = session;
  const cluster = await findCluster(session, flags.cluster);
  const spec = parseClusterSpec(cluster);
  if (!spec.ok) throw refused(spec.error.message);
  if (spec.value.source.kind !== 'pods')
    throw refused(`cluster ${cluster.metadata.name} has no spec.discovery, so its pods are not known`);
  const view = await readView(client, cluster, spec.value, signal);
  const { pods, namespace } = view;
  const owners = (await unlessForbidden(readOwners(client, namespace, pods, signal))) ?? new Map();
  const sites = await readSites(client, { pods, owners }, pods, signal);
  const nowMs = clock.wallTimeMs();
  return { ...view, owners, sites, nowMs, rolloutStates: rolloutStatesOf(pods, owners, nowMs) };
}

function namesOf(pods: readonly Pod[]): string {
  return pods.map(({ metadata }) => metadata.name).join(', ');
}

function uidsOf(pods: readonly Pod[]): string {
  return pods
    .map(({ metadata }) => metadata.uid ?? '')
    .toSorted()
    .join();
}
