import { Command } from 'commander';
import { checkCommand } from './check.ts';
import { reportCommand } from './report.ts';
import { addStatusOptions } from './status.ts';
import { approveCommand, forceDonorCommand, pauseCommand, resumeCommand } from './verbs/recoveries.ts';
import { drainCommand, inspectPodCommand, repairCommand, replaceCommand } from './verbs/safekeepers.ts';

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
  program.enablePositionalOptions();
  for (const command of commands) program.addCommand(command);
  program.hook('preSubcommand', (_program, command) => takeOptions(command, program));
  return program.addHelpText(
    'after',
    '\nA timeline that is called like a command is shown by type and name: skt/approve.',
  );
}

/** As in kubectl, options before the command are its own, and the last one wins. None is ignored. */
function takeOptions(command: Command, from: Command): void {
  for (const option of command.name() === 'help' ? [] : from.options) {
    const name = option.attributeName();
    if (from.getOptionValueSource(name) !== 'cli') continue;
    if (command.options.every(({ long }) => long !== option.long))
      command.error(`error: ${command.name()} has no option '${option.long}'`);
    command.setOptionValueWithSource(name, from.getOptionValue(name), 'config');
  }
}
