import { redact } from './secrets.ts';

/** Escape sequences, line ends and characters that change the direction of writing. */
const UNPRINTABLE = /[\p{Cc}\p{Zl}\p{Zp}\u202A-\u202E\u2066-\u2069]+/gu;

/** Makes foreign text safe to print within a line: it cannot move the cursor, change colours or show a secret. */
export function printable(text: string): string {
  return redact(text).replaceAll(UNPRINTABLE, ' ');
}

/** The same for finished output. Lines and tabs stay, the rest is escaped, so that JSON keeps its meaning. */
export function printableOutput(text: string): string {
  return escapeControls(redact(text));
}

/** For stored objects, which programs read as they are. */
export function escapeControls(text: string): string {
  const escape = (character: string) => `\\u${character.charCodeAt(0).toString(16).padStart(4, '0')}`;
  return text.replaceAll(UNPRINTABLE, (run) => run.replaceAll(/[^\n\t]/g, escape));
}
