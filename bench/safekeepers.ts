import { execFileSync, spawn } from 'node:child_process';
import { once } from 'node:events';
import { join } from 'node:path';
import { createInterface } from 'node:readline';
import { setTimeout as delay } from 'node:timers/promises';
import { freePort } from '../test/support/free-port.ts';
import { REFUSING_URL } from '../test/support/refusing-url.ts';
import { CERTIFICATES } from './certificates.ts';
import { type AgentProcessOptions, type ServerProcess, startAgentProcess, startServer } from './processes.ts';

/**
 * `Real`: Neon's program, named by the environment variable SAFEKEEPER.
 * `Whole`: an agent that reads and sends what a real safekeeper does.
 * `Agent`: an agent as it is.
 */
export type SafekeeperKind = 'Real' | 'Whole' | 'Agent';

const { SAFEKEEPER } = process.env;
const WHOLE_DONOR = join(import.meta.dirname, 'whole-donor.ts');
const START_TIMEOUT_MS = 30_000;

/** Real safekeepers where one is named; `--agents` selects agents as they are. */
export function donorKind(args: readonly string[]): SafekeeperKind {
  const unknown = args.find((arg) => arg !== '--agents');
  if (unknown !== undefined) throw new Error(`${unknown} is unknown; ARGS="--agents" measures with agents as they are`);
  if (args.includes('--agents')) return 'Agent';
  return SAFEKEEPER === undefined ? 'Whole' : 'Real';
}

/** The commit and the features of the real safekeeper, as it reports them. */
export function realVersion(): string {
  return execFileSync(SAFEKEEPER ?? '', ['--version'], { encoding: 'utf8', timeout: START_TIMEOUT_MS }).trim();
}

export function startDonor(
  kind: SafekeeperKind,
  dataDirectory: string,
  id: number,
  { hasTls = false }: Pick<AgentProcessOptions, 'hasTls'> = {},
): Promise<ServerProcess> {
  if (kind === 'Real') return startReal(dataDirectory, id, { hasTls });
  return kind === 'Whole'
    ? startServer(WHOLE_DONOR, [dataDirectory, String(id), ...(hasTls ? ['tls'] : [])])
    : startAgentProcess(dataDirectory, id, { hasTls });
}

/** A safekeeper that restores its timelines with its own pulls; an agent stands in where no real one is named. */
export function startPeer(
  kind: SafekeeperKind,
  dataDirectory: string,
  id: number,
  options: AgentProcessOptions = {},
): Promise<ServerProcess> {
  return (kind === 'Real' ? startReal : startAgentProcess)(dataDirectory, id, options);
}

async function startReal(
  dataDirectory: string,
  id: number,
  { port, hasTls, onLogLine }: AgentProcessOptions,
): Promise<ServerProcess> {
  const [http, pg] = [port ?? (await freePort()), await freePort()];
  const https = hasTls === true ? `127.0.0.1:${await freePort()}` : undefined;
  const url = `http://127.0.0.1:${http}`;
  const listen = ['--listen-http', `127.0.0.1:${http}`, '--listen-pg', `127.0.0.1:${pg}`];
  if (https !== undefined) {
    const files = ['--ssl-cert-file', CERTIFICATES.cert, '--ssl-key-file', CERTIFICATES.key];
    listen.push('--listen-https', https, '--enable-tls-wal-service-api', ...files);
  }
  // No compute and no broker takes part.
  const args = ['-D', dataDirectory, '--id', String(id), ...listen, '--broker-endpoint', REFUSING_URL, '--dev'];
  // Otherwise each failed connection to the broker costs a backtrace.
  const env = { ...process.env, RUST_BACKTRACE: '0' };
  const child = spawn(SAFEKEEPER ?? '', args, { stdio: ['ignore', onLogLine ? 'pipe' : 'ignore', 'ignore'], env });
  if (onLogLine !== undefined && child.stdout !== null) createInterface(child.stdout).on('line', onLogLine);
  const exit = once(child, 'exit');
  const kill = () => void child.kill('SIGKILL');
  const stop = async () => {
    process.off('exit', kill);
    kill();
    await exit;
  };
  process.once('exit', kill);
  const endMs = performance.now() + START_TIMEOUT_MS;
  while (!(await answers(url))) {
    if (child.exitCode !== null || performance.now() > endMs) throw new Error(`${SAFEKEEPER} did not start`);
    await delay(20);
  }
  return { url: https === undefined ? url : `https://${https}`, pid: child.pid ?? 0, [Symbol.asyncDispose]: stop };
}

async function answers(url: string): Promise<boolean> {
  return await fetch(`${url}/v1/status`).then(
    ({ ok }) => ok,
    () => false,
  );
}
