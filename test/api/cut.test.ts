import { expect, test } from 'vitest';
import { cut } from '../../src/api/bounds.ts';

const TEXT = 'Run `kubectl delete skt -l a=b`. Then wait.';

test.each([
  [TEXT.length, TEXT],
  [38, 'Run `kubectl delete skt -l a=b`. Then…'],
  [24, 'Run …'],
])('a text that is cut to %i characters has its command whole, or not at all', (lengthMax, kept) => {
  expect(cut(TEXT, lengthMax)).toBe(kept);
});
