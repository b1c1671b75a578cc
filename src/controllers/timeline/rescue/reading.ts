import { isDeepStrictEqual } from 'node:util';
import { isUnderWay } from '../../../domain/rescue/rescue.ts';
import type { PageserverReading } from '../../access/pageservers/positions.ts';
import type { Observed } from '../steps.ts';

// The operator reads the pageserver's position in the background. A rescue acts on that position only if it was read recently.

const READING_AGE_MAX_MS = 5_000;
const PLANNED_WITH = ['lowestLsn', 'highestLsn', 'uploadedLsn', 'branches', 'startedMs'] as const;
export const NOT_ASKED: PageserverReading = { answer: { kind: 'NotConfigured' }, ageMs: 0, unmovedMs: 0 };

export function readPageserver(observed: Observed): PageserverReading | undefined {
  const { cluster, timeline, record, rescue } = observed;
  if (cluster.pageservers === undefined) return NOT_ASKED;
  const { positions } = cluster.pageservers;
  // If the pageserver's position was read too long ago, reconcile again as soon as the pageserver responds. A rescue that is under way does
  // not need that, because it is reconciled at short intervals anyway.
  const waits = !isRecent(observed, positions.read(timeline)) && !isUnderWay(rescue);
  return positions.read(timeline, waits ? () => cluster.enqueue(record, 'user') : undefined);
}

/**
 * Whether the pageserver's position is recent enough. Its age is measured at the moment when this reconcile began to read the replicas, and
 * may be at most `READING_AGE_MAX_MS`. Measuring the age now would not work: if a safekeeper's machine is dead, every reconcile waits for
 * that safekeeper, and the position would always seem too old.
 */
export function isRecent({ clock, readAtMs }: Observed, reading: PageserverReading | undefined): boolean {
  return reading !== undefined && clock.monotonicMs() - reading.ageMs >= readAtMs - READING_AGE_MAX_MS;
}

/**
 * A rescue's plan was made with a response of the pageserver (`answer`) that was too old. Returns true if the rescue may start anyway,
 * because a newer response confirms the old one. Both of these must hold:
 * - The newer response has the same values in all fields that the plan depends on (`PLANNED_WITH`).
 * - The newer response may itself be too old by the next reconcile, because planning is slow. If it is still fresh, the rescue can simply
 *   wait for the next reconcile.
 */
export function isConfirmedMeanwhile(observed: Observed, { answer }: PageserverReading): boolean {
  const later = observed.cluster.pageservers?.positions.read(observed.timeline);
  if (later === undefined || later.ageMs < READING_AGE_MAX_MS / 2 || !isRecent(observed, later)) return false;
  const now = later.answer;
  return (
    now.kind === 'Position' &&
    answer.kind === 'Position' &&
    PLANNED_WITH.every((each) => isDeepStrictEqual(now[each], answer[each]))
  );
}
