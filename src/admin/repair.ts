import { parseClusterSpec } from '../api/parse.ts';
import { podMarks } from '../api/protection.ts';
import type { SafekeeperCluster } from '../api/resources.ts';
import { commandOf, describeAdvice } from '../domain/advice.ts';
import { unlessForbidden } from '../protection/api-calls.ts';
import { blockersOf, type GateView } from '../protection/disruptions/gate.ts';
import { obstaclesAt } from '../protection/disruptions/stranding.ts';
import { doubtAboutNextPod } from '../protection/disruptions/next-pod-rules.ts';
import { takeTurn } from '../protection/disruptions/turn.ts';
import { readOwners } from '../protection/pods/workloads.ts';
import { readSites } from '../protection/proofs/site.ts';
import { findRestore, isPersistent, readsRoster } from '../protection/pods/layout.ts';
import { hasEnded, isReady, isTerminating, type Pod, PODS } from '../protection/pods/pod.ts';
import { formatTenantTimelineId, type SafekeeperId, type TenantTimelineId } from '../domain/ids.ts';
import { refused } from '../base/failure.ts';
import { findCluster } from './find.ts';
import { giveNewDisk } from './new-disk.ts';
import { requireOperator } from './require-operator.ts';
import { findSafekeeperPod, type SafekeeperPod } from './safekeeper-pod.ts';
import { confirm, poll, type Session } from './session.ts';

export interface RepairOptions {
  readonly cluster?: string;
  readonly newDisk?: boolean;
  readonly acceptLoss?: boolean;
  /** The timelines whose replicas `restore` must replace, even if its own check finds nothing wrong with them when the pod starts. */
  readonly timeline?: readonly TenantTimelineId[];
  readonly yes?: boolean;
}

const REQUEST_TIMEOUT_MS = 60_000;

/** Runs the command `repair`: restarts the safekeeper's pod, or gives it a new disk. Uses the user's permissions, not the operator's. */
export async function repair(session: Session, id: SafekeeperId, flags: RepairOptions): Promise<void> {
  const { console } = session;
  const follow = `follow the repair with ${commandOf({ kind: 'Watch' }, session)}`;
  if (flags.newDisk !== true) return console.print(`pod/${await restart(session, id, flags)} deleted: ${follow}`);
  await giveNewDisk(session, Number(id), flags);
  console.print(`Safekeeper ${id} has a new, empty PVC: ${follow}`);
}

/** Deletes the safekeeper's pod, so that `restore` runs in the new pod. Returns the name of the deleted pod. */
async function restart(session: Session, id: SafekeeperId, flags: RepairOptions): Promise<string> {
  const { client, console, clock, signal } = session;
  const first = await check(session, id, flags);
  const { name, uid = '' } = first.pod.metadata;
  for (const line of first.warnings) console.warn(line);
  console.warn(
    `Pod ${name} will be deleted. The new pod copies bad or missing replicas from the other safekeepers, and commits pause for a moment.`,
  );
  if (flags.yes !== true) await confirm(console, 'the id of the safekeeper to repair', String(id));
  if (flags.timeline !== undefined) await requestRepair(session, id, first.pod, flags);
  // Check the pods again, because the person may have taken long to confirm. Then take the lock for stopping pods, because somebody else
  // may be about to restart another pod.
  await poll(
    session,
    REQUEST_TIMEOUT_MS,
    `pod ${name} was not deleted, because the pods kept changing while they were checked`,
    async () => {
      const { pod, pods } = await check(session, id, flags);
      if (pod.metadata.uid !== uid) throw refused(`pod ${name} was replaced meanwhile, nothing was deleted`);
      // Go on without the lock if the user may not patch pods. A repair requires only the permission to delete the pod.
      const isTaken = await unlessForbidden(takeTurn(client, pods, pod, clock.wallTimeMs(), signal).then(Boolean));
      return isTaken === false ? undefined : pod;
    },
  );
  await client.delete(PODS, first.pod.metadata, { preconditions: { uid } }, signal);
  return name;
}

/**
 * Annotates the pod with the timelines whose replicas must be replaced, and waits until the operator has copied that list to the cluster's
 * status. The operator passes the list on to the new pod.
 */
async function requestRepair(session: Session, id: SafekeeperId, pod: Pod, flags: RepairOptions) {
  const { name, uid } = pod.metadata;
  if (findRestore(pod) !== undefined && !readsRoster(pod))
    throw refused(
      `the restore container of pod ${name} does not read the operator's annotation: set SAFEKEEPER_REPAIR in its env instead`,
    );
  const names = flags.timeline?.map(formatTenantTimelineId) ?? [];
  const annotations = { [podMarks.repair]: names.join() };
  await session.client.mergePatch(PODS, pod.metadata, { metadata: { uid, annotations } }, session.signal);
  await poll(
    session,
    REQUEST_TIMEOUT_MS,
    `pod ${name} was not deleted, because no operator has stored the request for the repair`,
    async () => {
      const { status } = await findCluster(session, flags.cluster);
      const stored = status?.protection?.identities.find((each) => each.id === Number(id))?.badReplicas ?? [];
      return names.every((each) => stored.includes(each)) || undefined;
    },
  );
}

/** Throws a Failure `Refused` unless the safekeeper's pod may be deleted now. */
async function check(session: Session, id: SafekeeperId, flags: RepairOptions) {
  const cluster = await findCluster(session, flags.cluster);
  const found = await findSafekeeperPod(session, cluster, id);
  const { pod, layout } = found;
  const what = `pod ${pod.metadata.name}`;
  if (isTerminating(pod))
    throw refused(
      `${what} is already terminating, so it cannot be restarted: if its node is gone for good, add --new-disk`,
    );
  const view = await readGateView(session, cluster, found);
  const isRunning =
    view.status.safekeepers?.some((each) => each.id === Number(id) && each.reachable) === true || isReady(pod);
  const losesData = !isPersistent({ ok: true, value: layout });
  const warnings = [
    losesData ? `The data of ${what} will be deleted with it.` : [],
    doubtAboutNextPod(view)?.message ?? [],
    isRunning || losesData ? await requireOperator(session) : [],
    obstaclesAt(view, pod)?.map(({ message }) => `The pod may not come back: ${message}.`) ?? [],
  ].flat();
  const [blocker] = blockersOf(view, pod, 'Request');
  if (blocker === undefined) return { pod, pods: view.pods, warnings };
  const { message, advice } = blocker;
  const remedy = advice === undefined ? '' : `. ${describeAdvice(advice, { ...session, cluster: view.name })}`;
  throw refused(`${what} has to stay: ${message}${remedy}`);
}

async function readGateView(
  { client, clock, signal }: Session,
  cluster: SafekeeperCluster,
  { pod, others }: SafekeeperPod,
): Promise<GateView> {
  const spec = parseClusterSpec(cluster);
  if (!spec.ok) throw refused(spec.error.message);
  const { name, namespace } = cluster.metadata;
  const { status = {} } = cluster;
  const pods = [pod, ...others.filter((other) => !hasEnded(other))];
  const owners = (await unlessForbidden(readOwners(client, namespace, [pod], signal))) ?? new Map();
  const sites = await readSites(client, { pods, owners }, [pod], signal);
  const identities = status.protection?.identities ?? [];
  return { name, namespace, spec: spec.value, status, identities, pods, owners, sites, nowMs: clock.wallTimeMs() };
}
