import { expect, test } from 'vitest';
import { smallFile, writeArchive } from '../../../src/transfer/stream/tar-writer.ts';

/** Sizes of the pieces, and the error that ended them. */
async function written(entries) {
  const sizes = [];
  try {
    for await (const piece of writeArchive(entries)) sizes.push(piece.length);
    return { sizes };
  } catch (error) {
    return { sizes, error };
  }
}

test.each([
  [0, [512, 512, 1024]],
  [1, [512, 1, 511, 512, 1, 511, 1024]],
  [512, [512, 512, 512, 512, 1024]],
])('pads files of %i bytes', async (sizeBytes, sizes) => {
  const files = ['a', 'n'.repeat(100)].map((name) => smallFile(name, Buffer.alloc(sizeBytes)));
  expect(await written(files)).toEqual({ sizes });
});

test('an archive that breaks off has neither padding nor an end', async () => {
  function* entries() {
    yield smallFile('safekeeper.control', Buffer.alloc(10));
    throw new Error('refused');
  }
  expect(await written(entries())).toEqual({ sizes: [512, 10], error: new Error('refused') });
});

test('a file of the wrong size is an error', async () => {
  const { sizes, error } = await written([{ ...smallFile('a', Buffer.alloc(10)), sizeBytes: 11 }]);
  expect(error).toBeInstanceOf(Error);
  expect(sizes).not.toContain(1024);
});

test('a piece is passed on before the next one is read', async () => {
  const buffer = Buffer.alloc(512);
  function* content() {
    for (const byte of [1, 2, 3]) yield buffer.fill(byte);
  }
  const firsts = [];
  for await (const piece of writeArchive([{ name: 'a', sizeBytes: 1536, modifiedMs: 0, content: content() }]))
    if (piece === buffer) firsts.push(piece[0]);
  expect(firsts).toEqual([1, 2, 3]);
});

test.each([
  [-5_000, '00000000000 '],
  [1e15, '17777777777 '],
])('the time %d ms stays within its field', async (modifiedMs, field) => {
  const { value: header } = await writeArchive([{ ...smallFile('a', Buffer.alloc(1)), modifiedMs }]).next();
  expect(header.toString('latin1', 136, 148)).toBe(field);
});
