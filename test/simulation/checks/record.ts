import type { Time } from '../machine/time.ts';
import { commonLengthByTerms, type Log } from '../neon/log.ts';

/** In a small cluster the status of every replica is read once a minute. */
export const ROUND_S = 75;
/** What the operator has read is stored after so long. */
export const STORE_S = 60;

/** Stands for what every member had committed. */
export const ALL_MEMBERS = 0;

/** The committed WAL of a timeline, by member. */
export type Commits = ReadonlyMap<number, Log>;

interface Sample {
  readonly id: number;
  readonly log: Log;
  readonly dueMs: number;
}

/** The commits that an operator has had the time to read, and to store. Only a person takes stored ones back. */
export class CommitRecord {
  read = new Map<number, Log>();
  readonly stored = new Map<number, Log>();
  private readonly time: Time;
  private unread: Sample[] = [];
  private unstored: Sample[] = [];

  constructor(time: Time) {
    this.time = time;
  }

  /** `shown` is what sound replicas show now; undefined while the operator cannot watch. */
  update(shown: Commits | undefined): void {
    const { nowMs } = this.time;
    // A safekeeper that restarts may forget a commit position before the operator has read it.
    this.unread = this.unread.filter(({ id, log }) => log.end <= (shown?.get(id)?.end ?? -1));
    if (shown === undefined) return void (this.unstored = []);
    for (const [id, log] of shown) this.unread.push({ id, log, dueMs: nowMs + ROUND_S * 1_000 });
    for (const { id, log } of takeDue(this.unread, nowMs)) this.read.set(id, log);
    for (const [id, log] of this.read) this.unstored.push({ id, log, dueMs: nowMs + STORE_S * 1_000 });
    for (const { id, log } of takeDue(this.unstored, nowMs)) this.stored.set(id, log);
  }

  endProcess(): void {
    this.read = new Map(this.stored);
  }
}

/** Whether the commits prove that this member's log has lost some. */
export function exposes(commits: Commits, id: number, log: Log): boolean {
  return [commits.get(id), commits.get(ALL_MEMBERS)].some((had) => had && commonLengthByTerms(had, log) < had.end);
}

function takeDue(samples: Sample[], nowMs: number): Sample[] {
  return samples.splice(0, samples.findLastIndex(({ dueMs }) => dueMs <= nowMs) + 1);
}
