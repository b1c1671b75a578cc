import { Command, Option } from 'commander';
import { rescue } from '../../admin/rescue/rescue.ts';
import { labels } from '../../api/names.ts';
import { badUsage } from '../../base/failure.ts';
import { shellWord } from '../../base/text.ts';
import { parseNamed } from '../../status/objects/targets.ts';
import { NameArgument } from '../completion/name-argument.ts';
import { connectionArguments } from '../../status/model/commands.ts';
import { durationOption, parseSafekeeperIdArgument } from '../options/values.ts';
import { EXIT } from '../process/errors.ts';
import { withExamples } from '../process/help.ts';
import { openNamedSession } from './session.ts';
import { addSeveral, checkSelector, type SeveralFlags } from './several.ts';

interface RescueFlags extends SeveralFlags {
  readonly gone?: number[];
  readonly deleteOutdated?: boolean;
  readonly cancel?: boolean;
  readonly retire?: boolean;
  readonly dryRun?: boolean;
  readonly yes?: boolean;
  readonly output?: 'json';
  /** In milliseconds. */
  readonly timeout: number;
}

const TIMEOUT_MS = 15 * 60_000;
const EXITS = { All: EXIT.done, Some: EXIT.partly, None: EXIT.refused } as const;

/**
 * `rescue`: the exit code is 3 if every rescue is refused or the user does not confirm, and 4 if some timelines remain
 * unrescued.
 */
export function rescueCommand(program: string): Command {
  const command = addSeveral(
    new Command('rescue').description('bring back timelines whose quorum is lost, from the WAL and data that are left'),
    new NameArgument(
      '[names...]',
      'timelines (NAME, skt/NAME) or clusters (skc/NAME); by default all in the namespace',
      'any',
    ),
  )
    .option(
      '--gone <ids>',
      'declare that these unreachable safekeepers will never start on their old disks again',
      parseIds,
    )
    .option('--delete-outdated', 'delete outdated replicas where no restore container can move them to quarantine')
    .addOption(
      new Option('--cancel', 'cancel rescues that have not reached their point of no return').conflicts('retire'),
    )
    .option(
      '--retire',
      'give up timelines whose rescue is refused for good, has lasted 15 minutes, or was abandoned twice',
    )
    .option('--dry-run', 'only print the plan')
    .option('-y, --yes', 'do not ask; the plan is still printed')
    .addOption(new Option('-o, --output <format>', 'print the plan or the result for scripts').choices(['json']))
    .addOption(
      durationOption(
        '--timeout',
        'stop waiting for the rescue after this time; the operator goes on with it',
        TIMEOUT_MS,
      ),
    )
    .action(async (args: string[], flags: RescueFlags) => {
      const { gone = [], deleteOutdated = false, dryRun = false, yes = false, output, timeout: timeoutMs } = flags;
      const { selector } = flags;
      // A script may pass an unset variable as the selector. That must not select all timelines.
      if (selector === '') throw badUsage('--selector is empty: give labels, or leave it out for all timelines');
      if (selector !== undefined) checkSelector(args, selector);
      const targets = args.length === 0 || selector !== undefined ? [] : parseNamed(args);
      await using session = await openNamedSession(flags);
      const words = [...args, ...(selector === undefined ? [] : ['-l', selector]), '-n', session.namespace];
      const commandLine = `${program} rescue ${words.map(shellWord).join(' ')}${connectionArguments(flags)}`;
      const order = flags.cancel === true ? 'Cancel' : flags.retire === true ? 'Retire' : 'Begin';
      const options = { targets, selector, gone, deleteOutdated, order, dryRun, yes, timeoutMs, commandLine } as const;
      process.exitCode = EXITS[await rescue(session, { ...options, isJson: output === 'json' })];
    });
  return withExamples(command, [
    [`${program} rescue -n neon`, 'print what is left and what is lost, ask for confirmation, and show the progress'],
    [`${program} rescue -l ${labels.tenant}=TENANT --dry-run`, 'only the plan, for one tenant'],
    [`${program} rescue skc/main --gone 3`, 'without safekeeper 3, whose node is gone'],
  ]);
}

function parseIds(text: string, before: number[] = []): number[] {
  return [...before, ...text.split(',').map((each) => Number(parseSafekeeperIdArgument(each.trim())))];
}
