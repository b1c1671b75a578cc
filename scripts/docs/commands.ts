import type { Command, Option } from 'commander';
import { kubectlProgram } from '../../src/cli/kubectl-program.ts';
import { loadProgram } from '../../src/cli/program.ts';
import { MADE } from './made.ts';

/** Pages that explain what a command does beyond its options. */
const GUIDES: Readonly<Record<string, string>> = {
  operator: '../guides/operations.md',
  agent: 'agent.md',
  status: '../guides/status.md',
  restore: '../guides/restore.md',
  check: '../guides/protection.md',
  inspect: '../guides/inspect.md',
  snapshot: '../guides/snapshot-files.md',
  install: '../guides/snapshot-files.md',
  approve: '../guides/status.md#decisions',
  rescue: '../runbooks/lost-timelines.md',
  pause: '../guides/operations.md#pausing-the-operator',
  resume: '../guides/operations.md#pausing-the-operator',
  'force-donor': '../guides/status.md#decisions',
  drain: '../guides/replacing.md#draining-a-safekeeper',
  replace: '../guides/replacing.md#by-one-with-another-id',
  repair: '../guides/restore.md#on-request',
  report: '../guides/status.md#bug-reports',
  demo: '../start/demo.md',
};

/** An option that is the same in this many commands is explained once. */
const SHARING_COMMANDS_MIN = 3;

/** All commands of the kubectl plugin have these, so the page says that once. */
const CONNECTION = ['--kubeconfig', '--context', '--namespace'].map((name) => `\`${name}\``);

/** The end of the help for `--remote-storage`, which input.md has in full. */
const STORAGE_FORMS = /: the TOML table .*/;

const EXIT_CODES = [
  '## Exit codes',
  '',
  '| code | meaning |',
  '|---|---|',
  '| 0 | Done. After `restore --on-partial continue` or `wait`: the safekeeper may start |',
  '| 1 | Failed; `--debug` adds details. `status`: something is not redundant or unreadable, or no operator runs. `inspect`: a problem, or no WAL in remote storage. Decisions: one of the objects failed |',
  '| 2 | Bad usage: an option, a file or a value is wrong |',
  '| 3 | Refused for safety, as with too few witnesses, a data directory in use or a changed proposal |',
  '| 4 | `restore` did only a part, or a peer did not list its timelines. Run it again to continue |',
  '| 130 | Interrupted |',
];

/** All commands with their options and examples, as `--help` shows them. */
export async function commandsPage(): Promise<string> {
  const program = await loadProgram(undefined);
  const commands = program.commands.filter((command) => command.name() !== 'help');
  const plugin = kubectlProgram().commands;
  const ofPlugin = new Set(plugin.map((command) => command.name()));
  const links = (isOfPlugin: boolean) =>
    commands
      .filter((command) => ofPlugin.has(command.name()) === isOfPlugin)
      .map((command) => `[${code(command.name())}](#${command.name()})`)
      .join(', ');
  // The plugin's `inspect` is another command than the program's.
  const inspectPod = plugin.filter((command) => command.name() === 'inspect');
  const rows = commands.flatMap(optionsOf).map(optionRow);
  const shared = new Set(rows.filter((row) => rows.filter((each) => each === row).length >= SHARING_COMMANDS_MIN));
  return [
    MADE,
    '',
    '# Commands',
    '',
    'One [program](../start/install.md#the-commands-on-your-machine), `safekeeper-operator`, has all commands. Each has `--debug`,',
    '`--help` with more examples, and the same [exit codes](#exit-codes).',
    '',
    `- These also run as \`kubectl safekeepers\`: ${links(true)}.`,
    `  They all take the [shared options](#shared-options) ${CONNECTION.join(', ')}.`,
    "  The plugin's `inspect` takes a pod instead of a directory, and has [options of its own](#kubectl-safekeepers-inspect).",
    `- The others are ${links(false)}.`,
    '',
    ...commands.flatMap((command) => section(command, shared)),
    ...inspectPod.flatMap((command) => section(command, shared, 'kubectl safekeepers inspect')),
    '## Shared options',
    '',
    ...optionTable([...shared]),
    ...EXIT_CODES,
    '',
  ].join('\n');
}

function section(command: Command, shared: ReadonlySet<string>, title = command.name()): string[] {
  const guide = GUIDES[command.name()];
  const options = optionsOf(command);
  const names = options.filter((option) => shared.has(optionRow(option))).map(({ long = '' }) => code(long));
  const isOfPlugin = CONNECTION.every((name) => names.includes(name));
  const sharedNames = isOfPlugin ? names.filter((name) => !CONNECTION.includes(name)) : names;
  return [
    `## ${title}`,
    '',
    `${capitalize(command.description())}.${guide === undefined ? '' : ` [More](${guide})`}`,
    '',
    '```sh',
    // A guide shows the other uses.
    examples(command)
      .slice(0, guide === undefined ? undefined : 1)
      .join('\n\n'),
    '```',
    '',
    ...optionTable([...argumentsOf(command), ...options.map(optionRow).filter((row) => !shared.has(row))]),
    ...(sharedNames.length === 0 ? [] : [`[Shared options](#shared-options): ${sharedNames.join(', ')}.`, '']),
  ];
}

function optionsOf({ options }: Command): Option[] {
  return options.filter(({ long }) => long !== '--debug');
}

function optionTable(rows: readonly string[]): string[] {
  return rows.length === 0 ? [] : ['| argument | meaning |', '|---|---|', ...rows, ''];
}

function argumentsOf({ registeredArguments }: Command): string[] {
  return registeredArguments.map((argument) => {
    const { argChoices = [] } = argument;
    const choices = argChoices.length === 0 ? '' : `: ${argChoices.map(code).join(', ')}`;
    return `| ${code(argument.name())} | ${cell(argument.description)}${choices} |`;
  });
}

function optionRow({ flags, description, defaultValue, defaultValueDescription, argChoices = [] }: Option): string {
  const isSet = defaultValue !== undefined && defaultValue !== true && String(defaultValue) !== '';
  const fallback = defaultValueDescription ?? (isSet ? String(defaultValue) : '');
  const choices = argChoices.length === 0 ? '' : `: ${argChoices.map(code).join(', ')}`;
  const meaning = cell(description).replace(STORAGE_FORMS, ', in one of [these forms](input.md#remote-storage)');
  return `| ${code(flags)} | ${meaning}${choices}${fallback === '' ? '' : `; default ${code(fallback)}`} |`;
}

/** The examples below the options of `--help`, without their indentation. */
function examples(command: Command): string[] {
  let help = '';
  command.configureOutput({ writeOut: (text) => (help += text) }).outputHelp();
  const [, text = ''] = help.split('\nExamples:\n');
  const lines = text.split('\n');
  const end = lines.findIndex((line) => line !== '' && !line.startsWith('  '));
  return lines
    .slice(0, end === -1 ? undefined : end)
    .map((line) => line.slice(2))
    .join('\n')
    .trimEnd()
    .split('\n\n');
}

const code = (text: string) => `\`${text}\``;
const cell = (text: string) => text.replaceAll('|', '\\|').replaceAll('<', '&lt;');
const capitalize = (text: string) => text.charAt(0).toUpperCase() + text.slice(1);
