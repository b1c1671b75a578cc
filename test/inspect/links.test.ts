import { rename, rm, symlink, writeFile } from 'node:fs/promises';
import { dirname, join } from 'node:path';
import { expect, test } from 'vitest';
import { explainFinding } from '../../src/inspect/explain-finding.ts';
import { severityOf } from '../../src/inspect/finding.ts';
import { inspect, snapshotOf, TENANT, testDirectory } from '../support/inspect/inspected.ts';

const SEGMENT = '000000010000000000000047';

test.each(['timeline', 'tenant'])('a %s that was moved to another disk is inspected behind its link', async (what) => {
  await using data = await testDirectory();
  await using other = await testDirectory();
  const directory = await data.place({ snapshot: 'resident_partial' });
  const moved = what === 'timeline' ? directory : dirname(directory);
  await rename(moved, join(other.path, 'moved'));
  await symlink(join(other.path, 'moved'), moved);
  const sound = await inspect(data.path);
  expect(sound.findings).toEqual([]);
  expect(sound.timelines).toMatchObject([{ path: directory, wal: { segmentCount: 3 } }]);
  await rm(join(directory, SEGMENT));
  const before = await snapshotOf(other.path);
  expect((await inspect(data.path)).findings).toMatchObject([{ kind: 'SegmentsMissing' }]);
  expect(await snapshotOf(other.path)).toEqual(before);
});

test('a broken link is a problem, and a link to a file counts as a file', async () => {
  await using data = await testDirectory();
  const directory = await data.place({ snapshot: 'resident_partial' });
  const link = (name: string, target: string) => symlink(target, join(data.path, name));
  await link('2'.repeat(32), 'not-mounted');
  await link(`${TENANT}/${'3'.repeat(32)}`, '3'.repeat(32));
  await writeFile(join(data.path, 'safekeeper.pid'), '1');
  await link('4'.repeat(32), 'safekeeper.pid');
  const { findings, timelines } = await inspect(data.path);
  expect(timelines).toMatchObject([{ path: directory, findings: [] }]);
  expect(findings).toEqual([
    { kind: 'LinkBroken', path: join(data.path, '2'.repeat(32)) },
    { kind: 'LinkBroken', path: join(data.path, TENANT, '3'.repeat(32)) },
    { kind: 'ForeignEntry', path: join(data.path, '4'.repeat(32)) },
  ]);
  expect(findings.map(severityOf)).toEqual(['Problem', 'Problem', 'Notice']);
  expect(explainFinding(findings[0]!)).toContain(`${'2'.repeat(32)} is a broken symbolic link: `);
});
