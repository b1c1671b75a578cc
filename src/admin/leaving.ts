import { CLUSTER_RESOURCE, TIMELINE_RESOURCE } from '../api/names.ts';
import type { SafekeeperCluster, SafekeeperTimeline } from '../api/resources.ts';
import { countOf } from '../base/text.ts';
import { parseDuration } from '../base/units.ts';
import type { SafekeeperId } from '../domain/ids.ts';
import { KubeApiError } from '../kube/api-error.ts';
import { explained, listObjects } from '../status/objects/objects.ts';
import type { Session } from './session.ts';

// Shared by the commands that take a safekeeper out of its timelines.

/** While many timelines change, the operator writes the cluster's status all the time. */
const WRITE_ATTEMPTS = 10;

/** What the timelines say about a safekeeper's replacement. */
export interface Survey {
  /** Timelines that it has, or had when it last responded. */
  readonly timelines: number;
  /** Timelines whose members only a membership change can replace. */
  readonly configured: number;
  /** Timelines that its successor has by now. */
  readonly moved: number;
  /** Those of them whose members the storage controller has changed. */
  readonly movedByController: number;
  /** Timelines that lack another replica as well. */
  readonly exposed: number;
  /** Timelines with a configuration that names the successor already, so that it cannot take the place. */
  readonly shared: number;
  /** The same for timelines without a configuration. */
  readonly sharedPlain: number;
  /** Whether the successor can take no place at all: each known timeline is one of the latter. */
  readonly isUseless: boolean;
  /** Whether some of its timelines have no object, so that `exposed` may be too low. */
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
  // Not every timeline has an object, and those without one are like the others.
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

/** Fails when the spec has changed since it was read. The operator may write the status at any time. */
export async function write(
  { client, signal }: Session,
  { metadata }: SafekeeperCluster,
  spec: Pick<SafekeeperCluster['spec'], 'replace' | 'drain'>,
): Promise<void> {
  const { uid, generation } = metadata;
  // An empty list is removed.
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

/** Adds an entry. Those that name the leaving safekeeper as their successor go on to the new one. */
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

/** Result of an `--undo` that found nothing: the id may be mistyped while another safekeeper is on its way out. */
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
    `${count(shared)} ${shared === 1 ? 'is' : 'are'} on safekeeper ${successor} already, and cannot move there. When the other timelines have moved, name another safekeeper to take the rest.`,
  ];
}

export function count(timelines: number): string {
  return countOf(timelines, 'timeline');
}
