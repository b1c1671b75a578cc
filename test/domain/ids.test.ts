import { expect, test } from 'vitest';
import { parseTenantId, parseTimelineId } from '../../src/domain/ids.ts';

const ID = '0123456789abcdef'.repeat(2);

test.each([parseTenantId, parseTimelineId])('$name takes 32 hex digits in either case, and nothing else', (parse) => {
  expect([ID, ID.toUpperCase()].map(parse)).toEqual([ID, ID]);
  const misspelled = ['', '00', '/', ':', '`', 'g', '\n', 'š'].map((last) => ID.slice(1) + last);
  for (const value of [...misspelled, undefined, null, 7]) expect(parse(value as string)).toBeUndefined();
});
