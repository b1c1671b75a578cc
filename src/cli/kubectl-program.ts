import { Command } from 'commander';
import { checkCommand } from './check.ts';
import { reportCommand } from './report/command.ts';
import { addStatusOptions } from './status.ts';
import { approveCommand } from './verbs/approve.ts';
import { drainCommand } from './verbs/drain.ts';
import { forceDonorCommand } from './verbs/force-donor.ts';
import { inspectPodCommand } from './verbs/inspect-pod.ts';
import { pauseCommand, resumeCommand } from './verbs/pause.ts';
import { repairCommand } from './verbs/repair.ts';
import { replaceCommand } from './verbs/replace.ts';

const NAME = 'kubectl safekeepers';

/** `kubectl safekeepers`: shows the status, with or without the word `status`, or runs a command that changes it. */
export function kubectlProgram(): Command {
  const status = addStatusOptions(new Command('status'), { program: NAME, commands: [] });
  const decisions = [
    approveCommand(NAME),
    pauseCommand(NAME),
    resumeCommand(NAME),
    forceDonorCommand(NAME),
    replaceCommand(NAME),
    drainCommand(NAME),
    repairCommand(NAME),
    inspectPodCommand(NAME),
  ];
  const commands = [status, checkCommand(NAME), ...decisions, reportCommand(NAME)];
  const program = addStatusOptions(new Command(NAME), {
    program: NAME,
    commands: [...commands.map((command) => command.name()), 'help'],
  });
  // Options of a command must follow it; those of the status may be anywhere.
  program.enablePositionalOptions();
  for (const command of commands) program.addCommand(command);
  program.hook('preSubcommand', (_program, command) => {
    if (command === status) takeOptions(status, program);
  });
  return program.addHelpText(
    'after',
    '\nA timeline that is called like a command is shown by type and name: skt/approve.',
  );
}

/** Options before the command apply to it, unless it has others. */
function takeOptions(command: Command, from: Command): void {
  for (const option of from.options) {
    const name = option.attributeName();
    if (from.getOptionValueSource(name) !== 'cli') continue;
    command.setOptionValueWithSource(name, from.getOptionValue(name), 'config');
  }
}
