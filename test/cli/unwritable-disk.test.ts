import { spawn, spawnSync } from 'node:child_process';
import { existsSync, mkdtempSync, readdirSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, beforeEach, describe, expect, test } from 'vitest';
import { placeTimeline, readTar } from '../support/agent/test-agent.ts';
import { REFUSING_URL } from '../support/refusing-url.ts';
import { ended, PROGRAM, type Ran } from '../support/cli/run-built.ts';

/** Mounts that only the command sees; most systems let everybody have them. */
const OWN_MOUNTS = ['--user', '--map-root-user', '--mount'];
const canMount = spawnSync('unshare', [...OWN_MOUNTS, 'true']).status === 0;

const READ_ONLY_DISK = 'mount --bind "$0" "$0"; mount -o remount,ro,bind "$0"; exec "$@"';
const FULL_DISK = 'mount -t tmpfs -o size=64k none "$0"; cat /dev/zero >"$0/rest" 2>/dev/null || true; exec "$@"';

let data: string;

beforeEach(() => {
  data = mkdtempSync(join(tmpdir(), 'unwritable-'));
});

afterEach(() => rmSync(data, { recursive: true, force: true }));

/** Runs the built program when `script` has changed what `data` is. */
async function runOn(script: string, argv: readonly string[]): Promise<Ran> {
  const command = ['sh', '-ec', script, data, process.execPath, PROGRAM, ...argv];
  return await ended(spawn('unshare', [...OWN_MOUNTS, ...command], { stdio: ['ignore', 'pipe', 'pipe'] }));
}

test.skipIf(!existsSync('/dev/full'))('a result that cannot be written is an error, not a finding', async () => {
  await placeTimeline(data, { snapshot: 'resident_partial' });
  for (const options of [[], ['--json']]) {
    const argv = [process.execPath, PROGRAM, 'inspect', data, ...options];
    const child = spawn('sh', ['-c', '"$@" >/dev/full', 'sh', ...argv], { stdio: ['ignore', 'pipe', 'pipe'] });
    expect(await ended(child)).toMatchObject({ code: 1, errors: expect.stringMatching(/^error: ENOSPC: .+\n$/) });
  }
});

test.skipIf(!canMount)('a definition that does not fit on the disk is named', async () => {
  const { code, errors } = await runOn(FULL_DISK, ['crds', '--output-dir', data]);
  const file = join(data, 'safekeeper.dev_safekeeperclusters.yaml');
  expect({ code, errors }).toMatchObject({
    code: 1,
    errors: expect.stringContaining(`${file} cannot be written: ENOSPC`),
  });
});

describe.skipIf(!canMount)('a data directory', () => {
  test('on a full disk is what a restore names', async () => {
    const { code, output } = await runOn(FULL_DISK, ['restore', '--data-dir', data, '--peer', REFUSING_URL]);
    expect(code).toBe(1);
    expect(JSON.parse(output.toString())).toEqual({
      result: 'Nothing',
      reason: 'DiskFull',
      message: `${join(data, 'safekeeper.pid')} cannot be written: ENOSPC: no space left on device, write`,
    });
  });

  test.each(['with', 'without'])('on a read-only disk gives its timelines, %s a pid file', async (what) => {
    const { tenantId, timelineId } = await placeTimeline(data, { snapshot: 'resident_partial' });
    writeFileSync(join(data, 'safekeeper.id'), '1');
    if (what === 'with') writeFileSync(join(data, 'safekeeper.pid'), '12345');
    const argv = ['snapshot', `${tenantId}/${timelineId}`, '--from', data, '--for', '4', '--to', '-'];
    const { code, output, errors } = await runOn(READ_ONLY_DISK, argv);
    expect(code, errors).toBe(0);
    const names = readdirSync(join(data, tenantId, timelineId)).sort();
    expect([...(await readTar(output)).keys()].sort()).toEqual(names);
  });
});
