import { expect, test } from 'vitest';
import { NO_MEMBERSHIP } from '../../../src/domain/membership.ts';
import { borrowedBy, isBorrowed } from '../../../src/domain/rescue/seed.ts';
import { id } from '../../support/domain/observations.ts';

const ofHost = (host: string) => [3, 4].map((each) => ({ id: id(each), host, pgPort: 0 }));

test('a borrowed generation has no members that a walproposer could adopt', () => {
  expect(borrowedBy(id(3))).toMatchObject({ generation: 1, members: [] });
});

test.each([
  ['of this version', borrowedBy(id(3)), true],
  ['that 0.2.0 has left', { generation: 1, members: ofHost('rescue.invalid'), newMembers: null }, true],
  ['of a migration', { generation: 2, members: ofHost('old'), newMembers: ofHost('new') }, false],
  ['without a generation', NO_MEMBERSHIP, false],
])('a configuration %s is told apart', (_name, membership, expected) => {
  expect(isBorrowed(membership)).toBe(expected);
});
