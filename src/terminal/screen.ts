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
 * A picture that is redrawn in place. The last one stays on the terminal. Lines must be narrower than the terminal, and
 * fewer than its rows.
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
    // A terminal that became smaller has wrapped or scrolled the picture, whose beginning is then unknown.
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
 * A picture that is redrawn in place ten times a second. `compose` returns lines that fit into the size. Disposing it
 * leaves the last one on the terminal.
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
