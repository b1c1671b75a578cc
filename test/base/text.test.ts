import { expect, test } from 'vitest';
import { capitalize, decodeText } from '../../src/base/text.ts';

const TEXT = 'name: Zoë\nnext: 1\n';

function utf16(text: string, isBigEndian: boolean): Buffer {
  const bytes = Buffer.from(text, 'utf16le');
  return isBigEndian ? bytes.swap16() : bytes;
}

test.each([
  ['UTF-8', Buffer.from(TEXT)],
  ['UTF-8 with a byte-order mark', Buffer.from(`\uFEFF${TEXT}`)],
  ['UTF-16 as PowerShell writes it', utf16(`\uFEFF${TEXT}`, false)],
  ['big-endian UTF-16', utf16(`\uFEFF${TEXT}`, true)],
  ['UTF-16 without a byte-order mark', utf16(TEXT, false)],
  ['big-endian UTF-16 without a byte-order mark', utf16(TEXT, true)],
  ['line ends of Windows', Buffer.from(TEXT.replaceAll('\n', '\r\n'))],
  ['line ends of old spreadsheets', Buffer.from(TEXT.replaceAll('\n', '\r'))],
])('text is read from %s', (_form, bytes) => {
  expect(decodeText(bytes)).toBe(TEXT);
});

test('returns no text for an empty file, and does not take two letters for UTF-16', () => {
  expect(decodeText(Buffer.alloc(0))).toBe('');
  expect(decodeText(Buffer.from('ab'))).toBe('ab');
});

test.each([
  ['http://sk1:7676: responded 502', 'http://sk1:7676: responded 502'],
  ['the pod is down. It waits', 'The pod is down. It waits'],
  ['spec.recovery.mode is Disabled', 'spec.recovery.mode is Disabled'],
  ['guardRollouts is off', 'guardRollouts is off'],
])('a sentence begins with a capital letter, but the name of a field keeps its spelling: %s', (text, expected) => {
  expect(capitalize(text)).toBe(expected);
});
