import { printable, shellWordsOf } from '../../base/text.ts';
import { type Line, lineWidth, plain, type Style, span, widthOf, wrapWords } from '../../terminal/line.ts';
import type { Advice } from './advice.ts';
import type { ViewContext } from './view-context.ts';
import { forReader } from './commands.ts';

/** Ends a line of a shell command that goes on. */
const CONTINUES = ' \\';

/** Wraps a text after `lead`, with further lines below its first one. */
export function wrapBehind(lead: string, text: string, style: Style, context: ViewContext): Line[] {
  const room = context.width - widthOf(lead);
  const words = printable(forReader(text, context)).match(/(?:`kubectl [^`]*`|[^ ])+/g) ?? [];
  const parts = words.flatMap((word) => (word.includes(' ') && widthOf(word) > room ? continued(word, room) : word));
  return factsBehind([plain(lead)], parts, ' ', style, context);
}

/** A pasted first line must not run alone, without the namespace and context that follow. */
function continued(command: string, width: number): string[] {
  const room = Math.max(1, width - CONTINUES.length);
  const words = shellWordsOf(command).flatMap((word) => (widthOf(word) > room ? word.split(' ') : word));
  return wrapWords(words, ' ', room).map((line, index, all) => (index === all.length - 1 ? line : line + CONTINUES));
}

/** The same for a shell command, which can be copied as a whole, even if it has several lines. */
export function wrapCommand(
  lead: string,
  command: string,
  style: Style,
  { width }: Pick<ViewContext, 'width'>,
): Line[] {
  return factsBehind([plain(lead)], continued(printable(command), width - widthOf(lead)), ' ', style, { width });
}

/** The same for facts separated by `gap`, which are only broken when a line has no room for them. */
export function factsBehind(
  lead: Line,
  facts: readonly string[],
  gap: string,
  style: Style,
  { width }: Pick<ViewContext, 'width'>,
): Line[] {
  const indent = [plain(' '.repeat(lineWidth(lead)))];
  const lines = wrapWords(facts, gap, Math.max(1, width - lineWidth(lead)));
  return lines.map((line, index) => [...(index === 0 ? lead : indent), span(line, style)]);
}

export function noteLines(indent: string, notes: readonly Advice[], style: Style, context: ViewContext): Line[] {
  return notes.flatMap(({ text, command }) => [
    ...(text === undefined ? [] : wrapBehind(indent, text, style, context)),
    ...(command === undefined ? [] : wrapCommand(`${indent}${context.glyphs.todo} `, command, 'cyan', context)),
  ]);
}
