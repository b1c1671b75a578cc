import { describe, expect, test } from 'vitest';
import { storeRescue } from '../../../src/api/stored-rescue.ts';
import { withReplacedEnd } from '../../../src/domain/history/baseline.ts';
import type { Answer } from '../../../src/domain/observation.ts';
import { EMPTY_MEMORY, remember } from '../../../src/domain/recovery/recovery-memory.ts';
import { nextRescueStep } from '../../../src/domain/rescue/rescue-step.ts';
import { baselineAfter } from '../../../src/domain/rescue/rescued-baseline.ts';
import { isUnproven } from '../../../src/domain/rescue/source.ts';
import { beginRescue } from '../../../src/domain/rescue/transitions.ts';
import { LOST, NOW_MS, observe, SILENT, WALL_MS } from '../../support/domain/observations.ts';
import {
  ALL_LOST,
  type Answers,
  changed,
  damaged,
  position,
  baselineOf,
  situation,
  written,
  at,
} from '../../support/domain/rescues.ts';
import { objectionToSeed } from '../../../src/domain/rescue/seed.ts';

const SEGMENT = 16 << 20;
const EXCLUDED: Answer = { kind: 'NotFound', isExcluded: true };
const SEALED: Answer = { kind: 'NotFound', seal: 'Managed' };
const REPLAYING = { phase: 'Replaying', remoteLsn: BigInt(SEGMENT) };

const relay = (more = {}) => changed(written(SEGMENT, [0, 1_000]), more);

/** Of a rescue that began at 1,000 with all replicas lost, and has been in its phase for two minutes. */
function stepAt(answers: Answers, stored: object, changes: object = {}) {
  const first = situation(ALL_LOST, { committedLsn: 5_000n });
  const rescue = { ...beginRescue(first.input, first.plan), sinceMs: WALL_MS - 120_000, ...stored };
  const { input } = situation(answers, changes);
  return nextRescueStep({ ...input, nowMs: NOW_MS + 60_000 }, rescue);
}

test('no compute can be elected beside a relay', () => {
  const step = stepAt({ 1: relay(), 2: LOST, 3: LOST }, REPLAYING, { managed: [] });
  expect(step).toMatchObject({ kind: 'Exclude', id: 2n, seed: { relayUntilLsn: undefined } });
});

test('remote WAL is given up only if the pageserver is connected, and takes no more of it', () => {
  const step = (more: object) => stepAt({ 1: relay(more), 2: SEALED, 3: SEALED }, REPLAYING);
  expect(step({ isRead: false })).toEqual({ kind: 'Wait', on: 'Replay' });
  expect(step({ isRead: true })).toMatchObject({ kind: 'SaveState', rescue: { phase: 'Seeding' } });
});

test('more than a segment of remote WAL is given up only if it is one record that is cut off', () => {
  const answers = { 1: changed(written(3 * SEGMENT, [0, 1_000]), { isRead: true }), 2: SEALED, 3: SEALED };
  const step = (isNextRecordCut: boolean) =>
    stepAt(answers, { ...REPLAYING, remoteLsn: BigInt(3 * SEGMENT) }, { isNextRecordCut });
  expect(step(false)).toEqual({ kind: 'Wait', on: 'Replay' });
  expect(step(true)).toMatchObject({ rescue: { phase: 'Seeding', lsn: 1_000n } });
});

test('a rescue ends only with a majority that reaches the pageserver', () => {
  const seed = written(1_000, [3, 1_000]);
  const step = (second: Answer, pageserver = position(1_000n), phase = 'Resuming') =>
    stepAt({ 1: seed, 2: second, 3: SEALED }, { phase, term: 3n }, { pageserver });
  const abandoned = { rescue: { phase: 'Abandoned' } };
  expect(step(seed)).toMatchObject({ rescue: { phase: 'Done' } });
  expect(step(SILENT)).toEqual({ kind: 'Wait', on: 'Member', id: 2n });
  expect(step(SEALED)).toMatchObject(abandoned);
  expect(step(seed, position(2_000n))).toMatchObject(abandoned);
  const unstartable = position(1_000n, { isStartable: false });
  expect(step(SEALED, unstartable, 'Appending')).toMatchObject(abandoned);
  expect(step(seed, unstartable, 'Appending')!.rescue.ownTerm).toBeGreaterThan(3n);
});

test('a rescue is not abandoned while its tombstones would pass for a deletion', () => {
  const found = written(2_000, [3, 100]);
  const stored = { phase: 'Seeding', term: 3n };
  expect(stepAt({ 1: EXCLUDED, 2: LOST, 3: found }, stored)).toEqual({ kind: 'Reopen', id: 1n });
  expect(stepAt({ 1: LOST, 2: LOST, 3: found }, stored)).toMatchObject({ rescue: { phase: 'Abandoned' } });
});

test('the last resort also ends a rescue that waits for its tombstones to be cleared', () => {
  const found = written(2_000, [3, 100]);
  const stored = { id: 'abc', phase: 'Seeding', term: 3n, startedMs: WALL_MS - 3_600_000 };
  const step = (order: string) =>
    stepAt({ 1: EXCLUDED, 2: LOST, 3: found }, stored, { decision: { id: 'abc', order } });
  expect(step('Begin')).toMatchObject({ kind: 'Reopen' });
  expect(step('Retire')).toMatchObject({ rescue: { phase: 'Retired' } });
});

test("the tenant's setting is put back while the rescue waits for anything but the pageserver", () => {
  const [stored, pageserver] = [{ checkpointTimeout: '9m' }, position(1_000n, { isUploaded: false })];
  expect(stepAt(ALL_LOST, stored, { pageserver })).toEqual({ kind: 'ForceUpload' });
  expect(stepAt({ ...ALL_LOST, 3: SILENT }, stored, { pageserver })).toEqual({ kind: 'ResetCheckpointTimeout' });
  const replaying = { ...stored, ...REPLAYING };
  expect(stepAt({ 1: relay(), 2: SEALED, 3: SEALED }, replaying, { positionUnmovedMs: 0 })).toMatchObject({
    on: 'Replay',
  });
});

test("the tenant's setting is put back before a timeline is retired in the middle of an upload", () => {
  const overlong = { id: 'abc', startedMs: WALL_MS - 3_600_000 };
  const changes = { pageserver: position(1_000n, { isUploaded: false }), decision: { id: 'abc', order: 'Retire' } };
  expect(stepAt(ALL_LOST, { ...overlong, checkpointTimeout: '9m' }, changes)).toEqual({
    kind: 'ResetCheckpointTimeout',
  });
  expect(stepAt(ALL_LOST, overlong, changes)).toMatchObject({ rescue: { phase: 'Retired' } });
});

test('the moment of its election does not prove that a compute has made up for a known loss', () => {
  const elected = changed(written(9_000, [3, 1_000], [4, 1_000]), { compute: 'Streaming' });
  const ended = (compute?: string) =>
    storeRescue(stepAt({ 1: elected, 2: elected, 3: elected }, { phase: 'Resuming', compute })!.rescue).entry;
  expect(ended('Fenced')).toMatchObject({ phase: 'Done', compute: 'Started', walLostBytes: 4_000 });
  expect(ended('Found')).toMatchObject({ phase: 'Done', compute: 'Started', walLostBytes: 4_000 });
  expect(ended()).toMatchObject({ phase: 'Done', compute: 'Started', walLostBytes: 4_000 });
});

test('an old disk that has taken the place of a seed is seeded again, and keeps its term history', () => {
  const seed = written(1_000, [3, 1_000]);
  const step = (second: Answer) =>
    stepAt({ 1: seed, 2: second, 3: seed }, { phase: 'Resuming', term: 3n, compute: 'Found' });
  expect(step(seed)).toMatchObject({ rescue: { phase: 'Resuming', compute: 'Fenced' } });
  expect(step(written(800, [2, 100]))).toMatchObject({ rescue: { phase: 'Seeding' } });
});

test('a new compute in the middle of its election is not taken for the old one', () => {
  const voted = changed(written(1_000, [3, 1_000]), { term: 4n, hasMetCompute: true });
  const answers = { 1: voted, 2: voted, 3: voted };
  const stored = { phase: 'Resuming', term: 3n, sinceMs: WALL_MS - 5_000 };
  const stepAfter = (ms: number) =>
    stepAt(answers, stored, { memory: remember(EMPTY_MEMORY, observe(answers), NOW_MS + 60_000 - ms) });
  expect(stepAfter(500)).toEqual({ kind: 'Wait', on: 'Compute' });
  expect(stepAfter(3_000)).toMatchObject({ rescue: { compute: 'Found', term: 4n } });
  const elected = changed(written(1_100, [3, 1_000], [4, 1_000]), { compute: 'Streaming' });
  const step = stepAt({ 1: elected, 2: elected, 3: elected }, stored);
  expect(storeRescue(step!.rescue).entry).toMatchObject({ phase: 'Done', compute: 'Started', walLostBytes: 4_000 });
});

test('a rescue whose compute is stuck ends only where the next one can start', () => {
  const elected = changed(written(1_000, [3, 1_000], [4, 1_000]), { computes: 1 });
  const step = (pageserver: object) =>
    stepAt({ 1: elected, 2: elected, 3: elected }, { phase: 'Resuming', compute: 'Fenced' }, { pageserver });
  expect(step(position(1_000n))).toMatchObject({ rescue: { phase: 'Done', compute: 'Stuck' } });
  expect(step(position(1_000n, { isStartable: false }))).toEqual({ kind: 'Refuse', refusal: 'NoPreviousRecord' });
  expect(step({ kind: 'Unknown', problem: 'it is down' })).toEqual({ kind: 'Wait', on: 'Pageserver' });
});

test('a stuck compute that no seed lists is listened for, before the rescue writes the record that would crash it', () => {
  const elected = written(1_000, [3, 1_000], [4, 1_000]);
  const pageserver = position(1_000n, { isStartable: false });
  const step = (stored: object, seed: typeof elected) => stepAt({ 1: seed, 2: seed, 3: seed }, stored, { pageserver });
  expect(step({ phase: 'Resuming', compute: 'Fenced' }, elected)).toMatchObject({
    kind: 'ListenForCompute',
    ids: [1n, 2n, 3n],
    ifSilent: { phase: 'Appending', compute: 'Stuck' },
  });
  expect(step({ phase: 'Resuming', term: 3n }, written(1_000, [3, 1_000]))).toMatchObject({
    rescue: { phase: 'Appending' },
  });
});

describe('a compute in a term that the operator has never seen', () => {
  const met = changed(written(1_000, [3, 1_000]), { term: 8n, hasMetCompute: true, computes: 1 });
  const step = (stored: object, changes: object) =>
    stepAt({ 1: met, 2: met, 3: met }, { phase: 'Resuming', term: 3n, ...stored }, changes);

  test('is refused only if outdated replicas could have elected it', () => {
    expect(step({}, {})).toMatchObject({ rescue: { compute: 'Found', term: 8n } });
    expect(step({}, { hadOutdatedVoters: true })).toMatchObject({
      rescue: { compute: 'Foreign', term: 3n, foreignTerm: 8n },
    });
  });

  test.each([7n, 9n])('is refused beside the wrong compute of term %i', (foreignTerm) => {
    expect(step({ foreignTerm }, { hadOutdatedVoters: true })).toMatchObject({
      rescue: { compute: 'Foreign', term: 3n, foreignTerm },
    });
  });

  test('is not made to panic by the record that a new compute needs', () => {
    const pageserver = position(1_000n, { isStartable: false });
    expect(step({ compute: 'Foreign', foreignTerm: 8n }, { pageserver })).toEqual({
      kind: 'Refuse',
      refusal: 'NoPreviousRecord',
    });
  });
});

test('shards that differ get seeds only for a running compute', () => {
  const pageserver = position(1_000n, { highestLsn: 1_100n });
  const step = (compute?: string, seed = {}) =>
    stepAt(
      { 1: changed(written(1_000, [3, 1_000]), seed), 2: LOST, 3: LOST },
      { phase: 'Seeding', term: 3n, compute },
      { pageserver },
    );
  const refusal = { kind: 'Refuse', refusal: 'ShardsDiffer' };
  expect(step()).toEqual(refusal);
  expect(step('Found', { hasMetCompute: true, computes: 0 })).toMatchObject({
    kind: 'Create',
    id: 2n,
    seed: { lsn: 1_000n },
  });
  // The compute has died, the seed was created again, and a new compute waits on it.
  expect(step('Found', { hasMetCompute: false, computes: 1 })).toEqual(refusal);
});

test('the relay stays while one shard has read less of it than another', () => {
  const step = (highestLsn: bigint) =>
    stepAt({ 1: relay({ isRead: true }), 2: SEALED, 3: SEALED }, REPLAYING, {
      pageserver: position(1_000n, { highestLsn }),
    });
  expect(step(2_000n)).toEqual({ kind: 'Wait', on: 'Replay' });
  expect(step(BigInt(2 * SEGMENT))).toMatchObject({ rescue: { phase: 'Seeding' } });
});

test('the relay stays for a pageserver that has only just connected', () => {
  const memory = remember(EMPTY_MEMORY, observe({ 1: relay() }), NOW_MS);
  const answers = { 1: relay({ isRead: true }), 2: SEALED, 3: SEALED };
  const { input, plan } = situation(answers);
  const nowMs = NOW_MS + 60_000;
  const rescue = { ...beginRescue(input, plan), ...REPLAYING };
  const step = (sinceMs: number) =>
    nextRescueStep({ ...input, nowMs, memory: remember(memory, observe(answers), sinceMs) }, rescue);
  expect(step(nowMs)).toEqual({ kind: 'Wait', on: 'Replay' });
  expect(step(nowMs - 10_000)).toMatchObject({ rescue: { phase: 'Seeding' } });
});

test('no pod is restarted for a seed that restore would refuse', () => {
  const stored = { phase: 'Probing', remoteLsn: BigInt(SEGMENT), term: 3n };
  const step = (third: Answer) => stepAt({ 1: SEALED, 2: SEALED, 3: third }, stored);
  expect(step(SEALED)).toMatchObject({ kind: 'Restart' });
  expect(step(written(9_000, [3, 5_000]))).toEqual({ kind: 'Refuse', refusal: 'WalBehindGap' });
});

test('a source that ends in records without data is not copied while remote storage may have known commits', () => {
  const pageserver = position(1_000n, { isUploaded: false, uploadedLsn: 900n });
  const step = (committedLsn: bigint) =>
    stepAt(
      { 1: written(1_000, [3, 100]), 2: SEALED, 3: SEALED },
      { source: 1n, term: 3n, readsPartialSegments: true, committedLsn },
      { pageserver, emptyRecords: 'Droppable' },
    );
  expect(step(1_000n)).toMatchObject({ rescue: { way: 'Survivor' } });
  expect(step(5_000n)).toMatchObject({ rescue: { way: 'Pageserver', keepsEmptyRecords: true } });
});

test.each([
  [1_100n, 9_000n, { kind: 'Refuse', refusal: 'ShardsDiffer' }],
  [8_000n, 9_000n, { rescue: { phase: 'Done' } }],
  [1_100n, 1_100n, { rescue: { phase: 'Done' } }],
])('a shard that was ahead has to follow the compute: shards at %s and %s', (lowestLsn, highestLsn, step) => {
  const elected = changed(written(9_000, [3, 1_000], [4, 1_000]), { compute: 'Streaming' });
  const stored = { phase: 'Resuming', compute: 'Fenced', pageserverLsn: 1_100n };
  const pageserver = position(lowestLsn, { highestLsn });
  expect(stepAt({ 1: elected, 2: elected, 3: elected }, stored, { pageserver })).toMatchObject(step);
});

test('a rescue is abandoned if the pageserver takes the WAL of a compute that it calls foreign', () => {
  const each = written(2_000, [3, 100]);
  const pageserverAt = (lsn: bigint) => position(lsn, { isUploaded: false, shortfall: { lsn: 1_000n, absent: [] } });
  const step = (lsn: bigint) =>
    stepAt({ 1: each, 2: each, 3: each }, { foreignTerm: 3n }, { pageserver: pageserverAt(lsn) });
  expect(step(1_000n)).toEqual({ kind: 'ForceUpload' });
  expect(step(2_000n)).toMatchObject({ rescue: { phase: 'Abandoned' } });
});

test('WAL that the pageserver has read from the source is no sign that a foreign compute is sound', () => {
  const [source, foreign] = [written(2_000, [1, 100]), written(3_000, [1, 100], [3, 2_000])];
  const step = (lsn: bigint) =>
    stepAt(
      { 1: source, 2: foreign, 3: foreign },
      { foreignTerm: 3n, term: 1n, source: 1n, keepLsn: 2_000n },
      { pageserver: position(lsn, { isUploaded: false, shortfall: { lsn: 1_000n, absent: [] } }) },
    );
  expect(step(2_000n)).toEqual({ kind: 'ForceUpload' });
  expect(step(3_000n)).toMatchObject({ rescue: { phase: 'Abandoned' } });
});

test('where Postgres cannot start, the rescue is elected and writes one record, and never over other WAL', () => {
  const pageserver = position(1_000n, { isStartable: false });
  const seed = (term = 3n) => changed(written(1_000, [3, 1_000]), { term });
  const step = (stored: object, first: Answer, others = first, at = pageserver) =>
    stepAt({ 1: first, 2: others, 3: others }, { phase: 'Appending', term: 3n, ...stored }, { pageserver: at });
  expect(step({ phase: 'Resuming' }, seed())).toMatchObject({ rescue: { phase: 'Appending' } });
  const { ownTerm } = step({}, seed())!.rescue;
  expect(step({ ownTerm }, seed(ownTerm), seed())).toMatchObject({ kind: 'Fence', term: ownTerm });
  expect(step({ ownTerm }, seed(ownTerm))).toMatchObject({ kind: 'AppendRecord', term: ownTerm, lsn: 1_000n });
  const halfWritten = changed(seed(ownTerm), { flushLsn: 1_024n, lastLogTerm: ownTerm });
  expect(step({ ownTerm }, halfWritten, seed(ownTerm))).toMatchObject({ kind: 'AppendRecord' });
  expect(step({ ownTerm }, seed(ownTerm + 1n))!.rescue.ownTerm).toBeGreaterThan(ownTerm + 1n);
  const ofCompute = changed(halfWritten, { lastLogTerm: 3n });
  expect(step({ ownTerm }, ofCompute, seed(ownTerm))).toEqual({ kind: 'Wait', on: 'Ingest' });
  expect(step({ ownTerm }, halfWritten, halfWritten, position(1_024n))).toMatchObject({ rescue: { phase: 'Done' } });
});

test('records without data are dropped only after the decision has given them up, and never under a branch', () => {
  const pageserver = position(1_000n, { isUploaded: false, uploadedLsn: 950n });
  const step = (emptyRecords: string, stored = {}) => stepAt(ALL_LOST, stored, { pageserver, emptyRecords });
  expect(step('Droppable')).toMatchObject({ rescue: { keepLsn: 950n } });
  expect(step('Droppable', { keepLsn: 950n })).toEqual({ kind: 'ForceUpload', dropsEmptyRecords: true });
  expect(step('Needed')).toMatchObject({ rescue: { keepsEmptyRecords: true, lsn: 1_000n } });
  expect(step('Needed', { keepsEmptyRecords: true })).toMatchObject({ rescue: { phase: 'Probing', lsn: 1_000n } });
});

test('a source that would send records without data again is copied, unless it is damaged', () => {
  const answers = { ...ALL_LOST, 1: written(1_000, [2, 100]) };
  const changes = { pageserver: position(1_000n, { isUploaded: false, uploadedLsn: 950n }), emptyRecords: 'Droppable' };
  const step = (more = {}) => stepAt(answers, { source: 1n, term: 2n }, { ...changes, ...more });
  expect(step()).toMatchObject({ rescue: { way: 'Survivor', survivor: 1n } });
  expect(step(damaged(answers, 1))).toMatchObject({ rescue: { way: 'Pageserver', keepsEmptyRecords: true } });
  expect(stepAt(answers, { source: 1n, term: 1n, foreignTerm: 2n }, changes)).toMatchObject({
    rescue: { way: 'Pageserver', keepsEmptyRecords: true },
  });
  expect(step({ membership: { generation: 3, members: [], newMembers: null } })).toMatchObject({
    rescue: { way: 'Pageserver' },
  });
});

test('the first seed replaces a replica that could vote beside it, or else the seal over the furthest snapshot', () => {
  const quarantined = new Map([
    [1n, 1_100n],
    [2n, 1_200n],
  ]);
  const step = (third: Answer) =>
    stepAt({ 1: SEALED, 2: SEALED, 3: third }, { phase: 'Probing', term: 3n }, { quarantined });
  expect(step(written(900, [3, 100]))).toMatchObject({ kind: 'Restart', id: 3n });
  expect(step(SEALED)).toMatchObject({ kind: 'Restart', id: 2n });
});

test('the last of several other histories names the compute that is not taken over', () => {
  const baseline = baselineOf(written(1_000, [3, 100]));
  const answers = { 1: written(700, [3, 100], [4, 500]), 2: written(2_000, [3, 100], [5, 400]), 3: SEALED };
  expect(situation(answers, { baseline }).plan.foreignTerm).toBe(5n);
  expect(stepAt(answers, { foreignTerm: 4n }, { baseline })).toMatchObject({ rescue: { foreignTerm: 5n } });
});

test("restore plants a relay beside the rescue's own tombstone", () => {
  const { id, seed } = stepAt({ 1: SEALED, 2: SEALED, 3: EXCLUDED }, REPLAYING)!;
  const objection = (third: Answer) =>
    objectionToSeed(seed, { id, status: undefined }, observe({ 2: LOST, 3: third }), undefined);
  expect(objection({ kind: 'Deleted' })).toBeUndefined();
  expect(objection(SILENT)).toMatchObject({ isFinal: false });
});

test('where no pod is restarted, a seed is tried until a person has lifted the seal', () => {
  const step = stepAt({ 1: SEALED, 2: SEALED, 3: SEALED }, { phase: 'Probing' }, { managed: [] });
  expect(step).toMatchObject({ kind: 'Create', id: 1n });
});

test('of two replicas with a history that was given up, one is moved away where no pod has restore', () => {
  const [kept, other] = [written(1_000, [3, 100], [4, 500]), written(700, [3, 100])];
  const { input, plan } = situation(
    { 1: other, 2: kept, 3: kept },
    { baseline: baselineOf(kept, { decidedLsn: 1_000n }) },
  );
  const rescue = { ...beginRescue(input, plan), way: 'Survivor', phase: 'Copying', hadQuorum: true, survivor: 2n };
  const step = (replicas: unknown) => nextRescueStep({ ...input, replicas, managed: [] }, rescue);
  expect(step(input.replicas)).toEqual({ kind: 'Copy' });
  expect(step([...input.replicas, { ...input.replicas[0], id: 4n }])).toEqual({ kind: 'MoveAway', id: 1n });
  // A restore by hand would refuse to repair this one first.
  const short = { ...input.replicas[1], id: 0n, state: 'Hollow' };
  expect(step([short, ...input.replicas])).toEqual({ kind: 'MoveAway', id: 1n });
});

test.each([
  ['read', 1_000n],
  ['uploaded', 1_800n],
])('a survivor learns again that a branch point is committed, if the pageserver has not %s it', (_what, readLsn) => {
  const stepWith = (commitLsn: bigint) => {
    const pageserver = position(readLsn, { uploadedLsn: 1_000n, branches: [{ timelineId: 'branch', lsn: 1_500n }] });
    const { input, plan } = situation(
      { 1: LOST, 2: changed(written(2_000, [3, 1]), { commitLsn }), 3: LOST },
      { pageserver },
    );
    return nextRescueStep(input, beginRescue(input, plan));
  };
  expect(stepWith(900n)).toEqual({ kind: 'SetCommit', id: 2n, lsn: 1_500n });
  expect(stepWith(1_500n)).toMatchObject({ rescue: { phase: 'Copying' } });
});

test('the seeds get another writer when a foreign compute wins their term', () => {
  const foreign = written(2_000, [2, 100], [3, 500], [4, 1_500]);
  const baseline = baselineOf(written(1_000, [2, 100], [4, 500]), { decidedLsn: 500n, replacedBytes: 500n });
  const step = stepAt(
    { 1: SEALED, 2: foreign, 3: foreign },
    { phase: 'Seeding', term: 4n, foreignTerm: 3n },
    { baseline },
  );
  expect(step).toMatchObject({ kind: 'SaveState', rescue: { foreignTerm: 4n, term: 2n } });
});

describe('a compute that is elected on the seeds', () => {
  const lastCommits = { fromLsn: 2_000n, lsn: 5_000n, digest: 7n, readAtMs: 0 };
  const sending = (flushLsn: number, digest?: bigint) =>
    changed(written(flushLsn, [3, 1_000], [4, 1_000]), {
      compute: 'Streaming',
      fingerprints: digest === undefined ? [] : [{ ...lastCommits, digest }],
    });
  const end = (replica: Answer, compute: string | undefined, changes = {}) =>
    stepAt({ 1: replica, 2: replica, 3: replica }, { phase: 'Resuming', compute, lastCommits }, changes)!.rescue;

  test.each(['Fenced', 'Found', undefined])('is told by its bytes, whenever it was elected (%s)', (compute) => {
    expect(end(sending(9_000, 7n), compute)).toMatchObject({ phase: 'Done', compute: 'Resumed' });
    expect(end(sending(9_000, 8n), compute)).toMatchObject({ phase: 'Done', compute: 'Started' });
  });

  test('has not brought the lost WAL back if it stops before those bytes', () => {
    expect(end(sending(3_000), 'Fenced')).toMatchObject({ phase: 'Done', compute: 'Started' });
  });

  test('keeps its commits in the baseline when the rescue ends', () => {
    const replica = sending(3 * SEGMENT);
    const before = baselineOf(replica, { replacedBytes: 0n });
    const { input } = situation({ 1: replica, 2: replica, 3: replica }, { baseline: before });
    const after = baselineAfter(input, end(replica, undefined))!;
    expect(after).toMatchObject({ startLsn: 1_000n, endLsn: BigInt(3 * SEGMENT), decidedLsn: 1_000n });
    expect(withReplacedEnd(before, after).replacedEndLsn).toBeUndefined();
  });
});

test('a rescue with seeds takes no step while the storage controller names other members', () => {
  expect(stepAt(ALL_LOST, {})?.kind).not.toBe('Refuse');
  expect(stepAt(ALL_LOST, {}, { movedTo: [1n, 2n, 4n] })).toEqual({ kind: 'Refuse', refusal: 'ConfigurationUnknown' });
});

describe("a replica that fits the baseline, and is compared with the pageserver's last commit", () => {
  const baseline = baselineOf(written(5_000, [3, 100]));
  const compared = (continuity: string) => ({
    1: changed(written(2_000, [3, 100]), {
      commitLsn: 900n,
      sharedCommit: { continuity, lsn: 900n, askedLsn: 1_000n },
    }),
    2: SEALED,
    3: SEALED,
  });
  const abandoned = { rescue: { phase: 'Abandoned' } };

  test('is not read if it turns up during the rescue, and differs', () => {
    const step = (continuity: string) => stepAt(compared(continuity), { phase: 'Seeding', term: 3n }, { baseline });
    expect(step('Yes')).toMatchObject({ rescue: { phase: 'Feeding', source: 1n, keepLsn: 2_000n } });
    expect(step('No')).toMatchObject(abandoned);
  });

  test('is no longer the source once it is known to differ', () => {
    const step = (continuity: string, phase: string) =>
      stepAt(compared(continuity), { phase, term: 3n, source: 1n, keepLsn: 2_000n }, { baseline });
    expect(step('Unknown', 'Feeding')).toEqual({ kind: 'SetCommit', id: 1n, lsn: 2_000n });
    expect(step('No', 'Feeding')).toMatchObject({ rescue: { phase: 'Uploading' } });
    expect(step('No', 'Uploading')).toMatchObject(abandoned);
  });

  test.each(['Uploading', 'Copying'])('is no longer the survivor once it is known to differ (%s)', (phase) => {
    const step = (continuity: string) => {
      const { input, plan } = situation(compared('Unknown'));
      return nextRescueStep(situation(compared(continuity)).input, { ...beginRescue(input, plan), phase });
    };
    expect(step('Unknown')).not.toMatchObject(abandoned);
    expect(step('No')).toMatchObject(abandoned);
  });

  test('is in the plan unless it differs, and is called unproven unless it has that commit', () => {
    const planned = (continuity: string) => {
      const { input, plan } = situation(compared(continuity), { baseline });
      return [plan.survivor ?? plan.source, isUnproven(input, plan)];
    };
    expect(planned('Yes')).toEqual([1n, false]);
    expect(planned('Unknown')).toEqual([1n, true]);
    expect(planned('No')).toEqual([undefined, false]);
  });

  test('is given to the pageserver by autoRescue only if it has that commit', () => {
    const known = { baseline: baselineOf(written(900, [3, 100])) };
    expect(['Yes', 'Unknown'].map((each) => situation(compared(each), known).needsNobody)).toEqual([true, false]);
  });
});

test('disks that return intact end a rescue only if they have all WAL that it would keep', () => {
  const back = changed(written(1_000, [2, 100]), { compute: 'None', computes: 0 });
  const step = (stored: object, managed = []) => stepAt({ 1: back, 2: back, 3: LOST }, stored, { managed });
  expect(step({ phase: 'Probing', term: 2n })).toMatchObject({ rescue: { phase: 'Abandoned' } });
  expect(step({ phase: 'Probing', term: 2n, remoteLsn: BigInt(SEGMENT) })).toEqual({ kind: 'MoveAway', id: 1n });
  expect(step({ ...REPLAYING, term: 2n })).toEqual({ kind: 'MoveAway', id: 1n });
  expect(step({ phase: 'Probing', term: 2n }, [1n, 2n, 3n])).toMatchObject({ kind: 'Restart' });
});

test('a source is read even if the plan has kept the keepLsn of an earlier plan without it', () => {
  const { input, plan } = situation({ 1: LOST, 2: at(1_200), 3: LOST }, { remoteLsn: 5_000n });
  expect(beginRescue(input, { ...plan, keepLsn: 1_000n })).toMatchObject({ source: 2n, keepLsn: 1_200n });
});

test.each([
  ['the pageserver', ALL_LOST, 1_000n],
  ['a survivor', { 1: LOST, 2: at(1_200), 3: LOST }, 1_200n],
])('a rescue has to keep all that %s has when the rescue begins', (_place, answers, keepLsn) => {
  const { input, plan } = situation(answers);
  expect(beginRescue(input, { ...plan, keepLsn: 500n })).toMatchObject({ keepLsn });
});

test('a rescue does not end while its seeds begin after the upload of the pageserver', () => {
  const step = (end: number, uploadedLsn: bigint, more = {}) => {
    const replica = written(end, [3, 1_000]);
    const pageserver = position(BigInt(end), { uploadedLsn, isUploaded: false });
    return stepAt({ 1: replica, 2: replica, 3: replica }, { phase: 'Resuming', term: 3n }, { pageserver, ...more });
  };
  expect(step(1_000, 900n)).toEqual({ kind: 'AwaitWrite' });
  expect(step(1_200, 900n, { emptyRecords: 'Needed' })).toEqual({ kind: 'AwaitWrite' });
  expect(step(1_200, 900n)).toEqual({ kind: 'ForceUpload' });
  expect(step(1_200, 1_100n)).toMatchObject({ rescue: { phase: 'Done' } });
});

test('an election on a seed is forgotten only if it is older than the rescue, wrote nothing, and has no majority left', () => {
  const elected = written(1_000, [3, 1_000], [4, 1_000]);
  const step = (second: Answer, term: bigint) =>
    stepAt({ 1: elected, 2: second, 3: SEALED }, { phase: 'Seeding', term });
  expect(step(SEALED, 4n)).toEqual({ kind: 'SetTermHistory', id: 1n, lsn: 1_000n, writer: 4n, vote: 4n });
  expect(step(SEALED, 3n)).toMatchObject({ rescue: { phase: 'Resuming' } });
  expect(step(elected, 4n)).toMatchObject({ rescue: { phase: 'Resuming' } });
});

test('the elections of a compute that did not start keep no rescue from searching remote storage', () => {
  const step = (more: object, changes: object = {}) => {
    const elected = changed(written(1_000, [3, 1_000], [4, 1_000]), more);
    const answers = { 1: elected, 2: elected, 3: elected };
    return stepAt(answers, { phase: 'Probing', term: 4n }, { managed: [], ...changes });
  };
  const connected = { compute: 'Connected', computes: 1 };
  const unstartable = { pageserver: position(1_000n, { isStartable: false }) };
  expect(step({})).toMatchObject({ kind: 'Exclude' });
  expect(step(connected, unstartable)).toMatchObject({ kind: 'Exclude' });
  expect(step(connected)).toMatchObject({ rescue: { phase: 'Resuming' } });
  expect(step({ flushLsn: 1_100n }, unstartable)).not.toMatchObject({ kind: 'Exclude' });
});

describe('commits on the seeds', () => {
  const [seed, committed] = [written(1_000, [3, 1_000]), written(2_000, [3, 1_000], [4, 1_000])];
  const fingerprint = { fromLsn: 1_500n, lsn: 2_000n, digest: 7n, readAtMs: WALL_MS };
  const baseline = baselineOf(committed, { replacedBytes: 4_000n, fingerprint });
  const step = (third: Answer, stored = {}) =>
    stepAt({ 1: seed, 2: seed, 3: third }, { phase: 'Resuming', term: 4n, ...stored }, { baseline });

  test.each([
    ['lost', SEALED],
    ['rolled back to a seed', seed],
    ['rolled back by a little', written(1_900, [3, 1_000], [4, 1_000])],
  ])('need a new decision if the replica that had them is %s', (_name, third) => {
    expect(step(third)).toMatchObject({ rescue: { phase: 'Abandoned' } });
    expect(step(third, { compute: 'Found' })).toMatchObject({ rescue: { phase: 'Abandoned' } });
  });

  test('are awaited from a member that does not respond', () => {
    expect(step(SILENT)).toEqual({ kind: 'Wait', on: 'Member', id: 3n });
  });

  test('do not stop the next rescue, whose plan has named them', () => {
    expect(step(seed, { lastCommits: fingerprint })).toMatchObject({ rescue: { phase: 'Done' } });
  });
});

test('a member that is replaced is given up without a decision only once all seeds were created', () => {
  const seed = written(1_000, [3, 1_000]);
  const step = (phase: string, more = {}) =>
    stepAt({ 1: seed, 2: seed, 3: SILENT }, { phase, term: 3n, ...more }, { replaced: [3n] });
  expect(step('Seeding')).toMatchObject({ rescue: { phase: 'Abandoned' } });
  expect(step('Resuming', { compute: 'Found' })).toMatchObject({ rescue: { phase: 'Resuming', absent: [3n] } });
});
