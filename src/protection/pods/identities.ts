import { bounds } from '../../api/bounds.ts';
import type { SafekeeperClusterStatus } from '../../api/cluster-status.ts';
import { TIMELINE_FORM } from '../../api/fields.ts';
import {
  BAD_REPLICAS_MAX,
  HOST_LENGTH_MAX,
  type Identity,
  NAMED_TIMELINES_MAX,
  podMarks,
} from '../../api/protection.ts';
import { findCondition } from '../../kube/reporting/conditions.ts';
import { declaredId, findSafekeeper, flagValue, readLayout } from './layout.ts';
import { isTerminating, type Pod, slotOf, statedId } from './pod.ts';

/**
 * The most bytes that the lists `badReplicas` and `acceptedLosses` of all safekeepers together may take in the status. It is a third of
 * etcd's limit for one object.
 */
const REPAIR_BYTES_MAX = 512 * 1024;

/**
 * Updates the *identities*, which say which pod and which claim belong to each safekeeper id. The operator learns these facts from the
 * running safekeepers. An identity is dropped only when all of the following hold: the status no longer lists the safekeeper, the
 * safekeeper has no pod, and the cluster's condition `Ready` is true.
 */
export function learnIdentities(
  before: readonly Identity[],
  { safekeepers = [], conditions }: SafekeeperClusterStatus,
  pods: readonly Pod[],
  directoryOf: (id: number) => string | undefined,
  nextRepairOf: (id: number) => Pick<Identity, 'badReplicas' | 'acceptedLosses'> = () => ({}),
  hostTemplate?: string,
): Identity[] {
  const running = new Set<Identity>();
  const strangers = pods.filter((pod) => identify(pod, before) === undefined);
  const current = safekeepers.map(({ id, podUid, reachable, timelines, lost = 0 }): Identity => {
    const known = before.find((identity) => identity.id === id);
    const hasTimelines = timelines === undefined ? known?.hadTimelines : timelines + lost > 0;
    const identity = { ...known, id, hadTimelines: known?.hadTimelines === true || hasTimelines };
    const pod = pods.find(({ metadata }) => metadata.uid === podUid);
    if (pod === undefined || !reachable || isTerminating(pod))
      return {
        ...withStated(identity, pod ?? strangers.find((each) => statedId(each) === id)),
        badReplicas: withRequested(identity.badReplicas ?? [], pod),
      };
    const { badReplicas = [], acceptedLosses = [] } = nextRepairOf(id);
    const learned = {
      ...identity,
      ...describe(pod, directoryOf(id) ?? known?.dataDirectory),
      host: stableHostOf(pod, hostTemplate),
      badReplicas: withRequested(badReplicas, pod),
      acceptedLosses: acceptedLosses.length > 0 ? acceptedLosses.slice(0, NAMED_TIMELINES_MAX) : undefined,
    };
    running.add(learned);
    return learned;
  });
  const isHealthy = findCondition(conditions, 'Ready')?.status === 'True';
  const gone = before.filter(
    ({ id, slot }) =>
      (!isHealthy || pods.some((pod) => slotOf(pod) === slot)) && safekeepers.every((each) => each.id !== id),
  );
  const isTaken = (key: 'slot' | 'claim', identity: Identity) =>
    !running.has(identity) &&
    // A running safekeeper may have taken over the pod name or claim of one that is down. Remove the name or claim from the one that is
    // down, but only if the takeover is new. If the status already listed it for both, both keep it, and it then identifies neither.
    [...running].some(
      (other) => other[key] === identity[key] && before.find(({ id }) => id === other.id)?.[key] !== other[key],
    );
  const identities = [...current, ...gone]
    .map((identity) => ({
      ...identity,
      slot: isTaken('slot', identity) ? undefined : identity.slot,
      claim: isTaken('claim', identity) ? undefined : identity.claim,
    }))
    .slice(0, bounds.safekeeperCountMax)
    .sort((a, b) => a.id - b.id);
  return withFittingDecisions(identities);
}

/**
 * Shortens the lists of timelines for which a person has accepted a loss of commits (`acceptedLosses`), because the API server refuses a
 * status that is too large. Each safekeeper's list gets an equal share of the space. `restore` gets the dropped entries at a later restart
 * of the pod.
 */
function withFittingDecisions(identities: Identity[]): Identity[] {
  const decidedCount = identities.filter(({ acceptedLosses }) => acceptedLosses !== undefined).length;
  if (decidedCount === 0) return identities;
  const share = (REPAIR_BYTES_MAX - bytesOf(identities.map(({ badReplicas }) => badReplicas))) / decidedCount;
  return identities.map((identity) => {
    let bytes = 0;
    const fitting = identity.acceptedLosses?.filter((each, at) => (bytes += bytesOf(each)) <= share || at === 0);
    return fitting === undefined ? identity : { ...identity, acceptedLosses: fitting };
  });
}

function bytesOf(value: object): number {
  return Buffer.byteLength(JSON.stringify(value));
}

/**
 * A person can name a pod's safekeeper id in an annotation, but the pod's replacement will lack that annotation. So this function stores
 * the pod's name and claim under that id, and the operator recognizes the replacement by them. Nothing is known about the disk, so the
 * safekeeper is assumed to have had timelines.
 */
function withStated(identity: Identity, pod: Pod | undefined): Identity {
  const isStated = pod !== undefined && identity.slot === undefined && statedId(pod) === identity.id;
  return isStated ? { ...identity, ...describe(pod, undefined), hadTimelines: true } : identity;
}

/**
 * Removes the entries of `acceptedLosses` that the operator no longer acts on. Each entry tells `restore` that a person has accepted a loss
 * of commits on one timeline. If an old entry stayed, `restore` could much later mistake it for consent to a new loss.
 */
export function withoutSpentDecisions(
  identities: readonly Identity[],
  isInForce: (timeline: string, decision: string) => boolean,
): Identity[] {
  return identities.map((identity) => {
    const kept = identity.acceptedLosses?.filter(({ timeline, proposal }) => isInForce(timeline, proposal)) ?? [];
    return { ...identity, acceptedLosses: kept.length > 0 ? kept : undefined };
  });
}

/** The replicas to repair. The list begins with the replicas whose repair a person has requested in the pod's annotation. */
function withRequested(badReplicas: readonly string[], pod: Pod | undefined): string[] | undefined {
  const requested = pod?.metadata.annotations?.[podMarks.repair]?.split(',') ?? [];
  const all = new Set([...requested.filter((name) => new RegExp(TIMELINE_FORM.pattern).test(name)), ...badReplicas]);
  return all.size > 0 ? [...all].slice(0, BAD_REPLICAS_MAX) : undefined;
}

function describe(pod: Pod, dataDirectory: string | undefined): Omit<Identity, 'id'> {
  const layout = readLayout(pod, dataDirectory);
  const container = pod.status?.containerStatuses?.find(({ name }) => name === findSafekeeper(pod)?.name);
  const claim = layout.ok ? layout.value.volume?.persistentVolumeClaim?.claimName : undefined;
  return { slot: slotOf(pod), claim, dataDirectory, user: container?.user?.linux?.uid };
}

/**
 * A DNS name for the safekeeper. The name stays valid when the safekeeper's pod is replaced. The name must be in the pod's own namespace.
 * Otherwise pods that a backup tool has restored into another namespace would reach the original safekeepers.
 */
function stableHostOf(pod: Pod, template: string | undefined): string | undefined {
  const { name, namespace = '' } = pod.metadata;
  const { hostname, subdomain } = pod.spec;
  const [advertised] = flagValue(findSafekeeper(pod) ?? { name: '' }, '--advertise-pg')?.split(':') ?? [];
  const isOwn = new RegExp(
    `^(?!localhost)[a-z][a-z0-9-]*$|^([a-z0-9-]+\\.){1,2}${namespace}(\\.svc(\\.[a-z0-9.-]+)?)?$`,
  );
  const hosts = [
    slotOf(pod) === `pod/${name}`
      ? template?.replaceAll('{pod}', name).replaceAll('{namespace}', namespace)
      : undefined,
    hostname === undefined || subdomain === undefined ? undefined : `${hostname}.${subdomain}.${namespace}.svc`,
    advertised,
  ];
  return hosts.find((host) => host !== undefined && host.length <= HOST_LENGTH_MAX && isOwn.test(host));
}

/**
 * Derives the safekeeper's id from its pod, normally from `--id` on the command line. If the pod's spec does not show that value, the
 * function looks for a known safekeeper that had the same claim, or the same pod name or Deployment. Returns undefined unless exactly one
 * safekeeper matches.
 */
export function identify(pod: Pod, identities: readonly Identity[]): number | undefined {
  const declared = declaredId(pod);
  if (declared !== undefined) return declared;
  const claims = pod.spec.volumes?.flatMap((volume) => volume.persistentVolumeClaim?.claimName ?? []) ?? [];
  const byClaim = identities.filter(({ claim }) => claim !== undefined && claims.includes(claim));
  const ownSlot = slotOf(pod);
  const bySlot = identities.filter(({ slot }) => slot === ownSlot);
  const hasBoth = byClaim.length > 0 && bySlot.length > 0;
  const fitting = hasBoth ? byClaim.filter((each) => bySlot.includes(each)) : [...byClaim, ...bySlot];
  return fitting.length === 1 ? fitting[0]?.id : undefined;
}

/**
 * Looks up the data directory or the Unix user with which the pod's safekeeper last ran; `key` selects which of the two. If the value is
 * unknown, as for a new safekeeper, it is taken from the other safekeepers, provided that they all agree.
 */
export function learnedFor<Key extends 'dataDirectory' | 'user'>(pod: Pod, identities: readonly Identity[], key: Key) {
  const id = identify(pod, identities);
  const [common, other] = new Set(identities.map((each) => each[key]).filter((value) => value !== undefined));
  return identities.find((each) => each.id === id)?.[key] ?? (other === undefined ? common : undefined);
}

export function layoutOf(pod: Pod, identities: readonly Identity[]) {
  return readLayout(pod, learnedFor(pod, identities, 'dataDirectory'));
}
