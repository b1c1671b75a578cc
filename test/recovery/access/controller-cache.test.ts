import { describe, expect, test } from 'vitest';
import { parseTenantId, parseTimelineId, type TenantTimelineId } from '../../../src/domain/ids.ts';
import { HttpClient } from '../../../src/http/client.ts';
import { ControllerCache } from '../../../src/recovery/access/controller-cache.ts';
import { StorageControllerClient } from '../../../src/safekeeper/storage-controller.ts';
import { safekeeperId } from '../../support/agent/test-agent.ts';
import { FakeClock } from '../../support/fake-clock.ts';
import { error } from '../../support/safekeeper/controller-answer.ts';
import { type Scope, TestStorageController } from '../../support/safekeeper/storage-controller.ts';

const never = new AbortController().signal;
const [TENANT, FIRST, SECOND] = ['a'.repeat(32), '1'.repeat(32), '2'.repeat(32)];
const MANAGED = { generation: 3, members: [1, 2, 4] };

function timeline(timelineId: string): TenantTimelineId {
  return { tenantId: parseTenantId(TENANT)!, timelineId: parseTimelineId(timelineId)! };
}

/** A controller with two timelines, the first of which has safekeepers in its database. */
async function rig(scope?: Scope) {
  const controller = await TestStorageController.start();
  controller.add(TENANT, FIRST, MANAGED);
  controller.add(TENANT, SECOND);
  if (scope !== undefined) controller.tokens.set('token', scope);
  const token = { current: () => Promise.resolve('token'), refresh: () => Promise.resolve('token') };
  const http = new HttpClient({ token });
  const clock = new FakeClock();
  const missing: string[] = [];
  const answers = new ControllerCache({
    client: new StorageControllerClient({ http, url: controller.url }),
    clock,
    onMissingScope: (lacking) => void missing.push(lacking),
  });
  return {
    controller,
    clock,
    missing,
    of: (timelineId: string, sinceMs = 0) => answers.of(safekeeperId(3), timeline(timelineId), sinceMs, never),
    about: (id: TenantTimelineId) => answers.of(safekeeperId(3), id, 0, never),
    [Symbol.asyncDispose]: async () => {
      await http[Symbol.asyncDispose]();
      await controller[Symbol.asyncDispose]();
    },
  };
}

describe('a storage controller without lists', () => {
  test('names the safekeepers of a timeline; one that it does not manage belongs where it was', async () => {
    await using world = await rig();
    expect(await world.of(FIRST)).toEqual({ generation: 3, members: [1n, 2n, 4n], newMembers: undefined });
    expect(await world.of(SECOND)).toBe('Named');
  });

  test('can locate a timeline that is being deleted, so the list of the tenant decides', async () => {
    await using world = await rig();
    world.controller.beginDeletion(TENANT, FIRST);
    expect(await world.of(FIRST)).toBe('Deleted');
    // A 404 for the tenant, which may only be detached.
    world.controller.tenants.clear();
    await world.clock.advance(30_001);
    expect(await world.of(SECOND)).toBe('Named');
  });

  test('reads the list of a tenant once for all its timelines, and again after a loss', async () => {
    await using world = await rig();
    await Promise.all([FIRST, SECOND, FIRST].map((id) => world.of(id)));
    expect(world.controller.asked(/timeline_and_offloaded/)).toHaveLength(1);
    await world.clock.advance(10);
    await world.of(FIRST, 10);
    expect(world.controller.asked(/timeline_and_offloaded/)).toHaveLength(2);
  });

  test.each([
    ['a candidate', error(503, 'Current leadership status is candidate')],
    ['one that cannot reach the leader', error(500, 'Failed to forward while in stepped down state')],
  ])('gives no answer as %s, and is not asked again at once', async (_, failure) => {
    await using world = await rig();
    world.controller.failure = failure;
    expect(await world.of(FIRST)).toBe('NoAnswer');
    world.controller.failure = undefined;
    expect(await world.of(FIRST)).toBe('NoAnswer');
    await world.clock.advance(2_000);
    expect(await world.of(FIRST)).toMatchObject({ generation: 3 });
  });

  test('is optional: a token without the scope does not keep a replica from being restored', async () => {
    await using pageservers = await rig('pageserverapi');
    expect(await pageservers.of(FIRST)).toBe('Named');
    expect(pageservers.missing).toEqual(['admin']);
    pageservers.controller.beginDeletion(TENANT, FIRST);
    await pageservers.clock.advance(30_001);
    expect(await pageservers.of(FIRST)).toBe('Deleted');
    await using infra = await rig('infra');
    expect(await infra.of(FIRST)).toBe('Named');
    expect(infra.missing).toEqual(['pageserverapi', 'admin']);
  });

  test('is enough without the pageserver when that has not answered for five minutes', async () => {
    await using world = await rig();
    world.controller.withoutPageserver.add(TENANT);
    expect(await world.of(FIRST)).toBe('NoAnswer');
    await world.clock.advance(4 * 60_000);
    expect(await world.of(FIRST)).toBe('NoAnswer');
    await world.clock.advance(60_000);
    expect(await world.of(FIRST)).toMatchObject({ generation: 3 });
    // Nobody says that this one exists.
    expect(await world.of(SECOND)).toBe('NoAnswer');
    world.controller.withoutPageserver.clear();
    await world.clock.advance(2_000);
    expect(await world.of(SECOND)).toBe('Named');
    world.controller.withoutPageserver.add(TENANT);
    await world.clock.advance(60_000);
    expect(await world.of(FIRST)).toBe('NoAnswer');
  });

  test('is enough after five minutes for each of hundreds of tenants', async () => {
    await using world = await rig();
    const all = Array.from({ length: 300 }, (_, n) => ({
      ...timeline(FIRST),
      tenantId: parseTenantId(`${n}`.padStart(32, 'b'))!,
    }));
    for (const each of all) {
      world.controller.add(each.tenantId, FIRST, MANAGED);
      world.controller.withoutPageserver.add(each.tenantId);
      expect(await world.about(each)).toBe('NoAnswer');
    }
    await world.clock.advance(5 * 60_000);
    expect(await world.about(all[0]!)).toMatchObject({ generation: 3 });
  });

  test('answers about other tenants while a pageserver is away', async () => {
    await using world = await rig();
    const other = { ...timeline('3'.repeat(32)), tenantId: parseTenantId('b'.repeat(32))! };
    world.controller.add(other.tenantId, other.timelineId, MANAGED);
    world.controller.withoutPageserver.add(TENANT);
    expect(await world.of(FIRST)).toBe('NoAnswer');
    expect(await world.about(other)).toMatchObject({ generation: 3 });
  });

  test('does not go on without a pageserver when its token shows no safekeepers', async () => {
    await using world = await rig('pageserverapi');
    world.controller.withoutPageserver.add(TENANT);
    expect(await world.of(FIRST)).toBe('NoAnswer');
    await world.clock.advance(6 * 60_000);
    expect(await world.of(FIRST)).toBe('NoAnswer');
  });

  test('gives no answer to an invalid token', async () => {
    await using world = await rig('admin');
    world.controller.tokens.clear();
    world.controller.tokens.set('another', 'admin');
    expect(await world.of(FIRST)).toBe('NoAnswer');
    expect(world.missing).toEqual([]);
  });
});
