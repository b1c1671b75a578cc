import { countOf } from '../../base/text.ts';
import { formatTenantTimelineId } from '../../domain/ids.ts';
import type { OnPartial } from '../../domain/start/start-rule.ts';
import { isComplete, type Lacking, type RestoreSummary, type Verdict, verdictOf } from '../../restore/outcome.ts';
import { mayStart } from '../../restore/restore.ts';
import { formatBytes, formatSeconds } from '../../terminal/quantities.ts';
import { EXIT } from '../process/errors.ts';

const LACKING_SHOWN = 20;

export function exitCodeOf(summary: RestoreSummary, onPartial: OnPartial): number {
  const starts = summary.starts !== undefined || (onPartial === 'continue' && mayStart({ onPartial }, summary));
  return starts ? EXIT.done : EXIT_OF[verdictOf(summary)];
}

const EXIT_OF: Readonly<Record<Verdict, number>> = {
  Everything: EXIT.done,
  // A new safekeeper is not yet a member of any timeline, and must be able to start all the same.
  NoneOurs: EXIT.done,
  Part: EXIT.partly,
  Nothing: EXIT.failed,
  Refused: EXIT.refused,
};

const VERDICT_TEXT: Readonly<Record<Verdict, string>> = {
  Everything: 'Everything is there',
  NoneOurs: 'No timeline belongs to this safekeeper',
  Part: 'Only some timelines are there',
  Nothing: 'Nothing was restored',
  Refused: 'Nothing was restored, for safety',
};

/** The result of a restore as text for people, including the timelines that could not be restored. */
export function summaryLines(summary: RestoreSummary): string[] {
  const { restored, kept, refused, failed, untried, notOurs, bytes, durationMs, lacking, unknown, stopped } = summary;
  const counts = [
    `${countOf(restored, 'timeline')} restored`,
    ...(kept > 0 ? [`${kept} there already`] : []),
    ...(refused > 0 ? [`${refused} refused`] : []),
    ...(failed > 0 ? [`${failed} failed`] : []),
    ...(untried > 0 ? [`${untried} not tried`] : []),
    ...(notOurs > 0 ? [`${notOurs} belonging to other safekeepers`] : []),
  ];
  const groups = groupLacking(lacking).slice(0, LACKING_SHOWN);
  const hidden = refused + failed - groups.reduce((count, { ids }) => count + ids.length, 0);
  return [
    `${VERDICT_TEXT[verdictOf(summary)]}: ${counts.join(', ')}; ${formatBytes(bytes)} in ${formatSeconds(durationMs)}.`,
    ...(stopped === undefined ? [] : [`Stopped: ${stopped.message}`]),
    ...unknown.map((problem) => `There may be more timelines: ${problem}`),
    ...groups.map(({ ids, why }) => `${ids.length === 1 ? ids[0] : `${ids.length} timelines`}: ${why}`),
    ...(hidden > 0 ? [`and ${hidden} more`] : []),
    ...(isComplete(summary) || summary.starts !== undefined ? [] : ['Run the same command again to continue.']),
    ...explain(summary),
    ...describeDeparted(summary.departed),
    ...(summary.leavesMark === true
      ? [
          'An earlier, unfinished restore of this disk used another list of timelines. Run restore once without ' +
            '--timelines-file, so that this disk counts as completely restored.',
        ]
      : []),
  ];
}

/** Tells people how many replicas were moved to quarantine because their timelines have moved to other safekeepers. */
export function describeDeparted(count = 0): string[] {
  if (count === 0) return [];
  const whose = count === 1 ? '1 old replica has' : `${count} old replicas have`;
  return [`${whose} moved to quarantine/: other safekeepers have the ${count === 1 ? 'timeline' : 'timelines'} now.`];
}

/** Groups missing timelines by reason. */
function groupLacking(lacking: readonly Lacking[]): Array<{ readonly why: string; readonly ids: readonly string[] }> {
  const byReason = Map.groupBy(lacking, ({ outcome }) => `${outcome.reason}: ${outcome.message}`);
  return [...byReason].map(([why, timelines]) => ({ why, ids: timelines.map(formatTenantTimelineId) }));
}

/** Explains what the counts in the summary do not show, such as why the safekeeper can start with missing timelines. */
function explain(summary: RestoreSummary): string[] {
  const { notOurs, safekeeperId, restored, kept, starts, sealed = 0 } = summary;
  if (sealed > 0) {
    const which = sealed === 1 ? '1 replica is sealed, and does' : `${sealed} replicas are sealed, and do`;
    return [
      `The safekeeper can start. ${which} not vote until a later run of restore has restored ${sealed === 1 ? 'it' : 'them'}.`,
    ];
  }
  if (starts === 'Unrepaired')
    return [
      'The safekeeper can start: the replicas that were not restored cannot vote with missing WAL. The next run of restore tries them again.',
    ];
  if (starts === 'Ordered')
    return ['A user has ordered the safekeeper to start. The operator restores what is missing, as far as it can.'];
  if (starts === 'LeftToOperator')
    return [
      'The safekeeper can start, and the operator restores the missing timelines. Computes do not create those timelines again ' +
        'if their neon.safekeepers begins with the generation (g#N:).',
    ];
  if (isComplete(summary) && restored + kept + notOurs === 0) {
    return ['No safekeeper has any timeline: this cluster is new, or all its disks were lost.'];
  }
  if (summary.hasUnconfirmedId === true) {
    const claim = `This disk now belongs to safekeeper ${safekeeperId}. The id comes from --id and could not be verified`;
    const evidence =
      notOurs > 0
        ? `no timeline on this disk lists its members. A wrong id could be why restore skipped ${countOf(notOurs, 'timeline')} as belonging to other safekeepers`
        : 'no timeline on this disk lists its members';
    return [`${claim}: ${evidence}. If the id is wrong, empty the data directory and restore it with the right one.`];
  }
  if (verdictOf(summary) !== 'NoneOurs') return [];
  if (summary.departed !== undefined)
    return ['This safekeeper has no timelines any more: other safekeepers have them now.'];
  // Either the safekeeper is new, or its id is wrong. Only a person can tell which.
  const problem = `There are timelines (${notOurs}), but safekeeper ${safekeeperId} is a member of none`;
  return [`${problem}. That is expected for a new safekeeper; otherwise the id is wrong.`];
}

/** Result for programs, in one line. */
export function summaryJson(summary: RestoreSummary): string {
  const { safekeeperId, lacking, durationMs, ...same } = summary;
  const [message] = explain(summary);
  return JSON.stringify({
    result: verdictOf(summary),
    message,
    safekeeper: safekeeperId.toString(),
    ...same,
    duration_ms: Math.round(durationMs),
    lacking: lacking.map(({ tenantId, timelineId, outcome }) => ({
      tenant: tenantId,
      timeline: timelineId,
      reason: outcome.reason,
      message: outcome.message,
    })),
  });
}
