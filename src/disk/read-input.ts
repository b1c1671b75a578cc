import { constants, createReadStream } from 'node:fs';
import { Socket } from 'node:net';
import { addAbortSignal } from 'node:stream';
import { decodeText } from '../base/text.ts';
import * as descriptor from './descriptor.ts';

export function isStandardInput(path: string): boolean {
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
 * Opens a pipe as a socket. A thread that opens a pipe without a writer, or reads an unreachable one, cannot be
 * interrupted and would keep the process running. A socket reads only when there is data, or a writer has gone; before
 * the first writer a read would find the end.
 */
async function openStream(path: string, signal: AbortSignal): Promise<AsyncIterable<Buffer>> {
  if (isStandardInput(path)) return addAbortSignal(signal, process.stdin);
  const fd = await descriptor.open(path, constants.O_RDONLY | constants.O_NONBLOCK);
  return descriptor.status(fd).isFIFO()
    ? new Socket({ fd, readable: true, writable: false, signal })
    : createReadStream(path, { fd, signal });
}
