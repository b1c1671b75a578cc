import { expect, test } from 'vitest';
import { createLogger } from '../../src/base/log.ts';
import { fixedToken, openTokenFile } from '../../src/http/tokens.ts';
import { FakeClock } from '../support/fake-clock.ts';

const openFile = (texts: readonly string[]) =>
  openTokenFile('/token', {
    read: () => Promise.resolve([...texts]),
    clock: new FakeClock(),
    log: createLogger('silent'),
  });

test('white space around the token is ignored, and a refresh finds a new one', async () => {
  const texts = [' first.of.them\n'];
  const source = await openFile(texts);
  expect(await source.current()).toBe('first.of.them');
  texts[0] = 'second';
  expect([await source.current(), await source.refresh()]).toEqual(['first.of.them', 'second']);
  texts[0] = '';
  expect(await source.refresh()).toBe('second');
});

test.each(['Bearer a.b.c', 'bearer  a.b.c\r\n', '"a.b.c"', "'a.b.c' "])('%j holds the token a.b.c', async (text) => {
  expect(await fixedToken(text).current()).toBe('a.b.c');
});

test.each(['', ' \n', 'two words', 'line\r\nx-header: 1', 'töken'])('%j is no token', async (text) => {
  expect(() => fixedToken(text)).toThrow('the token cannot be used');
  const failure = openFile([text]);
  await expect(failure).rejects.toMatchObject({ reason: 'CredentialsInvalid', message: '/token cannot be used' });
});
