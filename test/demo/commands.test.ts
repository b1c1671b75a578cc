import { execFileSync, spawn } from 'node:child_process';
import { once } from 'node:events';
import { existsSync, mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { keepLines } from '../../demo/closing.ts';

test('the commands of the demo touch only its own disk, whatever the temporary directory is called', async () => {
  const directory = mkdtempSync(join(tmpdir(), 'demo-commands-'));
  const [neighbour, disk] = [join(directory, 'my'), join(directory, "my friend's $disks", 'safekeeper-2')];
  for (const path of [neighbour, disk]) mkdirSync(path, { recursive: true });
  const victim = spawn('sleep', ['600']);
  try {
    writeFileSync(join(disk, 'safekeeper.pid'), `${victim.pid}\n`);
    const kubeconfigPath = join(disk, '../kubeconfig');
    const stage = { kubeconfigPath, operatorAddress: '127.0.0.1:1' } as Parameters<typeof keepLines>[0];
    const played = { watched: { path: disk, safekeeperId: 2n }, timelines: [] };
    const lines = keepLines(stage, played as unknown as Parameters<typeof keepLines>[1]);
    const from = (start: string) => lines.findIndex((line) => line.startsWith(start));

    expect(lines[from('  export ') + 1]).toMatch(/ status$/);
    const shown = `${lines[from('  export ')]}; printf %s "$KUBECONFIG"`;
    expect(execFileSync('sh', ['-c', shown], { encoding: 'utf8' })).toBe(kubeconfigPath);

    const loss = lines.slice(from('  kill '), from('  kill ') + 2).join('\n');
    const killed = once(victim, 'exit');
    execFileSync('sh', ['-c', loss]);
    expect(await killed).toEqual([null, 'SIGKILL']);
    expect([existsSync(disk), existsSync(neighbour)]).toEqual([false, true]);
  } finally {
    victim.kill('SIGKILL');
    rmSync(directory, { recursive: true });
  }
});
