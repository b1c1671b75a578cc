import type { PodDiscovery } from '../../api/discovery.ts';
import { podMarks } from '../../api/protection.ts';
import { type Roster, type RosterPeer, withStableUrls } from '../../api/roster.ts';
import { USUAL_MEMBER_COUNT } from '../../domain/membership.ts';
import { urlOf } from '../../api/pod-selection.ts';
import { type ClusterView, idOf, isNewCluster, isReplaced, memberSetsOf } from './cluster-view.ts';
import { isTerminating, type Pod } from './pod.ts';
import { whyNotRestartable } from './restartable.ts';
import { comesAfter, type Workload } from './workloads.ts';

/** Kubernetes' limit for all annotations of an object. */
const ANNOTATION_BYTES_MAX = 256 * 1024;
/** The bytes that the roster leaves free for annotations which other webhooks, the network plugin and the operator add to the pod later. */
const RESERVED_BYTES = 16 * 1024;

/**
 * Builds the pod's roster: what its `restore` container needs to know about the cluster. `workload` is the pod's StatefulSet or Deployment.
 * `workload` is absent in calls from the webhook, which does not read workloads.
 */
// oxlint-disable-next-line complexity
export function rosterFor(view: ClusterView, discovery: PodDiscovery, pod: Pod, workload?: Workload): Roster {
  const { identities, status, spec, namespace } = view;
  const repair = status.protection?.repair;
  const ownId = idOf(view, pod);
  const own = identities.find(({ id }) => id === ownId);
  const holderCount = identities.filter(({ hadTimelines }) => hadTimelines === true).length;
  // If a safekeeper was already down when the operator was installed, the timelines may have a member that the operator has never seen.
  // There are two signs of that: a timeline lists an unknown member, or fewer than three safekeepers are known to have had timelines.
  const hasSeenMembers = !namesUnseenMember(view);
  const hasAllHolders = hasSeenMembers && holderCount >= USUAL_MEMBER_COUNT;
  const others = view.pods
    .filter(({ metadata }) => metadata.name !== pod.metadata.name)
    .toSorted((a, b) => Number(isTerminating(a)) - Number(isTerminating(b)));
  const known = identities.flatMap(({ id, slot, host, hadTimelines }) => {
    const other = others.find((each) => idOf(view, each) === id);
    // A safekeeper is normally not listed as its own peer. But if its previous pod still exists, list that pod, so that `restore` can check
    // that the old process has ended.
    if (id === ownId && other === undefined) return [];
    return [
      {
        id,
        ...addressOf(other, namespace, discovery),
        stableUrl: host === undefined ? undefined : `${discovery.scheme.toLowerCase()}://${host}:${discovery.port}`,
        isSpare: id === ownId || (hasAllHolders && hadTimelines === false),
        startsLater: (other === undefined && comesAfter(slot, pod, workload)) || undefined,
      },
    ];
  });
  const unknown = others
    .filter((other) => identities.every(({ id }) => id !== idOf(view, other)))
    .map((other) => ({ id: idOf(view, other), ...addressOf(other, namespace, discovery), isSpare: hasAllHolders }));
  const roster = {
    id: ownId,
    namespace,
    pod: pod.metadata.name === '' ? undefined : pod.metadata.name,
    podIp: pod.status?.podIP,
    peers: [...known, ...unknown].filter(({ id }) => !isReplaced(view, id)),
    replaced: [...spec.replace.keys()].map(Number),
    successors: [...spec.replace.values()].map(Number),
    memberSets: memberSetsOf(view),
    isNew: isNewCluster(view),
    isComplete: hasAllHolders || (hasSeenMembers && status.protection?.observedEmpty === true),
    isUnmanaged: spec.protection?.injectRestore !== true || whyNotRestartable(view, pod) !== undefined || undefined,
    ...(repair !== undefined && repair.safekeeper === ownId && repair.timelines.length > 0
      ? { repair: repair.timelines, repairId: `${repair.podUid} ${repair.decidedAt}` }
      : { repair: own?.badReplicas }),
    acceptedLosses: own?.acceptedLosses,
    hasTimelines: status.protection?.timelines?.exist,
    namesAllTimelines: status.protection?.timelines?.areAllNamed,
    timelines: status.protection?.timelines?.groups,
    clusterUid: view.uid,
    storesAllTimelines: status.protection?.timelines?.areAllStored,
    serverName: spec.tls?.serverName,
  };
  return fitInto(pod, roster);
}

/**
 * Whether some timeline has a member that the operator has never seen. Safekeepers named in `spec.replace` are ignored: a replaced
 * safekeeper never runs again, and its successor is meant to start empty.
 */
function namesUnseenMember({ identities, spec, status }: ClusterView): boolean {
  const known = new Set([...identities.map(({ id }) => id), ...[...spec.replace].flat().map(Number)]);
  return status.records?.groups?.some(({ members = [] }) => members.some((id) => !known.has(id))) === true;
}

/**
 * Builds the roster (what `restore` is told about the cluster) for a future pod that replaces `pod` while no operator runs. The operator
 * stores this roster in advance in the MutatingAdmissionPolicy, so it must contain only facts that stay true. It therefore gives the peers'
 * DNS names, and lists no timelines. `restore` reads the timelines from the operator's ConfigMaps (the ledger) instead.
 */
export function standingRosterFor(view: ClusterView, discovery: PodDiscovery, pod: Pod, workload?: Workload): Roster {
  const {
    pod: _pod,
    repair: _repair,
    repairId: _repairId,
    namesAllTimelines: _names,
    timelines: _timelines,
    ...roster
  } = rosterFor({ ...view, pods: [] }, discovery, pod, workload);
  return withStableUrls({ ...roster, isNew: false, hasTimelines: true });
}

/**
 * Drops timelines from the roster until it fits Kubernetes' size limit for annotations. `restore` still finds their positions in the
 * ledger. If a dropped timeline needs a repair, that repair waits for a later restart. Timelines for which a person has accepted a loss of
 * commits are dropped last.
 */
function fitInto({ metadata }: Pod, roster: Roster): Roster {
  const others = Object.entries(metadata.annotations ?? {}).filter(([key]) => key !== podMarks.roster);
  const bytesMax = ANNOTATION_BYTES_MAX - RESERVED_BYTES - Buffer.byteLength(others.flat().join(''));
  const { acceptedLosses = [], repair = [], timelines = [] } = roster;
  const named = timelines.flatMap(({ names }) => names);
  const all = [...new Set([...acceptedLosses.map(({ timeline }) => timeline), ...repair, ...named])];
  let fitted = roster;
  for (let count = all.length; count > 0 && Buffer.byteLength(JSON.stringify(fitted)) > bytesMax;) {
    count = Math.floor(count * 0.9);
    const kept = new Set(all.slice(0, count));
    const groups = timelines.map(({ names, positions, ...common }) => ({
      ...common,
      names: names.filter((name) => kept.has(name)),
      positions: positions?.filter((_, at) => kept.has(names[at] ?? '')),
    }));
    fitted = {
      ...roster,
      acceptedLosses: acceptedLosses.filter(({ timeline }) => kept.has(timeline)),
      repair: repair.filter((name) => kept.has(name)),
      timelines: groups.filter(({ names }) => names.length > 0),
      namesAllTimelines: undefined,
    };
  }
  return fitted;
}

/** The address at which other pods reach this one. */
export function addressOf(pod: Pod | undefined, namespace: string, discovery: PodDiscovery): RosterPeer {
  if (pod === undefined) return {};
  // With plain HTTP, put the pod's IP address into the URL. A host name is needed only with HTTPS, to match the certificate.
  if (discovery.scheme === 'HTTP') return { url: urlOf(pod, namespace, { ...discovery, host: undefined }) };
  return { url: urlOf(pod, namespace, discovery), ip: pod.status?.podIP };
}
