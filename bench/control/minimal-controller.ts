import { spawn } from 'node:child_process';
import { createHash } from 'node:crypto';
import { once } from 'node:events';
import { readFile } from 'node:fs/promises';
import { join } from 'node:path';
import { text } from 'node:stream/consumers';
import { buildOnce, go } from '../../test/support/go-build.ts';
import type { KubeApiserverAddress } from '../../test/support/kubernetes/kube-apiserver.ts';

const SOURCE = join(import.meta.dirname, 'minimal-controller');
const FILES = ['go.mod', 'go.sum', 'main.go'];
const TIMEOUT_MS = 600_000;

/** What a run of the controller has used. */
export interface ControllerCosts {
  readonly cpuSeconds: number;
  readonly peakMib: number;
}

/** Builds the Go program once. Throws when there is no Go. */
export async function buildMinimalController(): Promise<string> {
  const texts = await Promise.all(FILES.map((name) => readFile(join(SOURCE, name), 'utf8')));
  const key = createHash('sha256').update(texts.join('\0')).digest('hex').slice(0, 16);
  const built = await buildOnce(`minimal-controller-${key}`, async (path) => {
    console.log('building the minimal controller once; this takes some minutes');
    await go(['build', '-trimpath', '-buildvcs=false', '-mod=readonly', '-o', path, '.'], { cwd: SOURCE });
  });
  if ('missing' in built) throw new Error(built.missing);
  return built.path;
}

/** Resolves when the controller has written a status for `count` timelines of the namespace. */
export async function runMinimalController(
  program: string,
  kubeconfigPath: string,
  namespace: string,
  count: number,
): Promise<ControllerCosts> {
  const flags = ['--kubeconfig', kubeconfigPath, '--namespace', namespace, '--count', String(count)];
  return await run(program, flags);
}

/** Likewise, for all timelines of the namespace. */
export async function runMinimalNodeController(
  { url, ca, token }: KubeApiserverAddress,
  namespace: string,
): Promise<ControllerCosts> {
  const script = join(import.meta.dirname, 'minimal-node-controller.ts');
  return await run(process.execPath, [script], JSON.stringify({ url, ca, token, namespace }));
}

async function run(program: string, flags: readonly string[], input = ''): Promise<ControllerCosts> {
  const child = spawn(program, flags, { stdio: ['pipe', 'pipe', 'inherit'], timeout: TIMEOUT_MS });
  child.stdin.end(input);
  const [output, [code]] = await Promise.all([text(child.stdout), once(child, 'exit') as Promise<[number | null]>]);
  if (child.killed) throw new Error(`the minimal controller took over ${TIMEOUT_MS / 1_000} s: lower BENCH_SCALE`);
  if (code !== 0) throw new Error(`the minimal controller ended with ${code}`);
  return JSON.parse(output) as ControllerCosts;
}
