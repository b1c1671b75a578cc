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
  const ofPlugin = plugin.map((command) => code(command.name()));
  // The plugin's `inspect` is another command than the program's.
  const inspectPod = plugin.filter((command) => command.name() === 'inspect');
  const rows = commands.flatMap(optionsOf).map(optionRow);
  const shared = new Set(rows.filter((row) => rows.filter((each) => each === row).length >= SHARING_COMMANDS_MIN));
  return [
    MADE,
    '',
    '# Commands',
    '',
    'One program, `safekeeper-operator`, has all of them; [installing](../start/install.md#the-commands-on-your-machine) says how to get it.',
    'Every command also has `--help` and `--debug`, and the [exit codes](#exit-codes) below.',
    '',
    `\`kubectl safekeepers\` has ${ofPlugin.join(', ')}.`,
    'Its `inspect` takes a pod instead of a directory, and has [options of its own](#kubectl-safekeepers-inspect).',
    '',
    '| command | |',
    '|---|---|',
    ...commands.map((command) => `| [\`${command.name()}\`](#${command.name()}) | ${cell(command.description())} |`),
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
  const sharedNames = options.filter((option) => shared.has(optionRow(option))).map(({ long = '' }) => code(long));
  return [
    `## ${title}`,
    '',
    `${capitalize(command.description())}.${guide === undefined ? '' : ` [More](${guide})`}`,
    '',
    '```sh',
    ...examples(command),
    '```',
    '',
    ...argumentsOf(command),
    ...optionTable(options.map(optionRow).filter((row) => !shared.has(row))),
    ...(sharedNames.length === 0 ? [] : [`[Shared options](#shared-options): ${sharedNames.join(', ')}.`, '']),
  ];
}

function optionsOf({ options }: Command): Option[] {
  return options.filter(({ long }) => long !== '--debug');
}

function optionTable(rows: readonly string[]): string[] {
  return rows.length === 0 ? [] : ['| option | default | |', '|---|---|---|', ...rows, ''];
}

function argumentsOf({ registeredArguments }: Command): string[] {
  if (registeredArguments.length === 0) return [];
  const rows = registeredArguments.map((argument) => {
    const { argChoices = [] } = argument;
    const choices = argChoices.length === 0 ? '' : `: ${argChoices.map(code).join(', ')}`;
    return `| ${code(argument.name())} | ${cell(argument.description)}${choices} |`;
  });
  return ['| argument | |', '|---|---|', ...rows, ''];
}

function optionRow({ flags, description, defaultValue, defaultValueDescription, argChoices = [] }: Option): string {
  const isSet = defaultValue !== undefined && defaultValue !== true && String(defaultValue) !== '';
  const fallback = defaultValueDescription ?? (isSet ? String(defaultValue) : '');
  const choices = argChoices.length === 0 ? '' : `: ${argChoices.map(code).join(', ')}`;
  return `| ${code(flags)} | ${fallback === '' ? '' : code(fallback)} | ${cell(description)}${choices} |`;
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
    .split('\n');
}

const code = (text: string) => `\`${text}\``;
const cell = (text: string) => text.replaceAll('|', '\\|').replaceAll('<', '&lt;');
const capitalize = (text: string) => text.charAt(0).toUpperCase() + text.slice(1);
