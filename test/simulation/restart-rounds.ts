import type { World } from './world.ts';

/** The safekeepers whose pods are taken away from now on. Those of the same second share a list. */
export function watchRestarts({ neon, time }: World): number[][] {
  const rounds: number[][] = [];
  let lastMs = -Infinity;
  neon.on('disruption', ({ id }) => {
    if (time.nowMs - lastMs > 1_000) rounds.push([]);
    rounds.at(-1)!.push(id);
    lastMs = time.nowMs;
  });
  return rounds;
}
