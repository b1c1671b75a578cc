import type { Command, Option } from 'commander';

// kubectl accepts ways of writing flags that commander does not, such as flags before the command, or `-n=neon`. This
// file rewrites such command lines into the form that commander reads.

const NARROWING = /^(-l|--(selector|field-selector|limit)(=|$))/;
const READ_ONLY: ReadonlySet<string> = new Set(['status', 'check', 'inspect', 'report']);

/**
 * Moves the command's name to the front of `argv`, so that flags written before it belong to the command too.
 * `commands` are the possible commands, and `root` has the flags of a command line without a command.
 *
 * A flag before the command that only `root` accepts is dropped and reported to `onIgnored`, because a wrapper script
 * may pass the same flags to every command. There is one exception: a command that changes something keeps a flag that
 * narrows the selection (`NARROWING`). That command then fails, instead of changing more than was meant.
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

/** Splits words into flags, each with its value if it takes one. Combined short flags such as `-An` are separated. */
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

/**
 * Whether the word after `word` is a flag's value. In combined short flags such as `-An`, only the last can take it.
 */
function takesNextWord(word: string, options: readonly Option[]): boolean {
  if (word.startsWith('--')) return options.find(({ long }) => long === word)?.required === true;
  const letters = word.startsWith('-') ? word.slice(1).split('') : [];
  const first = letters.findIndex((letter) => options.find(({ short }) => short === `-${letter}`)?.required === true);
  return first !== -1 && first === letters.length - 1;
}

/** Rewrites `-n=neon` to `-n neon`, and `--yes=true` to `--yes`. Drops `--yes=false`, and any `--yes` before it. */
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
