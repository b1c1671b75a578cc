import type { Command, Option } from 'commander';
import { CLUSTER_RESOURCE, TIMELINE_RESOURCE } from '../../api/names.ts';
import type { SafekeeperTimeline } from '../../api/resources.ts';
import { NEVER_ABORTED, startDeadline } from '../../base/deadline.ts';
import { limits } from '../../base/limits.ts';
import { KubeClient } from '../../kube/kube-client.ts';
import type { ResourceType } from '../../kube/object.ts';
import { listObjects } from '../../status/objects/objects.ts';
import { parseTargets } from '../../status/objects/targets.ts';
import { accessOf, interactiveRuntime, namespaceOf } from '../options/kube-options.ts';
import { print } from '../process/output.ts';
import { type CompletedNames, NameArgument } from './name-argument.ts';

/** A possible word at the cursor. */
export interface Candidate {
  readonly value: string;
  readonly description: string;
}

export interface Completion {
  readonly candidates: readonly Candidate[];
  /** Whether file names are possible, too. */
  readonly files: boolean;
}

/** The values of the options that were typed before the cursor, by long name without the leading dashes. */
export type GivenOptions = Readonly<Record<string, string>>;

/** The arguments typed so far, for a command that takes names of clusters or timelines. */
export interface GivenNames {
  readonly before: readonly string[];
  /** The incomplete word. */
  readonly current: string;
}

/**
 * Lists the names of clusters and timelines to offer. Unless an earlier argument has given the type, clusters get the
 * prefix `skc/`, and timelines get `skt/` if `current` contains a slash.
 */
export type NameSource = (
  completes: CompletedNames,
  names: GivenNames,
  given: GivenOptions,
) => Promise<readonly string[]>;

const NOTHING: Completion = { candidates: [], files: false };
/** Matches options and arguments whose value is a path, such as `--kubeconfig <file>`. */
const FILE_VALUE = /file|path|dir/i;

/**
 * Returns the completions for the last of `words`, which may be incomplete. `words` is the command line without the
 * program's name. The candidates are read from the definitions of the commands, so they are always up to date.
 */
export async function complete(program: Command, words: readonly string[], names: NameSource): Promise<Completion> {
  const before = joinAssignments(words.slice(0, -1));
  const current = words.at(-1) ?? '';
  const place = findPlace(program, before);
  if (place.pending !== undefined) return valuesOf(place.pending, current === '=' ? '' : current);
  const [flag, value] = splitAssignment(current);
  if (value !== undefined && !place.isOperandsOnly) {
    const option = findOption(place.command, flag);
    if (option === undefined) return NOTHING;
    const { candidates, files } = valuesOf(option, value);
    return { candidates: candidates.map((each) => ({ ...each, value: `${flag}=${each.value}` })), files };
  }
  if (current.startsWith('-') && !place.isOperandsOnly) return optionsOf(place, current);
  return await argumentsOf(place, current, names);
}

interface Place {
  readonly command: Command;
  readonly operands: readonly string[];
  /** Whether the cursor is after `--`, where no word is an option any more. */
  readonly isOperandsOnly: boolean;
  /** The option whose value comes next. */
  readonly pending: Option | undefined;
  readonly given: GivenOptions;
}

/** A shell may split `--flag=value` into three words. This drops the `=`, which leaves `--flag value`. */
function joinAssignments(words: readonly string[]): string[] {
  return words.filter((word, index) => word !== '=' || words[index - 1]?.startsWith('--') !== true);
}

function splitAssignment(word: string): [flag: string, value?: string] {
  const at = word.startsWith('--') ? word.indexOf('=') : -1;
  return at < 0 ? [word] : [word.slice(0, at), word.slice(at + 1)];
}

function findPlace(program: Command, words: readonly string[]): Place {
  let command = program;
  const operands: string[] = [];
  let isOperandsOnly = false;
  let pending: Option | undefined;
  const given: Record<string, string> = {};
  for (const word of words) {
    if (pending !== undefined) {
      given[pending.name()] = word;
      pending = undefined;
    } else if (isOperandsOnly || !word.startsWith('-')) {
      const next =
        operands.length === 0 && !isOperandsOnly
          ? subcommands(command).find((each) => isCalled(each, word))
          : undefined;
      if (next === undefined) operands.push(word);
      else command = next;
    } else if (word === '--') {
      isOperandsOnly = true;
    } else {
      const [flag, value] = splitAssignment(word);
      const option = findOption(command, flag);
      if (option === undefined) continue;
      if (value !== undefined || !takesValue(option)) given[option.name()] = value ?? '';
      else pending = option;
    }
  }
  return { command, operands, isOperandsOnly, pending, given };
}

function valuesOf(option: Option, current: string): Completion {
  const choices = option.argChoices ?? [];
  return {
    candidates: choices.filter((choice) => choice.startsWith(current)).map((value) => ({ value, description: '' })),
    files: choices.length === 0 && FILE_VALUE.test(option.flags),
  };
}

function optionsOf({ command, given }: Place, current: string): Completion {
  const candidates = visibleOptions(command)
    .filter((option) => given[option.name()] === undefined)
    .map((option) => ({ value: option.long ?? option.short ?? '', description: option.description }))
    .filter(({ value }) => value.startsWith(current));
  return { candidates, files: false };
}

async function argumentsOf(place: Place, current: string, names: NameSource): Promise<Completion> {
  const { command, operands, given } = place;
  const commands = operands.length === 0 && !place.isOperandsOnly ? subcommands(command) : [];
  const declared = command.registeredArguments;
  const last = declared.at(-1);
  const argument = declared[operands.length] ?? (last?.variadic === true ? last : undefined);
  const choices = argument?.argChoices ?? [];
  const objects =
    argument instanceof NameArgument ? await names(argument.completes, { before: operands, current }, given) : [];
  const candidates = [
    ...commands.map((each) => ({ value: each.name(), description: each.description() })),
    ...choices.map((value) => ({ value, description: '' })),
    // Leave out names that were already typed. Also leave out a name that would be read as a subcommand here: the user
    // has to write such a name with its type.
    ...objects
      .filter((value) => !operands.includes(value) && !commands.some((each) => isCalled(each, value)))
      .map((value) => ({ value, description: '' })),
  ].filter(({ value }) => value.startsWith(current));
  return { candidates, files: argument !== undefined && FILE_VALUE.test(argument.name()) };
}

function subcommands(command: Command): Command[] {
  return command.createHelp().visibleCommands(command);
}

function visibleOptions(command: Command): Option[] {
  return command.createHelp().visibleOptions(command);
}

function isCalled(command: Command, word: string): boolean {
  return command.name() === word || command.aliases().includes(word);
}

function findOption(command: Command, flag: string): Option | undefined {
  const own = visibleOptions(command).find(({ short, long }) => flag === short || flag === long);
  return own ?? (command.parent === null ? undefined : findOption(command.parent, flag));
}

function takesValue(option: Option): boolean {
  return option.required || option.optional;
}

/** How long a completion waits for the API server. The user is waiting at the prompt, so it has to be short. */
const TIMEOUT_MS = 2_000;

/**
 * Lists names from the API server that the typed `--kubeconfig` and `--context` select. After an error or a timeout,
 * returns the names that were read until then.
 */
const objectNames: NameSource = async (completes, { before, current }, { kubeconfig, context, namespace }) => {
  const flags = {
    ...(kubeconfig === undefined ? {} : { kubeconfig }),
    ...(context === undefined ? {} : { context }),
    ...(namespace === undefined ? {} : { namespace }),
  };
  using deadline = startDeadline(TIMEOUT_MS, 'the list of names', NEVER_ABORTED);
  const names: string[] = [];
  try {
    // If the first argument is a type, as in `skt NAME`, offer only names of that type, without a prefix.
    const [kind, another] = parseTargets(before.slice(0, 1)).kinds;
    if (another !== undefined) return names;
    const access = accessOf(flags, { isAttended: false, timeoutMs: TIMEOUT_MS });
    await using client = new KubeClient(access, interactiveRuntime());
    const selection = { namespace: await namespaceOf(flags, access) };
    const read = async (type: ResourceType, nameOf: (timeline: SafekeeperTimeline) => string | undefined) => {
      for await (const object of listObjects(client, type, selection, deadline.signal, () => undefined)) {
        const name = nameOf(object as SafekeeperTimeline);
        if (name !== undefined) names.push(name);
        if (names.length >= limits.completedNamesMax) return;
      }
    };
    if (completes === 'any' && kind !== 'timeline') {
      const prefix = kind === undefined ? 'skc/' : '';
      await read(CLUSTER_RESOURCE, ({ metadata }) => `${prefix}${metadata.name}`);
    }
    if (kind === 'cluster') return names;
    const prefix = kind === undefined && current.includes('/') ? 'skt/' : '';
    await read(TIMELINE_RESOURCE, ({ metadata, status }) => {
      const isWanted = completes === 'any' || status?.proposal?.forced === (completes === 'forced');
      return isWanted ? `${prefix}${metadata.name}` : undefined;
    });
  } catch {
    // Ignore the error, because a message would disturb the line that the user is typing.
  }
  return names;
};

/** The last line of the output, which says whether file names are possible (the protocol of kubectl's completion). */
const DIRECTIVES = { files: ':0', nothing: ':4' } as const;

/** Prints the candidates, one per line with the description after a tab, and the line for the shell. */
export async function printCandidates(program: Command, words: readonly string[]): Promise<void> {
  const { candidates, files } = await complete(program, words, objectNames);
  const lines = candidates.map(({ value, description }) => (description === '' ? value : `${value}\t${description}`));
  print(process.stdout, `${[...lines, files ? DIRECTIVES.files : DIRECTIVES.nothing].join('\n')}\n`);
}
