import { expect, test } from 'vitest';
import type { TenantId, TimelineId } from '../../../src/domain/ids.ts';
import { formatLsn } from '../../../src/domain/lsn.ts';
import { parseWalPlacement, walPlacementQuery } from '../../../src/safekeeper/http-api/debug-dump.ts';
import { bodyOf, readExchange } from '../../support/safekeeper/http-fixtures.ts';

const timelineOf = (name: string) => {
  const query = new URL(readExchange('debug_dump', name).request.path, 'http://localhost').searchParams;
  return { tenantId: query.get('tenant_id') as TenantId, timelineId: query.get('timeline_id') as TimelineId };
};
const placementOf = (name: string) => parseWalPlacement(timelineOf(name), bodyOf(readExchange('debug_dump', name)));

test('a resident timeline reports where its own WAL begins and ends', () => {
  const { walSegmentSize, isOffloaded, uploadedPartial, ...positions } = placementOf('debug_dump_all_one')!;
  expect([isOffloaded, walSegmentSize, uploadedPartial]).toEqual([false, 1024 * 1024, undefined]);
  expect(Object.fromEntries(Object.entries(positions).map(([name, position]) => [name, formatLsn(position)]))).toEqual({
    timelineStartLsn: '0/466DF60',
    localStartLsn: '0/466DF60',
    backupLsn: '0/4800000',
    removedBeforeLsn: '0/4600000',
    flushLsn: '0/4800030',
  });
});

test('an offloaded timeline is recognized', () => {
  expect(placementOf('debug_dump_offloaded')).toMatchObject({ isOffloaded: true, flushLsn: 0x4800030n });
});

test('an unknown timeline has no placement', () => expect(placementOf('debug_dump_unknown_timeline')).toBeUndefined());

test('a dump without the requested parts is refused', () => {
  expect(() => placementOf('debug_dump_disk')).toThrow('debug dump: timelines.0.control_file');
});

test('the request reads no files', () => {
  const query = new URLSearchParams(walPlacementQuery(timelineOf('debug_dump_all_one')));
  expect(Object.fromEntries(query)).toEqual({
    dump_control_file: 'true',
    dump_memory: 'true',
    dump_disk_content: 'false',
    dump_term_history: 'false',
    tenant_id: '11111111111111111111111111111111',
    timeline_id: 'b0000000000000000000000000000001',
  });
});
