import { crc32c as nativeCrc32c } from '@node-rs/crc32';
import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { updateCrc32c } from '../../../src/safekeeper/wal/crc32c.ts';

test('the check value of the polynomial', () => {
  const digits = Buffer.from('123456789');
  expect(updateCrc32c(0, digits, 0, digits.length)).toBe(0xe3069283);
});

test('equals the native result for any part of any buffer, in one piece or in two', async () => {
  await fc.assert(
    fc.property(fc.uint8Array({ maxLength: 900 }), fc.nat(), fc.nat(), (bytes, first, second) => {
      const [start, middle] = [first % (bytes.length + 1), second % (bytes.length + 1)].sort((a, b) => a - b) as [
        number,
        number,
      ];
      const expected = nativeCrc32c(bytes.subarray(start));
      expect(updateCrc32c(0, bytes, start, bytes.length)).toBe(expected);
      expect(updateCrc32c(updateCrc32c(0, bytes, start, middle), bytes, middle, bytes.length)).toBe(expected);
    }),
  );
});
