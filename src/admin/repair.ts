import { parseClusterSpec } from '../api/parse.ts';
import { podMarks } from '../api/protection.ts';
import type { SafekeeperCluster } from '../api/resources.ts';
import { objectionTo } from '../protection/disruptions/may-go.ts';
import { doubtAboutSuccessor } from '../protection/nodes/successor-problem.ts';
import { findRestore, isPersistent, readsRoster } from '../protection/pods/layout.ts';
import { hasEnded, isReady, isTerminating, PODS, workloadOf } from '../protection/pods/pod.ts';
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
  /** Replicas to replace, whatever the check at the start finds. */
  readonly timeline?: readonly TenantTimelineId[];
  readonly yes?: boolean;
}

const REQUEST_TIMEOUT_MS = 60_000;

/** Acts with the user's own permissions. */
export async function repair(session: Session, id: SafekeeperId, flags: RepairOptions): Promise<void> {
  const { namespace, console, connectionArguments = '' } = session;
  const follow = `follow the repair with kubectl safekeepers${connectionArguments} -n ${namespace} --watch`;
  if (flags.newDisk !== true) return console.print(`pod/${await restart(session, id, flags)} deleted: ${follow}`);
  await giveNewDisk(session, Number(id), flags);
  console.print(`Safekeeper ${id} has an empty claim: ${follow}`);
}

/** Returns the name of the pod. */
async function restart(session: Session, id: SafekeeperId, flags: RepairOptions): Promise<string> {
  const { client, console, signal } = session;
  const { found, warnings } = await check(session, id, flags);
  const { name, uid = '' } = found.pod.metadata;
  for (const line of warnings) console.warn(line);
  console.warn(`Pod ${name} will be deleted. Its successor copies from the others, and commits pause for a moment.`);
  if (flags.yes !== true) {
    await confirm(console, 'the id of the safekeeper to repair', String(id));
    // A person may take long to respond.
    const again = await check(session, id, flags);
    if (again.found.pod.metadata.uid !== uid) throw refused(`pod ${name} was replaced meanwhile, nothing was deleted`);
  }
  if (flags.timeline !== undefined) await requestRepair(session, id, found, flags);
  await client.delete(PODS, found.pod.metadata, { preconditions: { uid } }, signal);
  return name;
}

/** Ends when the operator has stored the request, which it passes on to the pod's successor. */
async function requestRepair(session: Session, id: SafekeeperId, { pod }: SafekeeperPod, flags: RepairOptions) {
  const { name, uid } = pod.metadata;
  if (findRestore(pod) !== undefined && !readsRoster(pod))
    throw refused(`the restore container of pod ${name} reads no roster: set SAFEKEEPER_REPAIR in its env instead`);
  const names = flags.timeline?.map(formatTenantTimelineId) ?? [];
  const annotations = { [podMarks.repair]: names.join() };
  await session.client.mergePatch(PODS, pod.metadata, { metadata: { uid, annotations } }, session.signal);
  await poll(session, REQUEST_TIMEOUT_MS, `pod ${name} stays, because no operator has stored the request`, async () => {
    const { status } = await findCluster(session, flags.cluster);
    const stored = status?.protection?.identities.find((each) => each.id === Number(id))?.badReplicas ?? [];
    return names.every((each) => stored.includes(each)) || undefined;
  });
  // The wait may have been long.
  await check(session, id, flags);
}

async function check(session: Session, id: SafekeeperId, flags: RepairOptions) {
  const cluster = await findCluster(session, flags.cluster);
  const found = await findSafekeeperPod(session, cluster, id);
  const { pod, layout } = found;
  const what = `pod ${pod.metadata.name}`;
  if (workloadOf(pod) === undefined) throw refused(`nothing would create ${what} again`);
  if (isTerminating(pod)) throw refused(`${what} is terminating: if its node is gone for good, add --new-disk`);
  if (findRestore(pod) === undefined && cluster.spec.protection?.injectRestore !== true)
    throw refused(`${what} has no restore container: set spec.protection.injectRestore`);
  const isRunning =
    cluster.status?.safekeepers?.find((each) => each.id === Number(id))?.reachable === true || isReady(pod);
  const warnings = isPersistent({ ok: true, value: layout }) ? [] : [`The data of ${what} will be deleted with it.`];
  const losesData = warnings.length > 0;
  const doubt = doubtAboutSuccessor(cluster.status ?? {});
  if (doubt !== undefined && losesData) throw refused(`${doubt.message} ${doubt.fix}`);
  if (doubt !== undefined) warnings.push(doubt.message);
  if (isRunning || losesData) warnings.push(...(await requireOperator(session)));
  requireConsent(cluster, found, losesData);
  return { found, warnings };
}

/** Asks what the operator asks before its own restarts. */
function requireConsent(cluster: SafekeeperCluster, { pod, others }: SafekeeperPod, losesData: boolean): void {
  const spec = parseClusterSpec(cluster);
  if (!spec.ok) throw refused(spec.error.message);
  const { name, namespace } = cluster.metadata;
  const { status = {} } = cluster;
  const pods = [pod, ...others.filter((other) => !hasEnded(other))];
  const view = { name, namespace, spec: spec.value, status, identities: status.protection?.identities ?? [], pods };
  const objection = objectionTo(view, pod, losesData);
  if (objection !== undefined) throw refused(`pod ${pod.metadata.name} has to stay: ${objection}`);
}
