import type { RecoveryEntry } from '../../api/timeline-status.ts';
import type { Glyphs } from '../../terminal/glyphs.ts';
import { type Line, span } from '../../terminal/line.ts';
import { formatAge, formatBytes } from '../../terminal/quantities.ts';
import type { ViewContext } from './view-context.ts';

/** Progress of a recovery. */
export interface Progress {
  readonly bytesDone: number | undefined;
  readonly bytesExpected: number | undefined;
  /** Undefined until there is enough data. */
  readonly bytesPerSecond: number | undefined;
  readonly leftMs: number | undefined;
}

/** The average rate of a recovery since its start, in bytes per second. Undefined if the progress is unknown. */
export function averageRate({ startedAt, bytesDone }: RecoveryEntry, nowMs: number): number | undefined {
  const elapsedMs = nowMs - Date.parse(startedAt);
  // Less than a second gives no useful rate: `startedAt` has whole seconds, and comes from the operator's clock, which
  // may differ from ours.
  return bytesDone === undefined || !(elapsedMs >= 1_000) ? undefined : (bytesDone / elapsedMs) * 1_000;
}

export function progressOf(recovery: RecoveryEntry, bytesPerSecond: number | undefined): Progress {
  const { bytesDone, bytesExpected } = recovery;
  const isKnown = bytesDone !== undefined && bytesExpected !== undefined && bytesPerSecond !== undefined;
  const left = isKnown && bytesPerSecond > 0 ? (bytesExpected - bytesDone) / bytesPerSecond : undefined;
  return {
    bytesDone,
    bytesExpected,
    bytesPerSecond,
    // `bytesExpected` is only an estimate, so `bytesDone` can exceed it.
    leftMs: left === undefined ? undefined : Math.max(0, left * 1_000),
  };
}

interface Sample {
  readonly atMs: number;
  readonly bytes: number;
}

const WINDOW_MS = 30_000;
/** The operator writes the progress every 5 s, so `WINDOW_MS` normally holds fewer samples than this. */
const SAMPLES_MAX = 16;

/** Rates of running recoveries over the last half minute. */
export class RateTracker {
  private readonly samples = new Map<string, { readonly startedAt: string; readonly seen: Sample[] }>();

  /**
   * Takes a sample of the recovery of the timeline `key`, and returns its rate in bytes per second. Until there are two
   * samples, that is the average since the recovery's start.
   */
  rate(key: string, recovery: RecoveryEntry, nowMs: number): number | undefined {
    const { bytesDone, startedAt } = recovery;
    if (bytesDone === undefined) return undefined;
    const known = this.samples.get(key);
    const entry = known?.startedAt === startedAt ? known : { startedAt, seen: [] };
    this.samples.set(key, entry);
    const { seen } = entry;
    if (seen.at(-1)?.bytes !== bytesDone) seen.push({ atMs: nowMs, bytes: bytesDone });
    while (seen.length > SAMPLES_MAX || (seen.length > 2 && nowMs - (seen[0]?.atMs ?? nowMs) > WINDOW_MS)) seen.shift();
    const [first, last] = [seen[0], seen.at(-1)];
    if (first === undefined || last === undefined || last.atMs - first.atMs < 1_000) {
      return averageRate(recovery, nowMs);
    }
    // If the next sample is overdue, count the extra time too, so that the rate of a stalled recovery falls.
    const untilMs = Math.max(last.atMs, nowMs - SAMPLE_INTERVAL_MS);
    return ((last.bytes - first.bytes) / (untilMs - first.atMs)) * 1_000;
  }

  /** Forgets recoveries whose key is not in `keys`. */
  keepOnly(keys: ReadonlySet<string>): void {
    for (const key of this.samples.keys()) if (!keys.has(key)) this.samples.delete(key);
  }
}

/** A gap of up to this length between two samples is normal. */
const SAMPLE_INTERVAL_MS = 6_000;

/** Progress of a recovery as a bar. */
export function recoveryBar({ bytesDone = 0, bytesExpected = 0 }: RecoveryEntry, cells: number, glyphs: Glyphs): Line {
  const full = bytesExpected === 0 ? 0 : Math.min(cells, Math.floor((bytesDone / bytesExpected) * cells));
  return [span(glyphs.full.repeat(full), 'cyan'), span(glyphs.empty.repeat(cells - full), 'dim')];
}

/** `from 1: 45.0 MiB of 210 MiB, 12.1 MiB/s, 14s left`, or when the next attempt starts. */
export function describeRecovery(key: string, recovery: RecoveryEntry, { nowMs, rateOf }: ViewContext): string {
  const { donor, attempt, forced, nextAttemptAt, startedAt } = recovery;
  const waitMs = Date.parse(nextAttemptAt ?? '') - nowMs;
  const extra = forced ? ', forced (may lose commits)' : '';
  if (!Number.isNaN(waitMs)) {
    const when = waitMs > 0 ? `in ${formatAge(waitMs)}` : 'now';
    return `from ${donor}: attempt ${attempt} failed, the next one ${when}${extra}`;
  }
  const progress = progressOf(recovery, rateOf(key, recovery));
  const parts = [amount(progress, startedAt, nowMs), rate(progress), attempt > 1 ? `attempt ${attempt}` : ''];
  return `from ${donor}: ${parts.filter((part) => part !== '').join(', ')}${extra}`;
}

/** `25%, 12.1 MiB/s, 14s left`; empty when nothing is known. */
export function summarizeProgress(recovery: RecoveryEntry, bytesPerSecond: number | undefined): string {
  const progress = progressOf(recovery, bytesPerSecond);
  const { bytesDone, bytesExpected } = progress;
  const isKnown = bytesDone !== undefined && bytesExpected !== undefined && bytesExpected > 0;
  const percent = isKnown ? `${Math.min(100, Math.floor((bytesDone / bytesExpected) * 100))}%` : '';
  return [percent, rate(progress)].filter((part) => part !== '').join(', ');
}

/** How much was copied, or else how long the copy has run. Only agents report the progress of a pull; Neon's safekeepers do not. */
function amount({ bytesDone, bytesExpected }: Progress, startedAt: string, nowMs: number): string {
  const expected = bytesExpected === undefined ? '' : ` of ${formatBytes(bytesExpected)}`;
  if (bytesDone !== undefined) return `${formatBytes(bytesDone)}${expected}`;
  const sinceMs = nowMs - Date.parse(startedAt);
  const since = Number.isNaN(sinceMs) ? '' : ` for ${formatAge(sinceMs)}`;
  return `copying${bytesExpected === undefined ? '' : ` ${formatBytes(bytesExpected)}`}${since}`;
}

function rate({ bytesPerSecond, leftMs }: Progress): string {
  if (bytesPerSecond === undefined) return '';
  const left = leftMs === undefined ? '' : `, ${formatAge(leftMs)} left`;
  return `${formatBytes(bytesPerSecond)}/s${left}`;
}
