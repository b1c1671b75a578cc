import { redact } from './secrets.ts';

/** Bytes that are checked to recognize UTF-16 without a byte-order mark. */
const SAMPLE_BYTES = 512;

/**
 * Decodes a text file that a person has written or exported, and converts its line ends to `\n`. It accepts UTF-16 and
 * byte-order marks, because editors, spreadsheets and PowerShell may save files that way.
 */
export function decodeText(bytes: Uint8Array): string {
  // The decoder drops a byte-order mark.
  return new TextDecoder(encodingOf(bytes)).decode(bytes).replaceAll(/\r\n?/g, '\n');
}

/** Whether `value` is a non-empty string. In kubeconfigs, environment variables and flags, empty means "not set". */
export function isSet(value: unknown): value is string {
  return typeof value === 'string' && value !== '';
}

/** Copies a string. For a substring, V8 keeps the whole original string in memory, but for the copy it does not. */
export function detached(text: string): string {
  return Buffer.from(text, 'utf8').toString('utf8');
}

/** `99,980` */
export function formatCount(count: number): string {
  return String(count).replaceAll(/\B(?=([0-9]{3})+$)/g, ',');
}

/** `1 timeline`, `1,000 timelines` */
export function countOf(count: number, one: string, many = `${one}s`): string {
  return `${formatCount(count)} ${count === 1 ? one : many}`;
}

/** `pod a`, `safekeepers 1, 2 and 3` */
export function nameAll(kind: string, names: readonly (string | number | bigint)[]): string {
  return names.length === 1 ? `${kind} ${names[0]}` : `${kind}s ${names.slice(0, -1).join(', ')} and ${names.at(-1)}`;
}

/** Appends a full stop unless the text has one. Messages of other programs may or may not end with one. */
export function sentence(text: string): string {
  return text.endsWith('.') ? text : `${text}.`;
}

function encodingOf(bytes: Uint8Array): string {
  const [first, second] = bytes;
  if (first === 0xff && second === 0xfe) return 'utf-16le';
  if (first === 0xfe && second === 0xff) return 'utf-16be';
  if (bytes.length < 2 || bytes.length % 2 !== 0) return 'utf-8';
  // Such text is mostly ASCII, and UTF-16 makes every other byte of ASCII zero. UTF-8 text has no zeros.
  const sample = bytes.subarray(0, SAMPLE_BYTES);
  const isMostlyZero = (from: number) => {
    const half = sample.filter((_byte, index) => index % 2 === from);
    return half.filter((byte) => byte === 0).length > half.length / 2;
  };
  if (isMostlyZero(1) && !isMostlyZero(0)) return 'utf-16le';
  return isMostlyZero(0) && !isMostlyZero(1) ? 'utf-16be' : 'utf-8';
}

/** Escape sequences, line ends and characters that change the direction of writing. */
const UNPRINTABLE = /[\p{Cc}\p{Zl}\p{Zp}\u202A-\u202E\u2066-\u2069]+/gu;

/** Makes untrusted text safe to print within a line: it cannot move the cursor, change colours or show a secret. */
export function printable(text: string): string {
  return redact(text).replaceAll(UNPRINTABLE, ' ');
}

/**
 * Like {@link printable}, for output that is already formatted. Newlines and tabs are kept. Other control characters
 * become `\uXXXX` escapes instead of spaces, so that JSON keeps its meaning.
 */
export function printableOutput(text: string): string {
  return escapeControls(redact(text));
}

/**
 * Escapes control characters other than newlines and tabs, but does not redact secrets. Use it for output that programs
 * must get with its exact values, such as manifests to apply.
 */
export function escapeControls(text: string): string {
  const escape = (character: string) => `\\u${character.charCodeAt(0).toString(16).padStart(4, '0')}`;
  return text.replaceAll(UNPRINTABLE, (run) => run.replaceAll(/[^\n\t]/g, escape));
}

/** Quotes a word for a shell if necessary, so that a printed command works as it is. */
export function shellWord(text: string): string {
  return /^[\w./:@%+=,-]+$/.test(text) ? text : `'${text.replaceAll("'", "'\\''")}'`;
}

/** Splits a printed shell command into words. A quoted word stays in one piece, with its quotes. */
export function shellWordsOf(command: string): string[] {
  return command.match(/(?:\\'|[^\s']|'[^']*')+/g) ?? [];
}

/**
 * Begins the text with a capital letter, unless it begins with a URL, or with the name of a field such as
 * `spec.members` or `guardRollouts`.
 */
export function capitalize(text: string): string {
  return /^[a-z]+(\.[a-z]|[A-Z]|:\/\/)/.test(text) ? text : text.charAt(0).toUpperCase() + text.slice(1);
}
