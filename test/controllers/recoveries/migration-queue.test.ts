import { pino } from 'pino';
import { expect, test } from 'vitest';
import { systemClock } from '../../../src/base/clock.ts';
import { Failure } from '../../../src/base/failure.ts';
import { Migrations } from '../../../src/controllers/recoveries/migrations.ts';
import { Executor } from '../../../src/controllers/timeline/executor.ts';
import { type Migration, MIGRATIONS_MAX } from '../../../src/domain/members/migration.ts';
import type { ObjectKey } from '../../../src/kube/object.ts';
import { id, ids } from '../../support/domain/observations.ts';
import { NO_BRANCH_FACTS } from '../../../src/domain/rescue/branch-facts.ts';

const TIMELINE = { tenantId: 'a', timelineId: 'b' } as never;
const MIGRATION: Migration = {
  kind: 'Migrate',
  leaving: id(3),
  target: ids(1, 2, 4),
  empty: [],
  givenUpBy: ids(3),
  absent: [],
};
const key = (name: string | number) => `ns/${name}` as ObjectKey;

/** A storage controller whose answers the test gives. */
function newMigrations() {
  const answers: Array<PromiseWithResolvers<'Done'>> = [];
  const enqueued: ObjectKey[] = [];
  const client = {
    migrate: (_timeline: unknown, _safekeepers: unknown, signal: AbortSignal) => {
      const answer = withResolvers<'Done'>();
      signal.addEventListener('abort', () => answer.reject(signal.reason as Error));
      answers.push(answer);
      return answer.promise;
    },
    abortMigration: () => Promise.resolve(),
  };
  const migrations = new Migrations({
    client,
    enqueue: (timeline) => void enqueued.push(timeline),
    clock: systemClock,
    log: pino({ level: 'silent' }),
    closed: new AbortController().signal,
  });
  return { migrations, answers, enqueued };
}

function withResolvers<Value>(): PromiseWithResolvers<Value> {
  let [resolve, reject]: [PromiseWithResolvers<Value>['resolve'], (reason: unknown) => void] = [() => {}, () => {}];
  const promise = new Promise<Value>((yes, no) => ([resolve, reject] = [yes, no]));
  return { promise, resolve, reject };
}

interface PromiseWithResolvers<Value> {
  readonly promise: Promise<Value>;
  readonly resolve: (value: Value) => void;
  readonly reject: (reason: unknown) => void;
}

test('few migrations run at once, and those that have begun go first', async () => {
  const { migrations, answers, enqueued } = newMigrations();
  for (let each = 0; each < MIGRATIONS_MAX; each++) {
    expect(migrations.mayStart(key(each), false)).toBe(true);
    migrations.start(key(each), TIMELINE, MIGRATION);
  }
  expect(migrations.mayStart(key('first'), false)).toBe(false);
  expect(migrations.mayStart(key('second'), false)).toBe(false);
  expect(migrations.mayStart(key('half-way'), true)).toBe(false);
  answers[0]?.resolve('Done');
  await expect.poll(() => enqueued).toEqual([key(0), key('half-way')]);
  expect(migrations.isConfirmed(key(0), ids(4, 2, 1))).toBe(true);
  expect(migrations.mayStart(key('first'), false)).toBe(false);
  expect(migrations.mayStart(key('half-way'), true)).toBe(true);
  // It needs something else first, so the next one has its turn.
  migrations.pass(key('half-way'));
  expect(enqueued.at(-1)).toBe(key('first'));
  expect(migrations.mayStart(key('second'), false)).toBe(false);
  expect(migrations.mayStart(key('first'), false)).toBe(true);
});

test('a timeline that needs no migration any more leaves the queue, even if its status never said that it needed one', async () => {
  const { migrations } = newMigrations();
  for (let each = 0; each < MIGRATIONS_MAX; each++) expect(migrations.mayStart(key(each), false)).toBe(true);
  expect(migrations.mayStart(key('next'), false)).toBe(false);
  const cluster = { migrations, admission: { withdraw: () => undefined }, timelines: { withBranchFacts: () => [] } };
  const executor = new Executor({} as never);
  for (let each = 0; each < MIGRATIONS_MAX; each++)
    await executor.act(
      {
        key: key(each),
        cluster,
        timeline: TIMELINE,
        record: { branches: NO_BRANCH_FACTS, positions: {} },
        tracking: {},
        status: {},
      } as never,
      { actions: [], planned: { plan: { kind: 'Settled' }, replicas: [] } } as never,
      new AbortController().signal,
    );
  expect(migrations.mayStart(key('next'), false)).toBe(true);
});

test('a collision in the database is no failed attempt', async () => {
  const { migrations, answers, enqueued } = newMigrations();
  const fail = async (problem: string) => {
    migrations.start(key('a'), TIMELINE, MIGRATION);
    const before = enqueued.length;
    answers.at(-1)?.reject(new Failure('StorageControllerRefused', problem));
    await expect.poll(() => enqueued.length).toBeGreaterThan(before);
  };
  await fail('could not serialize access due to concurrent update');
  expect(migrations.failure(key('a'), 'Migrate')).toMatchObject({ count: 0 });
  await fail('pull_timeline to 4 failed');
  expect(migrations.failure(key('a'), 'Migrate')).toMatchObject({ count: 1, problem: 'pull_timeline to 4 failed' });
  expect(migrations.failure(key('a'), 'Abort')).toBeUndefined();
});

test('while the storage controller is away all wait a moment, and none has failed', async () => {
  const { migrations, answers, enqueued } = newMigrations();
  const away = new Failure('Unreachable', 'connect ECONNREFUSED');
  const asks = (name: string) => migrations.mayStart(key(name), false);
  for (const name of ['a', 'b']) migrations.start(key(name), TIMELINE, MIGRATION);
  for (const answer of answers) answer.reject(away);
  await expect.poll(() => enqueued).toEqual([key('a'), key('b')]);
  expect(migrations.failure(key('a'), 'Migrate')).toBeUndefined();
  expect(migrations.problem(key('c'))).toBe('connect ECONNREFUSED');
  expect([asks('a'), asks('b'), asks('c')]).toEqual([false, false, false]);
  // It calls all of them again.
  await expect.poll(() => enqueued.slice(2), { timeout: 10_000 }).toEqual([key('a'), key('b'), key('c')]);
  const { sinceMs } = migrations.controllerOutage ?? {};
  migrations.start(key('a'), TIMELINE, MIGRATION);
  answers.at(-1)?.reject(away);
  await expect.poll(() => enqueued.length).toBe(6);
  expect(migrations.controllerOutage?.sinceMs).toBe(sinceMs);
  // One that was still under way is answered.
  migrations.start(key('b'), TIMELINE, MIGRATION);
  answers.at(-1)?.resolve('Done');
  await expect.poll(() => migrations.controllerOutage).toBeUndefined();
  expect(asks('c')).toBe(true);
});

test('an outage is forgotten when no timeline waits for its end', async () => {
  const { migrations, answers } = newMigrations();
  migrations.start(key('a'), TIMELINE, MIGRATION);
  answers[0]?.reject(new Failure('Unreachable', 'connect ECONNREFUSED'));
  await expect.poll(() => migrations.controllerOutage).toBeDefined();
  await expect.poll(() => migrations.controllerOutage, { timeout: 10_000 }).toBeUndefined();
});

test('a request ends when a safekeeper that gives the timeline up goes away, and is no success', async () => {
  const { migrations, enqueued } = newMigrations();
  let looks = 0;
  migrations.start(key('a'), TIMELINE, MIGRATION, () => Promise.resolve(++looks < 2));
  await expect.poll(() => enqueued).toEqual([key('a')]);
  expect(migrations.isRunning(key('a'))).toBe(false);
  expect(migrations.failure(key('a'), 'Migrate')).toMatchObject({
    count: 1,
    problem: expect.stringContaining('is unreachable'),
  });
  expect(migrations.isConfirmed(key('a'), ids(1, 2, 4))).toBe(false);
});

test('a migration that succeeds again and again without effect is delayed like one that fails', async () => {
  const { migrations, answers } = newMigrations();
  const counts: unknown[] = [];
  for (let each = 0; each < 3; each++) {
    migrations.start(key('a'), TIMELINE, MIGRATION);
    answers[each]!.resolve('Done');
    await expect.poll(() => migrations.isRunning(key('a'))).toBe(false);
    counts.push(migrations.failure(key('a'), 'Migrate')?.count);
  }
  expect(counts).toEqual([undefined, 1, 2]);
  expect(migrations.problem(key('a'))).toContain('the replicas still list other members');
  migrations.withdraw(key('a'));
  expect(migrations.problem(key('a'))).toBeUndefined();
  expect(migrations.isConfirmed(key('a'), MIGRATION.target)).toBe(true);
});
