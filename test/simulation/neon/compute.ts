import { commonLength, compareLogs, continueIn, type Log, prefixOf } from './log.ts';
import { allOf, isQuorum, type Membership, NO_MEMBERSHIP, setsOf } from './membership.ts';
import type { Neon } from './neon.ts';
import { adopt, emptyReplica, type Process, type Replica } from './safekeeper.ts';
import type { Timeline } from './timeline.ts';

interface Leader {
  readonly term: number;
  readonly membership: Membership;
  log: Log;
  /** What all members have had. Every message has it, also a heartbeat. */
  horizon: number;
  /** The last position that each member has acknowledged. It goes on counting when that member loses its disk. */
  readonly acks: Map<number, number>;
}

export interface Connection {
  readonly process: Process;
  readonly replica: Replica;
  status: 'Voting' | 'Streaming';
  /** See `Setup.hidesStarved`. */
  isHidden?: boolean | undefined;
}

/** Records that a safekeeper takes at once. */
const BATCH_MAX = 60;

function sendHorizon({ horizon }: Leader, replica: Replica): void {
  replica.savedHorizon ??= replica.horizon;
  replica.horizon = Math.max(replica.horizon, horizon);
}

/** A Postgres that writes all the time, and its walproposer (pgxn/neon/walproposer.c). */
export class Compute {
  /** Safekeepers that it cannot reach, though others may. */
  cutOffFrom: readonly number[] = [];
  /** Safekeepers whose connection stays open, but delivers nothing. */
  delayedTo: readonly number[] = [];
  /** Records that Postgres writes ahead of the last commit. A long transaction has many. */
  uncommittedMax = 6;
  leader: Leader | undefined;
  /** A person has agreed to a plan that gives up its commits, so nobody owes its later ones either, in whatever term. */
  isGivenUp = false;
  /** Each one after the first is a pause of commits. */
  elections = 0;
  readonly connections = new Map<number, Connection>();
  /** Called when the leader first commits, or cuts acknowledged WAL off a replica. */
  protected onFirstEffect: (() => unknown) | undefined;
  private membership = NO_MEMBERSHIP;
  protected readonly neon: Neon;
  protected readonly timeline: Timeline;

  constructor(neon: Neon, timeline: Timeline) {
    this.neon = neon;
    this.timeline = timeline;
  }

  restart(): void {
    this.leader = undefined;
    this.connections.clear();
  }

  /** Once a second. */
  reconnect(): void {
    for (const id of this.timeline.computeList) if (!this.connections.has(id) && this.reaches(id)) this.greet(id);
    for (const { isHidden, replica } of this.connections.values()) if (isHidden) delete replica.isUnmet;
  }

  /** Gets a little further. Called before every request, so no two of them see the same WAL. */
  advance(): void {
    for (const [id, { process, replica }] of this.connections) {
      const safekeeper = this.neon.safekeeper(id);
      const isSame = safekeeper.process === process && safekeeper.replica(this.timeline) === replica;
      if (replica.membership.generation > this.membership.generation) {
        if (replica.membership.members.length === 0) return this.restart();
        // An elected walproposer ends, and the next one learns a configuration only where it is still shown.
        if (this.leader === undefined || this.neon.options.generations !== 'None') this.membership = replica.membership;
        return this.restart();
      }
      const isRefused = replica.membership.generation < this.membership.generation;
      if (!isSame || isRefused || !this.reaches(id)) this.connections.delete(id);
      else if (replica.term > (this.leader?.term ?? Infinity)) return this.restart();
    }
    if (this.leader === undefined) return this.elect();
    this.stream(this.leader);
    this.commit(this.leader);
  }

  private reaches(id: number): boolean {
    const { process, partition } = this.neon.safekeeper(id);
    return process !== undefined && partition !== 'All' && !this.cutOffFrom.includes(id);
  }

  private greet(id: number): void {
    const { neon, timeline, membership } = this;
    const safekeeper = neon.safekeeper(id);
    const usesGenerations = neon.options.generations === 'Everywhere';
    const isMissing = !safekeeper.disk.has(timeline) && !safekeeper.hasTombstone(timeline);
    if (isMissing && !usesGenerations && !safekeeper.seals.has(timeline))
      safekeeper.disk.set(timeline, { ...emptyReplica(), createdAtMs: neon.time.wallMs });
    const replica = safekeeper.replica(timeline);
    if (replica === undefined) return;
    // A new compute sends its system id only after its first election, `--sync-safekeepers`. Only the rule for shards relies on that.
    if (this.elections > 0 || !neon.pageserver?.isSharded) delete replica.isUnmet;
    if (usesGenerations && allOf(membership).includes(id)) adopt(replica, membership);
    this.connections.set(id, { process: safekeeper.process!, replica, status: 'Voting' });
  }

  /** The first quorum that responds decides, whoever that is. */
  private elect(): void {
    const { neon, timeline } = this;
    const membership =
      this.membership.generation > 0 ? this.membership : { generation: 0, members: timeline.computeList };
    const voters = new Map([...this.connections].filter(() => neon.random.chance(0.8)));
    if (!isQuorum(membership, (id) => voters.has(id))) return;
    const replicas = [...voters.values()].map(({ replica }) => replica);
    const term = Math.max(...replicas.map((replica) => replica.term)) + 1;
    const log = this.takeOver(term, replicas, [...voters.keys()]);
    if (log === undefined) return;
    for (const [id, { replica }] of voters) {
      const promise = timeline.promiseOf(id);
      promise.term = Math.max(promise.term, term);
      replica.term = term;
    }
    this.elections++;
    for (const { replica } of this.connections.values()) delete replica.isUnmet;
    const horizon = Math.max(...replicas.map((replica) => replica.horizon));
    this.leader = { term, membership, log, horizon, acks: new Map() };
  }

  /** The log of the new leader; undefined when the compute does not survive the election. */
  protected takeOver(term: number, voters: readonly Replica[], ids: readonly number[]): Log | undefined {
    const { neon, timeline } = this;
    const best = voters
      .map(({ log }) => log)
      .sort(compareLogs)
      .at(-1)!;
    if (timeline.heldIn(best) >= timeline.acknowledged.end) return continueIn(term, best);
    neon.loseCommits(timeline, ids);
    timeline.compute = undefined;
    return undefined;
  }

  /** Where the replica's log is continued; undefined when it cannot be. */
  protected streamFrom(replica: Replica, log: Log): number | undefined {
    return commonLength(replica.log, log);
  }

  private stream(leader: Leader): void {
    const { log, term, acks } = leader;
    const committed = this.isGivenUp ? this.timeline.furthestCommit : this.timeline.acknowledged.end;
    const limit = Math.max(committed, log.history.at(-1)!.start) + this.uncommittedMax;
    if (log.end < limit) leader.log = prefixOf(log, log.end + 1);
    for (const [id, connection] of this.connections) {
      if (this.neon.random.chance(0.25) || this.delayedTo.includes(id)) continue;
      const { replica } = connection;
      replica.term = term;
      const from = this.streamFrom(replica, log);
      if (from === undefined) continue;
      if (this.onFirstEffect && from < this.timeline.heldIn(replica.log)) this.takeEffect();
      if (from < replica.log.end) this.neon.emit('truncation', this.timeline, this.neon.safekeeper(id), leader.log);
      replica.log = prefixOf(log, Math.min(leader.log.end, from + BATCH_MAX));
      sendHorizon(leader, replica);
      connection.status = 'Streaming';
      connection.isHidden = false;
      acks.set(id, replica.log.end);
    }
  }

  private takeEffect(): void {
    this.onFirstEffect?.();
    this.onFirstEffect = undefined;
  }

  private commit(leader: Leader): void {
    const { membership, log, acks } = leader;
    const { timeline } = this;
    const acksOf = (set: readonly number[]) => set.map((id) => acks.get(id) ?? 0).sort((a, b) => b - a);
    const commit = Math.min(...setsOf(membership).map((set) => acksOf(set)[set.length >> 1]!));
    // As in Raft, a leader commits only by a record of its own.
    if (commit <= log.history.at(-1)!.start) return;
    this.takeEffect();
    if (this.isGivenUp) timeline.furthestCommit = Math.max(timeline.furthestCommit, commit);
    else timeline.acknowledge(prefixOf(log, commit));
    for (const [id, ack] of this.isGivenUp ? [] : acks) {
      const promise = timeline.promiseOf(id);
      promise.stored = Math.max(promise.stored, Math.min(ack, commit));
    }
    leader.horizon = Math.max(leader.horizon, Math.min(commit, ...acksOf(timeline.computeList)));
    for (const [id, { replica, status }] of this.connections) {
      if (status !== 'Streaming' || this.delayedTo.includes(id)) continue;
      replica.commit = Math.max(replica.commit, Math.min(commit, replica.log.end));
      sendHorizon(leader, replica);
    }
  }
}
