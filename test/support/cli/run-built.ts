import { type ChildProcess, spawn } from 'node:child_process';
import { once } from 'node:events';
import { resolve } from 'node:path';
import { buffer, text } from 'node:stream/consumers';

/** The built program. */
export const PROGRAM = resolve(import.meta.dirname, '../../../dist/safekeeper-operator.js');

export interface Ran {
  readonly code: number | null;
  readonly output: Buffer;
  readonly errors: string;
}

/** Starts the built program with pipes. The caller ends it if it does not wait for it. */
export function startBuilt(argv: readonly string[], environment: Readonly<Record<string, string>> = {}): ChildProcess {
  const env = { ...process.env, ...environment };
  const child = spawn(process.execPath, [PROGRAM, ...argv], { env, stdio: ['pipe', 'pipe', 'pipe'] });
  // The process may end while this one is still writing to it.
  child.stdin?.on('error', () => undefined);
  return child;
}

/** Waits for the end of the process, and returns its output. */
export async function ended(child: ChildProcess): Promise<Ran> {
  const exit = once(child, 'close') as Promise<[number | null]>;
  const [output, errors] = await Promise.all([buffer(child.stdout!), text(child.stderr!)]);
  return { code: (await exit)[0], output, errors };
}

/** Runs the built program with an empty standard input. */
export async function runBuilt(
  argv: readonly string[],
  environment: Readonly<Record<string, string>> = {},
): Promise<Ran> {
  const child = startBuilt(argv, environment);
  child.stdin?.end();
  return await ended(child);
}
