import { getHeapSpaceStatistics, setFlagsFromString } from 'node:v8';

/**
 * Size of V8's space for new objects, both halves together. V8 begins with 2 MiB, returns to that when idle, and would
 * grow to 32 or more.
 */
const YOUNG_ENOUGH_BYTES = 8 * 1024 * 1024;
/** The objects of concurrent reconciles live longer than those of a copy. */
export const OPERATOR_YOUNG_BYTES = 32 * 1024 * 1024;
const LOOK_INTERVAL_MS = 250;
/**
 * V8 prints an error for an unknown flag, and there is no way to ask before. These are the last versions that have it.
 */
const BUDGET_UNTIL = 11;
const HEAP_FLAGS_UNTIL = 13;
const WASM_BUDGET_UNTIL = 13;
/** Bytecode that a function runs before V8 considers optimizing it: about seven times the default. */
const OPTIMIZE_AFTER_BYTES = 1_000_000;
/** The same for undici's HTTP parser, whose optimization takes a twelfth of the CPU time for 50 timelines. */
const OPTIMIZE_WASM_AFTER_BYTES = 2_000_000_000;

/**
 * For commands that run for seconds: V8 would optimize much code that is not used often enough afterwards, on
 * processors that the work needs. Call it before the work.
 */
export function optimizeLater(): void {
  setFlag(`--interrupt-budget=${OPTIMIZE_AFTER_BYTES}`, BUDGET_UNTIL);
  setFlag(`--wasm-tiering-budget=${OPTIMIZE_WASM_AFTER_BYTES}`, WASM_BUDGET_UNTIL);
}

/** Without the flag the program works as well, but takes more memory or CPU time. */
function setFlag(flag: string, untilVersion: number): void {
  if (Number.parseInt(process.versions.v8, 10) <= untilVersion) setFlagsFromString(flag);
}

/**
 * Long-running commands keep little data but create much garbage, so the heap is collected after it has grown by a
 * fifth, not fourfold. The space for new objects may grow until most of them are garbage when it is full. Call it
 * after the start.
 */
export function keepHeapSmall(youngBytes = YOUNG_ENOUGH_BYTES): void {
  for (const flag of ['--heap-growing-percent=20', '--no-parallel-scavenge']) setFlag(flag, HEAP_FLAGS_UNTIL);
  let mayGrow: boolean | undefined;
  const look = () => {
    const young = getHeapSpaceStatistics().find(({ space_name }) => space_name === 'new_space');
    const isSmall = young !== undefined && young.space_size < youngBytes;
    if (isSmall === mayGrow) return;
    mayGrow = isSmall;
    setFlag(`--semi-space-growth-factor=${isSmall ? 2 : 1}`, HEAP_FLAGS_UNTIL);
  };
  look();
  setInterval(look, LOOK_INTERVAL_MS).unref();
}
