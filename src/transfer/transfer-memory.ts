import { BufferPool } from '../base/buffer-pool.ts';
import { allocateAligned } from '../disk/direct-writes.ts';

const READ_BYTES = 512 * 1024;
const WRITE_BYTES = 512 * 1024;
const KEPT_MAX = 16;
/** Nobody writes to it, so all of its pages map to the kernel's single page of zeros. */
const ZEROS = Buffer.alloc(16 * 1024 * 1024);

/** Memory shared by all transfers of a data directory. */
export class TransferMemory {
  /** For reading segments that are sent. */
  readonly readBuffers = new BufferPool(READ_BYTES, KEPT_MAX);
  /** For writing segments that are received. */
  readonly writeBuffers = new BufferPool(WRITE_BYTES, KEPT_MAX, allocateAligned);
  /** For zeros that are sent or compared. */
  readonly zeros = ZEROS.subarray(0, 1024 * 1024);
  /** For zeros that become holes. It is large enough to pass the unused rest of a 16 MiB segment as one piece. */
  readonly holeZeros = ZEROS;
}
