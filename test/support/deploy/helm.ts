import { spawnSync } from 'node:child_process';
import { join } from 'node:path';
import { findTools, type Found } from '../kubernetes/find-envtest.ts';

/** The helm on the PATH, or that of conda-forge. */
export async function findHelm(): Promise<Found> {
  if (spawnSync('helm', ['version', '--short']).status === 0) return { path: 'helm' };
  const tools = await findTools();
  return 'path' in tools ? { path: join(tools.path, 'helm') } : tools;
}
