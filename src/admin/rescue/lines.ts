import type { RescueEntry } from '../../api/rescue.ts';
import type { SafekeeperTimeline } from '../../api/resources.ts';
import { countOf } from '../../base/text.ts';
import { IF_DUMP_HANGS } from '../../domain/next-steps/rescue-steps.ts';
import { describePosition, storyOf } from '../../status/model/rescue-story.ts';
import type { Note } from './survey.ts';

// What `rescue` prints.

/**
 * Where a timeline stands in the command `rescue`. `Ready`: the command can write the person's decision for the timeline. `Healed`: the
 * timeline needs no rescue any more. `Changed`: the plan that the person was shown is no longer the current plan.
 */
export type Result = 'Ready' | 'Refused' | 'UnderWay' | 'Rescued' | 'Healed' | 'Changed' | 'Retired' | 'Cancelled';

export interface Case {
  readonly timeline: SafekeeperTimeline;
  readonly result: Result;
  /** Why the timeline's rescue cannot begin or continue. */
  readonly note?: Note | undefined;
}

/** The most timelines that are listed in each group of the output. `-o json` lists all timelines. */
const SHOWN_MAX = 10;

/** Describes the rescue plans. Timelines whose plans have the same description share one paragraph. */
export function planLines(cases: readonly Case[], nowMs: number): string[] {
  return groupsOf(cases, (each) => storyLines(each, nowMs).join('\n')).flatMap((group) => [
    `${countOf(group.length, 'timeline')}${group[0]?.result === 'UnderWay' ? ', already being rescued' : ''}`,
    ...(group[0] === undefined ? [] : storyLines(group[0], nowMs)),
    ...listOf(group, (each) => `${nameOf(each)}${positionOf(each, nowMs)}`),
    '',
  ]);
}

function storyLines({ timeline, note }: Case, nowMs: number): string[] {
  const entry = timeline.status?.rescue;
  const story = entry === undefined || entry.refusal !== undefined ? [] : storyOf(entry, nowMs);
  const refusal = note === undefined ? [] : [{ label: 'Refused', texts: [note.problem] }];
  return [...story, ...refusal].flatMap(({ label, texts }) =>
    texts.map((text, index) => `  ${(index === 0 ? label : '').padEnd(9)}${text}`),
  );
}

function positionOf({ timeline }: Case, nowMs: number): string {
  const entry = timeline.status?.rescue;
  return entry === undefined || entry.refusal !== undefined ? '' : `  ${describePosition(entry, nowMs)}`;
}

/** Counts the timelines in each phase of their rescues, for example `11 uploading, 3 rescued`. */
export function progressLine(cases: readonly Case[]): string {
  const wordOf = ({ result, timeline }: Case) => {
    const phase = timeline.status?.rescue?.phase ?? 'Planned';
    if (result !== 'UnderWay') return result.toLowerCase();
    return phase === 'Planned' ? 'waiting for the operator' : phase === 'Done' ? 'ending' : phase.toLowerCase();
  };
  return groupsOf(cases, wordOf)
    .flatMap((group) => (group[0] === undefined ? [] : `${group.length} ${wordOf(group[0])}`))
    .sort()
    .join(', ');
}

/** Describes the result of each timeline's rescue, and what the person should do next. */
export function resultLines(cases: readonly Case[], nowMs: number): string[] {
  return groupsOf(cases, adviceOf).flatMap((group) => [
    `${countOf(group.length, 'timeline')}: ${group[0] === undefined ? '' : adviceOf(group[0])}`,
    ...listOf(group, (each) => `${nameOf(each)}${each.result === 'Rescued' ? positionOf(each, nowMs) : ''}`),
  ]);
}

function adviceOf({ result, note, timeline }: Case): string {
  const { rescue, internal, message = '' } = timeline.status ?? {};
  const advice: Record<Result, string> = {
    Healed: 'no rescue is needed any more.',
    Changed: 'the remaining WAL or replicas have changed. Run rescue again for the new plan.',
    UnderWay: 'still being rescued. The operator goes on; run rescue again to follow it.',
    Cancelled: 'the rescue is cancelled.',
    Retired: message,
    Ready: 'not rescued.',
    Refused: `not rescued. ${note?.problem ?? ''}`,
    Rescued: internal?.rescue?.ownTerm === undefined ? adviceAfter(rescue ?? {}) : 'rescued. Restart its computes.',
  };
  return advice[result];
}

function adviceAfter({ survivor, compute, foreignTerm, walLostBytes = 0 }: Partial<RescueEntry>): string {
  if (compute === 'Resumed') return 'rescued. The compute has sent its WAL and goes on, without a restart.';
  if (compute === 'Stuck')
    return `rescued, but the compute does not send its WAL. The newest rows may exist only in its cache: save them with pg_dump, then restart it. ${IF_DUMP_HANGS}`;
  if (foreignTerm !== undefined)
    return `rescued. A compute may have written another history, which the rescued timeline lacks. If that compute still runs, save its new rows with pg_dump, then restart it. ${IF_DUMP_HANGS}`;
  if (compute === 'Started')
    return `rescued. A compute has connected. ${walLostBytes > 0 ? 'If that compute has been running since before the loss, it sends the lost WAL again. The rescue could not verify this, so it still lists that WAL as lost. ' : ''}If the compute does not commit, save its rows with pg_dump, then restart it. ${IF_DUMP_HANGS}`;
  if (survivor !== undefined) return 'rescued. A running compute goes on. Restart computes that hang at startup.';
  return 'rescued. Restart computes that hang at startup. Do not restart a compute that still runs: it continues on the new replicas when it reaches the safekeepers.';
}

export function noteLines({ problem, command }: Note): string[] {
  return command === undefined ? [problem] : [problem, `    $ ${command}`];
}

/** Lists the group's timelines, each with its suggested command. If all have the same command, it is printed only once, at the end. */
function listOf(group: readonly Case[], describe: (each: Case) => string): string[] {
  const commands = new Set(group.map(({ note }) => note?.command));
  const commandOf = (each: Case | undefined) =>
    each?.note?.command === undefined ? [] : [`    $ ${each.note.command}`];
  return [
    ...group
      .slice(0, SHOWN_MAX)
      .flatMap((each) => [`    ${describe(each)}`, ...(commands.size > 1 ? commandOf(each) : [])]),
    ...(group.length > SHOWN_MAX ? [`    and ${group.length - SHOWN_MAX} more, which -o json lists`] : []),
    ...(commands.size === 1 ? commandOf(group[0]) : []),
  ];
}

function nameOf({ timeline }: Case): string {
  return timeline.metadata.name;
}

/** Groups the timelines by `keyOf`. Within each group, the timelines that lose the most WAL come first. */
function groupsOf(cases: readonly Case[], keyOf: (each: Case) => string): Case[][] {
  const lost = ({ timeline }: Case) => timeline.status?.rescue?.walLostBytes ?? 0;
  const sorted = cases.toSorted((a, b) => lost(b) - lost(a));
  return [...Map.groupBy(sorted, keyOf).values()];
}
