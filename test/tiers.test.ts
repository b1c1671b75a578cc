import { dirname } from 'node:path';
import { expect, test } from 'vitest';
import { filesOfTier, slowFiles } from './support/runner/tiers.ts';

const ROOT = dirname(import.meta.dirname);

test('slow.txt names only test files that exist, each once', () => {
  expect(slowFiles(ROOT).toSorted()).toEqual(filesOfTier(ROOT, 'slow').toSorted());
});

test('`make test` runs something in every folder', () => {
  const foldersOf = (tier: string) => new Set(filesOfTier(ROOT, tier).map(dirname));
  expect(foldersOf('quick')).toEqual(foldersOf('all'));
});
