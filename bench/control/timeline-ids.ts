import { createHash } from 'node:crypto';

/** Evenly spread, like real ids: the operator spreads rare checks over the timelines by their ids. */
export function timelineIdAt(index: number): string {
  return createHash('sha256').update(String(index)).digest('hex').slice(0, 32);
}
