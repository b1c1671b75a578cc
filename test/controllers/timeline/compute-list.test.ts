import { expect, test } from 'vitest';
import { computeList } from '../../../src/controllers/timeline/replacement.ts';
import type { Replica } from '../../../src/domain/replicas/replica-state.ts';
import { id, ids, statusOf } from '../../support/domain/observations.ts';

/** The list for 1, 2 and 4, of which 4 has advertised nothing. Safekeeper n is at sk-n for its peers. */
function listWith(addresses: Readonly<Record<number, string>>): string {
  const pgAddresses = new Map(Object.entries(addresses).map(([key, address]) => [id(Number(key)), address]));
  const replica: Replica = { id: id(1), state: 'Present', status: { ...statusOf(), pgAddresses }, message: '' };
  const safekeepers = new Map(ids(1, 2, 4).map((each) => [each, { peerUrl: `http://sk-${each}:7676` }]));
  return computeList(ids(1, 2, 4), [replica], safekeepers);
}

test.each([
  ['follows the others', { 1: 'sk-1:5454', 2: 'sk-2:5454' }, 'sk-1:5454,sk-2:5454,sk-4:5454'],
  ['is left open when their ports differ', { 1: 'sk-1:1', 2: 'sk-2:2' }, 'sk-1:1,sk-2:2,ADDRESS-OF-SAFEKEEPER-4'],
  ['is left open when they have other names', { 1: 'a:1', 2: 'b:1' }, 'a:1,b:1,ADDRESS-OF-SAFEKEEPER-4'],
])('an address that is not advertised yet %s', (_, addresses, list) => {
  expect(listWith(addresses)).toBe(list);
});
