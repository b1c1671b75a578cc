import { extract } from 'tar-stream';
import { readGzipFixture } from '../fixtures.ts';

/** The files of a gzipped tar fixture by name. As with `readGzipFixture`, their bytes must not be changed. */
export async function readTarFixture(...parts: readonly string[]): Promise<Map<string, Buffer>> {
  return await readTar(readGzipFixture(...parts));
}

/** The files of an archive by name, which share its memory. An end marker is not required. */
export async function readTar(archive: Buffer): Promise<Map<string, Buffer>> {
  const files = new Map<string, Buffer>();
  const reader = extract();
  reader.end(archive);
  for await (const entry of reader) {
    const chunks: Buffer[] = [];
    for await (const chunk of entry as AsyncIterable<Buffer>) chunks.push(chunk);
    files.set(entry.header.name, chunks.length === 1 ? chunks[0]! : Buffer.concat(chunks));
  }
  return files;
}
