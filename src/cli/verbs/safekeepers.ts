import { Command, InvalidArgumentError, Option } from 'commander';
import { drain, type DrainOptions } from '../../admin/drain.ts';
import { inspectPod, type InspectPodOptions } from '../../admin/inspect-pod.ts';
import { repair, type RepairOptions } from '../../admin/repair.ts';
import { repairAll, type RepairAllOptions } from '../../admin/repair-all.ts';
import { replace, type ReplaceOptions } from '../../admin/replace.ts';
import { idOfSafekeeper, type NamedSafekeeper } from '../../admin/safekeeper-pod.ts';
import { BAD_REPLICAS_MAX } from '../../api/protection.ts';
import { badUsage } from '../../base/failure.ts';
import { parseTimelineId, type TenantTimelineId } from '../../domain/ids.ts';
import { addNamespaceOptions, type NamespaceFlags } from '../options/kube-options.ts';
import {
  addJsonOptions,
  idArgument,
  type JsonFlags,
  parseSafekeeperOrPod,
  parseTimelineArgument,
  wantsJson,
} from '../options/values.ts';
import { withExamples } from '../process/help.ts';
import { addResultOption, openNamedSession, openSession, type VerbFlags, withResult } from './session.ts';

// The commands about one safekeeper. src/admin does their work.

/**
 * The parsed flags of a command with these `Options`. The flag `Field` names a safekeeper by its id or by its pod,
 * whereas `Options` needs the id.
 */
type Named<Options, Field extends string> = VerbFlags & Omit<Options, Field> & { [Key in Field]?: NamedSafekeeper };

type RepairFlags = RepairOptions & RepairAllOptions & VerbFlags & { readonly all?: boolean };

/** `repair 3` and `repair --all`: exit code 3 when that is not safe, or was not confirmed. */
export function repairCommand(program: string): Command {
  const command = addNamespaceOptions(
    new Command('repair')
      .description("restart a safekeeper's pod, so that its restore container replaces bad replicas")
      .argument('[safekeeper]', 'id of the safekeeper, or name of its pod; not with --all', parseSafekeeperOrPod),
  )
    .addOption(
      new Option('--all', 'restart the pods of all safekeepers at the same time; all commits pause').conflicts([
        'newDisk',
        'acceptLoss',
        'timeline',
      ]),
    )
    .option('--dry-run', 'with --all: only check, and print the pods and the timelines')
    .option('--cluster <name>', 'SafekeeperCluster; not needed when the namespace has only one')
    .option('--new-disk', "also replace the pod's PersistentVolumeClaim by an empty one, when its node or disk is gone")
    .option('--accept-loss', 'with --new-disk: go on even if the old disk may have the last copy of commits')
    .addOption(
      new Option(
        '--timeline <timeline>',
        'replace this replica even if it looks healthy: <tenant id>/<timeline id>; may be repeated',
      )
        .argParser(collectTimelines)
        .conflicts('newDisk'),
    )
    .option('-y, --yes', 'do not ask; what is given up is still printed')
    .action(async (named: NamedSafekeeper | undefined, flags: RepairFlags) => {
      if ((named === undefined) !== (flags.all === true)) throw badUsage('give either a safekeeper or --all');
      if (flags.dryRun === true && flags.all !== true) throw badUsage('--dry-run needs --all');
      if (flags.acceptLoss === true && flags.newDisk !== true) throw badUsage('--accept-loss needs --new-disk');
      await using session = withResult(await openNamedSession(flags), flags);
      if (named === undefined) return await repairAll(session, flags);
      await repair(session, await idOfSafekeeper(session, named, flags.cluster), flags);
    });
  return withExamples(addResultOption(command), [
    [`${program} repair 3`, 'check that the other safekeepers can keep committing, and ask before the restart'],
    [`${program} repair 3 --new-disk`, 'give safekeeper 3 an empty disk, when its node is gone for good'],
    [`${program} repair --all`, 'when the repairs of several safekeepers wait for each other'],
  ]);
}

function collectTimelines(text: string, before: readonly TenantTimelineId[] = []): TenantTimelineId[] {
  if (before.length >= BAD_REPLICAS_MAX)
    throw new InvalidArgumentError(`It may be given ${BAD_REPLICAS_MAX} times at most.`);
  return [...before, parseTimelineArgument(text)];
}

/** `replace 3 --by 4`: exit code 3 when that is not safe, or was not confirmed. */
export function replaceCommand(program: string): Command {
  const command = addNamespaceOptions(
    new Command('replace')
      .description('give the timelines of a safekeeper that is gone for good to another one')
      .argument('<safekeeper>', 'id of the safekeeper that is gone, or name of its pod', parseSafekeeperOrPod),
  )
    .option('--by <id>', 'id or pod of its successor, which must be running already', parseSafekeeperOrPod)
    .option('--cluster <name>', 'SafekeeperCluster; not needed when the namespace has only one')
    .option('--undo', 'cancel the replacement, if nothing was copied yet')
    .option('-y, --yes', 'do not ask; what may go wrong is still printed')
    .action(async (named: NamedSafekeeper, flags: Named<ReplaceOptions, 'by'>) => {
      if ((flags.by === undefined) === (flags.undo !== true)) throw badUsage('give either --by or --undo');
      await using session = withResult(await openNamedSession(flags), flags);
      const idOf = (each: NamedSafekeeper) => idOfSafekeeper(session, each, flags.cluster);
      await replace(session, await idOf(named), {
        ...flags,
        by: flags.by === undefined ? undefined : await idOf(flags.by),
      });
    });
  return withExamples(addResultOption(command), [
    [`${program} replace 3 --by 4`, 'print the consequences, and ask for confirmation'],
    [`${program} replace 3 --undo`, 'cancel the replacement of safekeeper 3, if nothing was copied yet'],
  ]);
}

/** `drain 3 --to 4`: exit code 3 when that is not possible, or was not confirmed. */
export function drainCommand(program: string): Command {
  const command = addNamespaceOptions(
    new Command('drain')
      .description('move the timelines of a running safekeeper to another safekeeper')
      .argument(
        '<safekeeper>',
        'id of the safekeeper to take out of service, or name of its pod',
        parseSafekeeperOrPod,
      ),
  )
    .option('--to <id>', 'id or pod of the safekeeper that gets the timelines', parseSafekeeperOrPod)
    .option('--cluster <name>', 'SafekeeperCluster; not needed when the namespace has only one')
    .option('--undo', 'stop the drain: move no further timelines')
    .option('-y, --yes', 'do not ask; what may go wrong is still printed')
    .action(async (named: NamedSafekeeper, flags: Named<DrainOptions, 'to'>) => {
      if ((flags.to === undefined) === (flags.undo !== true)) throw badUsage('give either --to or --undo');
      await using session = withResult(await openNamedSession(flags), flags);
      const idOf = (each: NamedSafekeeper) => idOfSafekeeper(session, each, flags.cluster);
      await drain(session, await idOf(named), {
        ...flags,
        to: flags.to === undefined ? undefined : await idOf(flags.to),
      });
    });
  return withExamples(addResultOption(command), [
    [`${program} drain 3 --to 4`, 'print the consequences, and ask for confirmation'],
    [`${program} drain 3 --undo`, 'stop the drain: timelines that have not moved yet stay on safekeeper 3'],
  ]);
}

/**
 * `kubectl safekeepers inspect ID`: runs `inspect` in the safekeeper's pod, and exits with the exit code of that run.
 */
export function inspectPodCommand(program: string): Command {
  const command = addNamespaceOptions(
    new Command('inspect')
      .description("check a safekeeper's volume from an ephemeral container, also while its pod is in a crash loop")
      .argument('<safekeeper>', 'id of the safekeeper, or name of its pod', parseSafekeeperOrPod),
  )
    .option('--cluster <name>', 'SafekeeperCluster; not needed when the namespace has only one')
    .option('--deep', 'check every WAL record')
    .option('--timeline <id>', 'only this timeline', idArgument(parseTimelineId))
    .option('--image <image>', "the operator's image; by default that of the pod's restore container")
    .action(async (named: NamedSafekeeper, flags: InspectPodOptions & NamespaceFlags & JsonFlags) => {
      await using session = await openSession(flags);
      process.exitCode = await inspectPod(session, await idOfSafekeeper(session, named, flags.cluster), {
        ...flags,
        json: wantsJson(flags),
      });
    });
  return withExamples(addJsonOptions(command), [
    [`${program} inspect 3 --deep`, 'check every WAL record of safekeeper 3'],
  ]);
}
