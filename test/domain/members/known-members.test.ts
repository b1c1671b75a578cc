import { expect, test } from 'vitest';
import { knownMembers } from '../../../src/domain/members/known-members.ts';
import { safekeeperId } from '../../support/agent/test-agent.ts';

const ids = (digits: string) => digits.split('').map((digit) => safekeeperId(Number(digit)));

test.each([
  ['12', ['123', '234'], false, '123'],
  ['23', ['123', '234'], true, undefined],
  ['123', [], true, '123'],
  ['123', [], false, undefined],
  ['12', [], true, undefined],
])('of four safekeepers %s have it, the sets are %j, in step %s: %s', (holders, sets, isInStep, members) => {
  const known = { listedBy: ids(holders), isReported: true, hasGeneration: false, isInStep };
  expect(knownMembers(known, sets.map(ids), ids('1234'))?.join('')).toBe(members);
  expect(knownMembers({ ...known, hasGeneration: true }, sets.map(ids), ids('1234'))).toBeUndefined();
});
