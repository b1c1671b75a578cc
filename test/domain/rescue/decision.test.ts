import { expect, test } from 'vitest';
import { parseDecision } from '../../../src/domain/rescue/decision.ts';

test.each([
  ['Begin', ['5be0', ' 5BE0 timeline=4f keep=0/2A gone=2,3 gone=1 delete-outdated\n']],
  ['Cancel', ['5be0 cancel', '5be0 keep=0/2A Cancel', '5be0 retire cancel', 'cancel', 'cancel 5be0']],
  ['Retire', ['5be0 retire']],
  ['SkipPartialSegments', ['5be0 skip-partial-segments']],
  ['Unclear', ['5be0 --cancel', '5be0 cancel=true', '5be0,cancel', 'abort', '5be0 retired', '5be0 dry-run']],
  [
    'Unclear',
    ['5be0 keep=', '5be0 keep 0/2A', '5be0 keep=0/1 keep=0/2', '5be0 gone=3,x', '5be0 delete-outdated=false'],
  ],
  ['Unclear', ['5be0 never retire', '5be0 retire skip-partial-segments']],
])('%s is the order of %j', (order, values) => {
  expect(values.map((value) => parseDecision(value).order)).toEqual(values.map(() => order));
});
