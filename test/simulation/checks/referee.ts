import { isRecommended } from '../recommended.ts';
import type { World } from '../world.ts';
import { AdviceChecks } from './advice.ts';
import { type Finding, Findings } from './findings.ts';
import { checkCopyOverFork, checkForks } from './forks.ts';
import { Knowledge, SCAN_S } from './knowledge.ts';
import { LastCopies } from './last-copy.ts';
import { isStillHollow, seemsRolledBack, unfinishedRescues, unfinishedWork } from './liveness.ts';
import { isRestartingAll, Removals } from './removals.ts';
import { premisesOfCalm, Reports } from './reports.ts';
import { RescueChecks } from './rescues.ts';
import { Safety } from './safety.ts';
import { Seals } from './seals.ts';
import { beginsAfterPageserver, hasDiskFromBeforeSeeds, hasEnoughWitnesses, isUnderWay, rescueOf } from './truth.ts';
import { UnfencedCopies } from './unfenced.ts';

const INTERVAL_MS = 2_000;
/** From the return of the operator until the pods that have waited for it are created. */
const FOLLOW_S = 30;

/** Watches a world from its beginning, and runs every check when it is due. */
export class Referee {
  readonly findings: Findings;
  readonly advice: AdviceChecks;
  /** What the product has done. Writes are to Kubernetes objects, but for events. */
  readonly counts = { requests: 0, writes: 0, fences: 0, copies: 0 };
  private readonly world: World;
  private readonly knowledge: Knowledge;
  private readonly safety: Safety;
  private readonly reports: Reports;
  private readonly removals: Removals;
  private readonly unfenced: UnfencedCopies;
  private wasWipedUnderPod = false;
  private rescueChecks: RescueChecks | undefined;

  constructor(world: World) {
    this.world = world;
    this.findings = new Findings(world.trace);
    this.knowledge = new Knowledge(world);
    this.safety = new Safety(world, this.knowledge);
    this.reports = new Reports(world, this.knowledge);
    this.advice = new AdviceChecks(world, this.findings, this.reports);
    this.removals = new Removals(world, this.knowledge);
    this.unfenced = new UnfencedCopies(world);
    if (world.nodes) world.nodes.lacksWal = (safekeeper) => this.reports.lacksWal(safekeeper);
    if (world.nodes) world.nodes.isWatched = () => this.knowledge.seconds('watching') > SCAN_S;
    this.subscribe();
    world.time.every(INTERVAL_MS, () => this.check());
  }

  /** Whether the operator has had the time to reconnect. */
  get isWatching(): boolean {
    return this.knowledge.isWatching;
  }

  /** Whether the recommended set-up is in force, in which no safekeeper starts without `restore`. */
  get isGuarded(): boolean {
    return this.findings.barred.has('No vote without history');
  }

  unfinishedWork(): Finding[] {
    return [...unfinishedWork(this.world, this.knowledge)];
  }

  /** At rest the metric behind the critical alert SafekeeperQuorumLost has to be right. */
  async checkMetrics(): Promise<void> {
    const { world, knowledge } = this;
    const count = await world.operator.metric('timelines_redundancy', { redundancy: 'below' });
    const endangered = world.neon.liveTimelines.filter(
      (timeline) =>
        !hasEnoughWitnesses(world, timeline) ||
        timeline.members.length < 3 ||
        // A compute has begun it again, and nothing shows that the lost disks had no more.
        (timeline.hasEverForked && !timeline.hasAcceptedLoss) ||
        hasDiskFromBeforeSeeds(world, timeline) ||
        beginsAfterPageserver(world, timeline) ||
        // Until a rescue ends, a compute from before the loss cannot commit on its seeds.
        isUnderWay(rescueOf(world, timeline)) ||
        seemsRolledBack(world, knowledge, timeline) ||
        isStillHollow(knowledge, timeline),
    );
    if (count <= endangered.length) return;
    const assuming = premisesOfCalm(world, knowledge);
    // The operator cannot know that nothing was committed on the replicas that such a rescue has lost again.
    const cutShort = world.neon.liveTimelines.filter(
      (each) => !endangered.includes(each) && this.rescues?.isCutShort(each),
    );
    const kind =
      count <= endangered.length + cutShort.length
        ? 'an abandoned rescue causes a needless question'
        : 'a critical alert fires in vain';
    this.findings.add([{ kind, detail: world.resources.describe(), assuming }]);
  }

  checkRescues(): void {
    this.findings.add(this.rescues?.ofResults() ?? []);
  }

  unfinishedRescues(): Finding[] {
    return [...unfinishedRescues(this.world, this.knowledge)];
  }

  /** Call it around anything that is done to the world. */
  noteDisturbance(): void {
    this.reports.noteDisturbance();
    this.check();
  }

  /** A pageserver may join the world when a person names it. */
  private get rescues(): RescueChecks | undefined {
    const { world, knowledge } = this;
    return (this.rescueChecks ??= world.pageserver && new RescueChecks(world, world.pageserver, knowledge));
  }

  private check(): void {
    this.knowledge.update();
    this.checkStarts();
    this.safety.update();
    this.removals.update();
    this.findings.add(this.unfenced.check());
    this.advice.check();
    this.findings.add(this.rescues?.check() ?? []);
    if (this.rescues) this.findings.add(checkForks(this.world, this.knowledge));
    for (const detail of this.world.nodes?.violations.splice(0) ?? [])
      this.findings.add([{ kind: 'a volume is replaced unsafely', detail }]);
    this.knowledge.watched('watching', true);
    for (const { id } of this.world.nodes?.lockedOut ?? [])
      this.findings.add([{ kind: 'a node returns, and its safekeeper gets no pod', detail: `safekeeper ${id}` }]);
    this.findings.add(this.reports.check());
    this.findings.add(this.world.bugs.splice(0).map((detail) => ({ kind: 'an unexpected error', detail })));
  }

  private checkStarts(): void {
    const { protection, setup, neon } = this.world;
    if (protection === undefined) return;
    const isClean = () => !this.wasWipedUnderPod && neon.timelines.every(({ hasEverForked }) => !hasEverForked);
    if (isRecommended(setup) && !this.isGuarded && isClean() && protection.haveAllPodsRestore)
      this.findings.barred.add('No vote without history');
    const { refused, stopped } = protection.controller;
    const waits =
      protection.isWebhookUp && [...refused].some((each) => !stopped.has(each)) && !this.world.nodes?.down.length;
    if (this.knowledge.watched('a refused pod waits', waits) > FOLLOW_S)
      this.findings.add([{ kind: 'a pod does not follow the operator', detail: this.world.resources.describe() }]);
  }

  private subscribe(): void {
    const { findings, safety, reports, counts } = this;
    const { neon, network, kubernetes } = this.world;
    const lastCopies = new LastCopies(this.world);
    neon.on('truncation', (...where) => findings.add(lastCopies.ofTruncation(...where)));
    const seals = new Seals(this.world, this.knowledge);
    neon.on('restored', (safekeeper, heard) => findings.add(seals.ofRestoredStart(safekeeper, heard)));
    neon.on('copy', (copy) => this.unfenced.note(copy));
    neon.on('deletion', (safekeeper) => findings.add(this.removals.ofDeletion(safekeeper)));
    neon.on('disruption', (safekeeper) => findings.add(this.removals.ofDisruption(safekeeper)));
    neon.on('unguardedStart', ({ id }) => {
      if (this.isGuarded) findings.add([{ kind: 'a pod starts without restore', detail: `safekeeper ${id}` }]);
    });
    neon.on('wipeUnderPod', () => {
      this.wasWipedUnderPod = true;
      findings.barred.clear();
    });
    neon.on('pod', () => this.noteDisturbance());
    neon.on('fault', () => this.rescues?.noteFault());
    neon.on('disruption', (safekeeper) =>
      findings.add(
        isRestartingAll(this.world) ? [] : reports.ofDisruption(safekeeper, this.advice.isRestarting(safekeeper)),
      ),
    );
    neon.on('fence', (timeline, term) => {
      counts.fences++;
      this.knowledge.noteFence(timeline, term);
      findings.add(safety.ofFence(timeline));
    });
    neon.on('copy', (copy) => {
      counts.copies++;
      findings.add(safety.ofCopy(copy));
      findings.add(checkCopyOverFork(this.world, copy));
    });
    neon.on('exclusion', (timeline, safekeeper) =>
      findings.add(
        ((isUnderWay(rescueOf(this.world, timeline)) && this.rescues) || safety).ofExclusion(timeline, safekeeper),
      ),
    );
    neon.on('restored', (safekeeper, heard) => findings.add(safety.ofRestoredStart(safekeeper, heard)));
    neon.on('commitsLost', (timeline, voters) => findings.add(safety.ofLostCommits(timeline, voters)));
    network.observers.add(() => counts.requests++);
    kubernetes.observers.add(({ plural, type, object }) => {
      if (plural === 'events') return findings.add(reports.ofReason(object.reason, object.message));
      // The ledger follows the commits of a compute.
      if (plural !== 'configmaps' || neon.timelines.every(({ compute }) => compute === undefined)) counts.writes++;
      const { state, message } = (object.status ?? {}) as Record<string, unknown>;
      if (type !== 'DELETED') findings.add(reports.ofReason(state, message));
    });
  }
}
