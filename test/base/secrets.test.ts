import { expect, test } from 'vitest';
import { describeError } from '../../src/base/failure.ts';
import { printableOutput } from '../../src/base/text.ts';
import { redact, rememberSecret } from '../../src/base/secrets.ts';

test.each([
  ['GET http://me:p@ss@sk-1:7676/v1: refused', 'GET http://[credentials]@sk-1:7676/v1: refused'],
  ['s3://id:ab/cd+e@wal/p', 's3://[credentials]@wal/p'],
  ['http://a:1,https://token@b', 'http://a:1,https://[credentials]@b'],
  ['https://h/c?sv=1&sig=abc%3D&x=2', 'https://h/c?sv=1&sig=[hidden]&x=2'],
  ['http://sk-1:7676/a@b, ask me@example.com', 'http://sk-1:7676/a@b, ask me@example.com'],
  ['file:///mnt/@wal', 'file:///mnt/@wal'],
])('%s is shown as %s', (text, shown) => expect(redact(text)).toBe(shown));

test('a secret that was sent is hidden in any error', () => {
  rememberSecret('sent-to-some-server');
  expect(describeError(new Error('no', { cause: 'bad sent-to-some-server' }))).toBe('no: bad [token]');
});

test('printed JSON keeps its meaning without control characters', () => {
  const value = { text: 'a\u009b2J\u202e\u001b\n' };
  const printed = printableOutput(JSON.stringify(value, null, 2));
  expect(printed).toMatch(/^[ -~\n]+$/);
  expect(JSON.parse(printed)).toEqual(value);
});
