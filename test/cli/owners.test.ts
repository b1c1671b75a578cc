import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { chmodSync, chownSync, mkdirSync, readdirSync, statSync } from 'node:fs';
import { join } from 'node:path';
import { describe, expect, onTestFinished, test } from 'vitest';
import { OWN_ID, startPeer, TENANT, TIMELINES } from '../support/restore/harness.ts';
import { becoming, publicDirectory, publicProgram } from '../support/other-user.ts';
import { ended } from '../support/cli/run-built.ts';

/** The safekeeper, another user, and a group of both. */
const [SAFEKEEPER, OTHER, GROUP] = [4_242, 4_243, 4_343];

const [FIRST = ''] = TIMELINES;

function dataDirectory(owner: number, mode: number): Disposable & { readonly path: string } {
  const mount = publicDirectory();
  const path = join(mount.path, 'data');
  mkdirSync(path);
  chownSync(path, owner, GROUP);
  chmodSync(path, mode);
  return { ...mount, path };
}

describe.skipIf(process.getuid?.() !== 0)('a safekeeper can use a restored disk', () => {
  test.each([
    ['by root', SAFEKEEPER, 0o755, []],
    ['by another user of its group', 0, 0o2775, becoming({ uid: OTHER, gid: GROUP })],
  ])(
    '%s',
    async (_who, owner, mode, restorer) => {
      using program = publicProgram();
      using data = dataDirectory(owner, mode);
      await using first = await startPeer(1, [FIRST]);
      await using second = await startPeer(2, [FIRST]);
      const peers = ['--peer', first.url, second.url];
      const args = ['restore', '--data-dir', data.path, '--id', String(OWN_ID), ...peers];
      const restored = await ended(spawn(process.execPath, [...restorer, program.path, ...args]));
      expect(restored.code, restored.errors).toBe(0);
      // Like a safekeeper it writes the pid file, tombstones and a control file.
      const safekeeper = becoming({ uid: SAFEKEEPER, gid: GROUP });
      const agent = spawn(
        process.execPath,
        [
          ...safekeeper,
          program.path,
          'agent',
          '--data-dir',
          data.path,
          '--listen',
          '127.0.0.1:0',
          '--log-level',
          'error',
        ],
        { stdio: ['ignore', 'ignore', 'inherit', 'ipc'] },
      );
      const exit = once(agent, 'exit');
      onTestFinished(() => void agent.kill('SIGKILL'));
      const failed = exit.then(([code]) => Promise.reject(new Error(`the agent has ended with ${code}`)));
      const [{ url }] = (await Promise.race([once(agent, 'message'), failed])) as [{ url: string }];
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
