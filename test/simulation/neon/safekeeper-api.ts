import { json, NO_ROUTE, type Reply, type Request, type Response, type Server } from '../machine/network.ts';
import { lastTermOf } from './log.ts';
import { allOf, type Membership, NO_MEMBERSHIP } from './membership.ts';
import type { Neon } from './neon.ts';
import { adopt, type Process, type Replica, type Safekeeper, seedReplica } from './safekeeper.ts';
import { TENANT_ID, type Timeline } from './timeline.ts';
import { digestOfByte, fingerprintOf, sha256 } from './wal-bytes.ts';
import { readWal } from './segment-bytes.ts';
import { acceptPush } from './wal-push.ts';
import {
  bytesAt,
  describeMembership,
  dumpJson,
  idsOf,
  membershipJson,
  parseMembership,
  parsePosition,
  positionsOf,
  refusal,
  SEGMENT_BYTES,
  statusJson,
  positionAt,
} from './wire.ts';

const TIMELINE_PATH = /^\/v1\/tenant\/\w+\/timeline\/(\w+)(?:\/(\w+))?$/;
const BROKEN_SNAPSHOT =
  'error decoding response body: error reading a body from connection: unexpected EOF during chunk size line';

/** One connection to the HTTP API of a safekeeper (safekeeper/src/http/routes.rs). It ends with the process. */
export class SafekeeperApi {
  private readonly neon: Neon;
  private readonly safekeeper: Safekeeper;
  private readonly process: Process | undefined;

  constructor(neon: Neon, safekeeper: Safekeeper) {
    this.neon = neon;
    this.safekeeper = safekeeper;
    this.process = safekeeper.process;
  }

  readonly serve: Server = (request) => {
    const { neon, safekeeper, process } = this;
    if (safekeeper.partition !== 'None') return (process && safekeeper.noise) ?? 'Dropped';
    if (process === undefined) return safekeeper.initContainer?.serve(request) ?? 'Reset';
    if (process !== safekeeper.process) return 'Reset';
    if (safekeeper.refusesWrites && request.method !== 'GET') return { status: 502, text: 'Bad Gateway' };
    if (!request.isInstant) neon.advance();
    switch (request.path) {
      case '/v1/status':
        return json({ id: safekeeper.id });
      case '/metrics':
        return { status: 200, text: `process_start_time_seconds ${process.startedAtS}\n` };
      case '/v1/utilization':
        return json({ timeline_count: this.loaded.length });
      case '/v1/debug/filesystem_usage':
        if (neon.options.oldSafekeepers) return NO_ROUTE;
        return json({ capacity_bytes: 2 ** 40, data_dir: '/data', usage_bytes: safekeeper.disk.size * 2 ** 25 });
      case '/v1/tenant/timeline':
        return request.method === 'POST'
          ? this.create(request)
          : json(this.loaded.map(([timeline]) => idsOf(timeline)));
      case '/v1/debug_dump':
        return this.dump(new URLSearchParams(request.query).get('timeline_id'));
      case '/v1/pull_timeline':
        return this.pull(request);
      default:
        return this.serveTimeline(request);
    }
  };

  /** Until release-9129 a tombstone has no generation, and a pull no configuration. */
  private get isBeforeGenerations(): boolean {
    return this.neon.options.oldSafekeepers || this.neon.options.oldTombstones === true;
  }

  private get loaded(): Array<[Timeline, Replica]> {
    return [...this.safekeeper.disk].filter(([, { isCorrupt }]) => !isCorrupt);
  }

  private serveTimeline(request: Request): Response {
    const { path, query, body = '' } = request;
    const { neon, safekeeper } = this;
    const [, id, action = 'status'] = TIMELINE_PATH.exec(path) ?? [];
    const timeline = neon.timeline(id);
    if (id === undefined) return NO_ROUTE;
    if (timeline === undefined) return refusal(404, `NotFound: timeline ${TENANT_ID}/${id} not found`);
    if (action === 'exclude') return this.exclude(timeline, parseMembership(JSON.parse(body)));
    const replica = safekeeper.replica(timeline);
    if (replica === undefined) {
      return refusal(
        404,
        `NotFound: timeline ${timeline.tenantId}/${id} ${this.saysDeleted(timeline) ? 'deleted' : 'not found'}`,
      );
    }
    switch (action) {
      case 'status':
        return json(statusJson(timeline, safekeeper, replica));
      case 'term_bump':
        return this.bumpTerm(timeline, replica, JSON.parse(body).term ?? replica.term + 1);
      case 'membership':
        return this.switchMembership(replica, parseMembership(JSON.parse(body)));
      case 'digest':
        if (isBeforeStart(replica, query)) return refusal(500, 'requested LSN is before the start of the timeline');
        return canRead(timeline, replica, query) && !(request.isFingerprint && neon.options.hidesBytes)
          ? json({ sha256: digestOf(this.neon, timeline, replica, request) })
          : refusal(500, 'WAL segment is not found');
      case 'control_file':
        return this.patch(replica, JSON.parse(body).updates);
      case 'wal_push':
        return acceptPush(neon, timeline, replica, JSON.parse(body));
      case 'checkpoint':
        replica.saved = undefined;
        return json(null);
      default:
        return NO_ROUTE;
    }
  }

  private create({ body = '' }: Request): Response {
    const { neon, safekeeper } = this;
    const { timeline_id, mconf, start_lsn, commit_lsn } = JSON.parse(body);
    const [timeline, membership] = [neon.timeline(timeline_id)!, parseMembership(mconf)];
    if (safekeeper.replica(timeline) !== undefined) return json(null);
    const name = `Timeline ${TENANT_ID}/${timeline.id}`;
    if (safekeeper.hasTombstone(timeline, membership.generation)) return refusal(500, `${name} has been deleted`);
    if (safekeeper.disk.has(timeline) || safekeeper.seals.has(timeline))
      return refusal(500, `${name} exists on disk, but wasn't loaded on startup`);
    safekeeper.install(timeline, seedReplica(0, parsePosition(start_lsn), parsePosition(commit_lsn), membership));
    return json(null);
  }

  private patch(
    replica: Replica,
    { mconf, acceptor_state: votes, peer_horizon_lsn: horizon, commit_lsn: commit, timeline_start_lsn: start, server },
  ): Response {
    delete replica.savedHorizon;
    if (commit) replica.commit = parsePosition(commit);
    if (start) replica.patchedStart = parsePosition(start) === replica.start ? undefined : start;
    if (server?.system_id === 0) replica.isUnmet = true;
    if (horizon) replica.horizon = parsePosition(horizon);
    replica.saved = undefined;
    if (mconf) replica.membership = parseMembership(mconf);
    const history = votes?.term_history.map(({ term, lsn }) => ({ term, start: parsePosition(lsn) }));
    if (votes) Object.assign(replica, { term: votes.term, log: { ...replica.log, history } });
    return json({ new_control_file: positionsOf(replica) });
  }

  private saysDeleted(timeline: Timeline, generation?: number): boolean {
    return !this.neon.options.oldSafekeepers && this.safekeeper.hasTombstone(timeline, generation);
  }

  private dump(only: string | null): Response {
    const chosen = this.loaded.filter(([{ id }]) => id === (only ?? id));
    const timelines = chosen.map(([timeline, replica]) => dumpJson(timeline, this.safekeeper, replica));
    const config = { workdir: '/data', ...(this.neon.options.forgetsPrevious && { listen_pg_addr: '0.0.0.0:5454' }) };
    return json({ timelines, timelines_count: this.loaded.length, config });
  }

  private bumpTerm(timeline: Timeline, replica: Replica, term: number): Response {
    const previous_term = replica.term;
    if (term > previous_term) this.neon.emit('fence', timeline, term);
    replica.term = Math.max(previous_term, term);
    return json({ previous_term, current_term: replica.term });
  }

  private switchMembership(replica: Replica, membership: Membership): Response {
    const { id } = this.safekeeper;
    const previous = replica.membership;
    if (!allOf(membership).includes(id)) {
      const what = `refused to switch into ${describeMembership(membership)}`;
      return refusal(403, `Forbidden: ${what}, node ${id} is not a member of it`);
    }
    if (membership.generation < previous.generation) {
      const what = `request to switch into ${membership.generation} ignored`;
      return refusal(409, `Conflict: ${what}, current generation ${previous.generation}`);
    }
    adopt(replica, membership);
    return json({
      previous_conf: membershipJson(previous),
      current_conf: membershipJson(replica.membership),
      last_log_term: lastTermOf(replica.log),
      flush_lsn: positionsOf(replica).flush_lsn,
    });
  }

  private exclude(timeline: Timeline, membership: Membership): Response {
    const { neon, safekeeper } = this;
    const current = safekeeper.replica(timeline)?.membership ?? NO_MEMBERSHIP;
    const asked = describeMembership(membership);
    if (allOf(membership).includes(safekeeper.id)) {
      return refusal(
        403,
        `Forbidden: refused to exclude timeline with ${asked}, node ${safekeeper.id} is member of it`,
      );
    }
    if (membership.generation < current.generation) {
      const what = `refused to switch into excluding mconf ${asked}`;
      return refusal(409, `Conflict: ${what}, current: ${describeMembership(current)}`);
    }
    neon.emit('exclusion', timeline, safekeeper);
    return json({
      dir_existed: safekeeper.remove(timeline, this.isBeforeGenerations ? Infinity : membership.generation),
    });
  }

  /** From the first of `http_hosts`: the product never leaves the choice to the safekeeper. */
  private async pull(request: Request): Promise<Reply> {
    const { neon, safekeeper: recipient } = this;
    const { tenant_id, timeline_id, http_hosts: hosts, ...rest } = JSON.parse(request.body ?? '');
    const [host, mconf] = [hosts[0], this.isBeforeGenerations ? undefined : rest.mconf];
    const timeline = neon.timeline(timeline_id)!;
    const membership = mconf ? parseMembership(mconf) : NO_MEMBERSHIP;
    const name = `Timeline ${tenant_id}/${timeline_id}`;
    if (mconf && !allOf(membership).includes(recipient.id)) {
      const what = `refused to pull timeline with ${describeMembership(membership)}`;
      return refusal(400, `"${what}, node ${recipient.id} is not member of it"`);
    }
    const existing = recipient.replica(timeline);
    if (existing !== undefined) {
      adopt(existing, membership);
      return json({ safekeeper_host: null });
    }
    const donor = neon.safekeeperAt(host);
    const source = donor?.replica(timeline);
    if (!donor?.isReachable || !source) return refusal(500, 'only got 0 successful status responses. required: 1');
    if (mconf && source.membership.generation > membership.generation) {
      const why = `timeline ${timeline.id} already exists with generation ${source.membership.generation} on ${host}`;
      return refusal(409, `Conflict: cannot pull timeline with generation ${membership.generation}: ${why}`);
    }

    const replica = { ...source };
    adopt(replica, membership);
    const hasArrived = await neon.transfer({ by: 'operator', timeline, donor, recipient, replica });
    if (recipient.process !== this.process || !recipient.isReachable || request.isAbandoned) return 'Reset';
    if (!hasArrived) return refusal(500, BROKEN_SNAPSHOT);
    if (recipient.replica(timeline)) return json({ safekeeper_host: null });
    if (recipient.disk.has(timeline) || recipient.seals.has(timeline))
      return refusal(500, `${name} exists on disk, but wasn't loaded on startup`);
    if (this.saysDeleted(timeline, membership.generation)) return refusal(409, `Conflict: ${name} deleted`);
    recipient.install(timeline, replica);
    return json({ safekeeper_host: host });
  }
}

function isBeforeStart(replica: Replica, query: string): boolean {
  const from = new URLSearchParams(query).get('from_lsn')!;
  return parsePosition(from) < parsePosition(positionsOf(replica).timeline_start_lsn);
}

/** A file of the replica hides the segment in remote storage. */
function canRead({ remoteEnd }: Timeline, { damage, log, start = 0 }: Replica, query: string): boolean {
  if (damage !== undefined || remoteEnd === undefined) return damage === undefined;
  const until = parsePosition(new URLSearchParams(query).get('until_lsn')!);
  const segmentOf = (bytes: number) => Math.floor(bytes / SEGMENT_BYTES);
  const hasFiles = log.history.length > 1 || (log.end > start && lastTermOf(log) > 0);
  return until <= remoteEnd || (hasFiles && segmentOf(bytesAt(until) - 1) <= segmentOf(bytesAt(log.end)));
}

function digestOf(neon: Neon, timeline: Timeline, replica: Replica, { query, isFingerprint }: Request): string {
  const [from = 0, until = 0] = ['from_lsn', 'until_lsn'].map((name) =>
    bytesAt(parsePosition(new URLSearchParams(query).get(name)!)),
  );
  if (until === from + 1) return digestOfByte(neon, timeline, replica, from) ?? 'a'.repeat(64);
  return isFingerprint ? digestOfWindow(neon, timeline, replica, from, until) : 'a'.repeat(64);
}

/** A replica without WAL of its own reads remote storage. Only where `restore` hashes the bucket is the digest that of the real bytes. */
function digestOfWindow(neon: Neon, timeline: Timeline, replica: Replica, from: number, until: number): string {
  const log = until <= bytesAt(replica.log.end) ? replica.log : timeline.remoteFrom(positionAt(until));
  if (neon.bucket === undefined || neon.pageserver === undefined) return fingerprintOf(neon, log, until);
  return sha256(readWal(neon.pageserver, log, from, until - from));
}
