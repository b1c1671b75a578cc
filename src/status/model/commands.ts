import { shellWord } from '../../base/text.ts';
import { describePart, type Invocation, lineOf, type Reader } from '../../domain/advice.ts';
import type { StoredFinding } from '../../api/protection.ts';

// Whoever stores a sentence does not know how its reader reaches the API server.

/** Any two neighbours, so that a stray backtick in a quoted error hides no command. */
const BETWEEN_BACKTICKS = /(?<=`)[^`]+(?=`)/g;
/** A word as `shellWord` writes it. */
const WORD = /(?:[\w./:@%+=,-]|'[^']*'|\\')+/g;
const CALL = new RegExp(`${WORD.source}(?: ${WORD.source})*`, 'g');
const CALLS = new RegExp(`^${CALL.source}(?: (?:\\||&&) ${CALL.source})*$`);

/** ` --context prod`: sends a suggested command to the same API server. */
export function connectionArguments(flags: { readonly kubeconfig?: string; readonly context?: string }): string {
  const argument = (flag: string, value = '') => (value === '' ? '' : ` ${flag} ${shellWord(value)}`);
  return argument('--kubeconfig', flags.kubeconfig) + argument('--context', flags.context);
}

/** Earlier releases have stored only the text. */
export function readFix({ fix, fixParts }: StoredFinding, reader: Reader): string {
  return fixParts?.map((part) => describePart(part, reader)).join('') ?? forReader(fix, reader);
}

/**
 * For what is only text, such as conditions and errors. Parses the commands in backticks, and writes them for the reader. What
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

/** Undefined for another program than kubectl, and for a call that names its connection. */
function parseCall(call: string): Invocation | undefined {
  const [program, ...words] = (call.match(WORD) ?? []).map((word) => word.replaceAll(/'([^']*)'|\\(')/g, '$1$2'));
  const end = words.indexOf('--');
  const args = end < 0 ? words : words.slice(0, end);
  if (program !== 'kubectl' || args.length === 0 || args.some((word) => /^--(context|kubeconfig)\b/.test(word)))
    return undefined;
  return { program: 'Kubectl', args, containerArgs: end < 0 ? undefined : words.slice(end + 1) };
}
