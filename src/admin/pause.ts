import { Command } from 'commander';
import { annotations, CLUSTER_RESOURCE, TIMELINE_RESOURCE } from '../api/names.ts';
import { describePause, readPause } from '../api/pause.ts';
import { formatTimestamp } from '../base/clock.ts';
import { isApiError } from '../kube/api-error.ts';
import { durationOption } from '../cli/options/duration-option.ts';
import { NameArgument } from '../cli/completion/name-argument.ts';
import { withExamples } from '../cli/process/help.ts';
import { explained, type FoundObject } from '../status/objects/objects.ts';
import { formatTarget, type Target } from '../status/objects/targets.ts';
import { findOne } from './find-one.ts';
import { clusterOf } from './obstacles.ts';
import { addSeveral, forEachChosen, type SeveralFlags } from '../cli/verbs/several.ts';
import type { Session } from './session.ts';

interface PauseFlags extends SeveralFlags {
  /** In milliseconds. */
  readonly for?: number;
}

const ATTEMPTS_MAX = 10;
const NAMES = 'NAME, skt/NAME, skt NAME… (timelines), skc/NAME or skc NAME… (clusters with all their timelines)';

/** `pause NAME…`: nothing is restored until `resume`, or until the time of `--for` is over. */
export function pauseCommand(program: string): Command {
  const command = addSeveral(
    new Command('pause').description('pause recoveries: the operator only observes a timeline or a whole cluster'),
    new NameArgument('[names...]', NAMES, 'any'),
  )
    .addOption(
      durationOption('--for', 'end the pause after this time, for example 2h; by default it lasts until resume'),
    )
    .action(async (args: string[], flags: PauseFlags) => {
      await forEachChosen(args, flags, 'all', (session, target) => pause(session, target, flags.for));
    });
  return withExamples(command, [
    [`${program} pause skc/main --for 2h`, 'a cluster, for two hours of maintenance'],
    [`${program} pause NAME`, 'a timeline, until it is resumed'],
  ]);
}

/** `resume NAME…`: ends both kinds of pause. */
export function resumeCommand(program: string): Command {
  const command = addSeveral(
    new Command('resume').description('end the pause of a timeline or a cluster'),
    new NameArgument('[names...]', NAMES, 'any'),
  ).action((args: string[], flags: SeveralFlags) =>
    forEachChosen(args, flags, 'all', (session, target) => resume(session, target)),
  );
  return withExamples(command, [[`${program} resume skc/main`, 'a cluster and its timelines']]);
}

/** Pauses an object: for a time by the annotation, otherwise by its spec. */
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
  if (found.object.spec.paused === true) console.warn('It is paused by spec.paused, too, which does not expire.');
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
  if (why !== undefined)
    console.warn(
      `Its cluster is paused, so nothing is restored yet: resume skc/${found.object.spec.clusterRef.name}. ${why}`,
    );
}

/** Writes only if the object has not changed since it was read, and tries again while others write it. */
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
