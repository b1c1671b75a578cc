import { CLUSTER_RESOURCE, TIMELINE_RESOURCE } from '../api/names.ts';
import type { SafekeeperCluster, SafekeeperTimeline } from '../api/resources.ts';
import { countOf } from '../base/text.ts';
import { parseDuration } from '../base/units.ts';
import type { SafekeeperId } from '../domain/ids.ts';
import { KubeApiError } from '../kube/api-error.ts';
import { explained, listObjects } from '../status/objects/objects.ts';
import type { Session } from './session.ts';

// Code shared by the commands `drain` and `replace`, which move a safekeeper's timelines to another safekeeper.

/**
 * How many times the write of the cluster's spec is attempted. The write can conflict repeatedly, because the operator writes the cluster's
 * status all the time while many timelines change.
 */
const WRITE_ATTEMPTS = 10;

/**
 * Counts of the timelines that are affected when a safekeeper is drained or replaced. The *successor* is the safekeeper that takes over.
 */
export interface Survey {
  /** Timelines that the leaving safekeeper has, or had when it last responded. */
  readonly timelines: number;
  /** Timelines with a membership configuration. Only the storage controller can change the members of such a timeline. */
  readonly configured: number;
  /** Timelines that have already moved to the successor. */
  readonly moved: number;
  /** How many of the timelines in `moved` were moved by the storage controller, because they have a membership configuration. */
  readonly movedByController: number;
  /** Timelines whose replica on another safekeeper is not in the state `Present` either. */
  readonly exposed: number;
  /** Timelines whose membership configuration already names the successor. They cannot move, because a safekeeper cannot count twice. */
  readonly shared: number;
  /** Timelines without a membership configuration of which the successor is already a member. They cannot move either. */
  readonly sharedPlain: number;
  /** Whether no timeline can move to the successor, because every timeline that has a SafekeeperTimeline is counted in `sharedPlain`. */
  readonly isUseless: boolean;
  /** Whether some of the leaving safekeeper's timelines have no SafekeeperTimeline. They were not examined, so `exposed` may be too low. */
  readonly isPartial: boolean;
  /** Average duration of the last recoveries; undefined when there was none. */
  readonly recoveryMs: number | undefined;
}

// oxlint-disable-next-line complexity
export async function survey(
  { client, signal }: Session,
  { metadata, spec, status }: SafekeeperCluster,
  safekeeper: SafekeeperId,
  successor: SafekeeperId | undefined,
): Promise<Survey> {
  const { namespace } = metadata;
  const id = Number(safekeeper);
  const nothing = {
    timelines: 0,
    configured: 0,
    moved: 0,
    movedByController: 0,
    exposed: 0,
    shared: 0,
    sharedPlain: 0,
  };
  let seen = { ...nothing };
  let [durationMs, recoveries] = [0, 0];
  const restart = () => {
    seen = { ...nothing };
    [durationMs, recoveries] = [0, 0];
  };
  for await (const timeline of listObjects<SafekeeperTimeline>(
    client,
    TIMELINE_RESOURCE,
    { namespace },
    signal,
    restart,
  )) {
    if (timeline.spec.clusterRef.name !== metadata.name) continue;
    const { members = [], replicas = [], history = [], replacement } = timeline.status ?? {};
    for (const { outcome, duration } of history) {
      if (outcome !== 'Recovered') continue;
      durationMs += parseDuration(duration);
      recoveries++;
    }
    const isConfigured = replicas.some(({ generation = '0' }) => generation !== '0');
    if (replacement?.safekeepers.includes(id) === true && replacement.hasMoved) {
      seen.moved++;
      if (isConfigured) seen.movedByController++;
    }
    if (!members.includes(id)) continue;
    seen.timelines++;
    if (isConfigured) seen.configured++;
    if (successor !== undefined && members.includes(Number(successor))) seen[isConfigured ? 'shared' : 'sharedPlain']++;
    if (replicas.some((replica) => replica.safekeeperId !== id && replica.state !== 'Present')) seen.exposed++;
  }
  const listed = status?.safekeepers?.find((entry) => entry.id === id)?.timelines ?? 0;
  const recoveryMs = recoveries === 0 ? undefined : durationMs / recoveries;
  const all = Math.max(seen.timelines, listed);
  // Not every timeline has a SafekeeperTimeline. If all timelines that have such an object have a membership configuration, assume that the
  // rest have a configuration too. If no timeline has an object, assume so if the spec names a storage controller.
  const areAllConfigured =
    seen.timelines === 0 ? spec.storageController !== undefined : seen.configured === seen.timelines;
  const isUseless = seen.timelines > 0 && seen.sharedPlain === seen.timelines;
  return {
    ...seen,
    isUseless,
    isPartial: seen.timelines < all,
    timelines: all,
    configured: areAllConfigured ? all : seen.configured,
    recoveryMs,
  };
}

/**
 * Writes `spec.replace` or `spec.drain`. Fails if the cluster's spec has changed since it was read. If only the status has changed, which
 * the operator may write at any time, the write is tried again.
 */
export async function write(
  { client, signal }: Session,
  { metadata }: SafekeeperCluster,
  spec: Pick<SafekeeperCluster['spec'], 'replace' | 'drain'>,
): Promise<void> {
  const { uid, generation } = metadata;
  // Write null instead of an empty list, so that the merge patch removes the field from the spec.
  const lists = Object.fromEntries(
    Object.entries(spec).map(([field, entries]) => [field, entries?.length === 0 ? null : entries]),
  );
  let { resourceVersion } = metadata;
  for (let attempt = 1; ; attempt++) {
    try {
      const patch = { metadata: { uid, resourceVersion }, spec: lists };
      await client.mergePatch(CLUSTER_RESOURCE, metadata, patch, signal);
      return;
    } catch (error) {
      const isConflict = error instanceof KubeApiError && error.code === 409;
      const now = isConflict ? await client.get(CLUSTER_RESOURCE, metadata, signal) : undefined;
      if (now?.metadata.uid !== uid || now?.metadata.generation !== generation || attempt === WRITE_ATTEMPTS)
        throw explained(error);
      resourceVersion = now?.metadata.resourceVersion;
    }
  }
}

/**
 * Adds an entry to `spec.replace` or `spec.drain`. If earlier entries name the leaving safekeeper as their successor, they are changed to
 * name the new entry's successor.
 */
export function withEntry<Entry extends { readonly safekeeper: number }>(
  others: readonly Entry[],
  entry: Entry,
  field: keyof Entry,
): Entry[] {
  return [
    ...others.map((each) => (each[field] === entry.safekeeper ? { ...each, [field]: entry[field] } : each)),
    entry,
  ];
}

/**
 * The message for an `--undo` of a safekeeper that is not being drained or replaced. The message lists the safekeepers that are, because
 * the person may have mistyped the id.
 */
export function notLeaving(
  safekeeper: SafekeeperId,
  leaving: 'drained' | 'replaced',
  others: ReadonlyArray<{ readonly safekeeper: number }>,
): string {
  const rest = others.length === 0 ? '' : `, only ${others.map((entry) => entry.safekeeper).join(', ')}`;
  return `unchanged: safekeeper ${safekeeper} is not ${leaving}${rest}`;
}

/** Says which timelines do not move. */
export function staying({ shared }: Survey, successor: SafekeeperId): string[] {
  if (shared === 0) return [];
  return [
    `${count(shared)} cannot move to safekeeper ${successor}, which is already one of ${shared === 1 ? 'its' : 'their'} members. When the other timelines have moved, name another safekeeper to take the rest.`,
  ];
}

export function count(timelines: number): string {
  return countOf(timelines, 'timeline');
}
