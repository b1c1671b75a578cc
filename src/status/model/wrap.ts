import { printable, shellWordsOf } from '../../base/text.ts';
import { type Line, lineWidth, plain, type Style, span, widthOf, wrapWords } from '../../terminal/line.ts';
import type { Advice } from './advice.ts';
import type { ViewContext } from './view-context.ts';
import { forReader } from './commands.ts';

/** Ends a line of a shell command that goes on. */
const CONTINUES = ' \\';
/**
 * Matches one word, in which a whole kubectl command in backticks counts as part of the word. A backtick within a
 * quoted argument does not end the command.
 */
const WORD_OR_COMMAND = /(?:`kubectl (?:\\'|'[^']*'|[^`'])*`|[^ ])+/g;

/** Wraps `text` to the context's width. The first line begins with `lead`, and the others are indented by its width. */
export function wrapAfter(lead: string, text: string, style: Style, context: ViewContext): Line[] {
  const room = context.width - widthOf(lead);
  const words = printable(forReader(text, context)).match(WORD_OR_COMMAND) ?? [];
  const lines: string[] = [];
  let open: string[] = [];
  for (const word of words) {
    const [first = '', ...rest] = word.includes(' ') && widthOf(word) > room ? continued(word, room) : [word];
    open.push(first);
    if (rest.length === 0) continue;
    lines.push(...wrapWords(open, ' ', Math.max(1, room)), ...rest.slice(0, -1));
    open = rest.slice(-1);
  }
  return withLead([plain(lead)], [...lines, ...wrapWords(open, ' ', Math.max(1, room))], style);
}

/**
 * Breaks a command into lines that end in a backslash. Without the backslash, a shell would run the first pasted line alone, without the
 * namespace and context that follow.
 */
function continued(command: string, width: number): string[] {
  const room = Math.max(1, width - CONTINUES.length);
  const lines: string[] = [];
  let line = '';
  for (const word of shellWordsOf(command)) {
    if (line !== '' && widthOf(`${line} ${word}`) <= room) {
      line += ` ${word}`;
      continue;
    }
    if (line !== '') lines.push(line + CONTINUES);
    const pieces = widthOf(word) > room ? piecesOf(word, room) : [word];
    lines.push(...pieces.slice(0, -1).map((piece) => `${piece}\\`));
    line = pieces.at(-1) ?? '';
  }
  return [...lines, line];
}

/**
 * Splits a long word into pieces, which a shell joins again if each line ends in a backslash. Within quotes the shell would keep the line
 * break, so each piece closes its quotes, and the next piece opens them again.
 */
function piecesOf(word: string, width: number): string[] {
  const pieces: string[] = [];
  let [piece, quote] = ['', ''];
  for (const [part] of word.matchAll(/'[^']*'|\\'|[^]/gu)) {
    const isQuoted = part.length > 1 && part.startsWith("'");
    for (const atom of isQuoted ? part : [part]) {
      if (piece.length > quote.length && widthOf(piece + atom) > width) {
        pieces.push(piece + quote);
        piece = quote;
      }
      piece += atom;
      if (isQuoted && atom === "'") quote = quote === '' ? "'" : '';
    }
  }
  return [...pieces, piece];
}

/** Like {@link wrapAfter}, for a shell command. The command can be copied as a whole, even if it has several lines. */
export function wrapCommand(
  lead: string,
  command: string,
  style: Style,
  { width }: Pick<ViewContext, 'width'>,
): Line[] {
  return withLead([plain(lead)], continued(printable(command), width - widthOf(lead)), style);
}

/** Like {@link wrapAfter}, for facts separated by `gap`. A line breaks within a fact only if that fact is longer than a line. */
export function factsAfter(
  lead: Line,
  facts: readonly string[],
  gap: string,
  style: Style,
  { width }: Pick<ViewContext, 'width'>,
): Line[] {
  return withLead(lead, wrapWords(facts, gap, Math.max(1, width - lineWidth(lead))), style);
}

function withLead(lead: Line, lines: readonly string[], style: Style): Line[] {
  const indent = [plain(' '.repeat(lineWidth(lead)))];
  // Do not indent a line that continues a long argument, because the spaces would split that argument.
  const leadOf = (index: number) => (/[^ ]\\$/.test(lines[index - 1] ?? '') ? [] : indent);
  return lines.map((line, index) => [...(index === 0 ? lead : leadOf(index)), span(line, style)]);
}

export function noteLines(indent: string, notes: readonly Advice[], style: Style, context: ViewContext): Line[] {
  return notes.flatMap(({ text, command }) => [
    ...(text === undefined ? [] : wrapAfter(indent, text, style, context)),
    ...(command === undefined ? [] : wrapCommand(`${indent}${context.glyphs.todo} `, command, 'cyan', context)),
  ]);
}
