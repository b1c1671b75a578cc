import { Compute } from './compute.ts';
import { type Author, authorAt, continueIn, compareLogs, lastTermOf, type Log, prefixOf } from './log.ts';
import type { Replica } from './safekeeper.ts';

const [FAILED_START_MS, START_AGAIN_MS] = [2_500, 10_000];

/**
 * A compute as it behaves when the quorum is lost: its WAL outlives its walproposer, it has none from before its start, and it
 * panics when it is elected with the log of another.
 */
export class Postgres extends Compute {
  hasPanicked = false;
  /** The end of its WAL. */
  end = 0;
  private author: Author | undefined;
  private startedAt: number | undefined;
  private lastElected: number | undefined;

  hasWalFrom(position: number): boolean {
    return this.author !== undefined && this.startedAt! <= position;
  }

  protected override takeOver(term: number, voters: readonly Replica[], ids: readonly number[]): Log | undefined {
    const { neon, timeline } = this;
    // It starts from a base backup.
    if (this.startedAt === undefined && neon.pageserver?.isDown) return undefined;
    const ingested = neon.pageserver?.of(timeline);
    const voted = voters
      .map(({ log }) => log)
      .sort(compareLogs)
      .at(-1)!;
    const best = voted.history.length > 0 ? voted : prefixOf(voted, ingested?.memory ?? 0);
    // At the position of its base backup it goes on from any log.
    if (this.lastElected !== undefined && best.end !== this.startedAt && lastTermOf(best) !== this.lastElected) {
      this.hasPanicked = true;
      this.timeline.compute = undefined;
      return undefined;
    }
    // A relay can end in the middle of a record. The pageserver never gets there, so it gives no base backup.
    const hasNoBackup =
      !Number.isInteger(best.end) || (best.end === ingested?.memory && !neon.pageserver!.isStartable(timeline));
    if (this.startedAt === undefined && hasNoBackup) return this.failToStart(continueIn(term, best));
    this.startedAt ??= best.end;
    // Without WAL on its voters it has only the pageserver's base backup.
    this.author ??= { previous: authorAt(best, best.end) ?? ingested?.authors[best.end] };
    this.lastElected = term;
    this.end = Math.max(this.end, best.end);
    const log = prefixOf(continueIn(term, best, this.author), this.end);
    const lose = () => timeline.heldIn(log) < timeline.acknowledged.end && neon.loseCommits(timeline, ids);
    // A relay takes no WAL from it, so such an election alone replaces nothing.
    this.onFirstEffect = voters.some(isRelay) ? lose : undefined;
    if (this.onFirstEffect === undefined) lose();
    if (best !== voted) timeline.hasEverForked = true;
    return log;
  }

  /** Its election reaches the safekeepers, but it writes nothing. Another compute tries again. */
  private failToStart(log: Log): Log {
    const { neon, timeline } = this;
    this.uncommittedMax = -Infinity;
    this.startedAt = log.end;
    neon.time.after(FAILED_START_MS, () => {
      this.cutOffFrom = timeline.computeList;
      this.restart();
    });
    neon.time.after(START_AGAIN_MS, () => timeline.compute === this && neon.startCompute(timeline));
    return log;
  }

  /** If the safekeeper refuses the compute, or the compute cannot read the WAL, the connection ends and is made again a second later. */
  protected override streamFrom(replica: Replica, log: Log): number | undefined {
    const [id, connection] = [...this.connections].find(([, each]) => each.replica === replica)!;
    const from = this.agreeOnStart(id, replica, log);
    if (from === undefined) connection.isHidden = this.neon.options.hidesStarved;
    return from;
  }

  /** By the terms' numbers, as the walproposer compares them. A safekeeper never cuts WAL that it knows to be committed. */
  private agreeOnStart(id: number, replica: Replica, log: Log): number | undefined {
    this.end = Math.max(this.end, this.leader!.log.end);
    const own = replica.log.history.filter(({ start }) => start <= replica.log.end);
    let shared = 0;
    while (shared < own.length && own[shared]!.term === log.history[shared]?.term) shared++;
    if (own.slice(0, shared).some(({ start }, at) => start !== log.history[at]!.start)) return undefined;
    const ends = [log.history[shared]?.start ?? Infinity, own[shared]?.start ?? replica.log.end];
    const from = shared === 0 ? log.history[0]!.start : Math.min(...ends);
    if (from < replica.commit) return undefined;
    // "truncate_wal called on non-written WAL"
    if (replica.log.history.length > 0 && from > replica.log.end) return undefined;
    if (replica.log.history.length === 0 && from > 0) Object.assign(replica, { start: from, commit: from });
    const hasPeer = [...this.connections.values()].some(
      (other) => other.status === 'Streaming' && (other.replica.start ?? 0) <= from,
    );
    if (from >= this.startedAt! || hasPeer) return from;
    if (from < replica.log.end) this.neon.emit('truncation', this.timeline, this.neon.safekeeper(id), log);
    replica.log = prefixOf(log, from);
    return undefined;
  }
}

function isRelay({ log, start = 0 }: Replica): boolean {
  return log.end > start && lastTermOf(log) === 0;
}
