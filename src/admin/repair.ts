import { TIMELINE_RESOURCE } from '../api/names.ts';
import type { SafekeeperCluster, SafekeeperTimeline } from '../api/resources.ts';
import { findRestore, isPersistent } from '../protection/pods/layout.ts';
import { isReady, isTerminating, PODS, workloadOf } from '../protection/pods/pod.ts';
import type { SafekeeperId } from '../domain/ids.ts';
import { quorumSize } from '../domain/membership.ts';
import { listObjects } from '../status/objects/objects.ts';
import { refused } from '../base/failure.ts';
import { describeNotice } from '../status/model/operator-notice.ts';
import { OperatorWatch } from '../status/reading/operator-watch.ts';
import { findCluster } from './find.ts';
import { count } from './leaving.ts';
import { readClaim, replaceClaim } from './new-disk.ts';
import { findSafekeeperPod, type SafekeeperPod } from './safekeeper-pod.ts';
import { confirm, type Session } from './session.ts';

export interface RepairOptions {
  readonly cluster?: string;
  readonly newDisk?: boolean;
  readonly yes?: boolean;
}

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
  console.print(`pod/${name} deleted: follow the repair with kubectl safekeepers -n ${namespace} --watch`);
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
  // Restarting a safekeeper that is down takes nothing away.
  if (isRunning || losesData) warnings.push(...(await requireOthers(session, cluster, Number(id), found)));
  return { found, warnings };
}

/** Refuses unless every timeline keeps a majority without this safekeeper. Returns what could not be checked. */
async function requireOthers(
  { client, namespace, clock, signal }: Session,
  { metadata, spec, status = {} }: SafekeeperCluster,
  id: number,
  { others }: SafekeeperPod,
): Promise<string[]> {
  await using watch = new OperatorWatch(client, clock, namespace);
  const notices = await watch.check();
  const absent = notices.find(({ kind }) => kind !== 'Unknown');
  if (absent !== undefined) throw refused(describeNotice(absent, clock.wallTimeMs()));
  const stopped = others.find((pod) => isTerminating(pod) || !isReady(pod));
  if (stopped !== undefined) throw refused(`pod ${stopped.metadata.name} is not ready: one safekeeper at a time`);
  const uids = status.safekeepers?.flatMap(({ podUid }) => podUid ?? []) ?? [];
  const unread = others.find((pod) => uids.length > 0 && !uids.includes(pod.metadata.uid ?? ''));
  if (unread !== undefined)
    throw refused(`the operator has not read pod ${unread.metadata.name} yet: try again in a moment`);
  const gone = new Set([id, ...(spec.replace ?? []).map(({ safekeeper }) => safekeeper)]);
  const weak = status.safekeepers?.find((each) => !gone.has(each.id) && (!each.reachable || (each.lost ?? 0) > 0));
  if (weak !== undefined)
    throw refused(`safekeeper ${weak.id} is unreachable or lacks replicas: one safekeeper at a time`);
  const detached = status.maintenance?.detached?.find((other) => !gone.has(other));
  if (detached !== undefined)
    throw refused(`a compute does not stream to safekeeper ${detached}, so its commits need safekeeper ${id}`);
  const { timelines } = status;
  if (timelines === undefined || timelines.redundant + timelines.degraded < timelines.total)
    throw refused('the operator has not read all timelines yet: try again in a moment');
  if ((timelines.unavailable ?? 0) > 0)
    throw refused('timelines have no majority: see docs/runbooks/lost-timelines.md');
  const explained = new Set<string>();
  for await (const timeline of listObjects<SafekeeperTimeline>(client, TIMELINE_RESOURCE, { namespace }, signal, () =>
    explained.clear(),
  )) {
    const { members = [], replicas = [], state } = timeline.status ?? {};
    if (timeline.spec.clusterRef.name !== metadata.name || state === 'TimelineDeleted') continue;
    const sound = members.filter((member) =>
      replicas.some((each) => each.safekeeperId === member && each.state === 'Present'),
    );
    if (sound.length < members.length) explained.add(timeline.metadata.name);
    if (members.includes(id) && sound.filter((member) => member !== id).length < quorumSize(members.length))
      throw refused(`timeline ${timeline.metadata.name} has no majority of healthy replicas without safekeeper ${id}`);
  }
  const unseen = timelines.degraded - explained.size;
  return [
    ...notices.map((notice) => describeNotice(notice, clock.wallTimeMs())),
    ...(unseen > 0
      ? [
          `For ${count(unseen)} without an object it is only known that the others have a replica, not that it is healthy.`,
        ]
      : []),
  ];
}
