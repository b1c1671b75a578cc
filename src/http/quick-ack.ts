import type { Socket } from 'node:net';
import koffi from 'koffi';

/** Values on Linux. */
const IPPROTO_TCP = 6;
const TCP_QUICKACK = 12;
const ON = Int32Array.of(1);

let setsockopt: ((fd: number, level: number, name: number, value: Int32Array, bytes: number) => number) | undefined;

/**
 * Acknowledges what arrives at once. Safekeepers write the head and the body of a debug dump separately, and without
 * TCP_NODELAY: the body waits for the acknowledgement of the head, which Linux delays by 40 ms on a reused connection.
 * Node does not offer the option, and the kernel forgets it with each request. A failure only costs that time.
 */
export function acknowledgeAtOnce(socket: Socket): void {
  if (process.platform !== 'linux') return;
  setsockopt ??= koffi
    .load(null)
    .func('int setsockopt(int fd, int level, int name, const void *value, uint32_t bytes)');
  socket.on('readable', () => {
    const fd = descriptorOf(socket);
    if (fd !== undefined) setsockopt?.(fd, IPPROTO_TCP, TCP_QUICKACK, ON, ON.byteLength);
  });
}

/** Undefined once the socket is closed, and if a version of Node keeps it elsewhere. */
export function descriptorOf(socket: Socket): number | undefined {
  const { _handle: handle } = socket as { readonly _handle?: { readonly fd?: unknown } | null };
  return typeof handle?.fd === 'number' && handle.fd >= 0 ? handle.fd : undefined;
}
