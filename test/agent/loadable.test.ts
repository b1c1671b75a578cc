import { expect, test } from 'vitest';
import { parseMembershipBody } from '../../src/agent/request-parsing.ts';
import { decodeControlFile, encodeControlFile } from '../../src/safekeeper/control-file/control-file-codec.ts';
import { recordedSnapshot } from '../support/transfer/harness.ts';

test('a member is stored only if it can be loaded again', async () => {
  const parse = (host: string) =>
    parseMembershipBody(JSON.stringify({ generation: 2, members: [{ id: 1, host, pg_port: 1 }] }));
  const file = decodeControlFile((await recordedSnapshot('resident_partial')).files.get('safekeeper.control')!);
  const [membership, tooLong] = [parse('é'.repeat(512)), 'é'.repeat(513)];
  expect(decodeControlFile(encodeControlFile({ ...file, membership })).membership).toEqual(membership);
  expect(() => parse(tooLong)).toThrow('must have hosts of at most 1024 bytes');
  // A configuration also comes from peers.
  const newMembers = membership.members.map((member) => ({ ...member, host: tooLong }));
  expect(() => encodeControlFile({ ...file, membership: { ...membership, newMembers } })).toThrow('cannot be stored');
});
