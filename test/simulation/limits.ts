/** Constants of `src`, with values that a small history crosses. The bundle makes variables of them. */
export const TINY_LIMITS: ReadonlyArray<readonly [file: string, name: string, value: number]> = [
  ['api/protection.ts', 'NAMED_TIMELINES_MAX', 2],
  ['controllers/state/ledger.ts', 'JOURNAL_ENTRIES_MAX', 1],
  ['domain/history/history.ts', 'TERMS_MAX', 1],
  ['domain/maintenance/repairs.ts', 'SEEDS_MAX', 1],
  ['controllers/state/tracking.ts', 'ITEMIZED_COUNT_MAX', 1],
];

/** Filled by the bundle. */
export const limitSwitches: Array<(isTiny: boolean) => void> = [];

export function setLimits(areTiny: boolean): void {
  if (areTiny && limitSwitches.length === 0) throw new Error('tiny limits need the bundle: use loadSimulator()');
  for (const set of limitSwitches) set(areTiny);
}
