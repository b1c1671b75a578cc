import { parseClusterSpec } from '../api/parse.ts';
import type { SafekeeperCluster } from '../api/resources.ts';
import { objectionTo } from '../protection/disruptions/may-go.ts';
import { findRestore, isPersistent } from '../protection/pods/layout.ts';
import { hasEnded, isReady, isTerminating, PODS, workloadOf } from '../protection/pods/pod.ts';
import type { SafekeeperId } from '../domain/ids.ts';
import { refused } from '../base/failure.ts';
import { describeNotice } from '../status/model/operator-notice.ts';
import { OperatorWatch } from '../status/reading/operator-watch.ts';
import { findCluster } from './find.ts';
import { readClaim, replaceClaim } from './new-disk.ts';
import { findSafekeeperPod, type SafekeeperPod } from './safekeeper-pod.ts';
import { confirm, type Session } from './session.ts';

export interface RepairOptions {
  readonly cluster?: string;
  readonly newDisk?: boolean;
  readonly yes?: boolean;
}

/** Findings with which the next pod may not start, or not with `restore`. */
const OF_SUCCESSORS: ReadonlySet<string> = new Set([
  'WebhookUnavailable',
  'PodRefused',
  'RestoreRefused',
  'ImageNotPullable',
]);

/** Acts with the user's own permissions. */
export async function repair(session: Session, id: SafekeeperId, flags: RepairOptions): Promise<void> {
  const { client, namespace, console, signal } = session;
  const { found, warnings } = await check(session, id, flags);
  const { name, uid = '' } = found.pod.metadata;
  const claim = flags.newDisk === true ? await readClaim(session, found) : undefined;
  for (const line of warnings) console.warn(line);
  if (claim !== undefined) {
    console.warn(
      `PVC ${claim.metadata.name} will be replaced by an empty one. That deletes all replicas on it, and its quarantine.`,
    );
    console.warn(`Kubernetes deletes volume ${claim.spec.volumeName ?? '(none)'} unless its reclaim policy is Retain.`);
  }
  console.warn(`Pod ${name} will be deleted. Its successor copies from the others, and commits pause for a moment.`);
  if (flags.yes !== true) {
    await confirm(console, 'the id of the safekeeper to repair', String(id));
    // A person may take long to respond.
    const again = await check(session, id, flags);
    if (again.found.pod.metadata.uid !== uid) throw refused(`pod ${name} was replaced meanwhile, nothing was deleted`);
  }
  const deletePod = () => client.delete(PODS, found.pod.metadata, { preconditions: { uid } }, signal);
  await (claim === undefined ? deletePod() : replaceClaim(session, claim, deletePod));
  console.print(
    `pod/${name} deleted: follow the repair with kubectl safekeepers${session.connectionArguments ?? ''} -n ${namespace} --watch`,
  );
}

async function check(session: Session, id: SafekeeperId, flags: RepairOptions) {
  const cluster = await findCluster(session, flags.cluster);
  const found = await findSafekeeperPod(session, cluster, id);
  const { pod, layout } = found;
  const what = `pod ${pod.metadata.name}`;
  if (workloadOf(pod) === undefined) throw refused(`nothing would create ${what} again`);
  if (isTerminating(pod)) throw refused(`${what} is terminating: if its node is gone for good, delete the Node first`);
  if (findRestore(pod) === undefined && cluster.spec.protection?.injectRestore !== true)
    throw refused(`${what} has no restore container: set spec.protection.injectRestore`);
  const isRunning =
    cluster.status?.safekeepers?.find((each) => each.id === Number(id))?.reachable === true || isReady(pod);
  if (flags.newDisk === true && isRunning)
    throw refused(`safekeeper ${id} runs, so its disk is there: leave --new-disk out`);
  const warnings = isPersistent({ ok: true, value: layout }) ? [] : [`The data of ${what} will be deleted with it.`];
  const losesData = flags.newDisk === true || warnings.length > 0;
  const doubt = cluster.status?.protection?.findings.find(({ reason }) => OF_SUCCESSORS.has(reason));
  if (doubt !== undefined && losesData) throw refused(`${doubt.message} ${doubt.fix}`);
  if (doubt !== undefined) warnings.push(doubt.message);
  if (isRunning || losesData) warnings.push(...(await requireOperator(session)));
  requireConsent(cluster, found, losesData);
  return { found, warnings };
}

/** Without an operator the status says nothing about now. Returns what could not be checked. */
async function requireOperator({ client, namespace, clock }: Session): Promise<string[]> {
  await using watch = new OperatorWatch(client, clock, namespace);
  const notices = await watch.check();
  const absent = notices.find(({ kind }) => kind !== 'Unknown');
  if (absent !== undefined) throw refused(describeNotice(absent, clock.wallTimeMs()));
  return notices.map((notice) => describeNotice(notice, clock.wallTimeMs()));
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
