import { assertNever } from '../base/assert.ts';
import { formatTenantTimelineId, type TenantTimelineId } from '../domain/ids.ts';
import { type Lacking, LACKING_MAX, type RestoreSummary, type TimelineOutcome } from './outcome.ts';

/** Receives the events of a restore. */
export interface RestoreListener {
  /** More timelines were found. */
  onFound(count: number): void;
  /** Some peers have not responded, or a list of timelines could not be read. `problems` has one line for each. */
  onSilence(problems: readonly string[]): void;
  /** The restore of a timeline waits, or will be repeated. Called once for each reason. */
  onLater(id: TenantTimelineId, reason: string, message: string): void;
  onEnded(id: TenantTimelineId, outcome: TimelineOutcome): void;
}

export const NO_LISTENER: RestoreListener = {
  onFound: () => undefined,
  onSilence: () => undefined,
  onLater: () => undefined,
  onEnded: () => undefined,
};

export type Counts = Pick<RestoreSummary, 'restored' | 'kept' | 'notOurs' | 'refused' | 'failed'>;

const WAITS_SHOWN = 10;

/** Progress of a restore, for its summary and its display. */
export class Tally {
  private readonly listener: RestoreListener;
  private readonly count = { restored: 0, kept: 0, notOurs: 0, refused: 0, failed: 0 };
  private readonly waiting = new Map<string, { readonly reason: string; readonly message: string }>();
  private readonly lackingFirst: Lacking[] = [];
  private restoredBefore = 0;
  private knownCount = 0;
  private leftOutCount = 0;
  private silence = '';

  constructor(listener: RestoreListener = NO_LISTENER) {
    this.listener = listener;
  }

  get counts(): Counts {
    return { ...this.count, notOurs: this.count.notOurs + this.leftOutCount };
  }

  /** Number of timelines that may have to be restored. */
  get known(): number {
    return this.knownCount;
  }

  /** Number of timelines that are done. */
  get ended(): number {
    const { restored, kept, notOurs, refused, failed } = this.count;
    return restored + kept + notOurs + refused + failed;
  }

  get lacking(): readonly Lacking[] {
    return this.lackingFirst;
  }

  /** Number of waiting timelines by reason. */
  waitingByReason(): ReadonlyMap<string, number> {
    const counts = new Map<string, number>();
    for (const { reason } of this.waiting.values()) counts.set(reason, (counts.get(reason) ?? 0) + 1);
    return counts;
  }

  /**
   * What the restore still waits for, for people: unreachable peers, and each reason for which timelines wait, with the number of
   * those timelines.
   */
  waitsFor(): readonly string[] {
    const messages = [...this.waiting.values(), ...this.lackingFirst.map(({ outcome }) => outcome)];
    const counts = new Map<string, number>();
    for (const { message } of messages) counts.set(message, (counts.get(message) ?? 0) + 1);
    const timelines = [...counts].map(
      ([message, count]) => `${count} ${count === 1 ? 'timeline' : 'timelines'}: ${message}`,
    );
    return [...(this.silence === '' ? [] : this.silence.split('\n')), ...timelines].slice(0, WAITS_SHOWN);
  }

  /** Resets the counts for another run. Only `restoredInAllRuns` keeps counting. */
  restart(): void {
    this.restoredBefore += this.count.restored;
    for (const name of Object.keys(this.count) as Array<keyof Counts>) this.count[name] = 0;
    this.waiting.clear();
    this.lackingFirst.length = 0;
    this.knownCount = 0;
    this.leftOutCount = 0;
  }

  get restoredInAllRuns(): number {
    return this.restoredBefore + this.count.restored;
  }

  found(count: number): void {
    this.knownCount += count;
    if (count > 0) this.listener.onFound(count);
  }

  /** Sets how many timelines are known to belong to other safekeepers. */
  ofOthers(count: number): void {
    this.leftOutCount = count;
  }

  silent(problems: readonly string[]): void {
    const silence = problems.join('\n');
    if (silence !== this.silence && problems.length > 0) this.listener.onSilence(problems);
    this.silence = silence;
  }

  later(id: TenantTimelineId, reason: string, message: string): void {
    const key = formatTenantTimelineId(id);
    const before = this.waiting.get(key)?.reason;
    this.waiting.set(key, { reason, message });
    if (before === reason) return;
    this.listener.onLater(id, reason, message);
  }

  end(id: TenantTimelineId, outcome: TimelineOutcome): void {
    this.waiting.delete(formatTenantTimelineId(id));
    this.count[countOf(outcome)]++;
    if ((outcome.kind === 'Refused' || outcome.kind === 'Failed') && this.lackingFirst.length < LACKING_MAX) {
      this.lackingFirst.push({ tenantId: id.tenantId, timelineId: id.timelineId, outcome });
    }
    this.listener.onEnded(id, outcome);
  }
}

function countOf({ kind }: TimelineOutcome): keyof Counts {
  switch (kind) {
    case 'Restored':
      return 'restored';
    case 'Kept':
      return 'kept';
    case 'NotOurs':
      return 'notOurs';
    case 'Refused':
      return 'refused';
    case 'Failed':
      return 'failed';
    default:
      return assertNever(kind);
  }
}
