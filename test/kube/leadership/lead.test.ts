import { once } from 'node:events';
import { expect, test } from 'vitest';
import { lead, LeaderElector } from '../../../src/kube/leadership/lease.ts';
import type { Lease } from '../../../src/kube/leadership/lease-record.ts';
import { eventually } from '../../support/eventually.ts';
import { FakeClock } from '../../support/fake-clock.ts';
import { startObjectApi } from '../../support/kube/object-api.ts';
import { testClient, testRuntime } from '../../support/kube/runtime.ts';

const never = new AbortController().signal;

test('a process that was frozen past its lease notices that before any timer, and its work fails', async () => {
  await using api = await startObjectApi();
  const clock = new FakeClock();
  const runtime = testRuntime(clock);
  await using client = testClient(api.url, runtime);
  const elector = new LeaderElector({ client, runtime, namespace: 'ns', name: 'operator', identity: 'one' });
  const seen: boolean[] = [];
  const leading = lead(elector, never, async (signal, isLeading) => {
    seen.push(isLeading());
    const thawing = clock.thaw(20_000);
    seen.push(isLeading(), signal.aborted);
    if (!signal.aborted) await once(signal, 'abort');
    await thawing;
  });
  await expect(leading).rejects.toMatchObject({ reason: 'LeadershipLost' });
  expect(seen).toEqual([true, false, false]);
});

test('without election no other process can lead', async () => {
  const seen: boolean[] = [];
  await lead(undefined, never, async (signal, isLeading) => {
    seen.push(isLeading(), signal.aborted);
  });
  expect(seen).toEqual([true, false]);
});

test('a stop releases the lease within a second, even if the work does not end', async () => {
  await using api = await startObjectApi();
  const runtime = testRuntime(new FakeClock());
  await using client = testClient(api.url, runtime);
  const elector = new LeaderElector({ client, runtime, namespace: 'ns', name: 'operator', identity: 'one' });
  const stop = new AbortController();
  const seen: boolean[] = [];
  let end = () => {};
  const leading = lead(elector, stop.signal, async (signal, isLeading) => {
    stop.abort(new Error('SIGTERM'));
    await once(signal, 'abort');
    seen.push(isLeading());
    await new Promise<void>((resolve) => (end = resolve));
  });
  const holder = () => (api.objects.values().next().value as unknown as Lease | undefined)?.spec?.holderIdentity;
  await eventually('the lease is free', () => seen.length === 1 && holder() === undefined);
  expect(seen).toEqual([false]);
  end();
  await leading;
});
