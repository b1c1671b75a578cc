import type { Command, Option } from 'commander';

// kubectl's ways to write flags, in the form that commander reads.

const NARROWING = /^(-l|--(selector|field-selector|limit)(=|$))/;
const READ_ONLY: ReadonlySet<string> = new Set(['status', 'check', 'inspect', 'report']);

/**
 * The command line with its command first, so that every flag belongs to the command wherever it stands. `commands` are
 * the candidates; `root` knows the flags of a line without a command. Before a command that has no use for one of these,
 * it goes to `onIgnored`: a wrapper script may give them to every command. One that narrows stays, so that a command which changes
 * something refuses it.
 */
export function commandFirst(
  argv: readonly string[],
  commands: readonly Command[],
  root: Command,
  onIgnored: (flag: string, command: string) => void = () => undefined,
): string[] {
  for (const [at, word] of argv.entries()) {
    const command = commands.find((each) => each.name() === word);
    if (command === undefined) continue;
    const before = argv.slice(0, at);
    if (!areOnlyFlags(before, [...command.options, ...root.options])) continue;
    // `help` has no flags of its own, and `--version` is the program's.
    if (word === 'help') return argv.slice(at);
    if (before.some((flag) => flag === '--version' || flag === '-V')) return ['--version'];
    const taken = singleFlags(before, [...command.options, ...root.options]).filter((flag) => {
      const isBinding = NARROWING.test(flag[0] ?? '') && !READ_ONLY.has(word);
      const isIgnored = !isBinding && accepts(root, flag) && !accepts(command, flag);
      if (isIgnored) onIgnored(flag.join(' '), word);
      return !isIgnored;
    });
    return [word, ...plainFlags([...taken.flat(), ...argv.slice(at + 1)], command.options)];
  }
  return plainFlags(argv, root.options);
}

/** Each flag with its value. A group such as `-An` is taken apart. */
function singleFlags([word, ...rest]: readonly string[], options: readonly Option[]): string[][] {
  if (word === undefined) return [];
  const first = options.find(({ short }) => short === word.slice(0, 2));
  if (first?.required === false && /^-\w\w/.test(word))
    return [[word.slice(0, 2)], ...singleFlags([`-${word.slice(2)}`, ...rest], options)];
  const count = takesNextWord(word, options) ? 1 : 0;
  return [[word, ...rest.slice(0, count)], ...singleFlags(rest.slice(count), options)];
}

function accepts({ options }: Command, [word = '', next]: readonly string[]): boolean {
  const [, flag, attached = ''] = /^(--[^=]*|-.)=?(.*)$/s.exec(word) ?? [];
  const option = options.find(({ short, long }) => flag !== undefined && (short === flag || long === flag));
  return option !== undefined && option.argChoices?.includes(next ?? attached) !== false;
}

function areOnlyFlags(words: readonly string[], options: readonly Option[]): boolean {
  let at = 0;
  for (; at < words.length; at += takesNextWord(words[at] ?? '', options) ? 2 : 1) {
    if (words[at] === '--' || words[at]?.startsWith('-') !== true) return false;
  }
  return at === words.length;
}

/** Also of the last one in a group such as `-An`. */
function takesNextWord(word: string, options: readonly Option[]): boolean {
  if (word.startsWith('--')) return options.find(({ long }) => long === word)?.required === true;
  const letters = word.startsWith('-') ? word.slice(1).split('') : [];
  const first = letters.findIndex((letter) => options.find(({ short }) => short === `-${letter}`)?.required === true);
  return first !== -1 && first === letters.length - 1;
}

/** Rewrites `-n=neon`, `--yes=true` and `--yes=false`. */
function plainFlags(argv: readonly string[], options: readonly Option[]): string[] {
  let groups: string[][] = [];
  for (let at = 0; at < argv.length; at++) {
    const word = argv[at] ?? '';
    if (word === '--') return [...groups.flat(), ...argv.slice(at)];
    const [, flag, value = ''] = /^(-[a-zA-Z]|--[a-z-]+)=(.*)$/s.exec(word) ?? [];
    const option = options.find(({ short, long }) => flag !== undefined && (short === flag || long === flag));
    if (takesNextWord(word, options)) groups.push(argv.slice(at, ++at + 1));
    else if (flag === undefined || option === undefined) groups.push([word]);
    else if (option.required) groups.push(flag === option.short ? [flag, value] : [word]);
    else if (value === 'false') groups = groups.filter(([given]) => given !== option.long && given !== option.short);
    else groups.push([value === 'true' ? flag : word]);
  }
  return groups.flat();
}
