import type { Step } from '../history.ts';
import { prefixOf } from '../neon/log.ts';
import { setAsideOf, type Safekeeper } from '../neon/safekeeper.ts';
import type { Timeline } from '../neon/timeline.ts';
import type { Piece } from '../person/reading.ts';
import type { World } from '../world.ts';
import type { Findings } from './findings.ts';
import type { Reports } from './reports.ts';
import { describeReplicas, hasAllData, needsNoAlarm, isUnderWay, rescueOf } from './truth.ts';

/** Each further fault that strikes before the incident is over may take one more. */
const PIECES_MAX = 5;
/** Steps that are no faults. */
const ORDINARY: ReadonlySet<Step[0]> = new Set<Step[0]>([
  'approve',
  'backUp',
  'branch',
  'bringBack',
  'burst',
  'calm',
  'compute',
  'create',
  'declareMembers',
  'delete',
  'expireTombstones',
  'finishReplacement',
  'forceDonor',
  'nodeReturns',
  'pageserverUploads',
  'reconcileNow',
  'rescue',
  'restartOperator',
]);
/** What `check` advises against the next incident. */
const PRECAUTION = /restartPods|replaceVolumesAfter/;
/** From the end of a pod to the first container of its successor. */
const SUCCESSOR_S = 120;
/** A timeline's status may be written this much later than the cluster's. */
const STATUS_DELAY_S = 0.1;
const NAMES_LOSS =
  /Lost +(?!no commit)\S|Unknown .*commits|acknowledged commits|[Cc]ommits .*(lost|missing)|lose .*commits/;

/** Judges what comes of the advice that a person follows. */
export class AdviceChecks {
  private readonly world: World;
  private readonly findings: Findings;
  private readonly reports: Pick<Reports, 'hidesRollback'>;
  /** Since all was last well. */
  private incident = { faults: 0, pieces: [] as string[] };
  /** The last piece, until the next fault, with the timelines whose commits were all there before it. */
  private last: { readonly name: string; readonly kept: Timeline[]; readonly whole: Timeline[] } | undefined;
  private isLossNamed = false;
  private readonly accepted = new Set<string>();

  constructor(world: World, findings: Findings, reports: Pick<Reports, 'hidesRollback'>) {
    this.world = world;
    this.reports = reports;
    this.findings = findings;
    world.kubernetes.observers.add(({ plural }) => {
      if (plural === 'safekeeperclusters') void this.checkBrake();
      if (plural === 'safekeepertimelines' && this.isLossNamed)
        for (const each of world.neon.liveTimelines) this.acceptLoss(each);
    });
  }

  /** Call it before anything but advice changes the world. */
  noteChange(): void {
    this.last = undefined;
  }

  /** A step is one fault at most, however much it takes along. */
  noteStep(kind: Step[0]): void {
    if (!ORDINARY.has(kind)) this.incident.faults++;
  }

  /** What a command has printed before its prompt. */
  noteWarning(text: string): void {
    this.isLossNamed ||= NAMES_LOSS.test(text);
  }

  check(): void {
    const { world } = this;
    const isWell = () => world.neon.liveTimelines.every((each) => needsNoAlarm(world, each));
    if (world.resources.saysSafe && isWell()) this.incident = { faults: 0, pieces: [] };
    if (world.resources.saysSafe && this.isLossNamed) Object.assign(this, { last: undefined, isLossNamed: false });
    for (const each of world.neon.liveTimelines) this.checkMembersPatch(each);
    const { last } = this;
    if (last === undefined || this.isLossNamed) return;
    const lost =
      last.kept.find((each) => !this.isOnSomeDisk(each) && !this.isUploadedForRescue(each)) ??
      last.whole.find((each) => each.hasLostCommits);
    if (lost === undefined) return;
    const detail = `${last.name}: ${describeReplicas(world, lost)}`;
    const assuming = { 'A rollback shows': !this.reports.hidesRollback(lost) };
    this.findings.add([{ kind: 'advice loses commits that it has not named', detail, assuming }]);
  }

  /** Whether the last piece of advice is a repair that keeps its disk. */
  isRestarting({ id }: Safekeeper): boolean {
    return this.last?.name.startsWith(`kubectl safekeepers repair ${id} -n`) === true;
  }

  ofFlaw({ lead }: Pick<Piece, 'lead'>, flaw: string): void {
    this.add('an advised command cannot be pasted', `${flaw}: ${lead}`);
  }

  ofDeadEnd(pieces: readonly Piece[], shown: string): void {
    this.add(pieces.length === 0 ? 'trouble lasts without advice' : 'advice does not help', `\n${shown}`);
  }

  ofRefusal({ name }: Piece, shown: string): void {
    this.add('an advised command is refused', `${name}: ${shown}`);
  }

  async during({ name }: Piece, follow: () => Promise<void>): Promise<void> {
    const { world, incident } = this;
    const { liveTimelines } = world.neon;
    const running = world.inService.filter(({ isReachable }) => isReachable);
    const kept = liveTimelines.filter((each) => !each.isGivenUp && this.isOnSomeDisk(each));
    this.last = { name, kept, whole: kept.filter((each) => hasAllData(world, each)) };
    if (!PRECAUTION.test(name)) incident.pieces.push(name);
    if (countPieces(incident.pieces) > PIECES_MAX + Math.max(0, incident.faults - 1))
      this.add('an incident takes too much advice', incident.pieces.join('; '));
    if (incident.pieces.length > 10 * PIECES_MAX) this.add('advice does not help', incident.pieces.join('; '));
    await follow();
    await world.pass(2);
    const isStopped = ({ process, initContainer }: Safekeeper) => !process && !initContainer;
    if (!(await world.within(SUCCESSOR_S, () => !running.some(isStopped))))
      this.add('advice stops a safekeeper for good', `${name}: ${world.resources.describe()}`);
  }

  /** The cluster must not ask a person to release the brake while every timeline says that it heals without that. */
  private async checkBrake(): Promise<void> {
    const { neon, resources } = this.world;
    const isHealing = (message: string) => /^At risk: (The rescue |.*is sealed, and can be restored now)/.test(message);
    const healsAlone = () => {
      const messages = neon.liveTimelines.map((each) => resources.objectOf(each)?.status?.message ?? '');
      return messages.some(isHealing) && messages.every((message) => isHealing(message) || message.startsWith('Safe'));
    };
    if (!resources.status.message?.includes('raise spec.recovery.maxLost') || !healsAlone()) return;
    const detail = resources.describe();
    await this.world.pass(STATUS_DELAY_S);
    if (healsAlone()) this.add('a brake that holds nothing back causes a needless question', detail);
  }

  /** The simulated person knows the members, but a real one pastes the patch. */
  private checkMembersPatch(timeline: Timeline): void {
    const { advice, remedy, replicas = [] } = this.world.resources.objectOf(timeline)?.status ?? {};
    const named = remedy === 'NameMembers' && /"members":(\[[\d,]+\])/.exec(advice?.command ?? '')?.[1];
    const seen = replicas.flatMap(({ safekeeperId, flushLsn }) => (flushLsn ? safekeeperId : []));
    if (named && timeline.members.some((id) => seen.includes(id) && !JSON.parse(named).includes(id)))
      this.add('an advised patch leaves out a member', `${named}: ${describeReplicas(this.world, timeline)}`);
  }

  /** A damaged replica has the commits after its damage, so a sound one only has to reach that far. */
  private isOnSomeDisk(timeline: Timeline): boolean {
    const { neon, retired, setup } = this.world;
    const replicas = neon.safekeepers
      .filter(
        ({ id, process, initContainer }) =>
          (process ?? initContainer) || (!retired.has(id) && setup.volume === 'Claim'),
      )
      .flatMap(({ disk }) => [disk.get(timeline), setAsideOf(disk, timeline)])
      .flatMap((replica) => (replica && !replica.isCorrupt ? replica : []));
    const soundEnd = Math.max(0, ...replicas.flatMap(({ log, damage }) => (damage ? [] : timeline.heldIn(log))));
    return replicas.some(
      ({ log, damage }) => (damage?.position ?? 0) <= soundEnd && timeline.heldIn(log) >= timeline.acknowledged.end,
    );
  }

  private isUploadedForRescue(timeline: Timeline): boolean {
    const position = isUnderWay(rescueOf(this.world, timeline)) && this.world.pageserver?.of(timeline);
    // The plan says that a compute which starts on the outdated replicas loses its commits.
    if (position && timeline.hasLostCommits && rescueOf(this.world, timeline)?.foreignTerm !== undefined) return true;
    return !!position && Math.min(position.uploaded, timeline.heldIn(position.log)) >= timeline.acknowledged.end;
  }

  /** Once a person has agreed, only what the donor has counts as acknowledged. `rescues.ts` does that beside a pageserver. */
  private acceptLoss(timeline: Timeline): void {
    const { neon, resources, pageserver } = this.world;
    const { phase, survivor, startedAt } = (!pageserver && rescueOf(this.world, timeline)) || {};
    const proposal = resources.isForcing(timeline) ? resources.objectOf(timeline)?.status?.proposal : undefined;
    const donor = phase === 'Copying' ? survivor : proposal?.donor;
    const replica = donor === undefined ? undefined : neon.safekeeper(donor).replica(timeline);
    const decision = [timeline.name, donor, phase === 'Copying' ? startedAt : proposal?.id].join();
    if (replica === undefined || this.accepted.has(decision)) return;
    this.accepted.add(decision);
    if (proposal) resources.agreed.set(timeline, proposal.recipient);
    const kept = prefixOf(replica.log, Math.max(replica.commit, timeline.heldIn(replica.log)));
    // A compute that is cut off would acknowledge the very commits again that were given up.
    const acks = kept.end < timeline.acknowledged.end ? timeline.compute?.leader?.acks : undefined;
    for (const [id, end] of acks ?? []) acks!.set(id, Math.min(end, kept.end));
    neon.acceptLoss(timeline, kept);
    for (const promise of timeline.promises.values()) promise.term = 0;
  }

  private add(kind: string, detail: string): void {
    this.findings.add([{ kind, detail }]);
  }
}

/** Every repetition counts. The same work for another timeline does not, nor the next pod in a list of seals. */
function countPieces(names: readonly string[]): number {
  const counts = new Map<string, number>();
  for (const name of names) {
    const work = name.replaceAll(/main-\S+|\bt\d+\b|exec .*sealed.*|(?<=declares the members).*/g, '');
    counts.set(work, Math.max(counts.get(work) ?? 0, names.filter((each) => each === name).length));
  }
  return [...counts.values()].reduce((sum, count) => sum + count, 0);
}
