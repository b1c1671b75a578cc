import { pack } from 'tar-stream';
import { BLOCK_BYTES } from './tar-header.ts';

/** A regular file with mode 0644. */
export interface TarEntry {
  /** Without directories; at most 100 ASCII characters. */
  readonly name: string;
  readonly sizeBytes: number;
  readonly modifiedMs: number;
  /** Exactly `sizeBytes`. */
  readonly content: AsyncIterable<Uint8Array> | Iterable<Uint8Array>;
}

/** The latest modification time that tar-stream can write: it treats the seconds as a signed 32-bit number. */
const MODIFIED_MS_MAX = (2 ** 31 - 1) * 1_000;

export function smallFile(name: string, content: Uint8Array): TarEntry {
  return { name, sizeBytes: content.length, modifiedMs: 0, content: [content] };
}

/**
 * Writes a tar archive. Nothing is read ahead or copied, so the source may reuse its buffers. A file's padding is
 * written only once the next entry is available, and the end-of-archive marker only once `entries` has ended. So an
 * archive that breaks off never looks complete.
 */
export async function* writeArchive(
  entries: AsyncIterable<TarEntry> | Iterable<TarEntry>,
): AsyncGenerator<Uint8Array, void, undefined> {
  const archive = pack();
  const output = archive[Symbol.asyncIterator]();
  const next = async () => (await output.next()).value as Uint8Array;
  let open: { readonly end: () => void; readonly isPadded: boolean } | undefined;
  for await (const { name, sizeBytes, modifiedMs, content } of entries) {
    open?.end();
    if (open?.isPadded === true) yield await next();
    const mtime = new Date(Math.min(Math.max(0, modifiedMs), MODIFIED_MS_MAX));
    // Ignore the entry's error. Content of a wrong size also destroys the archive, whose output then throws.
    const file = archive.entry({ name, size: sizeBytes, mtime }).on('error', () => undefined);
    yield await next();
    for await (const piece of content) {
      if (piece.length === 0) continue;
      file.write(piece);
      yield await next();
    }
    open = { end: () => void file.end(undefined), isPadded: sizeBytes % BLOCK_BYTES !== 0 };
  }
  open?.end();
  archive.finalize();
  for (let step = await output.next(); step.done !== true; step = await output.next()) yield step.value as Uint8Array;
}
