import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { chmodSync, chownSync, mkdirSync, mkdtempSync, readdirSync, rmSync, statSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { describe, expect, test } from 'vitest';
import { OWN_ID, startPeer, TENANT, TIMELINES } from '../restore/harness.ts';
import { ended, PROGRAM } from './run-built.ts';

/** The safekeeper, another user, and a group of both. */
const [SAFEKEEPER, OTHER, GROUP] = [4_242, 4_243, 4_343];

const [FIRST = ''] = TIMELINES;

function dataDirectory(owner: number, mode: number): Disposable & { readonly path: string } {
  const mount = mkdtempSync(join(tmpdir(), 'owners-'));
  chmodSync(mount, 0o755);
  const path = join(mount, 'data');
  mkdirSync(path);
  chownSync(path, owner, GROUP);
  chmodSync(path, mode);
  return { path, [Symbol.dispose]: () => rmSync(mount, { recursive: true, force: true }) };
}

describe.skipIf(process.getuid?.() !== 0)('a safekeeper can use a restored disk', () => {
  test.each([
    ['by root', SAFEKEEPER, 0o755, {}],
    ['by another user of its group', 0, 0o2775, { uid: OTHER, gid: GROUP }],
  ])(
    '%s',
    async (_who, owner, mode, restorer) => {
      using data = dataDirectory(owner, mode);
      await using first = await startPeer(1, [FIRST]);
      await using second = await startPeer(2, [FIRST]);
      const peers = ['--peer', first.url, second.url];
      const args = ['restore', '--data-dir', data.path, '--id', String(OWN_ID), ...peers];
      const restored = await ended(spawn(process.execPath, [PROGRAM, ...args], restorer));
      expect(restored.code, restored.errors).toBe(0);
      // Like a safekeeper it writes the pid file, tombstones and a control file.
      const safekeeper = { uid: SAFEKEEPER, gid: GROUP };
      const agent = spawn(
        process.execPath,
        [PROGRAM, 'agent', '--data-dir', data.path, '--listen', '127.0.0.1:0', '--log-level', 'error'],
        { ...safekeeper, stdio: ['ignore', 'ignore', 'inherit', 'ipc'] },
      );
      const exit = once(agent, 'exit');
      const [{ url }] = (await once(agent, 'message')) as [{ url: string }];
      const timeline = `${url}/v1/tenant/${TENANT}/timeline/${FIRST}`;
      const bumped = await fetch(`${timeline}/term_bump`, { method: 'POST', body: '{"term": null}' });
      expect(bumped.status).toBe(200);
      expect((await fetch(timeline, { method: 'DELETE' })).status).toBe(200);
      agent.kill();
      await exit;
      expect(readdirSync(join(data.path, TENANT))).toEqual([]);
      if (owner !== 0) expect(statSync(join(data.path, TENANT)).uid).toBe(SAFEKEEPER);
    },
    120_000,
  );
});
