import type { SafekeeperTimeline } from '../api/resources.ts';
import { findObjects, type FoundObject, notFound } from '../status/objects/objects.ts';
import type { Target } from '../status/objects/targets.ts';
import { badUsage } from '../base/failure.ts';
import type { Session } from './session.ts';

/** Finds one object. Throws a Failure `NotFound` or `BadUsage`. */
export async function findOne({ client, namespace, signal }: Session, target: Target): Promise<FoundObject> {
  const [found, another] = await findObjects(client, namespace, target, signal);
  if (found === undefined) throw await notFound(client, namespace, target, [], signal);
  if (another !== undefined) {
    const { name } = target;
    throw badUsage(`there is a cluster and a timeline "${name}": write skc/${name} or skt/${name}`);
  }
  return found;
}

/** Finds one timeline. Throws a Failure `NotFound` or `BadUsage`. */
export async function findTimeline(
  { client, namespace, signal }: Session,
  target: Target,
): Promise<SafekeeperTimeline> {
  const found = target.kind === 'cluster' ? [] : await findObjects(client, namespace, target, signal);
  for (const each of found) if (each.kind === 'timeline') return each.object;
  if (target.kind === 'cluster' || found.length > 0) {
    throw badUsage(`proposals are made for timelines, and "${target.name}" is a cluster`);
  }
  throw await notFound(client, namespace, { ...target, kind: 'timeline' }, [], signal);
}
