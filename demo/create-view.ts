import type { Clock } from '../src/base/clock.ts';
import { canRedraw, type Environment, type Output } from '../src/terminal/output.ts';
import { createLineView } from './line-view.ts';
import { createTerminalView } from './terminal-view.ts';
import type { StoryView } from './view.ts';

/**
 * A live picture on a terminal that supports it, otherwise plain lines. `diskTitle` names the safekeeper whose disk is
 * shown.
 */
export function createView(output: Output, environment: Environment, clock: Clock, diskTitle: string): StoryView {
  return canRedraw(output, environment)
    ? createTerminalView(output, environment, clock, diskTitle)
    : createLineView(output, clock);
}
