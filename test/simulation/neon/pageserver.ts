import { formatLsn, lsn } from '../../../src/domain/lsn.ts';
import { json, NO_ROUTE, type Server } from '../machine/network.ts';
import { type Author, authorAt, type Log } from './log.ts';
import type { Neon } from './neon.ts';
import type { Replica } from './safekeeper.ts';
import { TENANT_ID, type Timeline } from './timeline.ts';
import { numberOf } from './wal-bytes.ts';
import { bytesAt, formatPosition, parsePosition, refusal, SEGMENT_BYTES, positionAt } from './wire.ts';

export const PAGESERVER_URL = 'http://pageserver.invalid:9898';

/** Of Neon: `compaction_period`, at the end of which layers are flushed. */
const HOUSEKEEPING_MS = 20_000;
const SECOND_SHARD_UPLOAD_MS = 7_000;
/** `initdb_lsn` is where initdb's last record begins, and a new timeline's position is where that record ends. */
const INITDB_CHECKPOINT_BYTES = 120;

interface Position {
  memory: number;
  uploaded: number;
  /** See `Setup.forgetsPrevious`. */
  lacksPrevious?: boolean;
  /** From which it has last taken WAL. */
  log: Log;
  /** For each record up to `memory`, the first at index 1. */
  readonly authors: Array<object | undefined>;
  /** Where it has last read on in another history, and who wrote the records on both sides. A crash may have undone that. */
  join?: { readonly at: number; readonly authors: ReadonlyArray<object | undefined> };
  /** The same of the second shard. */
  readonly second?: Position | undefined;
}

/** One pageserver, usually with one tenant. It uploads only when it is hurried: by itself it would after ten minutes. */
export class Pageserver {
  isDown = false;
  isSharded = false;
  /** As without a broker. */
  takesNoWal = false;
  /** The time of a commit before this position cannot be looked up any more. */
  collectedUntil = 0;
  /** Whether safekeepers upload their whole segments. */
  hasRemoteStorage = true;
  /** Timelines of which it has taken WAL that does not continue its own. */
  readonly corrupted = new Set<Timeline>();
  /** For a timeline, a position at which a record begins in every history. A shard reads on there, whatever it has. */
  readonly commonBoundaries = new Map<Timeline, number>();
  /** The tenant's own `checkpoint_timeout`. */
  checkpointTimeout: string | undefined = '9m';
  readonly otherTimeouts = new Map<string, string | undefined>();
  /** For each branch, its ancestor and the branch point. */
  private readonly ancestors = new Map<Timeline, readonly [Timeline, number, author: object | undefined]>();
  /** Timelines that were deleted on it alone. */
  readonly deleted = new Set<Timeline>();
  /** Branches that it has offloaded. */
  readonly archived = new Set<Timeline>();
  /** When an author has committed each position. That is in the record, however late it is taken. */
  private readonly commitTimesMs = new Map<object, number[]>();
  /** For the terms of `hasMissedWal`: when the process had started that missed them. */
  private readonly missed = new WeakMap<object, number>();
  private startedMs: number;
  private readonly neon: Neon;
  private readonly positions = new Map<Timeline, Position>();

  /** It responds at {@link PAGESERVER_URL}. */
  constructor({ neon }: { readonly neon: Neon }) {
    this.neon = neon;
    this.startedMs = neon.time.wallMs;
    neon.pageserver = this;
    neon.time.every(500, () => {
      for (const { acknowledged } of neon.liveTimelines) {
        const last = acknowledged.history.at(-1);
        if (last && !this.missed.has(last)) this.missed.set(last, this.takesNoWal ? this.startedMs : NaN);
        this.stamp(acknowledged);
      }
      this.ingest();
    });
    neon.time.every(
      HOUSEKEEPING_MS,
      () => !this.isDown && this.upload(({ tenantId }) => this.timeoutOf(tenantId)?.startsWith('1s')),
    );
  }

  /** The second shard has more data, so it uploads by itself. After a crash it is ahead of the first. */
  addShard(): void {
    this.isSharded = true;
    this.neon.time.every(SECOND_SHARD_UPLOAD_MS, () => {
      for (const { second } of this.isDown ? [] : this.positions.values()) second!.uploaded = second!.memory;
    });
  }

  shardsOf(timeline: Timeline): Position[] {
    const first = this.of(timeline);
    return first.second ? [first, first.second] : [first];
  }

  doShardsAgree(timeline: Timeline, position: number): boolean {
    return new Set(this.shardsOf(timeline).map(({ authors }) => authors[Math.floor(position)])).size === 1;
  }

  /** The position of the first shard. */
  of(timeline: Timeline): Position {
    if (!this.positions.has(timeline)) {
      const log = timeline.acknowledged;
      const begin = () => ({ memory: 1, uploaded: 1, log, authors: [undefined, authorAt(log, 1)] });
      this.positions.set(timeline, { ...begin(), second: this.isSharded ? begin() : undefined });
      timeline.remoteEnd ??= 0;
    }
    return this.positions.get(timeline)!;
  }

  /** Whether the replica has other records than it. Histories that have parted never meet again. */
  contradicts(timeline: Timeline, { log, start = 0 }: Replica, { memory, authors } = this.of(timeline)): boolean {
    const end = Math.floor(Math.min(memory, log.end));
    return end > start && authorAt(log, end) !== authors[end];
  }

  /** The last position before which every shard has one history, if one has two. */
  joinOf(timeline: Timeline): number | undefined {
    const joins = this.shardsOf(timeline).flatMap(({ join, memory, authors }) => {
      const isLeft =
        join !== undefined && memory > join.at && join.authors.every((each, at) => authors[join.at + at] === each);
      return isLeft ? join.at : [];
    });
    return joins.length > 0 ? Math.min(...joins) : undefined;
  }

  /** Makes the timeline a branch at the ancestor's position. Its own WAL stays as it is. */
  branch(timeline: Timeline, ancestor: Timeline, at = this.of(ancestor).memory): void {
    this.ancestors.set(timeline, [ancestor, at, this.of(ancestor).authors[at]]);
  }

  /** Copies the ancestor's data into the branch, which then has no ancestor. */
  detach(timeline: Timeline): void {
    this.ancestors.delete(timeline);
  }

  /** The timeline and its ancestors. */
  lineOf(timeline: Timeline): Timeline[] {
    const [ancestor] = this.ancestors.get(timeline) ?? [];
    return [timeline, ...(ancestor ? this.lineOf(ancestor) : [])];
  }

  /** Whether it was deleted, or a shard lacks its own record at the branch point. */
  cannotServe(timeline: Timeline): boolean {
    const [ancestor, at = 0, author] = this.ancestors.get(timeline) ?? [];
    const lacksIt = ({ memory, authors }: Position) => memory < at || authors[at] !== author;
    return (
      this.deleted.has(timeline) ||
      (ancestor !== undefined && (this.shardsOf(ancestor).some(lacksIt) || this.cannotServe(ancestor)))
    );
  }

  /** Whether it only has yet to read its ancestors up to the branch points, and can read that WAL from a majority. */
  awaitsAncestor(timeline: Timeline): boolean {
    const [ancestor, at = 0, author] = this.ancestors.get(timeline) ?? [];
    if (ancestor === undefined || this.deleted.has(timeline)) return false;
    if (this.cannotServe(ancestor) && !this.awaitsAncestor(ancestor)) return false;
    if (this.of(ancestor).memory >= at) return this.of(ancestor).authors[at] === author && this.cannotServe(ancestor);
    const isReadable = (replica: Replica) =>
      this.shardsOf(ancestor).every(
        (shard) => (replica.start ?? 0) <= shard.memory && !this.contradicts(ancestor, replica, shard),
      );
    const having = ancestor.members
      .flatMap((id) => this.neon.safekeeper(id).replica(ancestor) ?? [])
      .filter((each) => each.log.end >= at && authorAt(each.log, at) === author && isReadable(each));
    // After a fork, a rescue may have caused the wait. So that wait is not excused, and neither is one that only a compute can end.
    return !ancestor.hasEverForked && 2 * having.length > ancestor.members.length && !this.starvesBranch(ancestor);
  }

  /** Whether a branch begins in WAL that is not uploaded, of a parent that no safekeeper has. */
  get hasOrphanInMemory(): boolean {
    return [...this.ancestors.values()].some(
      ([parent, at]) => this.neon.holdersOf(parent).length === 0 && at > this.of(parent).uploaded,
    );
  }

  /** Whether a branch begins in WAL that it lacks, and that a replica has, but none knows to be committed. */
  starvesBranch(timeline: Timeline): boolean {
    const replicas = timeline.members.flatMap((id) => this.neon.safekeeper(id).replica(timeline) ?? []);
    return [...this.ancestors].some(
      ([branch, [ancestor, at]]) =>
        ancestor === timeline &&
        !branch.isDeleted &&
        this.shardsOf(timeline).some(({ memory }) => memory < at) &&
        replicas.every(({ commit }) => commit < at) &&
        replicas.some(({ log }) => log.end >= at),
    );
  }

  upload(isDue: (timeline: Timeline) => unknown = () => true): void {
    for (const timeline of this.positions.keys()) {
      if (!isDue(timeline) || !this.hasData(timeline)) continue;
      const first = this.of(timeline);
      const isNews = first.memory > first.uploaded;
      for (const position of this.shardsOf(timeline)) position.uploaded = position.memory;
      if (!isNews || !this.neon.options.forgetsPrevious) continue;
      // More WAL may arrive while a layer is written.
      for (let count = 0; count < 3; count++) this.neon.advance();
      this.ingest();
      first.lacksPrevious = first.memory > first.uploaded;
    }
  }

  /** Whether the last election, and so all commits since, fell into a time in which it ran, but got no WAL. */
  hasMissedWal(timeline: Timeline): boolean {
    const last = timeline.acknowledged.history.at(-1)!;
    return this.missed.get(last) === this.startedMs && this.of(timeline).memory === last.start;
  }

  isStartable(timeline: Timeline): boolean {
    const { memory, uploaded, lacksPrevious } = this.of(timeline);
    return !lacksPrevious || memory > uploaded;
  }

  /** False if it has only a record without data since its upload. It uploads such a record only if the tenant is sharded. */
  private hasData(timeline: Timeline): boolean {
    const [{ memory, uploaded, authors }, empty] = [this.of(timeline), timeline.emptyRecord];
    return (
      this.isSharded || memory !== uploaded + 1 || memory !== empty?.end || authors[memory] !== authorAt(empty, memory)
    );
  }

  start(): void {
    this.crash();
    this.isDown = false;
  }

  crash(): void {
    this.startedMs = this.neon.time.wallMs;
    this.dropMemory();
  }

  private dropMemory(): undefined {
    for (const timeline of this.positions.keys())
      for (const position of this.shardsOf(timeline)) position.memory = position.uploaded;
  }

  /** Drops deleted timelines and all but the last records of the others, so that a long history takes no more memory. */
  compact(recordCount: number): void {
    const tail = <Item>(items: Item[]): Item[] =>
      Object.assign([], Object.fromEntries(Object.entries(items).slice(-recordCount)));
    for (const [timeline, position] of this.positions) {
      if (timeline.isDeleted) this.positions.delete(timeline);
      else Object.assign(position, { authors: tail(position.authors) });
    }
    const kept = new Set([...this.positions.values()].flatMap(({ authors }) => authors));
    for (const author of this.commitTimesMs.keys()) if (!kept.has(author)) this.commitTimesMs.delete(author);
  }

  readonly serve: Server = ({ method, path: sent, query, body = '' }) => {
    if (this.isDown) return 'Dropped';
    const tenantId = /[0-9a-f]{32}/.exec(sent + body)?.[0];
    const tenant = `/v1/tenant/${tenantId}`;
    const shard = Number(sent.includes('-0102'));
    const path = sent.replace(/-0[01]02/, '');
    const named = () =>
      [...this.neon.timelines, ...this.ancestors.keys()].find(({ id }) => id === path.split('/').at(-2))!;
    if (path === '/v1/tenant')
      return json(this.shardIds().map((id) => ({ id, generation: 1, state: { slug: 'Active' } })));
    if (path === `${tenant}/timeline`)
      return { ...json(this.listed(tenantId).map((each) => this.infoOf(each, shard))), headers: this.headers };
    if (path === `${tenant}/timeline_and_offloaded`) {
      const infos = [...this.archived].map((each) => this.infoOf(each));
      return json({
        offloaded: infos.map(({ ancestor_lsn, ...info }) => ({ ...info, ancestor_retain_lsn: ancestor_lsn })),
      });
    }
    if (path.endsWith('/get_timestamp_of_lsn')) return this.timeOf(named(), parsePosition(query.slice('lsn='.length)));
    if (path === `${tenant}/config`)
      return json({ tenant_specific_overrides: { checkpoint_timeout: this.timeoutOf(tenantId!) } });
    if (path.endsWith('/layer')) return json({ in_memory_layers: this.hasData(named()) ? [{}] : [] });
    if (path.endsWith('/import_wal')) return this.flush(named(), query);
    if (path === `${tenant}/reset`) return json(this.dropMemory() ?? null);
    if (method !== 'PATCH' || path !== '/v1/tenant/config')
      return method === 'GET' ? NO_ROUTE : refusal(400, 'unexpected');
    const timeout = JSON.parse(body).checkpoint_timeout ?? undefined;
    if (tenantId === TENANT_ID) this.checkpointTimeout = timeout;
    else this.otherTimeouts.set(tenantId!, timeout);
    return json(null);
  };

  private flush(timeline: Timeline, query: string) {
    if (this.isSharded || !this.listed(timeline.tenantId).includes(timeline)) return refusal(404, 'not found');
    if (query !== `start_lsn=${formatPosition(this.of(timeline).memory)}&end_lsn=0/0`)
      return refusal(500, 'timeline does not start from the same lsn');
    this.upload((each) => each === timeline);
    return json(null);
  }

  private timeoutOf(tenantId: string): string | undefined {
    return tenantId === TENANT_ID ? this.checkpointTimeout : this.otherTimeouts.get(tenantId);
  }

  private shardIds(): string[] {
    if (this.neon.options.hasOwnTenants) return this.neon.timelines.map(({ tenantId }) => tenantId);
    return this.isSharded ? [`${TENANT_ID}-0002`, `${TENANT_ID}-0102`] : [TENANT_ID];
  }

  /** With the branches that no safekeeper has yet. */
  private listed(tenantId: string | undefined): Timeline[] {
    const all = new Set(
      [...this.neon.timelines, ...this.ancestors.keys()].filter((each) => each.tenantId === tenantId),
    );
    return [...all].filter((each) => !each.isDeleted && !this.deleted.has(each) && !this.archived.has(each));
  }

  private stamp(log: Log): void {
    for (let at = Math.floor(log.end); at > (log.history[0]?.start ?? at); at--) {
      const author = authorAt(log, at)!;
      const timesMs = this.commitTimesMs.get(author) ?? [];
      if (timesMs[at] !== undefined) return;
      timesMs[at] = this.neon.time.wallMs;
      this.commitTimesMs.set(author, timesMs);
    }
  }

  private get headers() {
    return {
      pageserver_launch_timestamp: new Date(this.startedMs).toISOString().replace('T', ' ').replace('Z', ' UTC'),
    };
  }

  /** The wall time in the commit that ends at this position of the log, if a client has been told of that commit. */
  commitTimeMs(log: Log, position: number): number | undefined {
    return this.commitTimesMs.get(authorAt(log, position)!)?.[position];
  }

  /** The microseconds differ by author and position. */
  commitTimeUs(author: object, position: number): bigint {
    const timesMs = this.commitTimesMs.get(author) ?? [];
    this.commitTimesMs.set(author, timesMs);
    timesMs[position] ??= this.neon.time.wallMs;
    return (
      BigInt(Math.floor(timesMs[position])) * 1_000n + BigInt((numberOf(this.neon, author) * 131 + position) % 1_000)
    );
  }

  private timeOf(timeline: Timeline, asked: number) {
    const { authors, memory } = this.of(timeline);
    const position = Math.floor(asked);
    if (position < this.collectedUntil) return { ...refusal(500, 'garbage collected'), headers: this.headers };
    const author = position > 1 && position <= memory ? authors[position] : undefined;
    if (author === undefined) return { ...refusal(412, 'not found'), headers: this.headers };
    const timeUs = this.commitTimeUs(author, position);
    const written = new Date(Number(timeUs / 1_000n)).toISOString().replace('Z', `${timeUs}Z`.slice(-4));
    return { ...json(written), headers: this.headers };
  }

  private infoOf(timeline: Timeline, shard = 0) {
    const { memory, uploaded } = this.shardsOf(timeline)[shard]!;
    const [ancestor, branchPoint] = this.ancestors.get(timeline) ?? [];
    return {
      ancestor_timeline_id: ancestor?.id ?? null,
      ancestor_lsn: ancestor ? formatPosition(branchPoint!) : null,
      timeline_id: timeline.id,
      state: 'Active',
      initdb_lsn: formatLsn(lsn(BigInt(bytesAt(1) - INITDB_CHECKPOINT_BYTES))),
      last_record_lsn: formatPosition(memory),
      prev_record_lsn: shard > 0 || this.isStartable(timeline) ? formatPosition(memory - 1) : '0/0',
      disk_consistent_lsn: formatPosition(uploaded),
      remote_consistent_lsn: formatPosition(uploaded),
      pg_version: 17,
    };
  }

  /** Committed records, from a replica that begins early enough. Safekeepers upload whole segments of them. */
  private ingest(): void {
    for (const timeline of this.isDown || this.takesNoWal ? [] : this.neon.liveTimelines) {
      for (const replica of this.neon.safekeepers.flatMap(
        (each) => (each.isReachable && each.replica(timeline)) || [],
      )) {
        const { commit, log } = replica;
        const isRelay = log.history.at(-1)?.term === 0;
        replica.isRead = commit > this.of(timeline).memory;
        for (const position of this.shardsOf(timeline))
          if (isRelay) this.takeFromRelay(timeline, position, replica);
          else this.take(timeline, position, replica, log);
        const whole = positionAt(bytesAt(commit) - (bytesAt(commit) % SEGMENT_BYTES));
        if (
          timeline.remoteEnd === undefined ||
          !this.hasRemoteStorage ||
          isRelay ||
          whole <= Math.max(timeline.remoteEnd, replica.start ?? 0)
        )
          continue;
        if (timeline.remoteLog && timeline.remoteLog.history[0]?.start !== log.history[0]?.start)
          timeline.earlierRemote.push(timeline.remoteFrom(Infinity));
        Object.assign(timeline, { remoteEnd: whole, remoteLog: log, remoteAtMs: this.neon.time.wallMs });
      }
    }
  }

  /** A relay reads whole segments from remote storage, and a partial one from its disk. */
  private takeFromRelay(timeline: Timeline, position: Position, relay: Replica): void {
    const { commit, lastSegment } = relay;
    const whole = timeline.remoteLog ? timeline.remoteFrom(position.memory) : relay.log;
    this.take(
      timeline,
      position,
      { ...relay, commit: Math.min(commit, whole.end, lastSegment?.start ?? commit) },
      whole,
    );
    if (lastSegment && position.memory >= lastSegment.start) this.take(timeline, position, relay, lastSegment.log);
  }

  /** It knows no terms. In the middle of another history it finds no record, but where a replica begins it takes any. */
  private take(timeline: Timeline, position: Position, { commit, start = 0 }: Replica, log: Log): void {
    const { memory, authors } = position;
    const isSplit = start < memory && authorAt(log, memory) !== authors[memory];
    if (start > memory || commit < memory + 1 || (isSplit && this.commonBoundaries.get(timeline) !== memory)) return;
    if (isSplit) position.join = { at: memory, authors: [authors[memory], authorAt(log, memory + 1)] };
    const next = authorAt(log, memory + 1) as Partial<Author>;
    // The other history may have left the shard's own at an earlier position.
    const isContinued = next.previous === authors[memory] && (isSplit || authorAt(log, memory) !== next);
    if (next !== authors[memory] && 'previous' in next && !isContinued) this.corrupted.add(timeline);
    position.log = log;
    while (position.memory + 1 <= commit) {
      const author = authorAt(log, ++position.memory);
      if (author !== undefined) this.commitTimeUs(author, position.memory);
      authors[position.memory] = author;
    }
  }
}
