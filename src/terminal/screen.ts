import { ASCII_GLYPHS, type Glyphs, UNICODE_GLYPHS } from './glyphs.ts';
import type { Line } from './line.ts';
import { type Environment, knowsUnicode, type Output, type ScreenSize, sizeOf } from './output.ts';
import { createPainter, type Painter } from './paint.ts';

const HIDE_CURSOR = '\u001B[?25l';
export const SHOW_CURSOR = '\u001B[?25h';
const ERASE_LINE_END = '\u001B[K';
const ERASE_BELOW = '\u001B[J';
const CLEAR = '\u001B[2J\u001B[H';

/**
 * A block of lines on a terminal that each `draw` replaces in place. The last block stays visible afterwards. The lines
 * must be narrower than the terminal, and fewer than its rows.
 */
export class Screen implements Disposable {
  private readonly output: Output;
  private readonly paint: Painter;
  private drawn = { lines: 0, columns: 0 };

  /** Hides the cursor until disposed. */
  constructor(output: Output, paint: Painter) {
    this.output = output;
    this.paint = paint;
    output.write(HIDE_CURSOR);
  }

  size(): ScreenSize {
    return sizeOf(this.output);
  }

  draw(lines: readonly Line[]): void {
    const { columns, rows } = this.size();
    // If the terminal has shrunk, it has wrapped or scrolled the previous lines. It is then unknown where they begin,
    // so clear the whole screen.
    const isSmaller = columns < this.drawn.columns || rows <= this.drawn.lines;
    const back = isSmaller ? CLEAR : cursorUp(this.drawn.lines);
    const text = lines.map((line) => `${this.paint(line)}${ERASE_LINE_END}\n`).join('');
    this.output.write(`${back}${text}${ERASE_BELOW}`);
    this.drawn = { lines: lines.length, columns };
  }

  [Symbol.dispose](): void {
    this.output.write(SHOW_CURSOR);
  }
}

function cursorUp(lines: number): string {
  return lines === 0 ? '' : `\u001B[${lines}A`;
}

const REDRAW_INTERVAL_MS = 100;

/**
 * Starts a live display, which is redrawn in place ten times a second. `compose` has to return lines that fit the given
 * size. Disposing the display draws it a last time, and leaves it on the terminal.
 */
export function createLiveFrame(
  output: Output,
  environment: Environment,
  compose: (size: ScreenSize, glyphs: Glyphs) => readonly Line[],
): Disposable {
  const glyphs = knowsUnicode(environment) ? UNICODE_GLYPHS : ASCII_GLYPHS;
  const screen = new Screen(output, createPainter(output, environment));
  const draw = () => screen.draw(compose(screen.size(), glyphs));
  const timer = setInterval(draw, REDRAW_INTERVAL_MS);
  return {
    [Symbol.dispose]: () => {
      clearInterval(timer);
      draw();
      screen[Symbol.dispose]();
    },
  };
}
