import * as z from 'zod';
import { bounds } from './bounds.ts';
import { count, message, safekeeperId } from './fields.ts';
import { acceptedLossSchema, timelineGroupSchema } from './protection.ts';

// The data that the operator and the `restore` container exchange. After an upgrade of the operator, existing pods still have the older
// container. So add only optional fields, and never widen the meaning of a field: an older container would act on that field without
// knowing the new fields.

/**
 * What `restore` in one pod needs to know about the cluster. `restore` reads the roster from its pod's annotation, and needs no access to
 * the Kubernetes API.
 */
export type Roster = z.output<typeof rosterSchema>;
export type RosterPeer = Roster['peers'][number];
/** The report that `restore` leaves for the operator, as its container's termination message. */
export type RestoreReport = z.output<typeof reportSchema>;

/**
 * The revision of the `restore` container. Raise it whenever an existing container, if left unchanged, would protect less than the
 * container of this release. For containers with a lower revision, `check` prints a patch that updates them.
 */
export const CONTAINER_REVISION = 3;

/**
 * The environment variables through which `restore` reaches the safekeeper's remote storage. `STORAGE_VARIABLE` has the value of the
 * safekeeper's `--remote-storage`. Variables that are copied from the safekeeper's container get `INHERITED_PREFIX` before their names.
 *
 * `restore` reads these variables only for a rescue. If the settings were passed as a flag, or under their original names, they would
 * affect every start of the pod.
 */
export const STORAGE_VARIABLE = 'RESCUE_REMOTE_STORAGE';
export const INHERITED_PREFIX = 'RESCUE_ENV_';

const REPAIR_ID_LENGTH_MAX = 512;

const peerSchema = z.object({
  /** The peer's safekeeper id. Absent if the peer's pod has never reported an id. */
  id: safekeeperId().optional(),
  /** The address of the peer's HTTP API. Absent while the peer has no pod with an IP address. */
  url: z.url({ protocol: /^https?$/ }).optional(),
  /** The IP address of the host in `url`. It is given here because DNS may resolve only the names of ready pods. */
  ip: z.string().optional(),
  /** The peer's address with a DNS name that stays valid when the peer's pod is replaced. */
  stableUrl: z.url({ protocol: /^https?$/ }).optional(),
  /** True if no timeline is known to belong on this peer, so that `restore` does not wait for the peer. */
  isSpare: z.boolean().optional(),
  /** True if the peer's pod is created only after the pod with this roster is ready, as in an OrderedReady StatefulSet. */
  startsLater: z.boolean().optional(),
});

const rosterSchema = z.object({
  /** The id of this pod's safekeeper; absent when it is not known. */
  id: safekeeperId().optional(),
  /**
   * The namespace and the name of the pod for which the roster was written. `pod` is absent while Kubernetes has yet to generate the pod's
   * name.
   */
  namespace: z.string().optional(),
  pod: z.string().optional(),
  /**
   * The pod's IP address when the roster was written. If the pod's address has changed since, the peers' addresses may be out of date too.
   */
  podIp: z.string().optional(),
  peers: z.array(peerSchema).max(2 * bounds.safekeeperCountMax),
  /** Safekeepers that are gone for good. */
  replaced: z.array(safekeeperId()),
  /** The successors of the safekeepers in `replaced`. Absent in a roster of release 0.3.0 or earlier. */
  successors: z.array(safekeeperId()).optional(),
  /** The sets of members that are in use by timelines without a membership configuration. */
  memberSets: z.array(z.array(safekeeperId())),
  /** True if no safekeeper is known to have ever had a timeline. */
  isNew: z.boolean(),
  /** True if the operator knows every safekeeper that is a member of any timeline. */
  isComplete: z.boolean(),
  /** True if the operator never restarts this pod. A seal would then stay, because only a restart replaces it with a copy. */
  isUnmanaged: z.boolean().optional(),
  /** Replicas to replace, as tenant/timeline. */
  repair: z.array(z.string()).optional(),
  /** Identifies the restart that the operator has decided on for `repair`. Absent if the operator has decided on no restart. */
  repairId: z.string().max(REPAIR_ID_LENGTH_MAX).optional(),
  /** `hasTimelines`: whether the cluster has any timelines. `namesAllTimelines`: whether the field `timelines` lists all of them. */
  hasTimelines: z.boolean().optional(),
  namesAllTimelines: z.boolean().optional(),
  /**
   * `clusterUid`: the UID of the SafekeeperCluster whose ledger `restore` has to read. `storesAllTimelines`: whether that ledger lists
   * every timeline.
   */
  clusterUid: z.string().optional(),
  storesAllTimelines: z.boolean().optional(),
  timelines: z.array(timelineGroupSchema).optional(),
  acceptedLosses: z.array(acceptedLossSchema).optional(),
  /** The host name that the peers' TLS certificates must contain. */
  serverName: z.string().optional(),
});

const reportSchema = z.object({
  /** The {@link CONTAINER_REVISION} of the container that wrote this report. Absent in reports of release 0.1.1 or earlier. */
  revision: count().optional(),
  restored: count(),
  bytes: count(),
  quarantine: z.object({ entries: count(), bytes: count() }).optional(),
  /**
   * The timelines that `restore` has sealed. `timelines` has the ids of the first few. `ends` has, for each of those, the LSN at which its
   * replica in quarantine ends. `isManaged` means that the container reads a roster, so the operator may restart the pod.
   */
  sealed: z
    .object({
      count: count(),
      timelines: z.array(z.string()),
      ends: z.array(z.string()).optional(),
      isManaged: z.boolean(),
    })
    .optional(),
  /**
   * Why `restore` has left `count` timelines incomplete, or has ended with an error. `timelines` has the ids of the first few of those
   * timelines.
   */
  failure: z
    .object({
      reason: z.string(),
      message: message(),
      wasSealed: z.boolean().optional(),
      count: count(),
      timelines: z.array(z.string()),
    })
    .optional(),
  /**
   * The result of a test whether `restore` can reach its peers. The test runs alongside the container's other work. Absent if `restore`
   * knew no peer.
   */
  proof: z
    .object({
      /** The number of peers that allowed `restore` to read their list of timelines. */
      reached: count(),
      /** The first few peers that did not respond. */
      unreached: z.array(z.object({ url: z.string(), problem: message() })),
      /** Whether any peer has streamed WAL to `restore`. If streaming was tried and has failed, `streamProblem` says why. */
      streams: z.boolean(),
      streamProblem: message().optional(),
    })
    .optional(),
  /** Why `restore` would be unable to refill this disk if the disk were empty. */
  problem: message().optional(),
});

/**
 * Adapts a roster for use while no operator keeps it up to date. The peers are then addressed by their DNS names. Decisions to accept lost
 * commits are removed, because no operator can confirm that they still apply.
 */
export function withStableUrls({ podIp: _podIp, acceptedLosses: _acceptedLosses, ...roster }: Roster): Roster {
  // Leave out the entry for this safekeeper's previous pod, because the DNS name in that entry would lead to the present pod itself.
  const others = roster.peers.filter(({ id }) => id === undefined || id !== roster.id);
  return { ...roster, peers: others.map((peer) => ({ ...peer, url: peer.stableUrl, ip: undefined })) };
}

/** Returns undefined unless the text is a valid roster. */
export function parseRoster(text: string): Roster | undefined {
  return parseJson(rosterSchema, text);
}

/** Returns undefined unless the text is a valid report of `restore`. */
export function parseRestoreReport(text: string): RestoreReport | undefined {
  return parseJson(reportSchema, text);
}

const doneSchema = z.object({ repairId: z.string(), timelines: z.array(z.string()) });
/** The timelines, as `tenant/timeline`, whose replicas `restore` has replaced for one request of the operator. */
export type DoneRepair = z.output<typeof doneSchema>;

/** Returns undefined unless the text is a valid note of a finished repair. */
export function parseDoneRepair(text: string): DoneRepair | undefined {
  return parseJson(doneSchema, text);
}

function parseJson<Schema extends z.ZodType>(schema: Schema, text: string): z.output<Schema> | undefined {
  // Empty text is the usual case. Return early, because the exception from `JSON.parse` would take longer than all the rest of this
  // function.
  if (text === '') return undefined;
  try {
    return schema.parse(JSON.parse(text));
  } catch {
    return undefined;
  }
}

export type SealReport = Omit<NonNullable<RestoreReport['sealed']>, 'isManaged'>;
