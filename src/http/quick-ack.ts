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
 * Acknowledges the parts of a response at once. Safekeepers write the head and the body of a debug dump separately, and without
 * TCP_NODELAY: the body waits for the acknowledgement of the head, which Linux delays by 40 ms on a reused connection.
 * Node does not offer the option, and the kernel forgets it with each request. A failure only costs that time.
 */
export function acknowledgeAtOnce(socket: Socket): void {
  if (process.platform !== 'linux') return;
  setsockopt ??= koffi
    .load(null)
    .func('int setsockopt(int fd, int level, int name, const void *value, uint32_t bytes)');
  // With this listener the socket does not flow, and `data` only shows what its owner reads.
  socket.on('readable', () => undefined);
  socket.on('data', (piece: Buffer) => {
    if (isWholeResponse(piece)) return;
    const fd = descriptorOf(socket);
    if (fd !== undefined) setsockopt?.(fd, IPPROTO_TCP, TCP_QUICKACK, ON, ON.byteLength);
  });
}

/** Its acknowledgement can go with the next request, which saves a packet. */
function isWholeResponse(piece: Buffer): boolean {
  const head = piece.toString('latin1', 0, HEAD_BYTES_MAX);
  return head.indexOf('\r\n\r\n') + 4 + Number(CONTENT_LENGTH.exec(head)?.[1]) === piece.length;
}

/** Undefined once the socket is closed, and if a version of Node keeps it elsewhere. */
export function descriptorOf(socket: Socket): number | undefined {
  const { _handle: handle } = socket as { readonly _handle?: { readonly fd?: unknown } | null };
  return typeof handle?.fd === 'number' && handle.fd >= 0 ? handle.fd : undefined;
}
