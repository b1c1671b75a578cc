import { fork } from 'node:child_process';
import { once } from 'node:events';
import { join } from 'node:path';
import { expect, test } from 'vitest';

test('the space for new objects stays below what V8 would allow, also after it has shrunk', async () => {
  const child = fork(join(import.meta.dirname, '../../support/cli/young-generation.ts'), {
    execArgv: ['--no-warnings'],
  });
  const [sizesMiB] = (await once(child, 'message')) as [number[]];
  expect(sizesMiB).toHaveLength(2);
  for (const sizeMiB of sizesMiB) {
    // It may double twice between two looks.
    expect(sizeMiB).toBeGreaterThanOrEqual(8);
    expect(sizeMiB).toBeLessThanOrEqual(16);
  }
});
