import { Command } from 'commander';
import { checkCommand } from './check.ts';
import { reportCommand } from './report.ts';
import { addStatusOptions } from './status.ts';
import { approveCommand, forceDonorCommand, pauseCommand, resumeCommand } from './verbs/recoveries.ts';
import { rescueCommand } from './verbs/rescue.ts';
import { drainCommand, inspectPodCommand, repairCommand, replaceCommand } from './verbs/safekeepers.ts';

const NAME = 'kubectl safekeepers';

/** `kubectl safekeepers`: shows the status, with or without the word `status`, or runs a command that changes it. */
export function kubectlProgram(): Command {
  const status = addStatusOptions(new Command('status'), { program: NAME, commands: [] });
  const groups = {
    'See the state:': [status, checkCommand(NAME), inspectPodCommand(NAME), reportCommand(NAME)],
    'Decide on recoveries:': [
      approveCommand(NAME),
      rescueCommand(NAME),
      forceDonorCommand(NAME),
      pauseCommand(NAME),
      resumeCommand(NAME),
    ],
    'Change safekeepers:': [repairCommand(NAME), replaceCommand(NAME), drainCommand(NAME)],
  };
  const commands = Object.entries(groups).flatMap(([title, group]) => group.map((each) => each.helpGroup(title)));
  const program = addStatusOptions(new Command(NAME), {
    program: NAME,
    commands: [...commands.map((command) => command.name()), 'help'],
  });
  program.enablePositionalOptions();
  for (const command of commands) program.addCommand(command);
  return program.addHelpText(
    'after',
    '\nTo show a timeline that has the name of a command, give its type too: skt/approve.',
  );
}
