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
  // If the last known position of the pageserver is too old, reconcile again as soon as a new one arrives. Skip that while a rescue is
  // under way, because the timeline is then reconciled at short intervals anyway.
  const waits = !isRecent(observed, positions.read(timeline)) && !isUnderWay(rescue);
  return positions.read(timeline, waits ? () => cluster.enqueue(record, 'user') : undefined);
}

/**
 * Whether the pageserver's position was read recently enough to act on it. The age is measured at the moment when this reconcile began to
 * read the replicas, not now. If a safekeeper's machine is dead, every reconcile waits long for it, so the position would otherwise always
 * be too old.
 */
export function isRecent({ clock, readAtMs }: Observed, reading: PageserverReading | undefined): boolean {
  return reading !== undefined && clock.monotonicMs() - reading.ageMs >= readAtMs - READING_AGE_MAX_MS;
}

/**
 * A rescue may start only if its plan is based on a recent response of the pageserver. In a slow reconcile, the response (`answer`) can get
 * too old before it is used. This function lets the rescue start anyway if a recent response has arrived meanwhile, and agrees with
 * `answer` in all fields that the plan depends on.
 *
 * The result is false if that recent response is younger than half of `READING_AGE_MAX_MS`. The next reconcile can then simply plan with
 * it.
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
