import { readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';

const TIERS = ['quick', 'slow', 'all'];

export function slowFiles(root: string): string[] {
  return readFileSync(join(root, 'test/slow.txt'), 'utf8').match(/^[^#\s]+/gm) ?? [];
}

/** Without the files that need a real API server, which test/vitest.real.config.ts has. */
export function filesOfTier(root: string, tier = 'all'): string[] {
  if (!TIERS.includes(tier)) throw new Error(`TIER must be one of ${TIERS.join(', ')}, not "${tier}"`);
  const slow = new Set(slowFiles(root));
  return readdirSync(join(root, 'test'), { recursive: true, encoding: 'utf8' })
    .filter((path) => path.endsWith('.test.ts') && !path.endsWith('.real.test.ts'))
    .map((path) => `test/${path}`)
    .filter((path) => tier === 'all' || slow.has(path) === (tier === 'slow'));
}
