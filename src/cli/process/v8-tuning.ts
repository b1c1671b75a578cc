import { getHeapSpaceStatistics, setFlagsFromString } from 'node:v8';

/**
 * The default limit for V8's young generation (its "new space"), counting both semi-spaces. V8 begins with a small
 * young generation and shrinks it again when idle. Without a limit, V8 would let it grow to 32 MiB or more.
 */
const YOUNG_ENOUGH_BYTES = 8 * 1024 * 1024;
/**
 * The operator's limit for the young generation. It is higher, because the objects of concurrent reconciles live longer
 * than those that copying a timeline creates.
 */
export const OPERATOR_YOUNG_BYTES = 32 * 1024 * 1024;
const LOOK_INTERVAL_MS = 250;
/**
 * The last major version of V8 that is known to have all the flags that are set here. Later versions get no flags,
 * because V8 prints an error for an unknown flag, and cannot be asked whether it knows one.
 */
const FLAGS_UNTIL = 14;

/** Sets a V8 flag, unless V8 is too new. The program also works without the flag, but takes more memory or time. */
function setFlag(flag: string): void {
  if (Number.parseInt(process.versions.v8, 10) <= FLAGS_UNTIL) setFlagsFromString(flag);
}

/**
 * The capacity of V8's young generation, counting both semi-spaces. The statistic `space_size` would be too low,
 * because it counts only the pages that V8 has used so far.
 */
export function youngCapacityBytes(): number {
  const young = getHeapSpaceStatistics().find(({ space_name }) => space_name === 'new_space');
  return young === undefined ? Number.POSITIVE_INFINITY : 2 * (young.space_used_size + young.space_available_size);
}

/**
 * Tunes V8 for long-running commands, which keep little data but create much garbage. V8 then collects the heap after
 * it has grown by 20 %, instead of fourfold. The young generation may grow up to `youngBytes`, which should be enough
 * for most of its objects to be garbage by the time it is full. Call this when the command has finished starting.
 */
export function keepHeapSmall(youngBytes = YOUNG_ENOUGH_BYTES): void {
  setFlag('--heap-growing-percent=20');
  let mayGrow: boolean | undefined;
  const look = () => {
    // V8 grows the young generation by doubling it. Allow that only while the doubled size is within the limit.
    const isSmall = 2 * youngCapacityBytes() <= youngBytes;
    if (isSmall === mayGrow) return;
    mayGrow = isSmall;
    setFlag(`--semi-space-growth-factor=${isSmall ? 2 : 1}`);
  };
  look();
  setInterval(look, LOOK_INTERVAL_MS).unref();
}

/**
 * Turns off V8's pretenuring. After a burst of reconciles, V8 would conclude that their objects are long-lived, and
 * from then on allocate such objects in the old generation. There they would keep whole responses alive until the next
 * full garbage collection.
 */
export function keepNewObjectsYoung(): void {
  setFlag('--no-allocation-site-pretenuring');
}
