import { checkAgreement } from './checks/agreement.ts';
import type { Assumption } from './checks/findings.ts';
import { gradeOf } from './checks/grades.ts';
import { SCAN_S } from './checks/knowledge.ts';
import { ROUND_S } from './checks/record.ts';
import { Referee } from './checks/referee.ts';
import { SCRUB_S } from './checks/reports.ts';
import {
  dependsOnPageserver,
  hasBegunAgain,
  hasAllData,
  isHealthy,
  needsNoAlarm,
  isUnderWay,
  rescueOf,
} from './checks/truth.ts';
import { ACTIONS, type History, type Pause, type Step } from './history.ts';
import { Random } from './machine/random.ts';
import type { Pageserver } from './neon/pageserver.ts';
import type { Timeline } from './neon/timeline.ts';
import { Person } from './person/person.ts';
import { PLAIN_SETUP, type Setup } from './setup.ts';
import type { Action, Target } from './steps/action.ts';
import { withLostQuorum } from './steps/decisions.ts';
import { endOutages, hasLastingObstacle } from './steps/end-outages.ts';
import { startOver } from './steps/lasting.ts';
import { updateComputeLists } from './steps/members.ts';
import { traceTraffic } from './trace.ts';
import { World } from './world.ts';

export interface Outcome {
  readonly failures: ReadonlyMap<string, string>;
  readonly excuses: ReadonlySet<Assumption>;
  /** What was done to the world, a line each. */
  readonly story: readonly string[];
  readonly counts: Referee['counts'] & { readonly seconds: number };
}

/** Longer than the longest backoff and a recovery after it. */
const HEALING_S = 480;
/** `restore` may wait for peers, for an election and for a check of a disk, before anything shows. */
const RESTORE_ROUND_S = 190;
/** After it the next pod is restarted for a repair, by any operator. */
const REPAIR_PAUSE_S = 300;
/** For so long after its start a safekeeper gets no migration. The next round then begins it. */
const NEW_MEMBER_S = 30;
/** Until the operator has restarted every pod to give it `restore`. */
const ADOPTION_S = 120;
const SETTING_S = 40;
const PAUSE_MAX_S = 45;
/** Until a dead node is NotReady, and the delay for its volume has passed. */
const NEW_VOLUME_S = 100;

/** Plays a history, lets the world come to rest, and judges the product all along. */
export async function play({ seed, setup, steps }: History, print?: (line: string) => void): Promise<Outcome> {
  const game = new Game(new World(setup, seed, print));
  return await game.run(async () => {
    for (const step of steps) if (!game.hasFailed) await game.perform(step);
    await game.finish();
  });
}

/** For tests: runs a script in a world whose operator has seen everything once. Throws when a check fails meanwhile. */
export async function scenario(
  setup: Partial<Setup>,
  script: (world: World, referee: Referee, person: Person) => Promise<void>,
  print?: (line: string) => void,
): Promise<void> {
  const game = new Game(new World({ ...PLAIN_SETUP, ...setup }, 1, print));
  const { failures } = await game.run(() => script(game.world, game.referee, game.person));
  if (failures.size > 0) throw new Error([...failures].map((failure) => failure.join(': ')).join('\n'));
}

class Game {
  readonly world: World;
  readonly referee: Referee;
  readonly person: Person;
  private readonly story: string[] = [];

  constructor(world: World) {
    this.world = world;
    this.referee = new Referee(world);
    this.person = new Person(world, this.referee.advice, (what) => this.tell(what));
    traceTraffic(world);
  }

  async run(script: () => Promise<void>): Promise<Outcome> {
    const { world, referee, story } = this;
    const { findings } = referee;
    await world.time.run(async () => {
      if (!world.setup.installedLate) world.operator.start();
      if (world.setup.restartPods && !world.setup.installedLate)
        await world.within(ADOPTION_S, () => referee.isGuarded);
      await world.pass(10);
      world.backUp();
      await world.pass(SCAN_S - 5);
      await script();
      world.shutDown();
    });
    const counts = { ...referee.counts, seconds: world.time.nowMs / 1_000 };
    return { failures: findings.failures, excuses: findings.excuses, story, counts };
  }

  async perform([kind, choice, pause]: Step): Promise<void> {
    const { world } = this;
    if (kind === 'advice') return await this.takeAdvice(pause);
    const random = new Random(choice);
    const pick: Target['pick'] = (items) => random.pick(items);
    const action: Action = ACTIONS[kind];
    this.referee.noteDisturbance();
    this.referee.advice.noteChange();
    const done = await action(world, {
      safekeeper: pick(world.inService),
      timeline: pick(world.neon.liveTimelines),
      pick,
    });
    if (done === undefined) return;
    if (kind !== 'rescue') world.neon.emit('fault');
    this.referee.advice.noteStep(kind);
    this.tell(done);
    await this.wait(pause);
  }

  async finish(): Promise<void> {
    const { world } = this;
    if (this.hasFailed) return;
    endOutages(world);
    this.referee.advice.noteChange();
    this.tell('all outages end');
    if (hasLastingObstacle(world)) {
      await world.within(HEALING_S, () => this.referee.isWatching);
      await world.pass(SCAN_S);
      for (const { deadConnections } of world.neon.timelines) deadConnections.clear();
      if (!(await this.expectAdviceToHelp())) return;
    }
    await this.expectHealing();
    if (this.hasFailed) return;
    if (world.neon.timelines.some(({ deadConnections }) => deadConnections.size > 0)) {
      for (const { deadConnections } of world.neon.timelines) deadConnections.clear();
      this.tell('the connections of dead computes time out');
      await this.expectHealing();
    }
    if (this.hasFailed) return;
    await world.within(HEALING_S, () => this.referee.isWatching);
    await this.expectRest();
    const [toldCount, restedAtMs] = [this.story.length, world.time.nowMs];
    await this.expectHealing();
    if (this.story.length > toldCount || world.time.nowMs > restedAtMs) await this.expectRest();
    await this.referee.checkMetrics();
    await this.expectSameAfterRestart();
    if (this.hasFailed) return;
    await this.expectAdviceToHelp();
    if (world.pageserver && !this.hasFailed) this.referee.findings.add(this.referee.unfinishedRescues());
    if (world.pageserver && !this.hasFailed) await this.expectToGoOn(world.pageserver);
    if (!world.setup.startsOver || world.pageserver || !world.resources.saysSafe || this.hasFailed) return;
    this.referee.advice.noteChange();
    startOver(world);
    this.tell('Neon is wiped on purpose, and installed again');
    await world.pass(SCAN_S);
    await this.expectAdviceToHelp();
  }

  /** Nothing shows the absence of an operator, because leases are not played. So the person comes only while one reports. */
  private async takeAdvice(pause: Pause): Promise<void> {
    await this.awaitScrub();
    await this.world.pass(SCAN_S);
    if (!this.referee.isWatching) return;
    await this.person.glance();
    await this.wait(pause);
  }

  /** Returns false if the last advice is beyond the simulation. */
  private async expectAdviceToHelp(): Promise<boolean> {
    const { world, referee, person, story } = this;
    const toldCount = story.length;
    referee.findings.add(await checkAgreement(world, person.terminal));
    const isSafe = await person.attend(() => this.hasFailed);
    if (story.length === toldCount || this.hasFailed) return isSafe;
    // Damage may come to light only now, and its alarm brings the person back.
    if (isSafe && (await this.awaitScrub()) && !world.resources.saysSafe) return await this.expectAdviceToHelp();
    if (!hasLastingObstacle(world)) await this.expectHealing();
    referee.findings.add(await checkAgreement(world, person.terminal));
    return isSafe && !this.hasFailed;
  }

  /** What is called safe survives a crash of the pageserver, and takes the commits of a new compute. */
  private async expectToGoOn(pageserver: Pageserver): Promise<void> {
    const { world, referee } = this;
    const { neon, resources } = world;
    await world.pass(10);
    // So long an untrue "Safe" has to last, to be one.
    if (neon.liveTimelines.some((each) => dependsOnPageserver(world, each))) await world.pass(ROUND_S + 5);
    if (!resources.saysSafe) return;
    const timelines = neon.liveTimelines.filter((each) => isHealthy(world, each) && !each.isGivenUp);
    if (timelines.some((each) => each.hasEverForked)) pageserver.upload();
    const before = new Map(timelines.map((each) => [each, each.acknowledged.end]));
    const stuck = () =>
      timelines.filter((each) => pageserver.shardsOf(each).some(({ memory }) => memory <= before.get(each)!));
    const isBroken = (each: Timeline) => pageserver.cannotServe(each) && !pageserver.awaitsAncestor(each);
    const sound = timelines.filter((each) => !isBroken(each));
    pageserver.crash();
    for (const timeline of timelines) neon.startCompute(timeline);
    this.tell('the pageserver crashes, and new computes start');
    await world.within(30, () => stuck().length === 0);
    // The pageserver also has to catch up where no compute was started.
    if (timelines.length === 0) await world.pass(1);
    // A rescue puts the tenant's setting back when it ends. After an upload for a retired timeline's branch, that takes half a minute.
    if (pageserver.checkpointTimeout !== '9m' && neon.timelines.some(({ isGivenUp }) => isGivenUp))
      await world.pass(SETTING_S);
    referee.checkRescues();
    const broken = sound.filter(isBroken);
    referee.findings.add(
      broken.map(({ name }) => ({ kind: 'a crash of the pageserver breaks a safe branch', detail: name })),
    );
    referee.findings.add(stuck().map(({ name }) => ({ kind: 'a safe timeline does not go on', detail: name })));
    // So long an untrue "Safe" has to last, to be one.
    if (neon.liveTimelines.some((each) => pageserver.cannotServe(each) && !each.isGivenUp))
      await world.pass(ROUND_S + 5);
  }

  private async expectHealing(): Promise<void> {
    const { world, referee } = this;
    await world.within(HEALING_S, () => {
      if (updateComputeLists(world)) this.tell('computes get their new lists');
      const isForcing = withLostQuorum(world).some((each) => world.resources.isForcing(each));
      const rescues = world.neon.liveTimelines.map((each) => rescueOf(world, each));
      const isRescuing = rescues.some((each) => isUnderWay(each) && each?.problem === undefined);
      return (
        this.hasFailed ||
        (!isForcing && !isRescuing && referee.unfinishedWork().every((each) => referee.findings.excuseFor(each)))
      );
    });
    if (this.hasFailed) return;
    referee.findings.add(referee.unfinishedWork());
    if (await this.awaitScrub()) await this.expectRest();
  }

  /** Returns whether there was damage that the operator had yet to find. */
  private async awaitScrub(): Promise<boolean> {
    const { world } = this;
    const hasDamage = world.inService.some(({ disk }) => [...disk.values()].some(({ damage }) => damage));
    if (!hasDamage || !world.resources.saysSafe) return false;
    await world.within(SCRUB_S, () => !world.resources.saysSafe);
    return true;
  }

  /** A whole round has to pass in which nothing changes; in a healthy cluster, without any write. */
  private async expectRest(): Promise<void> {
    const { world, referee } = this;
    const isAllWell = () =>
      world.neon.liveTimelines.every((timeline) => needsNoAlarm(world, timeline) && !hasBegunAgain(world, timeline));
    const activity = () =>
      `${this.outcome()}, ${referee.counts.fences} fences, ${isAllWell() && referee.counts.writes}`;
    for (const endMs = world.time.nowMs + HEALING_S * 1_000; world.time.nowMs < endMs;) {
      const before = activity();
      const roundS = world.inService.some(({ initContainer }) => initContainer) ? RESTORE_ROUND_S : ROUND_S;
      const isMoving = world.moves.some(({ from }) =>
        world.neon.liveTimelines.some((each) => each.members.includes(from)),
      );
      if (!(await world.within(roundS + (isMoving ? NEW_MEMBER_S : 0), () => activity() !== before))) return;
    }
    referee.findings.add([{ kind: 'the operator does not come to rest', detail: world.resources.describe() }]);
  }

  private async expectSameAfterRestart(): Promise<void> {
    const { world, referee } = this;
    // The operator may have just begun to restart pods, and that ends with or without its own restart.
    if (world.resources.status.state === 'Restarting') await world.within(ROUND_S, () => world.resources.saysSafe);
    const [before, said] = [this.outcome(), world.resources.describe()];
    const repairedAtMs = () => Date.parse(world.resources.status.protection?.repair?.decidedAt ?? '');
    const lastRepairMs = repairedAtMs();
    world.operator.start();
    this.tell('the operator restarts once more');
    await world.pass(world.resources.saysSafe ? 5 : SCAN_S + 10);
    if (await world.within(ROUND_S, () => this.outcome() === before)) return;
    if (repairedAtMs() - lastRepairMs >= REPAIR_PAUSE_S * 1_000) return;
    const detail = `${before} (${said}) becomes ${this.outcome()} (${world.resources.describe()})`;
    referee.findings.add([{ kind: 'a restart changes the outcome', detail }]);
  }

  private outcome(): string {
    const { neon, resources } = this.world;
    const places = neon.timelines.map((timeline) => `${timeline.name} on [${neon.holdersOf(timeline).join()}]`);
    return [
      ...places,
      resources.saysSafe ? 'safe' : 'not safe',
      resources.allowsStop ? 'may stop' : 'may not stop',
    ].join(', ');
  }

  private wait(pause: Pause): Promise<unknown> {
    const { world } = this;
    if (typeof pause === 'number') return world.pass(pause);
    if (pause === 'volume') {
      const { nodes } = world;
      if (!nodes?.down.length) return world.pass(5);
      const write = new Promise(
        (resolve) => (nodes.onWrite = (each) => world.neon.random.chance(0.4) && resolve(each)),
      );
      return Promise.race([write, world.pass(NEW_VOLUME_S)]);
    }
    if (pause !== 'write' && world.neon.liveTimelines.every((timeline) => hasAllData(world, timeline)))
      return world.pass(1);
    const request = new Promise((resolve) => {
      if (pause === 'write') world.kubernetes.observers.add(resolve);
      else world.neon.once(pause, resolve);
    });
    return Promise.race([request, world.pass(pause === 'write' ? 12 : PAUSE_MAX_S)]);
  }

  /** A history goes on after a second best, which could otherwise hide harm or a dead end. */
  get hasFailed(): boolean {
    return [...this.referee.findings.failures.keys()].some((kind) => gradeOf(kind) !== 'Second best');
  }

  private tell(what: string): void {
    this.story.push(`${(this.world.time.nowMs / 1_000).toFixed(1).padStart(7)} s  ${what}`);
    this.world.trace?.(`>>> ${what}`);
    this.referee.noteDisturbance();
  }
}
