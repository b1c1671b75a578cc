import { constants, createReadStream } from 'node:fs';
import { readdir, readFile, stat } from 'node:fs/promises';
import { Socket } from 'node:net';
import { join } from 'node:path';
import { addAbortSignal } from 'node:stream';
import { NEVER_ABORTED, startDeadline } from '../base/deadline.ts';
import { Failure } from '../base/failure.ts';
import { limits } from '../base/limits.ts';
import { decodeText } from '../base/text.ts';
import * as descriptor from './descriptor.ts';

function isStandardInput(path: string): boolean {
  return path === '-' || path === '/dev/stdin';
}

/** Reads the text of a file, a pipe or standard input to its end. Throws the system's error or the signal's reason. */
export async function readInput(path: string, bytesMax: number, signal: AbortSignal): Promise<string> {
  const chunks: Buffer[] = [];
  let sizeBytes = 0;
  try {
    for await (const chunk of await openStream(path, signal)) {
      chunks.push(chunk);
      sizeBytes += chunk.length;
      if (sizeBytes > bytesMax) throw new Error(`more than ${bytesMax} bytes`);
    }
  } catch (error) {
    signal.throwIfAborted();
    throw error;
  }
  return decodeText(Buffer.concat(chunks));
}

/**
 * Opens a file, a pipe or standard input as a stream. A pipe is wrapped in a socket, because a thread that waits for a
 * pipe's writer or for its data cannot be interrupted, and would keep the process running. A socket reads only when
 * there is data or a writer has closed the pipe. A plain non-blocking read would report the end of the file before the
 * first writer has come.
 */
async function openStream(path: string, signal: AbortSignal): Promise<AsyncIterable<Buffer>> {
  if (isStandardInput(path)) return addAbortSignal(signal, process.stdin);
  const fd = await descriptor.open(path, constants.O_RDONLY | constants.O_NONBLOCK);
  return descriptor.status(fd).isFIFO()
    ? new Socket({ fd, readable: true, writable: false, signal })
    : createReadStream(path, { fd, signal });
}

/** The text of each pipe, by path. A pipe can be read only once, but credentials are reloaded again and again. */
const pipes = new Map<string, Promise<string>>();

/**
 * Reads a text file, a pipe, or all files directly in a directory in the order of their names. Symbolic links are
 * followed, as volumes of Kubernetes require. Throws the system's error, or a Failure `CredentialFileInvalid` beyond
 * `limits.credentialFileBytesMax` or `limits.credentialFilesMax`.
 */
export async function readTexts(path: string): Promise<readonly string[]> {
  if (pipes.has(path) || isStandardInput(path) || (await stat(path)).isFIFO()) {
    const text = pipes.get(path) ?? readPipe(path);
    pipes.set(path, text);
    return [await text];
  }
  if (!(await stat(path)).isDirectory()) return [await readText(path)];
  const names = (await readdir(path)).sort();
  if (names.length > limits.credentialFilesMax) throw invalid(path, `more than ${limits.credentialFilesMax} files`);
  const texts: string[] = [];
  for (const file of names.map((name) => join(path, name))) {
    if ((await stat(file)).isFile()) texts.push(await readText(file));
  }
  return texts;
}

async function readPipe(path: string): Promise<string> {
  using deadline = startDeadline(limits.credentialPipeTimeoutMs, 'reading the pipe', NEVER_ABORTED);
  return await readInput(path, limits.credentialFileBytesMax, deadline.signal);
}

async function readText(path: string): Promise<string> {
  const status = await stat(path);
  if (!status.isFile()) throw invalid(path, 'something that is not a file');
  if (status.size > limits.credentialFileBytesMax)
    throw invalid(path, `more than ${limits.credentialFileBytesMax} bytes`);
  return decodeText(await readFile(path));
}

function invalid(path: string, found: string): Failure {
  return new Failure('CredentialFileInvalid', `${path} holds ${found}`, { retry: 'after-change' });
}
