import { afterEach, beforeEach, expect, test } from 'vitest';
import { Semaphore } from '../../src/base/concurrency.ts';
import { Failure } from '../../src/base/failure.ts';
import { parseTenantId, parseTimelineId } from '../../src/domain/ids.ts';
import { INVALID_LSN } from '../../src/domain/lsn.ts';
import { HttpClient } from '../../src/http/client.ts';
import { localSpace } from '../../src/recovery/access/disk-space.ts';
import { Peers } from '../../src/recovery/access/peers.ts';
import { NOTHING_TOLD } from '../../src/restore/restore-options.ts';
import { stoppedSafekeeper } from '../../src/restore/stopped-safekeeper.ts';
import { type RestoreContext, TimelineRestore } from '../../src/restore/timeline-restore.ts';
import { PeerClient } from '../../src/safekeeper/http-api/peer-client.ts';
import { TimelineMap } from '../../src/transfer/timelines/timeline-map.ts';
import { safekeeperId, type TestAgent } from '../support/agent/test-agent.ts';
import {
  OWN_ID,
  restoreOptions,
  startPeer,
  temporaryData,
  TENANT,
  type TestDirectory,
  TIMELINES,
} from '../support/restore/harness.ts';

const MIB = 1024n * 1024n;
const [FIRST = '', SECOND = ''] = TIMELINES;
/** Space for one snapshot of these timelines, which have 3 MiB, beside the reserve of 10 %. */
const SPACE_FOR_ONE = { capacityBytes: 50n * MIB, usedBytes: 41n * MIB };
const FULL = { kind: 'Later', reason: 'RecipientDiskFull' };
const RESTORED = { kind: 'Ended', outcome: { kind: 'Restored' } };
const never = new AbortController().signal;

let data: TestDirectory;
let agents: TestAgent[];
let http: HttpClient;
let context: RestoreContext;
/** Permits of the only donor. A test can take them to make all timelines wait. */
let permits: Semaphore;

beforeEach(async () => {
  data = temporaryData();
  http = new HttpClient();
  agents = [await startPeer(1), await startPeer(2)];
  const urls = agents.map(({ url }) => url);
  const options = { ...restoreOptions(data.path, urls, http), safekeeperId: safekeeperId(OWN_ID) };
  const { clock } = options;
  const peers = new Peers({
    urls,
    ownId: options.safekeeperId,
    clock,
    connect: (url) => new PeerClient({ http, url }),
  });
  await peers.identify(never);
  permits = new Semaphore(1);
  context = {
    ...options,
    map: await TimelineMap.open(options, never),
    peers,
    own: stoppedSafekeeper(options),
    told: NOTHING_TOLD,
    sinceMs: clock.monotonicMs(),
    space: localSpace(async () => SPACE_FOR_ONE, clock),
    readOwnership: async () => 'NotConfigured',
    claimDirectory: async () => undefined,
    permitsOf: () => permits,
    quarantinedTerms: new Map(),
    fences: new Map(),
    faults: new Map(),
  };
});

afterEach(async () => {
  for (const disposable of [http, ...agents]) await disposable[Symbol.asyncDispose]();
  data[Symbol.dispose]();
});

function restoreOf(timelineId: string, changes: Partial<RestoreContext> = {}): TimelineRestore {
  return new TimelineRestore(
    { ...context, ...changes },
    {
      tenantId: parseTenantId(TENANT)!,
      timelineId: parseTimelineId(timelineId)!,
      listedBy: [1, 2].map(safekeeperId),
      isNamed: false,
      isReported: false,
      hasGeneration: true,
      walBytes: 0,
      flushLsn: INVALID_LSN,
      peerHorizonLsn: INVALID_LSN,
    },
  );
}

async function reservedBytes(): Promise<number> {
  return (await context.space.measure(never)).reservedBytes;
}

/** Runs up to the donor, whose only permit is taken. */
async function startWaiting(signal: AbortSignal) {
  const permit = await permits.acquire(signal);
  const ended = restoreOf(FIRST).step(signal);
  await expect.poll(reservedBytes).toBeGreaterThan(0);
  return { permit, ended };
}

test('a timeline that waits for a donor keeps its space until it is restored', async () => {
  const { permit, ended } = await startWaiting(never);
  const other = restoreOf(SECOND);
  expect(await other.step(never)).toMatchObject(FULL);
  permit[Symbol.dispose]();
  expect(await ended).toMatchObject(RESTORED);
  // A reservation counts in the instant of its release, and on a busy machine this clock stands still.
  await context.clock.sleep(1, never);
  expect(await other.step(never)).toMatchObject(RESTORED);
});

test('only one of two that measured the same space gets it', async () => {
  const permit = await permits.acquire(never);
  let looking = 0;
  let showBoth = () => undefined as void;
  const bothLook = new Promise<void>((resolve) => (showBoth = resolve));
  const space = localSpace(async () => {
    if (++looking === 2) showBoth();
    await bothLook;
    return SPACE_FOR_ONE;
  }, context.clock);
  const steps = [FIRST, SECOND].map((timelineId) => restoreOf(timelineId, { space }).step(never));
  expect(await Promise.race(steps)).toMatchObject(FULL);
  permit[Symbol.dispose]();
  const [ended] = (await Promise.all(steps)).filter(({ kind }) => kind === 'Ended');
  expect(ended).toMatchObject(RESTORED);
});

test('space that was returned during a decision is used', async () => {
  const { permit, ended } = await startWaiting(never);
  let isMeasured = false;
  const space = Object.create(context.space, {
    measure: { value: () => context.space.measure(never).finally(() => (isMeasured = true)) },
  });
  // Keeps the other timeline from deciding after it has measured.
  const { disk } = context.peers.get(1n)!;
  const ask = disk.ask.bind(disk);
  let answer = () => undefined as void;
  const isAnswered = new Promise<void>((resolve) => (answer = resolve));
  disk.ask = async (...asked) => {
    await isAnswered;
    return await ask(...asked);
  };
  const other = restoreOf(SECOND, { space }).step(never);
  await expect.poll(() => isMeasured).toBe(true);
  permit[Symbol.dispose]();
  await ended;
  answer();
  expect(await other).toMatchObject(RESTORED);
});

test('a failed copy and an interrupted one return their space', async () => {
  const transfers = Object.create(context.transfers, {
    begin: {
      value: () => {
        throw new Failure('TooManyTransfers', 'not now');
      },
    },
  }) as RestoreContext['transfers'];
  expect(await restoreOf(FIRST, { transfers }).step(never)).toMatchObject({ reason: 'TooManyTransfers' });
  await expect.poll(reservedBytes).toBe(0);

  const stop = new AbortController();
  const { ended } = await startWaiting(stop.signal);
  stop.abort(new Error('stopped'));
  await expect(ended).rejects.toThrow('stopped');
  await expect.poll(reservedBytes).toBe(0);
});
