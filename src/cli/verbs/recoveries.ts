import { Command } from 'commander';
import { approve } from '../../admin/approve.ts';
import { forceDonor, type ForceDonorOptions } from '../../admin/force-donor.ts';
import { pause, resume } from '../../admin/pause.ts';
import { labels } from '../../api/names.ts';
import { parseOne } from '../../status/objects/targets.ts';
import { NameArgument } from '../completion/name-argument.ts';
import { durationOption } from '../options/values.ts';
import { addNamespaceOptions } from '../options/kube-options.ts';
import { withExamples } from '../process/help.ts';
import { addResultOption, openNamedSession, type VerbFlags, withResult } from './session.ts';
import { addSeveral, forEachChosen, type SeveralFlags } from './several.ts';

// The commands that decide on recoveries. src/admin does their work.

interface ApproveFlags extends SeveralFlags {
  readonly proposal?: string;
}

/**
 * `approve NAME…`: approves proposed recoveries. The exit code is 3 if the timeline has no proposal, or not the
 * expected one. With several timelines, it is 1 if any of them fails.
 */
export function approveCommand(program: string): Command {
  const command = addSeveral(
    new Command('approve').description('run the proposed recoveries of timelines'),
    new NameArgument('[names...]', 'timelines: NAME, skt/NAME or skt NAME…', 'proposed'),
  )
    .option(
      '--proposal <id>',
      'approve only if the proposed recovery has this id (status.proposal.id); for one timeline',
    )
    .action(async (args: string[], flags: ApproveFlags) => {
      if (flags.proposal !== undefined) parseOne(args);
      await forEachChosen(args, flags, 'proposed', (session, target) => approve(session, target, flags.proposal));
    });
  return withExamples(addResultOption(command), [
    [`${program} approve NAME`, 'approve the proposal that is open now'],
    [
      `${program} approve -l ${labels.cluster}=main`,
      'approve all proposed recoveries of a cluster, for example after a lost disk',
    ],
    [`${program} approve NAME -n neon --proposal ID`, 'approve only if the open proposal has this id'],
  ]);
}

/**
 * `force-donor NAME`: lets a recovery go ahead although it may lose WAL. The exit code is 3 if there is no such
 * proposal, or if the user does not confirm.
 */
export function forceDonorCommand(program: string): Command {
  const command = addNamespaceOptions(
    new Command('force-donor')
      .description('restore a timeline whose quorum is lost from a remaining replica, and give up the missing WAL')
      .addArgument(new NameArgument('<name...>', 'timeline: NAME, skt/NAME or skt NAME', 'forced')),
  )
    // The argument is variadic only to allow `skt NAME`. The command takes one timeline, so the usage shows one name.
    .usage('[options] <name>')
    .option('--proposal <id>', 'act only if the proposed recovery has this id (status.proposal.id)')
    .option('-y, --yes', 'do not ask for confirmation; what is lost is still printed')
    .action(async (args: string[], flags: ForceDonorOptions & VerbFlags) => {
      const target = parseOne(args);
      await using session = withResult(await openNamedSession(flags), flags);
      await forceDonor(session, target, flags);
    });
  return withExamples(addResultOption(command), [
    [`${program} force-donor NAME`, 'print what is lost, and ask'],
    [`${program} force-donor NAME --proposal ID --yes`, 'for scripts: exactly this proposal'],
  ]);
}

interface PauseFlags extends SeveralFlags {
  /** In milliseconds. */
  readonly for?: number;
}

const NAMES = 'NAME, skt/NAME, skt NAME… (timelines), skc/NAME or skc NAME… (clusters with all their timelines)';

/** `pause NAME…`: nothing is restored until `resume`, or until the time of `--for` is over. */
export function pauseCommand(program: string): Command {
  const command = addSeveral(
    new Command('pause').description(
      'pause the recoveries of a timeline or a whole cluster: the operator still reports, but repairs nothing',
    ),
    new NameArgument('[names...]', NAMES, 'any'),
  )
    .addOption(
      durationOption('--for', 'end the pause after this time, for example 2h; by default it lasts until resume'),
    )
    .action(async (args: string[], flags: PauseFlags) => {
      await forEachChosen(args, flags, 'all', (session, target) => pause(session, target, flags.for));
    });
  return withExamples(addResultOption(command), [
    [`${program} pause skc/main --for 2h`, 'a cluster, for two hours of maintenance'],
    [`${program} pause NAME`, 'a timeline, until it is resumed'],
  ]);
}

/** `resume NAME…`: ends a pause, whether it was set with or without `--for`. */
export function resumeCommand(program: string): Command {
  const command = addSeveral(
    new Command('resume').description('end the pause of a timeline or a cluster'),
    new NameArgument('[names...]', NAMES, 'any'),
  ).action((args: string[], flags: SeveralFlags) =>
    forEachChosen(args, flags, 'all', (session, target) => resume(session, target)),
  );
  return withExamples(addResultOption(command), [[`${program} resume skc/main`, 'a cluster and its timelines']]);
}
