import { shellWord } from '../../base/text.ts';
import { describePart, type Invocation, lineOf, type Reader } from '../../domain/advice.ts';
import type { StoredFinding } from '../../api/protection.ts';

// Adds the reader's `--context` and `--kubeconfig` to the commands in stored texts. The operator cannot add them when it stores a text,
// because it does not know how the reader reaches the API server.

/** Matches the text between any two consecutive backticks, without pairing them. So a stray backtick in a quoted error hides no command. */
const BETWEEN_BACKTICKS = /(?<=`)[^`]+(?=`)/g;
/** A word as `shellWord` writes it. */
const WORD = /(?:[\w./:@%+=,-]|'[^']*'|\\')+/g;
const CALL = new RegExp(`${WORD.source}(?: ${WORD.source})*`, 'g');
const CALLS = new RegExp(`^${CALL.source}(?: (?:\\||&&) ${CALL.source})*$`);

/**
 * The flags to append to a suggested command, such as ` --context prod`, so that it reaches the same API server as the
 * running command.
 */
export function connectionArguments(flags: { readonly kubeconfig?: string; readonly context?: string }): string {
  const argument = (flag: string, value = '') => (value === '' ? '' : ` ${flag} ${shellWord(value)}`);
  return argument('--kubeconfig', flags.kubeconfig) + argument('--context', flags.context);
}

/** The fix of a finding, with its commands written for the reader. Earlier releases have stored only the text, without `fixParts`. */
export function readFix({ fix, fixParts }: StoredFinding, reader: Reader): string {
  return fixParts?.map((part) => describePart(part, reader)).join('') ?? forReader(fix, reader);
}

/**
 * Adds the reader's connection flags to the commands in backticks in a plain text, such as a condition's message or an error. Text that
 * `commandOf` cannot have written stays as it is.
 */
export function forReader(text: string, reader: Reader): string {
  return text.replaceAll(BETWEEN_BACKTICKS, (line) => lineForReader(line, reader));
}

/** Like {@link forReader}, for one command line. */
export function lineForReader(line: string, reader: Reader): string {
  if ((reader.connectionArguments ?? '') === '' || !CALLS.test(line)) return line;
  return line.replaceAll(CALL, (call) => {
    const invocation = parseCall(call);
    return invocation === undefined ? call : lineOf(invocation, reader);
  });
}

/** Undefined if the program is not kubectl, or if the call already has `--context` or `--kubeconfig`. */
function parseCall(call: string): Invocation | undefined {
  const [program, ...words] = (call.match(WORD) ?? []).map((word) => word.replaceAll(/'([^']*)'|\\(')/g, '$1$2'));
  const end = words.indexOf('--');
  const args = end < 0 ? words : words.slice(0, end);
  if (program !== 'kubectl' || args.length === 0 || args.some((word) => /^--(context|kubeconfig)\b/.test(word)))
    return undefined;
  return { program: 'Kubectl', args, containerArgs: end < 0 ? undefined : words.slice(end + 1) };
}
