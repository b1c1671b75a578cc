import { printable, shellWordsOf } from '../../base/text.ts';
import { type Line, lineWidth, plain, type Style, span, wrapWords } from '../../terminal/line.ts';
import type { Advice } from './advice.ts';
import type { ViewContext } from './view-context.ts';

/** Ends a line of a shell command that goes on. */
const CONTINUES = ' \\';

/** Wraps a text after `lead`, with further lines below its first one. */
export function wrapBehind(lead: string, text: string, style: Style, context: Pick<ViewContext, 'width'>): Line[] {
  return factsBehind([plain(lead)], printable(text).split(/ +/), ' ', style, context);
}

/** The same for a shell command, which can be copied as a whole, even if it has several lines. */
export function wrapCommand(
  lead: string,
  command: string,
  style: Style,
  { width }: Pick<ViewContext, 'width'>,
): Line[] {
  const room = { width: width - CONTINUES.length };
  const lines = factsBehind([plain(lead)], shellWordsOf(printable(command)), ' ', style, room);
  return lines.map((line, index) => (index === lines.length - 1 ? line : [...line, span(CONTINUES, style)]));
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
