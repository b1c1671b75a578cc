import type { Socket } from 'node:net';
import { Failure } from '../base/failure.ts';
import { localAddressOf, READ_BYTES } from './socket-reader.ts';

/**
 * Reads a TLS connection like a `SocketReader`. TLS delivers only 16 KiB at a time, so a read combines all pieces that
 * have arrived in one turn of the event loop. The socket is paused while `READ_BYTES` or more are waiting to be read.
 */
export class TlsReader implements Disposable {
  readonly localAddress: string | undefined;
  private readonly socket: Socket;
  private buffer = Buffer.alloc(0);
  private arrived: Buffer[] = [];
  private arrivedBytes = 0;
  /** Set once the connection has ended. `error` is undefined if the peer has closed it normally. */
  private end: { readonly error: Error | undefined } | undefined;
  private wake: () => void = () => undefined;

  constructor(socket: Socket) {
    this.socket = socket;
    this.localAddress = localAddressOf(socket);
    socket.on('data', (chunk: Buffer) => this.collect(chunk));
    socket.on('end', () => this.finish(undefined));
    socket.on('error', (error) => this.finish(error));
    socket.on('close', () => this.finish(CLOSED));
  }

  /** The next data, valid until the next call; undefined when the peer has closed the connection. */
  async read(): Promise<Uint8Array | undefined> {
    while (this.arrivedBytes === 0) {
      if (this.end?.error !== undefined) throw this.end.error;
      if (this.end !== undefined) return undefined;
      await new Promise<void>((resolve) => (this.wake = resolve));
    }
    const { arrived, arrivedBytes } = this;
    this.arrived = [];
    this.arrivedBytes = 0;
    this.socket.resume();
    if (arrived.length === 1) return arrived[0];
    if (this.buffer.length < arrivedBytes) this.buffer = Buffer.allocUnsafeSlow(2 * arrivedBytes);
    let at = 0;
    for (const chunk of arrived) at += chunk.copy(this.buffer, at);
    free(arrived);
    return this.buffer.subarray(0, at);
  }

  /** Sends the text as Latin-1, one byte for each character. Does not wait for the peer. */
  write(text: string): void {
    this.socket.write(text, 'latin1');
  }

  /** Closes the connection; the reader gets the error. */
  destroy(error: Error): void {
    this.arrived = [];
    this.arrivedBytes = 0;
    this.end = { error: this.end?.error ?? error };
    this.wake();
    this.socket.destroy();
  }

  [Symbol.dispose](): void {
    this.destroy(CLOSED);
  }

  private collect(chunk: Buffer): void {
    if (this.end !== undefined) return;
    if (this.arrivedBytes === 0) setImmediate(() => this.wake());
    this.arrived.push(chunk);
    this.arrivedBytes += chunk.length;
    if (this.arrivedBytes >= READ_BYTES) this.socket.pause();
  }

  private finish(error: Error | undefined): void {
    this.end ??= { error };
    this.wake();
  }
}

/**
 * Frees the chunks' memory at once. Node allocates a new buffer for each chunk, and V8 would otherwise run a full
 * garbage collection for every 15 MiB of them.
 */
function free(chunks: readonly Buffer[]): void {
  for (const { buffer, length } of chunks) {
    if (buffer instanceof ArrayBuffer && !buffer.detached && buffer.byteLength === length) buffer.transfer(0);
  }
}

const CLOSED = new Failure('Unreachable', 'the connection was closed');
