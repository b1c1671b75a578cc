import { buffer } from 'node:stream/consumers';
import { pack } from 'tar-stream';
import { describe, expect, test } from 'vitest';
import { TarWriter } from '../../../src/transfer/stream/tar-writer.ts';

describe('TarWriter', () => {
  test('returns padding with the next bytes', () => {
    const writer = new TarWriter();
    expect(writer.file('safekeeper.control', Buffer.alloc(10))).toHaveLength(512 + 10);
    expect(writer.begin({ name: 'segment', sizeBytes: 512, modifiedMs: 0 })).toHaveLength(502 + 512);
    expect(writer.finish()).toHaveLength(1024);
  });

  test.each([0, 1, 511, 512, 513])('writes the same bytes as tar-stream for files of %i bytes', async (sizeBytes) => {
    const [content, modifiedMs] = [Buffer.alloc(sizeBytes, 7), 1_795_389_075_400];
    const name = 'n'.repeat(100);
    const reference = pack();
    reference.entry({ name: 'safekeeper.control', mode: 0o644, mtime: new Date(0) }, content);
    reference.entry({ name, mode: 0o644, mtime: new Date(modifiedMs) }, content);
    reference.finalize();
    const writer = new TarWriter();
    const first = writer.file('safekeeper.control', content);
    const pieces = [first, writer.begin({ name, sizeBytes, modifiedMs }), content, writer.finish()];
    expect(Buffer.concat(pieces)).toEqual(await buffer(reference));
  });

  test.each([
    [-5_000, '00000000000 '],
    [1e15, '77777777777 '],
  ])('the time %d ms stays within its field', (modifiedMs, field) => {
    const header = new TarWriter().begin({ name: 'segment', sizeBytes: 1, modifiedMs });
    expect(header.toString('latin1', 136, 148)).toBe(field);
  });
});
