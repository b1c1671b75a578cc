import { Command, CommanderError } from 'commander';
import { version } from '../base/version.ts';
import { printableOutput } from '../base/text.ts';
import { commandFirst } from './process/arguments.ts';
import { EXIT, exitCodeOf, finalText } from './process/errors.ts';
import { type Example, helpCommand, withExamples } from './process/help.ts';
import { connectionArguments, forReader } from '../status/model/commands.ts';

const NAME = 'safekeeper-operator';

/** Each command is loaded on demand, because most need only a small part of the program. */
const GROUPS: Readonly<Record<string, Readonly<Record<string, () => Promise<Command>>>>> = {
  'See the state:': {
    status: async () => (await import('./status.ts')).statusCommand(),
    check: async () => (await import('./check.ts')).checkCommand(NAME),
    report: async () => (await import('./report.ts')).reportCommand(NAME),
  },
  'Decide on recoveries:': {
    approve: async () => (await import('./verbs/recoveries.ts')).approveCommand(NAME),
    rescue: async () => (await import('./verbs/rescue.ts')).rescueCommand(NAME),
    'force-donor': async () => (await import('./verbs/recoveries.ts')).forceDonorCommand(NAME),
    pause: async () => (await import('./verbs/recoveries.ts')).pauseCommand(NAME),
    resume: async () => (await import('./verbs/recoveries.ts')).resumeCommand(NAME),
  },
  'Change safekeepers:': {
    repair: async () => (await import('./verbs/safekeepers.ts')).repairCommand(NAME),
    replace: async () => (await import('./verbs/safekeepers.ts')).replaceCommand(NAME),
    drain: async () => (await import('./verbs/safekeepers.ts')).drainCommand(NAME),
  },
  'Work on a disk:': {
    restore: async () => (await import('./restore.ts')).restoreCommand(),
    inspect: async () => (await import('./inspect.ts')).inspectCommand(),
    snapshot: async () => (await import('./snapshot.ts')).snapshotCommand(),
    install: async () => (await import('./install.ts')).installCommand(),
    agent: async () => (await import('./agent.ts')).agentCommand(),
  },
  'Set up:': {
    demo: async () => (await import('../../demo/command.ts')).demoCommand(),
    crds: async () => (await import('./crds.ts')).crdsCommand(),
    operator: async () => (await import('./operator.ts')).operatorCommand(),
    completion: async () => (await import('./completion/scripts.ts')).completionCommand(NAME),
  },
};

/**
 * Runs a command line (without node and the script) and returns the exit code. A command may set `process.exitCode`.
 */
export async function runProgram(argv: readonly string[]): Promise<number> {
  const [first, ...rest] = argv;
  if (first === COMPLETE) return await printCompletions(await loadProgram(rest.find(isWord)), rest);
  const program = await loadProgram(first);
  const words = commandFirst(argv, program.commands, program);
  const asked = words.find(isWord);
  const isUnknown =
    asked !== undefined &&
    words.some((word) => word === '--help' || word === '-h') &&
    program.commands.every((command) => command.name() !== asked);
  // For an unknown command with `--help`, commander would show the general help. Pass only the command, to get an
  // error.
  return await execute(program, isUnknown ? [asked] : words);
}

/** Runs `kubectl safekeepers`. */
export async function runKubectlPlugin(argv: readonly string[]): Promise<number> {
  const { kubectlProgram } = await import('./kubectl-program.ts');
  return await runLoadedPlugin(kubectlProgram(), argv);
}

/**
 * Like {@link runKubectlPlugin}, but the caller has already loaded the commands. A simulation in virtual time needs
 * this, because it cannot wait for a dynamic import.
 */
export async function runLoadedPlugin(plugin: Command, argv: readonly string[]): Promise<number> {
  const program = withCommonOptions(plugin);
  const warn = (flag: string, command: string) =>
    process.stderr.write(printableOutput(`Warning: ${flag} has no effect on ${command}.\n`));
  return await execute(program, commandFirst(argv, program.commands, program, warn));
}

/** Completes a command line of `kubectl safekeepers` for kubectl. */
export async function runKubectlCompletion(words: readonly string[]): Promise<number> {
  const { kubectlProgram } = await import('./kubectl-program.ts');
  return await printCompletions(withCommonOptions(kubectlProgram()), words);
}

/** The command that the scripts of `completion` call. */
const COMPLETE = '__complete';

async function printCompletions(program: Command, words: readonly string[]): Promise<number> {
  const { printCandidates } = await import('./completion/candidates.ts');
  await printCandidates(program, words);
  return EXIT.done;
}

/** Builds the program with only the command `asked` loaded. If no command has that name, all commands are loaded. */
export async function loadProgram(asked: string | undefined): Promise<Command> {
  const program = new Command(NAME).description('Restores lost replicas of Neon timelines on safekeepers');
  const all = Object.entries(GROUPS).flatMap(([group, commands]) =>
    Object.entries(commands).map(([name, load]) => ({ group, name, load })),
  );
  const known = all.filter(({ name }) => name === asked);
  for (const { group, load } of known.length > 0 ? known : all) program.addCommand((await load()).helpGroup(group));
  return withCommonOptions(withExamples(program, EXAMPLES));
}

const EXAMPLES: readonly Example[] = [
  [`${NAME} demo`, 'see it at work on this machine: a disk is lost, and its timelines heal'],
  [`${NAME} crds | kubectl apply -f -`, 'install the CRDs that the operator needs'],
  [`${NAME} status -A`, 'show the redundancy of all clusters and timelines'],
  [`${NAME} help restore`, 'show the options and examples of a command'],
];

function withCommonOptions(program: Command): Command {
  program.version(version).showHelpAfterError('(add --help for the accepted forms)').exitOverride();
  program.configureOutput({ outputError: (text, write) => write(printableOutput(withoutSecretArgument(text))) });
  program.configureHelp({
    subcommandTerm: (command) => `${command.name()} ${command.usage()}`,
    // By default, commander does not wrap descriptions that get fewer than 40 columns. On a usual terminal, only 38 are
    // left beside the longest option.
    minWidthToWrap: 30,
  });
  for (const command of [program, ...program.commands]) {
    if (command !== program) command.copyInheritedSettings(program);
    command.option('--debug', 'show where an error happened in the program, and its causes');
  }
  return program.helpCommand(false).addCommand(helpCommand(program).helpGroup('Learn more:'));
}

/**
 * Removes the invalid argument that commander quotes in its error, if that argument may contain a secret. All of it is
 * removed, because in a malformed value one cannot tell where a password ends.
 */
function withoutSecretArgument(error: string): string {
  return error.replace(/(?<=argument|value) '.*'(?= is invalid)/s, (quoted) =>
    /@|(secret|password|token|key)\w*\s*=/i.test(quoted) ? '' : quoted,
  );
}

async function execute(program: Command, argv: readonly string[]): Promise<number> {
  const reader = { connectionArguments: '' };
  program.hook('preAction', (_program, command) => {
    reader.connectionArguments = connectionArguments(command.opts());
  });
  try {
    await program.parseAsync(argv, { from: 'user' });
    return typeof process.exitCode === 'number' ? process.exitCode : EXIT.done;
  } catch (error) {
    if (error instanceof CommanderError) return error.exitCode === 0 ? EXIT.done : EXIT.usage;
    const isDebug = [program, ...program.commands].some(
      (command) => command.opts<{ debug?: boolean }>().debug === true,
    );
    process.stderr.write(`${forReader(finalText(error, isDebug), reader)}\n`);
    return exitCodeOf(error);
  }
}

function isWord(argument: string): boolean {
  return !argument.startsWith('-');
}
