import { fork } from 'node:child_process';
import { once } from 'node:events';
import { join } from 'node:path';
import { expect, test } from 'vitest';

test('the space for new objects stays below the 32 MiB of V8, also after it has shrunk', async () => {
  const child = fork(join(import.meta.dirname, '../../support/cli/young-generation.ts'), {
    execArgv: ['--no-warnings'],
  });
  const [sizesMiB] = (await once(child, 'message')) as [number[]];
  expect(sizesMiB).toHaveLength(2);
  for (const sizeMiB of sizesMiB) {
    // One half of it may just be released. It then looks too small, and may double once more.
    expect(sizeMiB).toBeGreaterThanOrEqual(4);
    expect(sizeMiB).toBeLessThanOrEqual(16);
  }
});
