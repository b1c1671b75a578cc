import { mkdirSync, readdirSync, readFileSync, renameSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { SEAL_FILE_NAME } from '../../src/base/seal-name.ts';
import { parseTypedTimeline } from '../../src/domain/ids.ts';
import { lsn } from '../../src/domain/lsn.ts';
import type { Seed } from '../../src/domain/rescue/seed.ts';
import { term } from '../../src/domain/term.ts';
import { decodeControlFile, encodeControlFile } from '../../src/safekeeper/control-file/control-file-codec.ts';
import { REFUSING_URL } from '../support/refusing-url.ts';
import {
  directoryOf,
  filesOf,
  MEMBERS,
  place,
  run,
  startPeer,
  temporaryData,
  TENANT,
  TIMELINES,
} from '../support/restore/harness.ts';

const [FIRST = ''] = TIMELINES;
const ID = parseTypedTimeline(TENANT, FIRST)!;
const FAR = lsn(0x7_0000_0028n);

function toldOf(changes: Partial<Seed> = {}, baseline?: object) {
  const seed = { lsn: FAR, term: term(9n), membership: MEMBERS, pgVersion: 17, gone: [], ...changes };
  const positions = () => ({ baseline, replicas: new Map() });
  const timeline = { id: ID, hasGeneration: true, isDeleted: false, acceptedLoss: 'x', positions, seed };
  const told = { timelines: new Map([[`${TENANT}/${FIRST}`, timeline]]), expectsTimelines: false };
  return {
    readTold: async () => told,
    repair: [ID],
    onPartial: 'wait',
    isManaged: true,
    unknownTimeoutMs: 2_000,
  } as never;
}

const controlFileIn = (data: string) =>
  decodeControlFile(readFileSync(join(directoryOf(data, FIRST), 'safekeeper.control')));

test('an outdated replica goes to quarantine, whole, and a seed that names the last writer takes its place', async () => {
  using data = temporaryData();
  await using first = await startPeer(1, [FIRST]);
  await using second = await startPeer(2, []);
  await place(data.path, FIRST);
  const before = filesOf(data.path, FIRST);
  await run(data.path, [first, second], toldOf());
  expect(controlFileIn(data.path)).toMatchObject({
    term: 9n,
    termHistory: [{ term: 9n, lsn: FAR }],
    commitLsn: FAR,
    membership: MEMBERS,
  });
  // The roster may be read again at the next start.
  await run(data.path, [first, second], toldOf());
  const [kept, ...others] = readdirSync(join(data.path, 'quarantine'));
  expect([readdirSync(join(data.path, 'quarantine', kept!)).sort(), others]).toEqual([[...before.keys()].sort(), []]);
});

test('an old roster plants no seed when peers have gone beyond it: they are copied', async () => {
  using data = temporaryData();
  await using first = await startPeer(1, [FIRST]);
  await using second = await startPeer(2, [FIRST]);
  const { outcomes } = await run(data.path, [first, second], toldOf({ lsn: lsn(0x28n) }));
  expect(outcomes.get(FIRST)).toMatchObject({ kind: 'Restored', donor: expect.any(BigInt) });
});

test('nor while a member that was not given up does not respond', async () => {
  using data = temporaryData();
  await using first = await startPeer(1, [FIRST]);
  const { outcomes } = await run(data.path, [first, { url: REFUSING_URL }], toldOf());
  expect(outcomes.get(FIRST)?.kind).toBe('Refused');
  expect(filesOf(data.path, FIRST).has('safekeeper.control')).toBe(false);
});

test.each(['alone', 'under an empty one'])(
  'a sealed replica with more than the seed, %s, is put back as committed',
  async (where) => {
    using data = temporaryData();
    await using first = await startPeer(1, []);
    await using second = await startPeer(2, []);
    await place(data.path, FIRST);
    const [file, directory] = [controlFileIn(data.path), directoryOf(data.path, FIRST)];
    const startLsn = file.timelineStartLsn;
    writeFileSync(join(directory, 'safekeeper.control'), encodeControlFile({ ...file, commitLsn: startLsn }));
    mkdirSync(join(data.path, 'quarantine'));
    renameSync(directory, join(data.path, 'quarantine', `${TENANT}_${FIRST}_1`));
    if (where !== 'alone') {
      const empty = join(data.path, 'quarantine', `${TENANT}_${FIRST}_2`);
      mkdirSync(empty);
      writeFileSync(join(empty, 'safekeeper.control'), encodeControlFile({ ...file, commitLsn: 0n, termHistory: [] }));
    }
    mkdirSync(directory);
    writeFileSync(join(directory, SEAL_FILE_NAME), '');
    const baseline = { startLsn, commitLsn: FAR, endLsn: FAR, term: file.term, terms: file.termHistory, generation: 0 };
    const { outcomes } = await run(data.path, [first, second], toldOf({ lsn: startLsn }, baseline));
    expect(outcomes.get(FIRST)).toMatchObject({ kind: 'Restored', flushLsn: controlFileIn(data.path).commitLsn });
    expect(controlFileIn(data.path).commitLsn).toBeGreaterThan(startLsn);
  },
);
