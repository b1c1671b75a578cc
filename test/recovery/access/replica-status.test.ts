import { expect, test } from 'vitest';
import { toReplicaStatus } from '../../../src/recovery/access/safekeeper-access.ts';
import { parseTimelineStatus, type WalReceiver } from '../../../src/safekeeper/http-api/api.ts';
import { bodyOf, readExchange } from '../../support/safekeeper/http-fixtures.ts';

const recorded = parseTimelineStatus(bodyOf(readExchange('status', 'status_resident')));

test.each<[string, WalReceiver[], string]>([
  ['nobody', [], 'None'],
  ["the safekeeper's own recovery from a peer", [{ connId: null, status: 'Streaming' }], 'None'],
  ['a compute that asks for votes', [{ connId: 0, status: 'Voting' }], 'Connected'],
  [
    'a compute that asks for votes beside a recovery from a peer',
    [
      { connId: null, status: 'Streaming' },
      { connId: 4, status: 'Voting' },
    ],
    'Connected',
  ],
  ['a compute that streams', [{ connId: 4, status: 'Streaming' }], 'Streaming'],
])('a replica that takes WAL from %s', (_, walreceivers, compute) => {
  expect(toReplicaStatus({ ...recorded, walreceivers }).compute).toBe(compute);
});
