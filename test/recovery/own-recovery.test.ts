import { afterEach, beforeEach, describe, expect, test } from 'vitest';
import type { SafekeeperId } from '../../src/domain/ids.ts';
import { parseTenantId, parseTimelineId } from '../../src/domain/ids.ts';
import { INITIAL_TERM, term } from '../../src/domain/term.ts';
import { HttpClient } from '../../src/http/client.ts';
import { OwnRecovery, type OwnRecoveryOptions } from '../../src/recovery/own-recovery.ts';
import { Peers } from '../../src/recovery/access/peers.ts';
import { PeerClient } from '../../src/safekeeper/http-api/peer-client.ts';
import { FENCE_TERM as FENCE } from '../support/domain/observations.ts';
import { FakeClock } from '../support/fake-clock.ts';
import { freePort } from '../support/free-port.ts';
import { REPLICA, type ScriptedPeer, startScriptedPeer, TENANT, TIMELINE } from '../support/recovery/scripted-peer.ts';

const OWN_ID = 3n as SafekeeperId;
const UNKNOWN_TIMEOUT_MS = 60_000;
const never = new AbortController().signal;
const timeline = { tenantId: parseTenantId(TENANT)!, timelineId: parseTimelineId(TIMELINE)! };

let http: HttpClient;
let clock: FakeClock;
let first: ScriptedPeer;
let second: ScriptedPeer;

beforeEach(async () => {
  http = new HttpClient();
  clock = new FakeClock();
  first = await startScriptedPeer({ id: 1, replica: { ...REPLICA } });
  second = await startScriptedPeer({ id: 2, replica: { ...REPLICA } });
});

afterEach(async () => {
  await http[Symbol.asyncDispose]();
  await first[Symbol.asyncDispose]();
  await second[Symbol.asyncDispose]();
});

function peersAt(...urls: string[]): Peers {
  return new Peers({ urls, ownId: OWN_ID, clock, connect: (url) => new PeerClient({ http, url }) });
}

async function open(changes: Partial<OwnRecoveryOptions> = {}): Promise<OwnRecovery> {
  const peers = changes.peers ?? peersAt(first.url, second.url);
  await peers.identify(never);
  return new OwnRecovery({
    timeline,
    ownId: OWN_ID,
    peers,
    declared: undefined,
    sinceMs: clock.monotonicMs(),
    unknownTimeoutMs: UNKNOWN_TIMEOUT_MS,
    fencing: 'Always',
    ownTerm: INITIAL_TERM,
    measureSpace: async () => ({ kind: 'NotOffered' }),
    readOwnership: async () => 'NotConfigured',
    clock,
    ...changes,
  });
}

/** Paths of requests that change something at a peer. */
function posts(peer: ScriptedPeer): string[] {
  return peer.requests.filter(({ method }) => method === 'POST').map(({ path }) => path.split('/').at(-1) ?? '');
}

describe('without a compute', () => {
  test('the replica is restored at once from the most advanced peer, behind a fence', async () => {
    first.script.replica = { ...REPLICA, term: 5 };
    second.script.replica = { ...REPLICA, flushLsn: '100600' };
    const recovery = await open();
    const decision = await recovery.decide(never);
    expect(decision).toMatchObject({ kind: 'Act', intent: { donor: 2n, fence: { term: FENCE } } });
    if (decision.kind !== 'Act') return;
    const confirmed = await recovery.confirm(decision.intent, never);
    expect(confirmed).toMatchObject({
      kind: 'Confirmed',
      donor: { id: 2n, url: second.url },
      floor: FENCE,
      expected: { lastLogTerm: 3n, flushLsn: 0x10_0600n },
      membership: undefined,
    });
    expect([first, second].map(({ script }) => script.replica?.term)).toEqual([Number(FENCE), Number(FENCE)]);
    expect([posts(first), posts(second)]).toEqual([['term_bump'], ['term_bump']]);
  });

  test('a plan is discarded when its donor lost the timeline during the fence', async () => {
    const recovery = await open();
    const decision = await recovery.decide(never);
    expect(decision.kind).toBe('Act');
    first.script.replica = undefined;
    if (decision.kind !== 'Act') return;
    expect(await recovery.confirm(decision.intent, never)).toEqual({
      kind: 'Discarded',
      message: expect.stringContaining('safekeeper 1 is no longer'),
    });
  });

  test('the term of a replica in quarantine raises the new one', async () => {
    const recovery = await open({ ownTerm: term(FENCE) });
    expect(await recovery.decide(never)).toMatchObject({ kind: 'Act', intent: { fence: { term: FENCE + 1_024n } } });
  });
});

describe('with a compute', () => {
  beforeEach(() => {
    first.script.replica = { ...REPLICA, compute: 'Streaming' };
    second.script.replica = { ...REPLICA, compute: 'Streaming' };
  });

  test('the compute is restarted at once, and no further attempt restarts it again', async () => {
    // The compute is elected again before the next read.
    for (const { script } of [first, second]) {
      script.beforeStatus = () =>
        void (script.replica = { ...REPLICA, ...script.replica, lastLogTerm: script.replica!.term });
    }
    const recovery = await open();
    for (let attempt = 1; attempt <= 3; attempt++) {
      const decision = await recovery.decide(never);
      if (decision.kind !== 'Act') throw new Error(`decided to ${decision.kind}`);
      expect(await recovery.confirm(decision.intent, never)).toMatchObject({ kind: 'Confirmed', floor: FENCE });
      const raised = [...posts(first), ...posts(second)].filter((call) => call === 'term_bump');
      expect(raised).toHaveLength(2);
      await clock.advance(60_000);
    }
  });

  test.each([
    ['is level', 4, 1_600],
    ['has not moved for 2 s', 0, 2_000],
  ])('beside a witness that lags by 64 MiB, terms are raised when it %s', async (_, mibPerRead, raisedAtMs) => {
    const endOf = (mib: number) => (mib * 2 ** 20).toString(16);
    first.script.replica!.flushLsn = endOf(66);
    second.script.replica!.flushLsn = endOf(2);
    const recovery = await open();
    const decision = await recovery.decide(never);
    if (decision.kind !== 'Act') throw new Error(`decided to ${decision.kind}`);
    const stop = new AbortController();
    const confirming = recovery.confirm(decision.intent, stop.signal).catch(() => undefined);
    for (let reads = 1; clock.monotonicMs() < raisedAtMs; reads++) {
      await expect.poll(() => clock.pendingSleepsMs(), { interval: 2 }).toEqual([100]);
      expect([...posts(first), ...posts(second)]).toEqual([]);
      second.script.replica!.flushLsn = endOf(2 + reads * mibPerRead);
      await clock.advance(100);
    }
    await expect.poll(() => [posts(first), posts(second)]).toEqual([['term_bump'], ['term_bump']]);
    stop.abort();
    await confirming;
  });

  test('WhenIdle waits 15 s for a moment without a compute', async () => {
    const recovery = await open({ fencing: 'WhenIdle' });
    expect(await recovery.decide(never)).toMatchObject({ kind: 'Wait', reason: 'WaitingForCompute' });
    await clock.advance(15_000);
    expect(await recovery.decide(never)).toMatchObject({ kind: 'Act' });
  });

  test('Never waits as long as for a silent peer, and then does not restore', async () => {
    const recovery = await open({ fencing: 'Never' });
    expect(await recovery.decide(never)).toMatchObject({ kind: 'Wait', reason: 'WaitingForCompute' });
    await clock.advance(UNKNOWN_TIMEOUT_MS);
    expect(await recovery.decide(never)).toMatchObject({ kind: 'Refused', reason: 'WaitingForCompute' });
    expect(posts(first)).toEqual([]);
  });
});

describe('with too few witnesses', () => {
  test('an unreachable peer is waited for, and then the replica is not restored', async () => {
    const url = `http://127.0.0.1:${await freePort()}`;
    first.script.replica = { ...REPLICA, generation: 4, members: [1, 2, 3] };
    const recovery = await open({ peers: peersAt(first.url, url) });
    expect(await recovery.decide(never)).toMatchObject({ kind: 'Wait', reason: 'WaitingForWitnesses' });
    await clock.advance(UNKNOWN_TIMEOUT_MS);
    const decision = await recovery.decide(never);
    expect(decision).toMatchObject({ kind: 'Refused', reason: 'WaitingForWitnesses' });
    expect(decision).toMatchObject({ message: expect.stringContaining('Too few members are reachable') as string });
    expect(posts(first)).toEqual([]);
  });

  test('a wait after a long copy has its whole time, also if there was one before the copy', async () => {
    const recovery = await open();
    const busy = { status: 503, message: 'busy' };
    second.script.refusal = busy;
    expect(await recovery.decide(never)).toMatchObject({ kind: 'Wait' });
    delete second.script.refusal;
    expect(await recovery.decide(never)).toMatchObject({ kind: 'Act' });
    await clock.advance(2 * UNKNOWN_TIMEOUT_MS);
    second.script.refusal = busy;
    expect(await recovery.decide(never)).toMatchObject({ kind: 'Wait' });
    await clock.advance(UNKNOWN_TIMEOUT_MS);
    expect(await recovery.decide(never)).toMatchObject({ kind: 'Refused', reason: 'WaitingForWitnesses' });
  });

  test.each([
    ['both lost it', undefined, 'AllReplicasLost'],
    ['one lost it', { ...REPLICA }, 'QuorumLost'],
  ])('%s', async (_name, replica, reason) => {
    first.script.replica = replica;
    second.script.replica = undefined;
    const decision = await (await open()).decide(never);
    expect(decision).toMatchObject({ kind: 'Refused', reason });
    expect(JSON.stringify(decision, ['message'])).not.toMatch(/annotation|spec\./);
  });

  test('a member that is not named as a peer is not waited for', async () => {
    first.script.replica = { ...REPLICA, generation: 7, members: [1, 2, 3] };
    const recovery = await open({ peers: peersAt(first.url) });
    expect(await recovery.decide(never)).toEqual({
      kind: 'Refused',
      reason: 'WaitingForWitnesses',
      message: expect.stringMatching(/^Safekeeper 2 .*--peer/),
    });
  });

  test('a peer with missing WAL files does not count', async () => {
    first.script.lacksWal = true;
    const decision = await (await open()).decide(never);
    expect(decision).toMatchObject({ kind: 'Refused', reason: 'QuorumLost' });
    expect(decision).toMatchObject({ message: expect.stringContaining('1: Damaged, 2: Present, 3: Lost') as string });
  });
});

describe('the members', () => {
  test("are those of the replicas' configuration, and all others are read, however few list the timeline", async () => {
    for (const { script } of [first, second]) script.replica = { ...REPLICA, generation: 2, members: [1, 2, 3] };
    const decision = await (await open({ listedBy: [1n as SafekeeperId] })).decide(never);
    expect(decision).toMatchObject({ kind: 'Act', intent: { members: { all: [1n, 2n, 3n] } } });
  });

  test('of a timeline may be others, so that it is not restored here', async () => {
    for (const { script } of [first, second]) script.replica = { ...REPLICA, generation: 2, members: [1, 2, 5] };
    expect(await (await open()).decide(never)).toEqual({
      kind: 'NotMember',
      message: expect.stringMatching(/^Safekeeper 3 .*1, 2, 5/),
    });
  });

  test('are unknown while a silent peer may have a newer configuration', async () => {
    first.script.replica = { ...REPLICA, generation: 2, members: [1, 2, 5] };
    const url = `http://127.0.0.1:${await freePort()}`;
    const recovery = await open({ peers: peersAt(first.url, url) });
    const waiting = { reason: 'WaitingForWitnesses', message: expect.stringContaining(url) as string };
    expect(await recovery.decide(never)).toMatchObject({ kind: 'Wait', ...waiting });
    await clock.advance(UNKNOWN_TIMEOUT_MS);
    expect(await recovery.decide(never)).toMatchObject({ kind: 'Refused', ...waiting });
  });

  test('are read from a peer that does not list the timeline, and its configuration is binding', async () => {
    first.script.replica = { ...REPLICA, generation: 2, members: [1, 4, 5] };
    second.script.refusal = { status: 500, message: 'starting' };
    second.script.replica = { ...REPLICA, generation: 3, members: [1, 2, 3] };
    const recovery = await open({ listedBy: [1n as SafekeeperId] });
    expect(await recovery.decide(never)).toMatchObject({
      kind: 'Wait',
      message: expect.stringContaining('safekeeper 2 (') as string,
    });
    delete second.script.refusal;
    first.script.replica = second.script.replica;
    expect(await recovery.decide(never)).toMatchObject({ kind: 'Act', intent: { members: { all: [1n, 2n, 3n] } } });
  });

  test('without a configuration are the only three safekeepers or the declared ones, and never guessed', async () => {
    await using fourth = await startScriptedPeer({ id: 4, replica: undefined });
    const four = () => peersAt(first.url, second.url, fourth.url);
    expect(await (await open()).decide(never)).toMatchObject({ kind: 'Act' });
    expect(await (await open({ peers: four() })).decide(never)).toMatchObject({
      kind: 'Refused',
      reason: 'MembersUnknown',
      message: expect.stringContaining('--members') as string,
    });
    const declared = [1n, 2n, 3n] as SafekeeperId[];
    expect(await (await open({ peers: four(), declared })).decide(never)).toMatchObject({ kind: 'Act' });
    const others = [1n, 2n, 4n] as SafekeeperId[];
    expect(await (await open({ peers: four(), declared: others })).decide(never)).toMatchObject({ kind: 'NotMember' });
  });

  test('are not guessed while a peer has not reported its id', async () => {
    const url = `http://127.0.0.1:${await freePort()}`;
    const recovery = await open({ peers: peersAt(first.url, second.url, url) });
    expect(await recovery.decide(never)).toMatchObject({ kind: 'Wait', reason: 'WaitingForWitnesses' });
  });

  test('with one id at two addresses, or with our own id, stop everything', async () => {
    await using twin = await startScriptedPeer({ id: 1, replica: undefined });
    await using self = await startScriptedPeer({ id: 3, replica: undefined });
    await expect(peersAt(first.url, twin.url).identify(never)).rejects.toMatchObject({
      reason: 'SafekeeperIdConflict',
      message: expect.stringContaining('if both are one safekeeper, name it once') as string,
    });
    await expect(peersAt(first.url, self.url).identify(never)).rejects.toThrow('--peer');
  });
});

describe('nothing is restored', () => {
  test('when there is a tombstone', async () => {
    first.script.refusal = { status: 404, message: `NotFound: timeline ${TENANT}/${TIMELINE} deleted` };
    expect(await (await open()).decide(never)).toMatchObject({ kind: 'Refused', reason: 'TimelineDeleted' });
  });

  test('when the storage controller does not name the timeline; while it does not answer the restore waits', async () => {
    const notNamed = await open({ readOwnership: async () => 'NotNamed' });
    expect(await notNamed.decide(never)).toMatchObject({ kind: 'Refused', reason: 'TimelineDeleted' });
    const silent = await open({ readOwnership: async () => 'NoAnswer' });
    expect(await silent.decide(never)).toMatchObject({ kind: 'Wait', reason: 'WaitingForWitnesses' });
  });

  test('when it does not fit on the disk', async () => {
    const measureSpace = async () => ({ kind: 'Measured', capacityBytes: 100, usedBytes: 0 }) as const;
    expect(await (await open({ measureSpace })).decide(never)).toMatchObject({ reason: 'RecipientDiskFull' });
  });
});
