import * as z from 'zod';
import { bounds } from './bounds.ts';
import { count, message, safekeeperId } from './fields.ts';
import { acceptedLossSchema, timelineGroupSchema } from './protection.ts';

// What the operator and the `restore` container tell each other. Pods outlive upgrades: only add optional fields,
// and never widen the meaning of one, because an older container acts on it without knowing the new fields.

/** The cluster as one pod needs to know it. The pod reads it from its own annotation, without access to any API. */
export type Roster = z.output<typeof rosterSchema>;
export type RosterPeer = Roster['peers'][number];
/** The container's termination message. */
export type RestoreReport = z.output<typeof reportSchema>;

/** Raise it when a container that is left as it was protects less than today's. `check` then prints its patch. */
export const CONTAINER_REVISION = 3;

/**
 * The variable with the safekeeper's `--remote-storage`, and the prefix of those that the container has from the safekeeper's.
 * Only a rescue reads them. As a flag, or under their own names, they would change every start.
 */
export const STORAGE_VARIABLE = 'RESCUE_REMOTE_STORAGE';
export const INHERITED_PREFIX = 'RESCUE_ENV_';

const peerSchema = z.object({
  /** Absent for a pod that has never reported one. */
  id: safekeeperId().optional(),
  /** Absent while it has no pod with an address. */
  url: z.url({ protocol: /^https?$/ }).optional(),
  /** The IP address for the host name of `url`, because DNS may know only ready pods. */
  ip: z.string().optional(),
  /** By a DNS name that also leads to its next pod. */
  stableUrl: z.url({ protocol: /^https?$/ }).optional(),
  /** No timeline is known to belong there, so nobody waits for it. */
  isSpare: z.boolean().optional(),
  /** Its pod is created only when this one is ready. */
  startsLater: z.boolean().optional(),
});

const rosterSchema = z.object({
  /** Of this pod's safekeeper; absent when it is not known. */
  id: safekeeperId().optional(),
  /** Of the pod that it was written for; a name that is generated is absent at first. */
  namespace: z.string().optional(),
  pod: z.string().optional(),
  /** The pod's address when the roster was written. With another one, those of the peers may be outdated, too. */
  podIp: z.string().optional(),
  peers: z.array(peerSchema).max(2 * bounds.safekeeperCountMax),
  /** Safekeepers that are gone for good. */
  replaced: z.array(safekeeperId()),
  /** The safekeepers that take their places. Absent in a roster of release 0.3.0 or earlier. */
  successors: z.array(safekeeperId()).optional(),
  /** Members of timelines without a membership configuration. */
  memberSets: z.array(z.array(safekeeperId())),
  /** No safekeeper is known to have ever had a timeline. */
  isNew: z.boolean(),
  /** Every member of a timeline is among the known safekeepers. */
  isComplete: z.boolean(),
  /** The operator never restarts this pod, so nothing would replace a seal. */
  isUnmanaged: z.boolean().optional(),
  /** Replicas to replace, as tenant/timeline. */
  repair: z.array(z.string()).optional(),
  /** Whether there are timelines now, and those that the operator names. */
  hasTimelines: z.boolean().optional(),
  namesAllTimelines: z.boolean().optional(),
  /** Whose ledger counts, and whether that has every timeline. */
  clusterUid: z.string().optional(),
  storesAllTimelines: z.boolean().optional(),
  timelines: z.array(timelineGroupSchema).optional(),
  acceptedLosses: z.array(acceptedLossSchema).optional(),
  /** The name that the peers' certificates carry. */
  serverName: z.string().optional(),
});

const reportSchema = z.object({
  /** {@link CONTAINER_REVISION} of its release; absent up to 0.1.1. */
  revision: count().optional(),
  restored: count(),
  bytes: count(),
  quarantine: z.object({ entries: count(), bytes: count() }).optional(),
  /**
   * `timelines` has the ids of the first ones, and `ends` the LSNs at which their replicas in quarantine end. `isManaged`: the container
   * reads a roster, so the operator may restart it.
   */
  sealed: z
    .object({
      count: count(),
      timelines: z.array(z.string()),
      ends: z.array(z.string()).optional(),
      isManaged: z.boolean(),
    })
    .optional(),
  /** Why it has left `count` timelines incomplete, or has ended with an error. `timelines` has the ids of the first ones. */
  failure: z
    .object({
      reason: z.string(),
      message: message(),
      wasSealed: z.boolean().optional(),
      count: count(),
      timelines: z.array(z.string()),
    })
    .optional(),
  /** What it has tried beside its work. Absent when it knew no peer. */
  proof: z
    .object({
      /** Peers that have let it read their timelines. */
      reached: count(),
      /** The first ones that did not respond. */
      unreached: z.array(z.object({ url: z.string(), problem: message() })),
      /** Whether one has streamed WAL to it, and otherwise why not, if it has tried. */
      streams: z.boolean(),
      streamProblem: message().optional(),
    })
    .optional(),
  /** Why the container could not have refilled this disk. */
  problem: message().optional(),
});

/** The roster for a time when no operator says where the peers are. Nobody confirms a rescue's decisions then either. */
export function withStableUrls({ podIp: _podIp, acceptedLosses: _acceptedLosses, ...roster }: Roster): Roster {
  // The name of its own safekeeper leads to this very pod.
  const others = roster.peers.filter(({ id }) => id === undefined || id !== roster.id);
  return { ...roster, peers: others.map((peer) => ({ ...peer, url: peer.stableUrl, ip: undefined })) };
}

/** Undefined for any other text. */
export function parseRoster(text: string): Roster | undefined {
  return parseJson(rosterSchema, text);
}

/** Undefined for any other text. */
export function parseRestoreReport(text: string): RestoreReport | undefined {
  return parseJson(reportSchema, text);
}

function parseJson<Schema extends z.ZodType>(schema: Schema, text: string): z.output<Schema> | undefined {
  // The usual case, for which an exception would cost more than all else.
  if (text === '') return undefined;
  try {
    return schema.parse(JSON.parse(text));
  } catch {
    return undefined;
  }
}

export type SealReport = Omit<NonNullable<RestoreReport['sealed']>, 'isManaged'>;
