import { connect, type LookupFunction, type Socket } from 'node:net';
import { BufferPool, type LentBuffer } from '../base/buffer-pool.ts';
import { Failure } from '../base/failure.ts';

/**
 * The size of the read buffer: large enough that a busy connection needs few reads, and small enough for the CPU cache.
 */
export const READ_BYTES = 512 * 1024;
const BUFFERS_KEPT_MAX = 16;

export interface SocketTarget {
  readonly host: string;
  readonly port: number;
  readonly lookup?: LookupFunction | undefined;
}

/** Opens connections that share one pool of read buffers. Disposing it closes all connections that are still open. */
export class SocketReaders implements Disposable {
  private readonly buffers = new BufferPool(READ_BYTES, BUFFERS_KEPT_MAX);
  private readonly open = new Set<SocketReader>();
  private isDisposed = false;

  /** Connects at once. The first read reports a failed connection. */
  connect(target: SocketTarget): SocketReader {
    if (this.isDisposed) throw new Failure('Unreachable', 'the client is closed');
    const reader = new SocketReader(target, this.buffers);
    this.open.add(reader);
    reader.whenClosed(() => this.open.delete(reader));
    return reader;
  }

  [Symbol.dispose](): void {
    this.isDisposed = true;
    for (const reader of this.open) reader.destroy(new Failure('Unreachable', 'the client was closed'));
  }
}

/**
 * A TCP connection that is read into one reused buffer. It allocates no memory for arriving data, and pauses after each
 * piece until `read` is called. Only one `read` may be pending at a time.
 */
export class SocketReader implements Disposable {
  private readonly socket: Socket;
  private readonly buffer: LentBuffer;
  /** Data that arrived before it was requested. */
  private arrived: Uint8Array | undefined;
  private waiting: { resolve(bytes: Uint8Array | undefined): void; reject(error: Error): void } | undefined;
  /**
   * Set once the connection has ended. `error` is undefined if the peer has closed it normally. Otherwise `error` is a
   * function, so that the cost of creating an Error is paid only if somebody receives it.
   */
  private end: { readonly error: (() => Error) | undefined } | undefined;

  /** See {@link SocketReaders.connect}. The buffer is returned when the connection is closed. */
  constructor(target: SocketTarget, buffers: BufferPool) {
    this.buffer = buffers.take();
    const onread = {
      buffer: this.buffer.bytes,
      callback: (count: number, buffer: Uint8Array) => {
        this.deliver(buffer.subarray(0, count));
        // Pauses the socket until the next read.
        return false;
      },
    };
    this.socket = connect({ ...target, onread, noDelay: true });
    this.socket.on('end', () => this.finish(undefined));
    this.socket.on('error', (error) => this.finish(() => error));
    this.socket.on('close', () => {
      this.finish(wasClosed);
      this.buffer[Symbol.dispose]();
    });
  }

  /**
   * The next data, valid until the next call; undefined when the peer has closed the connection. Throws when the
   * connection broke.
   */
  read(): Promise<Uint8Array | undefined> {
    const { arrived } = this;
    this.arrived = undefined;
    if (arrived !== undefined) return Promise.resolve(arrived);
    if (this.end !== undefined) {
      return this.end.error === undefined ? Promise.resolve(undefined) : Promise.reject(this.end.error());
    }
    return new Promise((resolve, reject) => {
      this.waiting = { resolve, reject };
      this.socket.resume();
    });
  }

  /**
   * Throws if the connection broke or was destroyed. The data of the last read must not be used then, because its
   * buffer returns to the pool and may be overwritten.
   */
  requireWhole(): void {
    if (this.end?.error !== undefined) throw this.end.error();
  }

  /** Our own end, like `127.0.0.1:50000`, once connected. */
  get localAddress(): string | undefined {
    return localAddressOf(this.socket);
  }

  /** Sends the text as Latin-1, one byte for each character. Does not wait for the peer. */
  write(text: string): void {
    this.socket.write(text, 'latin1');
  }

  /** Calls back once, when nothing more can arrive. */
  whenClosed(callback: () => void): void {
    if (this.socket.closed) callback();
    else this.socket.once('close', callback);
  }

  /** Closes the connection; the reader gets the error. */
  destroy(error: Error): void {
    this.close(() => error);
  }

  [Symbol.dispose](): void {
    this.close(wasClosed);
  }

  private close(error: () => Error): void {
    this.arrived = undefined;
    if (this.end?.error === undefined) this.end = { error };
    this.waiting?.reject(error());
    this.waiting = undefined;
    this.socket.destroy();
  }

  private deliver(bytes: Uint8Array): void {
    const { waiting } = this;
    this.waiting = undefined;
    if (waiting === undefined) this.arrived = bytes;
    else waiting.resolve(bytes);
  }

  private finish(error: (() => Error) | undefined): void {
    this.end ??= { error };
    const { waiting } = this;
    this.waiting = undefined;
    if (waiting === undefined) return;
    if (this.end.error === undefined) waiting.resolve(undefined);
    else waiting.reject(this.end.error());
  }
}

export function localAddressOf({ localAddress, localPort, localFamily }: Socket): string | undefined {
  if (localAddress === undefined) return undefined;
  return localFamily === 'IPv6' ? `[${localAddress}]:${localPort}` : `${localAddress}:${localPort}`;
}

function wasClosed(): Failure {
  return new Failure('Unreachable', 'the connection was closed');
}
