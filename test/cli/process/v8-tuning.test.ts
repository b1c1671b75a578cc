import { fork } from 'node:child_process';
import { once } from 'node:events';
import { join } from 'node:path';
import { text } from 'node:stream/consumers';
import { expect, test } from 'vitest';

test('the space for new objects stays below the 32 MiB of V8, also after it has shrunk, and is collected by one thread', async () => {
  const child = fork(join(import.meta.dirname, '../../support/cli/young-generation.ts'), {
    execArgv: ['--no-warnings', '--import', 'tsx'],
    stdio: ['ignore', 'pipe', 'inherit', 'ipc'],
  });
  const [[sizesMiB], trace] = await Promise.all([once(child, 'message') as Promise<[number[]]>, text(child.stdout!)]);
  expect(sizesMiB).toHaveLength(2);
  for (const sizeMiB of sizesMiB) {
    // One half of it may just be released. It then looks too small, and may double once more.
    expect(sizeMiB).toBeGreaterThanOrEqual(4);
    expect(sizeMiB).toBeLessThanOrEqual(16);
  }
  // Every thread that takes part writes a line. With one processor there is one thread in any case.
  const linesOf = (pattern: RegExp) => trace.match(pattern)?.length ?? 0;
  expect(Math.round(linesOf(/scavenge\[/g) / linesOf(/Scavenge /g))).toBe(1);
});
