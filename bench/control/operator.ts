import { readFile } from 'node:fs/promises';
import { type ChildProcess, fork } from 'node:child_process';
import { once } from 'node:events';
import { freePort } from '../../test/support/free-port.ts';
import { PROGRAM } from '../program.ts';

/** `sysconf(_SC_CLK_TCK)` on Linux. */
const TICKS_PER_SECOND = 100;
const POLL_MS_MIN = 100;
const POLL_MS_MAX = 5_000;

/** The built operator in its own process. */
export class OperatorProcess implements AsyncDisposable {
  private readonly child: ChildProcess;
  private readonly metricsUrl: string;

  private constructor(child: ChildProcess, metricsUrl: string) {
    this.child = child;
    this.metricsUrl = metricsUrl;
  }

  /** Runs without a lease, so that it counts only the writes of its work. It may not be ready yet. */
  static async start(kubeconfigPath: string, namespace: string): Promise<OperatorProcess> {
    const address = `127.0.0.1:${await freePort()}`;
    const flags = ['--kubeconfig', kubeconfigPath, '--namespace', namespace, '--health-listen', address];
    const child = fork(PROGRAM, ['operator', ...flags, '--no-leader-elect', '--log-level', 'error'], {
      execArgv: process.env['OPERATOR_NODE_FLAGS']?.split(' ') ?? [],
    });
    return new OperatorProcess(child, `http://${address}/metrics`);
  }

  /**
   * Waits until `count` timelines have this reason of Ready. It looks again after half of the time that the rest should
   * take, because each look makes the operator read all its objects.
   */
  async untilTimelines(reason: string, count: number, timeoutMs: number): Promise<void> {
    const startMs = performance.now();
    for (;;) {
      const seen = sum(await this.metrics().catch(() => ''), 'safekeeper_operator_timelines', `reason="${reason}"`);
      if (seen >= count) return;
      if (this.child.exitCode !== null) throw new Error(`the operator ended with ${this.child.exitCode}`);
      const tookMs = performance.now() - startMs;
      if (tookMs > timeoutMs) throw new Error(`only ${seen} of ${count} timelines became ${reason}`);
      const restMs = seen === 0 ? 0 : (tookMs / seen) * (count - seen);
      await new Promise((wake) => setTimeout(wake, Math.min(POLL_MS_MAX, Math.max(POLL_MS_MIN, restMs / 2))));
    }
  }

  async metrics(): Promise<string> {
    return await (await fetch(this.metricsUrl)).text();
  }

  /** Number of requests so far that were not reads. */
  async writes(): Promise<number> {
    const text = await this.metrics();
    return ['POST', 'PUT', 'PATCH', 'DELETE'].reduce(
      (total, method) => total + sum(text, 'kube_api_requests_total', `method="${method}"`),
      0,
    );
  }

  async cpuSeconds(): Promise<number> {
    const stat = await readFile(`/proc/${this.child.pid}/stat`, 'utf8');
    const fields = stat.slice(stat.lastIndexOf(')') + 2).split(' ');
    return (Number(fields[11]) + Number(fields[12])) / TICKS_PER_SECOND;
  }

  async peakMib(): Promise<number> {
    const status = await readFile(`/proc/${this.child.pid}/status`, 'utf8');
    return Number(/^VmHWM:\s+(\d+) kB$/m.exec(status)?.[1]) / 1024;
  }

  async [Symbol.asyncDispose](): Promise<void> {
    if (this.child.exitCode !== null) return;
    const ended = once(this.child, 'exit');
    this.child.kill('SIGTERM');
    await ended;
  }
}

/** Sum of a metric's series with this label. */
export function sum(text: string, name: string, label: string): number {
  const lines = text.split('\n').filter((line) => line.startsWith(`${name}{`) || line.startsWith(`${name} `));
  return lines
    .filter((line) => line.includes(label))
    .reduce((total, line) => total + Number(line.slice(line.lastIndexOf(' ') + 1)), 0);
}
