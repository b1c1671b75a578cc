// Whether our own HTTP client and tar reader earn their lines: CPU time to receive a snapshot onto the disk.
import { fork } from 'node:child_process';
import { randomBytes } from 'node:crypto';
import { once } from 'node:events';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import type { Writable } from 'node:stream';
import { pipeline } from 'node:stream/promises';
import { extract } from 'tar-stream';
import { nodeFileSystem as files } from '../src/disk/node-file-system.ts';
import { lsn } from '../src/domain/lsn.ts';
import { HttpClient } from '../src/http/client.ts';
import { listen } from '../src/http/server.ts';
import { decodeControlFile, encodeControlFile } from '../src/safekeeper/control-file/control-file-codec.ts';
import { segmentFileName, type SegmentNumber } from '../src/safekeeper/wal/wal-segment.ts';
import { openArchive, receiveSegments } from '../src/transfer/recipient/receive.ts';
import { SyncQueue } from '../src/transfer/stream/file-writer.ts';
import { type ArchiveReader, TarReader } from '../src/transfer/stream/tar-reader.ts';
import { TransferMemory } from '../src/transfer/transfer-memory.ts';
import { readGzipFixture } from '../test/support/fixtures.ts';
import { archive } from '../test/support/transfer/archive.ts';

const [SEGMENTS, SEGMENT_BYTES, ROUNDS] = [16, 16 * 1024 * 1024, 7];
const never = new AbortController().signal;
const memory = new TransferMemory();

async function serve(): Promise<void> {
  const recorded = readGzipFixture('snapshots', 'resident_partial.tar.gz');
  const original = decodeControlFile(
    recorded.subarray(512, 512 + Number.parseInt(recorded.toString('latin1', 124, 135), 8)),
  );
  const control = { ...original, backupLsn: lsn(1n), server: { ...original.server, walSegmentSize: SEGMENT_BYTES } };
  const content = randomBytes(SEGMENT_BYTES);
  const names = Array.from({ length: SEGMENTS }, (_, at) =>
    segmentFileName(BigInt(at) as SegmentNumber, SEGMENT_BYTES),
  );
  const body = await archive([
    ['safekeeper.control', encodeControlFile(control)],
    ...names.map((name) => [name, content] as const),
  ]);
  const { url } = await listen((_request, response) => void response.end(body), { host: '127.0.0.1', port: 0 });
  process.on('disconnect', () => process.exit()).send?.(url);
}

/** At its best: undici's chunks need no copy. */
function tarStream(chunks: AsyncIterable<Uint8Array>): ArchiveReader {
  const parser = extract();
  const entries = parser[Symbol.asyncIterator]();
  void pipeline(chunks, parser as unknown as Writable);
  let content: AsyncIterator<unknown>;
  return {
    next: async () => {
      const step = await entries.next();
      if (step.done === true) return undefined;
      content = step.value[Symbol.asyncIterator]();
      return { name: step.value.header.name, sizeBytes: step.value.header.size };
    },
    readContent: async () => ((await content.next()).value ?? undefined) as Uint8Array | undefined,
  };
}

async function cpuMs(url: string, isOwn: boolean): Promise<number> {
  const directory = mkdtempSync(join(tmpdir(), 'readers-'));
  using _removal = { [Symbol.dispose]: () => rmSync(directory, { recursive: true }) };
  await using http = new HttpClient();
  await using syncs = new SyncQueue();
  const meter = { expect: () => undefined, addBytes: () => undefined, addSegment: () => undefined };
  const options = { files, memory, syncs, meter, stallTimeoutMs: 60_000 };
  const before = process.cpuUsage();
  const { body } = await http[isOwn ? 'download' : 'stream']({ method: 'GET', url, timeoutMs: 60_000 }, never);
  using opened = await openArchive(body, options, never, isOwn ? (chunks) => new TarReader(chunks) : tarStream);
  await receiveSegments(opened, directory, options, never);
  await syncs.drain();
  const { user, system } = process.cpuUsage(before);
  return (user + system) / 1_000;
}

async function compare(): Promise<void> {
  const server = fork(import.meta.filename, ['serve']);
  const [url] = (await once(server, 'message')) as [string];
  const ratios: number[] = [];
  for (let round = 0; round <= ROUNDS; round++) {
    const [own, libraries] = [await cpuMs(url, true), await cpuMs(url, false)];
    process.stdout.write(`ours ${own.toFixed(0)} ms, undici and tar-stream ${libraries.toFixed(0)} ms\n`);
    // The first round warms up.
    if (round > 0) ratios.push(libraries / own);
  }
  process.stdout.write(`median ratio ${ratios.sort((a, b) => a - b)[ROUNDS >> 1]?.toFixed(2)}\n`);
  server.disconnect();
}

await (process.argv[2] === 'serve' ? serve() : compare());
