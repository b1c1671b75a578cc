import fs from 'node:fs';
import { Writable } from 'node:stream';
import { vi } from 'vitest';
import { runProgram } from '../../../src/cli/program.ts';
import type { Ran } from './run-built.ts';

const STOP_EVENTS = ['SIGTERM', 'SIGINT', 'disconnect'];

/**
 * Runs a command line in this process, one at a time, and leaves the process as it was. For signals, pipes, locks and
 * terminals there is `runBuilt`.
 */
export async function runHere(
  argv: readonly string[],
  environment: Readonly<Record<string, string>> = {},
  program = runProgram,
): Promise<Ran> {
  const output: Buffer[] = [];
  const errors: Buffer[] = [];
  using _stdout = capture('stdout', output);
  using _stderr = capture('stderr', errors);
  using _log = captureLog(errors);
  const emitter: NodeJS.EventEmitter = process;
  const listeners = new Set(STOP_EVENTS.flatMap((event) => emitter.listeners(event)));
  const { env } = process;
  process.env = { ...env, ...environment };
  try {
    const code = await program(argv);
    return { code, output: Buffer.concat(output), errors: Buffer.concat(errors).toString() };
  } finally {
    process.env = env;
    process.exitCode = undefined;
    for (const event of STOP_EVENTS) {
      for (const listener of emitter.listeners(event)) {
        if (!listeners.has(listener)) emitter.off(event, listener as () => void);
      }
    }
  }
}

function capture(name: 'stdout' | 'stderr', chunks: Buffer[]): Disposable {
  const stream = new Writable({
    write(chunk: Buffer, _encoding, done) {
      chunks.push(Buffer.from(chunk));
      done();
    },
  });
  return vi.spyOn(process, name, 'get').mockReturnValue(stream as never);
}

/** The logger writes to the file descriptor, not to the stream. */
function captureLog(chunks: Buffer[]): Disposable {
  const { writeSync } = fs;
  return vi.spyOn(fs, 'writeSync').mockImplementation((fd, data, ...rest) => {
    if (fd !== 2) return writeSync(fd, data, ...rest);
    chunks.push(Buffer.from(data));
    return Buffer.byteLength(data);
  });
}
