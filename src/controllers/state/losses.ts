import type { LossEntry } from '../../api/cluster-records.ts';
import { type Clock, formatTimestamp } from '../../base/clock.ts';
import { parseSafekeeperId, type SafekeeperId } from '../../domain/ids.ts';
import type { ProcessStart } from '../../domain/observation.ts';

/**
 * A replica that its safekeeper should have, but does not. The grace period, the storm brake, the status and the
 * metrics all use this entry.
 */
export interface Loss {
  /** When the loss was first seen: as monotonic time in ms, and as a timestamp for people. */
  readonly sinceMs: number;
  readonly since: string;
  /**
   * The start time of the safekeeper process that has reported the replica as missing. If this time is unchanged at a later read, the
   * safekeeper has not restarted. So the replica cannot have been restored and lost a second time between the two reads.
   */
  readonly process: ProcessStart | undefined;
  /** Monotonic time in ms at which the safekeeper's current process first reported the replica as missing. */
  readonly reportedSinceMs: number;
  /**
   * When to try copying the replica again (monotonic time in ms), after a copy was refused because the timeline's directory already exists.
   * That refusal means that the safekeeper has files of the timeline on its disk, but cannot load them.
   */
  readonly unloadableUntilMs?: number | undefined;
  /**
   * Set if the replica is probably sealed, although its pod reports no seal. Only `restore` reports seals, so a seal goes unreported if the
   * pod has since started without `restore`. The operator suspects such a seal when a rescue finds that the timeline's directory already
   * exists, and so cannot create the replica.
   */
  readonly hasUnreportedSeal?: true;
}

export type Losses = ReadonlyMap<SafekeeperId, Loss>;
export const NO_LOSSES: Losses = new Map();

/**
 * The delay before the next pull, after a pull has failed because the timeline's directory already exists on the recipient. The delay is
 * long, because such a pull downloads everything in vain, and only a person can remove the directory.
 */
export const UNLOADABLE_RETRY_MS = 60 * 60_000;
/**
 * The delay before the next attempt to copy a timeline, after a seal (a placeholder left by `restore`) has blocked the copy. The delay is
 * short, because a person may remove the seal, and the operator notices the removal only by trying again.
 */
const SEAL_RETRY_MS = 45_000;

/** When to try again after a pull has failed because the timeline's directory already exists. Undefined once that time has come. */
export function nextPullAtMs({ unloadableUntilMs }: Loss, isSealed: boolean, nowMs: number): number | undefined {
  if (unloadableUntilMs === undefined || unloadableUntilMs <= nowMs) return undefined;
  return isSealed ? Math.min(unloadableUntilMs, nowMs + SEAL_RETRY_MS) : unloadableUntilMs;
}

const CLOCK_STEP_MS = 5_000;

type Now = Pick<Clock, 'monotonicMs' | 'wallTimeMs'>;

/**
 * Creates or updates the `Loss` for a replica that its safekeeper has just reported as missing. `process` is the safekeeper's start time.
 * The earlier `Loss` (`known`) is returned unchanged if the safekeeper has not restarted since. If it may have restarted, the new `Loss`
 * keeps only the time at which the loss began.
 */
export function reportedLoss(known: Loss | undefined, process: ProcessStart | undefined, clock: Now): Loss {
  if (known !== undefined && process !== undefined && known.process === process) return known;
  const nowMs = clock.monotonicMs();
  return {
    sinceMs: known?.sinceMs ?? nowMs,
    since: known?.since ?? formatTimestamp(clock.wallTimeMs()),
    process,
    reportedSinceMs: nowMs,
  };
}

/**
 * Recomputes the wall-clock time at which a replica was lost, if the system clock has been adjusted since. The time must stay right,
 * because a restarted operator compares these times to tell which replicas were lost together.
 */
export function withCorrectedDate(loss: Loss, clock: Now): Loss {
  const wallMs = clock.wallTimeMs() - (clock.monotonicMs() - loss.sinceMs);
  return Math.abs(wallMs - Date.parse(loss.since)) > CLOCK_STEP_MS ? { ...loss, since: formatTimestamp(wallMs) } : loss;
}

/**
 * Converts a lost replica to the form in which the status stores it. If the replica's files are on the disk but the safekeeper cannot load
 * them, the entry records that by omitting `lostSince`.
 */
export function lossEntry(
  id: SafekeeperId,
  { since, sinceMs, process, reportedSinceMs, unloadableUntilMs }: Loss,
): LossEntry {
  const isUnloadable = unloadableUntilMs !== undefined;
  const isSameProcess = process !== undefined && (isUnloadable || reportedSinceMs === sinceMs);
  return {
    safekeeperId: Number(id),
    lostSince: isUnloadable ? undefined : since,
    processStartedAt: isSameProcess ? new Date(process).toISOString() : undefined,
  };
}

/**
 * Combines a timeline's lost replicas into one string. If two timelines have the same string, their losses are stored identically in the
 * status.
 */
export function lossesKey(losses: Losses): string {
  let key = '';
  for (const [id, { since, sinceMs, process, reportedSinceMs, unloadableUntilMs }] of losses)
    key += `${id} ${since} ${process} ${reportedSinceMs === sinceMs} ${unloadableUntilMs === undefined};`;
  return key;
}

export function parseLosses(entries: readonly LossEntry[], clock: Now): Losses {
  const losses = new Map<SafekeeperId, Loss>();
  const nowMs = clock.monotonicMs();
  for (const { safekeeperId, lostSince, processStartedAt } of entries) {
    const id = parseSafekeeperId(safekeeperId);
    if (id === undefined) continue;
    const process = Date.parse(processStartedAt ?? '');
    const sinceMs = nowMs - Math.max(0, clock.wallTimeMs() - Date.parse(lostSince ?? '') || 0);
    losses.set(id, {
      sinceMs,
      since: lostSince ?? formatTimestamp(clock.wallTimeMs()),
      process: Number.isNaN(process) ? undefined : (process as ProcessStart),
      reportedSinceMs: sinceMs,
      unloadableUntilMs: lostSince === undefined ? nowMs + UNLOADABLE_RETRY_MS : undefined,
    });
  }
  return losses.size === 0 ? NO_LOSSES : losses;
}
