import stringWidth from 'string-width';

export type Style = 'plain' | 'bold' | 'dim' | 'green' | 'yellow' | 'red' | 'cyan';

/** A part of a line. Its text has no control characters. */
export interface Span {
  readonly text: string;
  readonly style: Style;
}

export type Line = readonly Span[];

/**
 * Text is cut to this length before its width is measured. That is far longer than any line, and keeps measuring fast.
 */
const MEASURED_LENGTH_MAX = 4_096;

export function span(text: string, style: Style): Span {
  return { text, style };
}

export function plain(text: string): Span {
  return { text, style: 'plain' };
}

/** Columns of a text on a terminal. */
export function widthOf(text: string): number {
  return stringWidth(text);
}

export function lineWidth(line: Line): number {
  return line.reduce((sum, { text }) => sum + widthOf(text), 0);
}

/** Pads with spaces. Longer texts stay as they are. */
export function padEnd(text: string, width: number): string {
  return text + ' '.repeat(Math.max(0, width - widthOf(text)));
}

export function padStart(text: string, width: number): string {
  return ' '.repeat(Math.max(0, width - widthOf(text))) + text;
}

/** The longest prefix of `text` that fits into `width` columns, without cutting a character in two. */
export function takeColumns(text: string, width: number): string {
  const measured = text.slice(0, MEASURED_LENGTH_MAX);
  if (widthOf(measured) <= width) return measured;
  let taken = '';
  let left = width;
  for (const { segment } of new Intl.Segmenter().segment(measured)) {
    left -= widthOf(segment);
    if (left < 0) break;
    taken += segment;
  }
  return taken;
}

/** A character with all its combining marks. */
function firstCharacter(text: string): string {
  const [first] = new Intl.Segmenter().segment(text.slice(0, MEASURED_LENGTH_MAX));
  return first?.segment ?? '';
}

/** Cuts a line to `width` columns, and marks the cut. */
export function clipLine(line: Line, width: number, ellipsis: string): Line {
  if (lineWidth(line) <= width) return line;
  const clipped: Span[] = [];
  let left = Math.max(width - widthOf(ellipsis), 0);
  for (const { text, style } of line) {
    const taken = takeColumns(text, left);
    clipped.push({ text: taken, style });
    left -= widthOf(taken);
    if (taken !== text) break;
  }
  return [...clipped, span(ellipsis, 'dim')];
}

/**
 * Shortens an ASCII name by replacing its middle with the ellipsis. Both ends are kept, because the name of a
 * SafekeeperTimeline begins with its cluster and tenant, and ends with its timeline.
 */
export function shortenName(name: string, width: number, ellipsis: string): string {
  if (name.length <= width) return name;
  const tail = Math.floor((width - 1) / 2);
  return name.slice(0, width - 1 - tail) + ellipsis + name.slice(name.length - tail);
}

/**
 * Wraps words, separated by `gap`, to lines of at most `width` columns. Only a word that is longer than a line is
 * broken.
 */
export function wrapWords(words: readonly string[], gap: string, width: number): string[] {
  const lines: string[] = [];
  let line = '';
  for (const word of words) {
    const joined = line === '' ? word : line + gap + word;
    if (widthOf(joined) <= width) {
      line = joined;
      continue;
    }
    if (line !== '') lines.push(line);
    line = word;
    // A character that is wider than the line gets its own line.
    while (widthOf(line) > width) {
      const taken = takeColumns(line, width) || firstCharacter(line);
      lines.push(taken);
      line = line.slice(taken.length);
    }
  }
  return line === '' && lines.length > 0 ? lines : [...lines, line];
}

/** Wraps `text` to `width` columns. The first line begins with `lead`, and the others are indented by its width. */
export function foldAfter(lead: string, text: string, width: number): string[] {
  if (width === Infinity) return [lead + text];
  const indent = widthOf(lead);
  const [first = '', ...rest] = wrapWords(text.split(' '), ' ', Math.max(1, width - indent));
  return [lead + first, ...rest.map((line) => ' '.repeat(indent) + line)];
}

/**
 * Wraps the last column of a table row, and indents the further lines to that column. Columns are separated by two or
 * more spaces.
 */
export function foldColumns(line: string, width: number): string[] {
  const [lead = ''] = /^ *(?:\S+(?: \S+)* {2,})*/.exec(line) ?? [];
  return foldAfter(lead, line.slice(lead.length), width);
}
