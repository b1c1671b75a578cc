import { annotations, CLUSTER_RESOURCE, TIMELINE_RESOURCE } from '../api/names.ts';
import { describePause, readPause } from '../api/pause.ts';
import { formatTimestamp } from '../base/clock.ts';
import { isApiError } from '../kube/api-error.ts';
import { explained, type FoundObject } from '../status/objects/objects.ts';
import { formatTarget, type Target } from '../status/objects/targets.ts';
import { clusterOf, findOne } from './find.ts';
import type { Session } from './session.ts';
import { describeAdvice } from '../domain/advice.ts';

const ATTEMPTS_MAX = 10;

/** Pauses a cluster or a timeline. With a duration, the end of the pause is written to an annotation. Otherwise `spec.paused` is set. */
export async function pause(session: Session, target: Target, durationMs: number | undefined): Promise<void> {
  const { console, clock } = session;
  const found = await findOne(session, target);
  const title = formatTarget(found.kind, found.object.metadata.name);
  if (durationMs === undefined) {
    await patch(session, found, () => ({ spec: { paused: true } }));
    console.print(`${title} paused`);
    return;
  }
  // Timestamps are whole seconds, so the pause is rounded up.
  const until = formatTimestamp(Math.ceil((clock.wallTimeMs() + durationMs) / 1_000) * 1_000);
  await patch(session, found, () => ({ metadata: { annotations: { [annotations.pausedUntil]: until } } }));
  console.print(`${title} paused until ${until}`);
  if (found.object.spec.paused === true)
    console.warn(`The ${found.kind} stays paused after that time until you resume it, because spec.paused is true.`);
}

/** Ends the pauses of an object. A timeline stays paused while its cluster is. */
export async function resume(session: Session, target: Target): Promise<void> {
  const { console, clock } = session;
  const found = await findOne(session, target);
  const title = formatTarget(found.kind, found.object.metadata.name);
  const pauseOf = ({ spec, metadata }: FoundObject['object']) =>
    readPause(spec.paused === true, metadata, clock.wallTimeMs());
  if (pauseOf(found.object).kind === 'running') {
    console.print(`${title} is not paused`);
  } else {
    const changes = ({ spec, metadata }: FoundObject['object']) => ({
      ...(spec.paused === true ? { spec: { paused: false } } : {}),
      ...(metadata.annotations?.[annotations.pausedUntil] === undefined
        ? {}
        : { metadata: { annotations: { [annotations.pausedUntil]: null } } }),
    });
    await patch(session, found, changes);
    console.print(`${title} resumed`);
  }
  if (found.kind !== 'timeline') return;
  const cluster = await clusterOf(session, found.object);
  const why = cluster === undefined ? undefined : describePause(pauseOf(cluster), 'cluster');
  if (why === undefined) return;
  const text = 'Its cluster is paused, so nothing is restored yet';
  const address = { namespace: session.namespace, cluster: found.object.spec.clusterRef.name };
  console.warn(describeAdvice({ text, action: { kind: 'Resume', of: 'Cluster' }, note: why }, address));
}

/**
 * Patches the object, provided that it has not changed since it was read. After a conflict, reads the object again and
 * retries.
 */
async function patch(
  { client, signal }: Session,
  found: FoundObject,
  changesOf: (object: FoundObject['object']) => { readonly metadata?: object; readonly spec?: object },
): Promise<void> {
  const type = found.kind === 'cluster' ? CLUSTER_RESOURCE : TIMELINE_RESOURCE;
  let object: FoundObject['object'] = found.object;
  for (let attempt = 1; ; attempt++) {
    const { uid, resourceVersion } = object.metadata;
    const changes = changesOf(object);
    try {
      const metadata = { ...changes.metadata, uid, resourceVersion };
      await client.mergePatch(type, object.metadata, { ...changes, metadata }, signal);
      return;
    } catch (error) {
      if (!isApiError(error, 'Conflict') || attempt === ATTEMPTS_MAX) throw explained(error);
      object = await client.get<FoundObject['object']>(type, object.metadata, signal);
    }
  }
}
