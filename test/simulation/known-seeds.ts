/**
 * Seeds of 1-500 that meet one of the known faults that the safety page lists, with the check that fails. A campaign prints them,
 * and passes as long as they fail in this way only. Remove a seed when its fault is mended.
 */
export const KNOWN_SEEDS: ReadonlyMap<number, string> = new Map();
