import { getHeapSpaceStatistics, setFlagsFromString } from 'node:v8';

/**
 * Size of V8's space for new objects, both halves together. V8 begins with a small one, returns to that when idle, and
 * would let it grow to 32 MiB or more.
 */
const YOUNG_ENOUGH_BYTES = 8 * 1024 * 1024;
/** The objects of concurrent reconciles live longer than those of a copy. */
export const OPERATOR_YOUNG_BYTES = 32 * 1024 * 1024;
const LOOK_INTERVAL_MS = 250;
/** V8 prints an error for an unknown flag, and there is no way to ask before. This is the last version known to have all of ours. */
const FLAGS_UNTIL = 14;

/** Without the flag the program works as well, but takes more memory or time. */
function setFlag(flag: string): void {
  if (Number.parseInt(process.versions.v8, 10) <= FLAGS_UNTIL) setFlagsFromString(flag);
}

/** How much the space for new objects can hold, both halves together. Its `space_size` counts only the pages that V8 has used so far. */
export function youngCapacityBytes(): number {
  const young = getHeapSpaceStatistics().find(({ space_name }) => space_name === 'new_space');
  return young === undefined ? Number.POSITIVE_INFINITY : 2 * (young.space_used_size + young.space_available_size);
}

/**
 * Long-running commands keep little data but create much garbage, so the heap is collected after it has grown by a
 * fifth, not fourfold. The space for new objects may grow until most of them are garbage when it is full. Call it
 * after the start.
 */
export function keepHeapSmall(youngBytes = YOUNG_ENOUGH_BYTES): void {
  setFlag('--heap-growing-percent=20');
  let mayGrow: boolean | undefined;
  const look = () => {
    // The space grows by doubling.
    const isSmall = 2 * youngCapacityBytes() <= youngBytes;
    if (isSmall === mayGrow) return;
    mayGrow = isSmall;
    setFlag(`--semi-space-growth-factor=${isSmall ? 2 : 1}`);
  };
  look();
  setInterval(look, LOOK_INTERVAL_MS).unref();
}

/**
 * After a burst, V8 takes the objects of reconciles for long-lived, and from then on creates them in its old space. There
 * they keep whole responses alive until the next full collection.
 */
export function keepNewObjectsYoung(): void {
  setFlag('--no-allocation-site-pretenuring');
}
