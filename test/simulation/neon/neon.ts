import { EventEmitter } from 'node:events';
import type { Random } from '../machine/random.ts';
import type { Time } from '../machine/time.ts';
import type { Bucket } from './bucket.ts';
import { Compute } from './compute.ts';
import { lastTermOf, type Log } from './log.ts';
import { NO_MEMBERSHIP } from './membership.ts';
import type { Pageserver } from './pageserver.ts';
import { Postgres } from './postgres.ts';
import { type Process, type Replica, Safekeeper } from './safekeeper.ts';
import { Timeline } from './timeline.ts';

export interface NeonOptions {
  readonly savesAtOnce?: boolean;
  readonly hidesStarved?: boolean;
  readonly hidesBytes?: boolean;
  readonly forgetsPrevious?: boolean;
  /** For scripts: each timeline is in a tenant of its own. The pageserver then has neither shards nor branches. */
  readonly hasOwnTenants?: boolean;
  /** `OnSafekeepers`: timelines have them, but `neon.safekeepers` of computes does not begin with `g#N:`. */
  readonly generations: 'None' | 'Everywhere' | 'OnSafekeepers';
  /** From before June 2025: they never say "deleted", and a pull overrides a deletion. */
  readonly oldSafekeepers: boolean;
  /** From before release-9129, as the old ones are, too: no generation gets past a tombstone. */
  readonly oldTombstones?: boolean;
  /** Safekeepers hear each other's positions through the broker, and their own. */
  readonly gossips?: boolean;
  /** With it, each sends at its own moment, and the broker takes so long. Without, all send at once. */
  readonly brokerMs?: number;
}

/** A replica on its way to a safekeeper. */
export interface Copy {
  readonly by: 'operator' | 'restore';
  readonly timeline: Timeline;
  readonly donor: Safekeeper;
  readonly recipient: Safekeeper;
  readonly replica: Replica;
}

interface Events {
  /** Before and after each change of a safekeeper's pod. */
  pod: [];
  /** A drain, a guarded rollout or the operator is about to take a protected pod away. */
  disruption: [Safekeeper];
  /** The product, or a person on its advice, asks the API server for that. */
  deletion: [Safekeeper];
  fence: [Timeline, term: number];
  copy: [Copy];
  /** `restore` begins to copy committed WAL before its fence. */
  copyAhead: [Timeline];
  prefixRemoved: [];
  exclusion: [Timeline, Safekeeper];
  /** `restore` lets the safekeeper start. `heard` are the peers that it could ask all the while. */
  restored: [Safekeeper, heard: readonly Safekeeper[]];
  /** It starts without `restore`, or a person tells that to give up. */
  unguardedStart: [Safekeeper];
  ordered: [Safekeeper];
  wipeUnderPod: [];
  /** A compute is about to put its own log in place of the end of a replica's. */
  truncation: [Timeline, Safekeeper, next: Log];
  commitsLost: [Timeline, voters: readonly number[]];
  lossAccepted: [Timeline];
  /** A step of a history has done harm. */
  fault: [];
}

/** Of a safekeeper's WAL service. */
const READ_TIMEOUT_MS = 10 * 60_000;
const BROKER_DELAY_MS = 300;

/** Safekeepers, computes, and the control plane that creates and deletes timelines. */
export class Neon extends EventEmitter<Events> {
  readonly safekeepers: Safekeeper[] = [];
  readonly timelines: Timeline[] = [];
  /** More addresses of safekeepers, by origin. */
  readonly aliases = new Map<string, Safekeeper>();
  /** For how long after a safekeeper's start DNS still gives its cached answer that the name does not exist. */
  dnsLagS = 0;
  pageserver: Pageserver | undefined;
  bucket: Bucket | undefined;
  options: NeonOptions;
  readonly time: Time;
  readonly random: Random;

  constructor(options: NeonOptions, time: Time, random: Random) {
    super();
    // Every pod listens.
    this.setMaxListeners(100);
    this.options = options;
    this.time = time;
    this.random = random;
    time.every(1_000, () => this.tick());
  }

  get liveTimelines(): Timeline[] {
    return this.timelines.filter(({ isDeleted }) => !isDeleted);
  }

  safekeeper(id: number): Safekeeper {
    return this.safekeepers[id - 1]!;
  }

  safekeeperAt(origin: string): Safekeeper | undefined {
    // DNS knows only pods that are ready.
    const hasName = ({ startedAtS }: Process) =>
      this.dnsLagS === 0 || this.time.wallMs / 1_000 >= startedAtS + this.dnsLagS;
    const isAt = ({ id, url, podUrl, process }: Safekeeper) =>
      origin === url ||
      origin === podUrl ||
      (process !== undefined && hasName(process) && origin.startsWith(`http://safekeeper-${id}.safekeeper.`));
    return this.safekeepers.find(isAt) ?? this.aliases.get(origin);
  }

  timeline(id: string | null | undefined): Timeline | undefined {
    return this.timelines.find((timeline) => timeline.id === id);
  }

  readonly isReachable = (id: number): boolean => this.safekeeper(id).isReachable;

  holdersOf(timeline: Timeline): number[] {
    return this.safekeepers.filter(({ disk }) => disk.has(timeline)).map(({ id }) => id);
  }

  addSafekeeper(): Safekeeper {
    const safekeeper = new Safekeeper(this.safekeepers.length + 1);
    this.safekeepers.push(safekeeper);
    const { gossips, brokerMs } = this.options;
    if (gossips && brokerMs)
      this.time.after(this.random.between(0, 999), () =>
        this.time.every(1_000, () => this.gossip([safekeeper], brokerMs)),
      );
    return safekeeper;
  }

  /** Members that are unreachable do not get it. */
  createTimeline(members: readonly number[], number = this.timelines.length + 1): Timeline {
    const generation = this.options.generations === 'None' ? 0 : 1;
    const timeline = new Timeline(number, { generation, members });
    if (this.options.hasOwnTenants) timeline.tenantId = timeline.id;
    const membership = generation === 0 ? NO_MEMBERSHIP : timeline.membership;
    const horizon = members.every(this.isReachable) ? 1 : 0;
    for (const id of members.filter(this.isReachable)) {
      this.safekeeper(id).install(timeline, { term: 1, log: timeline.acknowledged, commit: 1, horizon, membership });
      timeline.promises.set(id, { stored: 1, term: 1 });
    }
    // The commits of an earlier timeline with this id were real too.
    timeline.furthestCommit = this.timelines[number - 1]?.furthestCommit ?? timeline.furthestCommit;
    this.timelines[number - 1] = timeline;
    this.pageserver?.of(timeline);
    return timeline;
  }

  /** Each of the safekeepers `on` deletes it as soon as it is reachable. The others keep a leftover. */
  deleteTimeline(timeline: Timeline, on: readonly number[] = timeline.members): void {
    timeline.deletedAtMs ??= this.time.nowMs;
    timeline.compute = undefined;
    for (const id of on) timeline.pendingRemovals.add(id);
    this.deliverRemovals(timeline);
  }

  startCompute(timeline: Timeline): void {
    if (timeline.isDeleted || timeline.isGivenUp) return;
    if (this.pageserver) timeline.compute = new Postgres(this, timeline);
    else if (!timeline.hasLostCommits) timeline.compute = new Compute(this, timeline);
  }

  /** Its machine dies without closing a socket. */
  killComputeSilently(timeline: Timeline): void {
    const dead = new Map(timeline.compute?.connections);
    timeline.compute = undefined;
    timeline.deadConnections = dead;
    this.time.after(READ_TIMEOUT_MS, () => dead.clear());
  }

  setComputeList(timeline: Timeline, list: readonly number[]): void {
    if (list.join() !== timeline.computeList.join()) timeline.compute?.restart();
    timeline.computeList = list;
  }

  loseCommits(timeline: Timeline, voters: readonly number[]): void {
    this.emit('commitsLost', timeline, voters);
    timeline.hasLostCommits = timeline.hasEverForked = true;
  }

  /** From now on only this counts as acknowledged. */
  acceptLoss(timeline: Timeline, kept: Log): void {
    timeline.acceptedStart = kept.history[0]?.start ?? 0;
    timeline.goOnWith(kept);
    Object.assign(timeline, { replaced: [], hasLostCommits: false, hasAcceptedLoss: true });
    this.emit('lossAccepted', timeline);
  }

  advance(): void {
    for (const { compute } of this.timelines) compute?.advance();
  }

  /** Sends a snapshot. It breaks when the donor goes away, or its term changes. Returns whether it has arrived. */
  async transfer(copy: Copy, signal?: AbortSignal): Promise<boolean> {
    const { donor, timeline } = copy;
    const [process, term] = [donor.process, donor.replica(timeline)?.term];
    this.emit('copy', copy);
    await this.time.sleep(this.copyMs(), signal);
    return donor.isReachable && donor.process === process && donor.replica(timeline)?.term === term;
  }

  copyMs(): number {
    return 50 + 8_000 * this.random.next() ** 3;
  }

  deliverRemovals(timeline: Timeline): void {
    for (const id of timeline.pendingRemovals) {
      if (!this.isReachable(id)) continue;
      this.safekeeper(id).remove(timeline, timeline.isDeleted ? Infinity : timeline.membership.generation);
      timeline.pendingRemovals.delete(id);
    }
  }

  /** `record_safekeeper_info` takes a horizon from anybody, whatever history that has. */
  private gossip(senders: readonly Safekeeper[], delayMs: number): void {
    const isOnline = ({ process, partition }: Safekeeper) => process !== undefined && partition !== 'All';
    const sent: Array<readonly [Timeline, horizon: number, commit: number, term: number]> = [];
    for (const { disk } of senders.filter(isOnline))
      for (const [timeline, { horizon, commit, log, isCorrupt }] of disk)
        if (!isCorrupt) sent.push([timeline, horizon, commit, lastTermOf(log)]);
    this.time.after(delayMs, () => {
      for (const safekeeper of this.safekeepers.filter(isOnline))
        for (const [timeline, horizon, commit, term] of sent) {
          const replica = safekeeper.replica(timeline);
          if (replica === undefined || replica.log.history.length === 0) continue;
          replica.horizon = Math.max(replica.horizon, horizon);
          delete replica.savedHorizon;
          if (term === lastTermOf(replica.log))
            replica.commit = Math.max(replica.commit, Math.min(commit, replica.log.end));
        }
    });
  }

  private tick(): void {
    if (!this.options.savesAtOnce)
      for (const safekeeper of this.safekeepers) safekeeper.saveControlFiles(this.time.nowMs);
    for (const timeline of this.timelines) {
      this.deliverRemovals(timeline);
      timeline.compute?.reconnect();
    }
    if (this.options.gossips && !this.options.brokerMs) this.gossip(this.safekeepers, BROKER_DELAY_MS);
    this.advance();
  }
}
