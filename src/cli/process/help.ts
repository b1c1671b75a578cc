import { Argument, Command } from 'commander';
import { didYouMean, nearNames } from '../../base/near-names.ts';
import { shellWordsOf } from '../../base/text.ts';
import { wrapWords } from '../../terminal/line.ts';
import { badUsage } from '../../base/failure.ts';

const HELP_WIDTH = 80;

/** A command line with its purpose in a few words. */
export type Example = readonly [commandLine: string, purpose: string];

/** Adds examples to the command's `--help`, and `notes`, each a paragraph. */
export function withExamples(command: Command, examples: readonly Example[], ...notes: readonly string[]): Command {
  return command.addHelpText('after', () => {
    const width = widthOfHelp();
    const paragraphs = notes.map((note) => wrapWords(note.split(' '), ' ', width).join('\n'));
    return ['', formatExamples(examples, width), ...paragraphs].join('\n\n').slice(1);
  });
}

/**
 * Formats examples as kubectl does. A long command is continued with backslashes, so that it can be copied as a whole.
 */
function formatExamples(examples: readonly Example[], width: number): string {
  const blocks = examples.map(([commandLine, purpose]) => {
    const comment = wrapWords(purpose.split(' '), ' ', width - 4).map((line) => `  # ${line}`);
    const [first = '', ...rest] = wrapWords(shellWordsOf(commandLine), ' ', width - 8);
    return [...comment, [`  ${first}`, ...rest.map((line) => `      ${line}`)].join(' \\\n')].join('\n');
  });
  return `Examples:\n${blocks.join('\n\n')}`;
}

/** The width to which commander wraps the rest of the help text. */
function widthOfHelp(): number {
  return (process.stdout.isTTY && process.stdout.columns) || HELP_WIDTH;
}

/**
 * `help [command]`. It replaces commander's own help command, which shows the general help for an unknown command
 * instead of an error.
 */
export function helpCommand(program: Command): Command {
  const names = program.commands.map((command) => command.name());
  return new Command('help')
    .copyInheritedSettings(program)
    .description('display help for command')
    .addArgument(new Argument('[command]').choices(names).argParser((name: string) => name))
    .action((name?: string) => {
      const command = name === undefined ? program : program.commands.find((each) => each.name() === name);
      if (command === undefined) throw badUsage(`unknown command '${name}'${didYouMean(nearNames(name ?? '', names))}`);
      command.help();
    });
}
