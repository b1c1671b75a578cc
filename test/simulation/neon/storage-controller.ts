import { json, NO_ROUTE, type Reply, type Request, type Response, type Server } from '../machine/network.ts';
import type { Setup } from '../setup.ts';
import { compareLogs } from './log.ts';
import { allOf, isMajority } from './membership.ts';
import type { Neon } from './neon.ts';
import { adopt, type Replica } from './safekeeper.ts';
import { TENANT_ID, type Timeline } from './timeline.ts';
import { idsOf, refusal } from './wire.ts';

export const STORAGE_CONTROLLER_URL = 'http://storage-controller.invalid:1234';

const NO_QUORUM = refusal(500, 'not enough successful reconciliations to reach quorum size');

const NOT_NOTIFIED = refusal(500, 'failed to notify cplane about safekeeper membership change');
const NO_PAGESERVER = refusal(503, 'Resource temporarily unavailable: Error sending pageserver API request');
const DROPPED = refusal(500, 'request was dropped before completing');

/** Where a script lets a migration break off, in the order of its steps. */
export type Obstacle =
  /** Two migrations meet in the database. */
  | 'Collision'
  /** The control plane does not respond: the change is stored, but no safekeeper was told. */
  | 'NotTold'
  /** Two safekeepers have been told, and no new one has the timeline. */
  | 'HalfTold'
  /** The new member takes longer to copy the timeline than the controller waits. */
  | 'SlowPull'
  /** The new members have not reached the position of the old ones. */
  | 'NotLevel'
  /** The members are changed, but neither safekeepers nor computes know it. */
  | 'NoNotice'
  /** The new members know the last configuration, and the old one still has its replica. */
  | 'NotExcluded'
  /** Only computes do not know the new members. */
  | 'ComputeNotTold';

/** A change of members. It may be broken off wherever it yields. */
type Procedure = Generator<undefined, Response>;

/** Neon's storage controller (storage_controller/src/service/safekeeper_service.rs). */
export class StorageController {
  isUp = true;
  /** What becomes of requests while it is down. A dead machine drops them. */
  refusal: 'Reset' | 'Dropped';
  /** It drops a detached tenant from its memory, and then responds as for one that does not exist. */
  isTenantDetached = false;
  /** What the next migrations meet, one each. */
  obstacles: Obstacle[] = [];
  /** Migrations wait for a safekeeper, once their joint configuration is stored. */
  isHeld = false;
  private readonly neon: Neon;
  private readonly locked = new Set<Timeline>();
  private readonly asksPageserver: Setup['asksPageserver'];

  constructor(neon: Neon, { asksPageserver }: Pick<Setup, 'asksPageserver'>) {
    this.neon = neon;
    this.asksPageserver = asksPageserver;
    this.refusal = asksPageserver === 'Dropped' ? 'Dropped' : 'Reset';
  }

  readonly serve: Server = (request) => {
    if (!this.isUp) return this.refusal;
    const { pageserver } = this.neon;
    if (pageserver?.isSharded && request.path.endsWith('/config')) return pageserver.serve(request);
    if (/\/timeline(_and_offloaded)?$/.test(request.path)) return this.listTimelines(request.path);
    const [, id, action] = /\/timeline\/(\w+)\/(\w+)$/.exec(request.path) ?? [];
    const timeline = this.neon.timeline(id);
    if (timeline === undefined) return NO_ROUTE;
    const { generation, members, newMembers = null } = timeline.membership;
    const isForgotten = timeline.isDeleted && timeline.pendingRemovals.size === 0;
    if (generation === 0 || isForgotten) return refusal(404, `NotFound: Timeline ${TENANT_ID}/${id} not found`);
    switch (action) {
      case 'locate':
        return json({ generation, sk_set: members, new_sk_set: newMembers });
      case 'safekeeper_migrate':
        return this.run(timeline, this.migrate(timeline, JSON.parse(request.body ?? '').new_sk_set), request);
      case 'safekeeper_migrate_abort':
        return this.run(timeline, this.conclude(timeline), request);
      default:
        return NO_ROUTE;
    }
  };

  /** A migration that somebody else than the operator orders, and repeats until it is done. */
  async move(timeline: Timeline, target: readonly number[]): Promise<void> {
    while (!timeline.isDeleted) {
      const reply = await this.run(timeline, this.migrate(timeline, target), { isAbandoned: false });
      if (typeof reply === 'object' && reply.status < 500) return;
      await this.neon.time.sleep(10_000);
    }
  }

  /** Whether it can say which timelines a tenant has. */
  get knowsTimelines(): boolean {
    const isCutOff = this.asksPageserver !== 'Never' && this.neon.pageserver?.isDown === true;
    return this.isUp && !this.isTenantDetached && !isCutOff;
  }

  private listTimelines(path: string): Reply {
    if (this.isTenantDetached) return refusal(404, `NotFound: Tenant ${TENANT_ID} not found`);
    if (!this.knowsTimelines) return this.asksPageserver === 'Dropped' ? 'Dropped' : NO_PAGESERVER;
    const timelines = this.neon.liveTimelines.map(idsOf);
    return json(path.endsWith('offloaded') ? { timelines, offloaded: [] } : timelines);
  }

  private async run(timeline: Timeline, procedure: Procedure, request: Pick<Request, 'isAbandoned'>): Promise<Reply> {
    const { time, random } = this.neon;
    while (this.locked.has(timeline)) await time.sleep(500);
    this.locked.add(timeline);
    try {
      while (this.isUp && !request.isAbandoned && !timeline.isDeleted) {
        const { done, value } = procedure.next();
        if (done) return value;
        await time.sleep(random.between(10, 1_500));
      }
      return 'Reset';
    } finally {
      this.locked.delete(timeline);
    }
  }

  private *migrate(timeline: Timeline, target: readonly number[]): Procedure {
    const obstacle = this.obstacles.shift();
    if (obstacle === 'Collision') return refusal(500, 'could not serialize access due to concurrent update');
    const { generation, members, newMembers } = timeline.membership;
    if (newMembers === undefined) {
      const finished = yield* this.conclude(timeline, members, obstacle);
      if (finished.status !== 200 || target.join() === members.join()) return finished;
      timeline.membership = { generation: generation + 1, members, newMembers: target };
    } else if (newMembers.join() !== target.join()) {
      const what = 'the timeline is already migrating to a different safekeeper set';
      return refusal(409, `Conflict: ${what}: [${newMembers.join(', ')}]`);
    }
    if (obstacle === 'NotTold') return NOT_NOTIFIED;
    for (const id of target) timeline.pendingRemovals.delete(id);
    this.neon.setComputeList(timeline, allOf(timeline.membership));
    do yield;
    while (this.isHeld);
    const current = this.deliver(timeline, obstacle === 'HalfTold' ? members.slice(0, 2) : members);
    if (obstacle === 'HalfTold') return DROPPED;
    if (!isMajority(members, (id) => current.has(id))) return NO_QUORUM;
    const best = { ...[...current.values()].sort((a, b) => compareLogs(b.log, a.log))[0]! };
    if (timeline.heldIn(best.log) < timeline.acknowledged.end) {
      this.neon.loseCommits(timeline, [...current.keys()]);
      timeline.compute = undefined;
    }
    yield;
    for (const id of target.filter((each) => !members.includes(each))) {
      const added = this.neon.safekeeper(id);
      const isSlow = obstacle === 'SlowPull' && !added.disk.has(timeline);
      if (!added.isReachable || isSlow) return refusal(500, `pull_timeline to ${id} failed`);
      if (!added.disk.has(timeline)) added.install(timeline, { ...best });
    }
    yield;
    const synced = new Map(
      [...this.deliver(timeline, target)].filter(([, { log }]) => compareLogs(log, best.log) >= 0),
    );
    if (obstacle === 'NotLevel' || !isMajority(target, (id) => synced.has(id))) return NO_QUORUM;
    for (const id of synced.keys()) {
      const promise = timeline.promiseOf(id);
      promise.stored = Math.max(promise.stored, timeline.heldIn(best.log));
    }
    return yield* this.conclude(timeline, target, obstacle);
  }

  /** Ends a joint configuration with these members, by default the old ones, and tells everybody. */
  private *conclude(timeline: Timeline, target?: readonly number[], obstacle?: Obstacle): Procedure {
    const members = target ?? timeline.members;
    const { generation, newMembers } = timeline.membership;
    if (newMembers !== undefined) timeline.membership = { generation: generation + 1, members };
    if (timeline.computeList.join() === members.join()) return json(null);
    if (obstacle === 'NoNotice') return NOT_NOTIFIED;
    yield;
    const told = this.deliver(timeline, members);
    if (!isMajority(members, (id) => told.has(id))) return NO_QUORUM;
    if (obstacle === 'NotExcluded') return DROPPED;
    for (const id of timeline.computeList) if (!members.includes(id)) timeline.pendingRemovals.add(id);
    this.neon.deliverRemovals(timeline);
    if (obstacle === 'ComputeNotTold') return NOT_NOTIFIED;
    this.neon.setComputeList(timeline, members);
    return json(null);
  }

  /** Sends the timeline's configuration, and returns the replicas that have got it. */
  private deliver(timeline: Timeline, ids: readonly number[]): Map<number, Replica> {
    const reached = new Map<number, Replica>();
    for (const id of ids.filter(this.neon.isReachable)) {
      const replica = this.neon.safekeeper(id).replica(timeline);
      if (replica === undefined) continue;
      adopt(replica, timeline.membership);
      reached.set(id, replica);
    }
    return reached;
  }
}
