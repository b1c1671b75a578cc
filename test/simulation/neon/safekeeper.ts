import type { DoneRepair } from '../../../src/api/roster.ts';
import type { Response, Server } from '../machine/network.ts';
import { compareLogs, EMPTY_LOG, lastTermOf, type Log, prefixOf } from './log.ts';
import { type Membership, NO_MEMBERSHIP } from './membership.ts';
import type { Timeline } from './timeline.ts';

/** The directory of a timeline. Its fields are immutable values, so a shallow copy is a snapshot. */
export interface Replica {
  term: number;
  log: Log;
  commit: number;
  /** What all members are known to have had. */
  horizon: number;
  /** That of its control file, if a compute has raised it in memory since. */
  savedHorizon?: number;
  /** What its control file has, which is all that outlasts the process. Absent while that is the same. */
  saved?: Pick<Replica, 'commit' | 'horizon' | 'term' | 'membership'> & { readonly atMs: number };
  membership: Membership;
  /** Where its timeline begins, if a compute has created that again. */
  start?: number;
  /** A `timeline_start_lsn` that somebody has written into its control file. */
  patchedStart?: string | undefined;
  /** Wall time at which a compute has created it. */
  createdAtMs?: number;
  /** When it lost WAL files, which its safekeeper does not notice. */
  damage?: { readonly atMs: number; readonly position: number };
  /** It was created for a rescue, and no compute has greeted it. */
  isUnmet?: true;
  /** The name of its partial segment in remote storage. */
  uploaded?: string;
  /** Of a relay: the partial segment that `restore` has written to its disk. */
  lastSegment?: { readonly log: Log; readonly start: number } | undefined;
  /** The pageserver streams from it. */
  isRead?: boolean;
  /** Its control file cannot be loaded. */
  isCorrupt?: boolean;
  /** In quarantine: it is only the copy of a replica's tail. */
  tail?: 'Spare' | 'Kept';
}

export type Disk = Map<Timeline, Replica>;

/** What `restore` keeps on a disk beside the replicas. */
interface Marks {
  readonly seals: Set<Timeline>;
  /** What went there last, and all that is there, oldest first. */
  readonly quarantine: Disk;
  readonly copies: Map<Timeline, readonly Replica[]>;
  isUnfinished: boolean;
  isOrdered: boolean;
  lastRepair?: DoneRepair;
}

const marks = new WeakMap<Disk, Marks>();

export function marksOf(disk: Disk): Marks {
  if (!marks.has(disk))
    marks.set(disk, {
      seals: new Set(),
      quarantine: new Map(),
      copies: new Map(),
      isUnfinished: false,
      isOrdered: false,
    });
  return marks.get(disk)!;
}

export function copiesOf(disk: Disk, timeline: Timeline): readonly Replica[] {
  return marksOf(disk).copies.get(timeline) ?? [];
}

export function setCopies(disk: Disk, timeline: Timeline, copies: readonly Replica[]): void {
  marksOf(disk).copies.set(timeline, copies);
  if (copies.length > 0) marksOf(disk).quarantine.set(timeline, copies.at(-1)!);
  else marksOf(disk).quarantine.delete(timeline);
}

/** The whole replica with WAL that went to quarantine last. */
export function setAsideOf(disk: Disk, timeline: Timeline): Replica | undefined {
  return copiesOf(disk, timeline).findLast(
    ({ tail, log, start = 0 }) => tail === undefined && log.end > start && lastTermOf(log) > 0,
  );
}

/** Neon's `control_file_save_interval`, and the records of a segment, after which it saves sooner. */
const [SAVE_INTERVAL_MS, SAVE_RECORDS] = [300_000, 256];

/** A vote and a new configuration are saved at once, and the positions with them. */
function isSaved({ saved, term, membership }: Replica): boolean {
  return saved === undefined || saved.term !== term || saved.membership !== membership;
}

/** As it is on the disk. */
function withoutMemory(replica: Replica): Replica {
  const { saved, commit, horizon } = replica;
  if (!isSaved(replica))
    Object.assign(replica, { commit: Math.min(commit, saved!.commit), horizon: Math.min(horizon, saved!.horizon) });
  replica.saved = undefined;
  delete replica.savedHorizon;
  return replica;
}

export function emptyReplica(): Replica {
  return { term: 0, log: EMPTY_LOG, commit: 0, horizon: 0, membership: NO_MEMBERSHIP };
}

/** A replica without WAL at `start`, which claims to have it up to `end`. */
export function seedReplica(term: number, start: number, end: number, membership: Membership): Replica {
  return {
    term,
    log: { history: [{ term, start }], end },
    commit: end,
    horizon: start,
    start,
    membership,
    isUnmet: true,
  };
}

export function committedOf({ log, commit }: Replica): Log {
  return prefixOf(log, Math.min(commit, log.end));
}

export function snapshotOf(disk: Disk): Disk {
  const copy = new Map([...disk].map(([timeline, replica]) => [timeline, withoutMemory({ ...replica })]));
  marks.set(copy, {
    ...marksOf(disk),
    seals: new Set(marksOf(disk).seals),
    quarantine: new Map(marksOf(disk).quarantine),
    copies: new Map(marksOf(disk).copies),
  });
  return copy;
}

export function adopt(replica: Replica, membership: Membership): void {
  if (membership.generation > replica.membership.generation) replica.membership = membership;
}

/** What ends with a safekeeper's process. */
export interface Process {
  readonly startedAtS: number;
  /** Deleted timelines, each with the last generation that may not bring it back. */
  readonly tombstones: Map<Timeline, number>;
}

export class Safekeeper {
  readonly id: number;
  /** The name that stays, and the address of its current pod. */
  readonly url: string;
  podUrl: string | undefined;
  disk: Disk = new Map();
  process: Process | undefined;
  /** Runs before the process, and listens at its address. */
  initContainer: { readonly serve: Server; kill(): void } | undefined;
  /** Who cannot reach it. Without `Http` computes still write to it. */
  partition: 'None' | 'Http' | 'All' = 'None';
  /** What a broken proxy responds in its place during a partition. */
  noise: Response | undefined;
  /** A proxy in front of it lets only reads through. */
  refusesWrites = false;
  /** How far each replica had got at any stop, whichever disk has come since. */
  private readonly furthest: Disk = new Map();
  private lastStartS = 0;

  constructor(id: number) {
    this.id = id;
    this.url = `http://sk${id}.invalid:7676`;
  }

  get isReachable(): boolean {
    return this.process !== undefined && this.partition === 'None';
  }

  /** Directories that it neither loads nor replaces. */
  get seals(): Set<Timeline> {
    return marksOf(this.disk).seals;
  }

  start(wallMs: number): void {
    this.stop();
    this.lastStartS = Math.max(this.lastStartS + 1, Math.floor(wallMs / 1_000));
    this.process = { startedAtS: this.lastStartS, tombstones: new Map() };
  }

  stop(): void {
    for (const [timeline, replica] of this.disk)
      if (!this.isRolledBack(timeline)) this.furthest.set(timeline, { ...replica });
    this.initContainer?.kill();
    this.initContainer = undefined;
    this.process = undefined;
    this.disk.forEach(withoutMemory);
  }

  /** Once a second. */
  saveControlFiles(nowMs: number): void {
    if (this.process === undefined) return;
    for (const replica of this.disk.values()) {
      const { saved, commit, horizon, term, membership } = replica;
      if (isSaved(replica) || nowMs - saved!.atMs > SAVE_INTERVAL_MS || commit - saved!.commit >= SAVE_RECORDS)
        replica.saved = { commit, horizon, term, membership, atMs: nowMs };
    }
  }

  /** The replica, if the safekeeper can load it. */
  replica(timeline: Timeline): Replica | undefined {
    const replica = this.disk.get(timeline);
    return replica?.isCorrupt ? undefined : replica;
  }

  isRolledBack(timeline: Timeline): boolean {
    const [now, once] = [this.disk.get(timeline), this.furthest.get(timeline)];
    if (now === undefined || once === undefined) return false;
    const isShorter = now.term === once.term && compareLogs(now.log, once.log) < 0;
    return isShorter || now.term < once.term || now.membership.generation < once.membership.generation;
  }

  hasTombstone(timeline: Timeline, generation = 0): boolean {
    return (this.process?.tombstones.get(timeline) ?? -1) >= generation;
  }

  install(timeline: Timeline, replica: Replica): void {
    this.process?.tombstones.delete(timeline);
    this.furthest.delete(timeline);
    this.seals.delete(timeline);
    replica.saved = undefined;
    this.disk.set(timeline, replica);
  }

  /** Stops, and no longer has the directory. Returns whether it had one. */
  lose(timeline: Timeline): boolean {
    if (!this.disk.has(timeline)) return false;
    this.stop();
    return this.disk.delete(timeline);
  }

  /** Deletes the replica for good, or excludes it from a generation. Returns whether there was one. */
  remove(timeline: Timeline, generation = Infinity): boolean {
    this.process?.tombstones.set(timeline, generation);
    timeline.promises.delete(this.id);
    timeline.deadConnections.delete(this.id);
    this.seals.delete(timeline);
    return this.disk.delete(timeline);
  }
}
