import { mkdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { nodeFileSystem } from '../../src/disk/node-file-system.ts';
import { measureQuarantine } from '../../src/restore/quarantine.ts';
import { temporaryData } from '../support/restore/harness.ts';

test('the quarantine is measured with what a person has moved there', async () => {
  using data = temporaryData();
  expect(await measureQuarantine(nodeFileSystem, data.path)).toBeUndefined();
  mkdirSync(join(data.path, 'quarantine'));
  expect(await measureQuarantine(nodeFileSystem, data.path)).toBeUndefined();
  for (const directory of ['replica', 'tenant/timeline']) {
    mkdirSync(join(data.path, 'quarantine', directory), { recursive: true });
    writeFileSync(join(data.path, 'quarantine', directory, 'segment'), Buffer.alloc(100));
  }
  expect(await measureQuarantine(nodeFileSystem, data.path)).toEqual({ entries: 2, bytes: 200 });
});
