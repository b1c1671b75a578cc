import type { Socket } from 'node:net';
import koffi from 'koffi';

/** Values on Linux. */
const IPPROTO_TCP = 6;
const TCP_QUICKACK = 12;
const ON = Int32Array.of(1);

const HEAD_BYTES_MAX = 512;
const CONTENT_LENGTH = /\ncontent-length: (\d+)/i;

let setsockopt: ((fd: number, level: number, name: number, value: Int32Array, bytes: number) => number) | undefined;

/**
 * Makes the socket send a TCP ACK at once for each part of a response (TCP_QUICKACK). Safekeepers write the headers and
 * the body of a debug dump separately, and without TCP_NODELAY. So the body is not sent until we acknowledge the
 * headers, and Linux delays that ACK by 40 ms on a reused connection.
 *
 * Node has no API for the option, and the kernel resets it with each request, so it is set again whenever data arrives.
 * If setting it fails, only those 40 ms are lost.
 */
export function acknowledgeAtOnce(socket: Socket): void {
  if (process.platform !== 'linux') return;
  setsockopt ??= koffi
    .load(null)
    .func('int setsockopt(int fd, int level, int name, const void *value, uint32_t bytes)');
  // A `readable` listener keeps the socket out of flowing mode. The `data` listener then only observes what the
  // socket's owner reads.
  socket.on('readable', () => undefined);
  socket.on('data', (piece: Buffer) => {
    if (isWholeResponse(piece)) return;
    const fd = descriptorOf(socket);
    if (fd !== undefined) setsockopt?.(fd, IPPROTO_TCP, TCP_QUICKACK, ON, ON.byteLength);
  });
}

/** Whether this piece is a complete response. If so, its ACK can go out with the next request, which saves a packet. */
function isWholeResponse(piece: Buffer): boolean {
  const head = piece.toString('latin1', 0, HEAD_BYTES_MAX);
  return head.indexOf('\r\n\r\n') + 4 + Number(CONTENT_LENGTH.exec(head)?.[1]) === piece.length;
}

/** The socket's file descriptor. Undefined if the socket is closed, or if Node no longer keeps it in `_handle.fd`. */
export function descriptorOf(socket: Socket): number | undefined {
  const { _handle: handle } = socket as { readonly _handle?: { readonly fd?: unknown } | null };
  return typeof handle?.fd === 'number' && handle.fd >= 0 ? handle.fd : undefined;
}
