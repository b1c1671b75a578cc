import { expect } from 'vitest';
import { annotations } from '../../src/api/names.ts';
import { Referee } from './checks/referee.ts';
import { authorAt, type Log } from './neon/log.ts';
import { Pageserver, PAGESERVER_URL } from './neon/pageserver.ts';
import { Postgres } from './neon/postgres.ts';
import { snapshotOf } from './neon/safekeeper.ts';
import type { Timeline } from './neon/timeline.ts';
import { PLAIN_SETUP, type Setup } from './setup.ts';
import { traceTraffic } from './trace.ts';
import { World } from './world.ts';

// The real controllers and `restore` in the worst hour, beside a pageserver.

/** With `Ignore`, pods that start while no operator runs lack `restore`. That is the harder case, and the API's default. */
export const TYPICAL = { isProtected: true, failurePolicy: 'Ignore', source: 'Pods', timelines: 2 } as const;

export class Hour {
  readonly world: World;
  readonly pageserver: Pageserver;
  private readonly referee: Referee;
  /** What clients had been told when the disks were lost. */
  private readonly acknowledgedBefore = new Map<Timeline, Log>();
  readonly computes = new Map<Timeline, Postgres>();

  constructor(setup: Partial<Setup>, seed: number) {
    this.world = new World({ ...PLAIN_SETUP, ...setup }, seed, process.env['TRACE'] ? console.log : undefined);
    this.pageserver = this.world.pageserver ?? new Pageserver(this.world);
    this.referee = new Referee(this.world);
    traceTraffic(this.world);
    this.world.resources.edit({ pageservers: { urls: [PAGESERVER_URL] } });
  }

  get timelines(): Timeline[] {
    return this.world.neon.timelines;
  }

  /** Begins with timelines that two computes have written to, of which the second runs. */
  async play(script: (hour: Hour) => Promise<void>): Promise<void> {
    const { world } = this;
    await world.time.run(async () => {
      try {
        world.operator.start();
        for (const timeline of this.timelines) timeline.remoteEnd = 0;
        await this.restartComputes(20);
        world.backUp();
        await this.restartComputes(70);
        await script(this);
        this.referee.noteDisturbance();
        expect([...this.referee.findings.failures], this.describe()).toEqual([]);
      } finally {
        world.shutDown();
      }
    });
  }

  /** The referee has reported this, and the script means it so. */
  expectFinding(kind: string): void {
    expect(this.referee.findings.failures.delete(kind), `the referee has not found "${kind}"`).toBe(true);
  }

  async restartComputes(seconds: number): Promise<void> {
    // A compute for each tenant would make a script slow.
    const { hasOwnTenants, busy } = this.world.setup;
    for (const timeline of this.timelines.slice(0, hasOwnTenants ? busy : undefined))
      this.computes.set(timeline, (timeline.compute = new Postgres(this.world.neon, timeline)));
    await this.world.pass(seconds);
  }

  async stopComputes(timelines = this.timelines): Promise<void> {
    for (const timeline of timelines) timeline.compute = undefined;
    await this.world.pass(1);
  }

  /** All stop at once, and those `ids` return on other disks. */
  strike(ids: readonly number[], how: 'Empty' | 'Snapshot' = 'Empty', meanwhile = () => {}): void {
    const { world } = this;
    for (const safekeeper of world.inService) world.deletePod(safekeeper);
    for (const timeline of this.timelines) this.acknowledgedBefore.set(timeline, timeline.acknowledged);
    meanwhile();
    for (const safekeeper of world.inService) {
      const other = how === 'Empty' ? new Map() : snapshotOf(world.backups.get(safekeeper)!);
      world.restart(safekeeper, ids.includes(safekeeper.id) ? other : safekeeper.disk);
    }
    world.neon.emit('fault');
  }

  entryOf(timeline: Timeline) {
    return this.world.resources.objectOf(timeline)?.status?.rescue;
  }

  async untilPlanned(): Promise<void> {
    const arePlanned = () => this.timelines.every((each) => this.entryOf(each)?.phase === 'Planned');
    expect(await this.world.within(120, arePlanned), this.describe()).toBe(true);
    await this.world.pass(35);
  }

  decide(timelines = this.timelines): void {
    for (const timeline of timelines) {
      const decision = this.entryOf(timeline)?.decision;
      if (decision !== undefined) this.world.resources.annotate(timeline, annotations.rescue, decision);
    }
  }

  /** Agrees to every plan. */
  async decideUntilSafe(): Promise<void> {
    for (let seconds = 0; seconds < 900 && !this.world.resources.saysSafe; seconds += 10) {
      this.decide();
      await this.world.pass(10);
    }
    await this.untilSafe(1);
  }

  async untilSafe(seconds = 240): Promise<void> {
    expect(await this.world.within(seconds, () => this.world.resources.saysSafe), this.describe()).toBe(true);
  }

  /** After a crash of the pageserver, it and the computes get beyond all that was left. */
  async expectToGoOn(kept: ReadonlyMap<Timeline, number>): Promise<void> {
    const { world, pageserver } = this;
    await world.pass(10);
    expect(pageserver.checkpointTimeout).toBe('9m');
    pageserver.crash();
    await world.pass(30);
    for (const [timeline, end] of kept) {
      const [before, now] = [this.acknowledgedBefore.get(timeline)!, pageserver.of(timeline).authors];
      expect(now[end] === authorAt(before, end), `${timeline.name} has another history. ${this.describe()}`).toBe(true);
      expect(this.computes.get(timeline)!.hasPanicked, `the compute of ${timeline.name} has panicked`).toBe(false);
      expect(pageserver.of(timeline).memory, `${timeline.name} lacks WAL. ${this.describe()}`).toBeGreaterThanOrEqual(
        end,
      );
    }
    const before = this.timelines.map((timeline) => pageserver.of(timeline).memory);
    await this.restartComputes(30);
    for (const [at, timeline] of this.timelines.entries())
      expect(pageserver.of(timeline).memory, `${timeline.name} does not go on`).toBeGreaterThan(before[at]!);
    await this.untilSafe();
  }

  /** The most that a compute, a replica, remote storage or the pageserver's upload has of each timeline. */
  whatIsLeft(): Map<Timeline, number> {
    const left = (timeline: Timeline) => [
      timeline.compute === undefined ? 0 : timeline.acknowledged.end,
      Math.floor(timeline.remoteEnd!),
      this.pageserver.of(timeline).uploaded,
      ...this.world.inService.map((safekeeper) => Math.floor(safekeeper.replica(timeline)?.commit ?? 0)),
    ];
    return new Map(this.timelines.map((timeline) => [timeline, Math.max(...left(timeline))]));
  }

  describe(): string {
    const { resources } = this.world;
    const each = this.timelines.map(
      (timeline) => `${resources.describe(timeline)} ${JSON.stringify(this.entryOf(timeline))}`,
    );
    return [resources.describe(), ...each].join('\n');
  }
}

export const hour = (setup: Partial<Setup>, script: (hour: Hour) => Promise<void>, seed = 1) =>
  new Hour(setup, seed).play(script);
