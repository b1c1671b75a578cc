import { join } from 'node:path';
import { startServer } from '../processes.ts';
import type { SafekeeperAddress } from './cluster.ts';

const PROGRAM = join(import.meta.dirname, 'simulated-safekeepers.ts');

export interface SimulatedSafekeepers extends AsyncDisposable {
  readonly addresses: readonly SafekeeperAddress[];
}

/** Three safekeepers that have the same `count` timelines. */
export async function startSimulated(count: number): Promise<SimulatedSafekeepers> {
  const ids = [1, 2, 3];
  const servers = await Promise.all(ids.map((id) => startServer(PROGRAM, [String(id), String(count)])));
  return {
    addresses: servers.map(({ url }, at) => ({ id: at + 1, url })),
    [Symbol.asyncDispose]: async () => {
      for (const server of servers) await server[Symbol.asyncDispose]();
    },
  };
}
