import { mock } from 'node:test';
import { getHeapSnapshot } from 'node:v8';
import { keepHeapSmall, youngCapacityBytes } from '../../../src/cli/process/v8-tuning.ts';

// Prints how large V8's space for new objects becomes after `keepHeapSmall`, for a test that needs a separate process.

const MIB = 1024 * 1024;
/** Longer than V8's interval for shrinking it. */
const PAUSE_MS = 1_000;
/** Enough to exceed the limit from the smallest size if there were no bound. */
const FILLS = 8;
/** Arrays of objects that are alive at once, more than the space may hold, so that V8 enlarges it if it may. */
const FILL_COUNT = 2_500;

function fill(): void {
  const kept: object[][] = [];
  while (kept.length < FILL_COUNT) {
    // The program looks at the size between any two growths, as it does in time.
    if (kept.length % 50 === 0) mock.timers.tick(PAUSE_MS);
    kept.push(Array.from({ length: 100 }, () => ({})));
  }
}

/** The final size, starting from the smallest. Surviving objects may need more for a moment. */
function steadyMiB(): number {
  // Makes V8 release as much memory as possible.
  getHeapSnapshot().destroy();
  const sizes = Array.from({ length: 2 * FILLS }, () => {
    fill();
    return Math.round(youngCapacityBytes() / MIB);
  });
  return Math.min(...sizes.slice(FILLS));
}

mock.timers.enable({ apis: ['setInterval'] });
keepHeapSmall();
process.send?.([steadyMiB(), steadyMiB()]);
