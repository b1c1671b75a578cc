import type { RescueEntry } from '../../api/rescue.ts';
import type { SafekeeperTimeline } from '../../api/resources.ts';
import { countOf } from '../../base/text.ts';
import { nameSafekeepers } from '../../status/model/words.ts';
import { formatBytes } from '../../terminal/quantities.ts';
import type { Note } from './survey.ts';

// What `rescue` prints.

/** `Ready`: it can be decided. `Healed`: it needs no rescue any more. `Changed`: its plan is another by now. */
export type Result = 'Ready' | 'Refused' | 'UnderWay' | 'Rescued' | 'Healed' | 'Changed';

export interface Case {
  readonly timeline: SafekeeperTimeline;
  readonly result: Result;
  /** Why it does not go on. */
  readonly note?: Note | undefined;
}

/** Of each group. `-o json` has all. */
const SHOWN_MAX = 10;

/** One paragraph for each group of timelines with the same story. */
export function planLines(cases: readonly Case[]): string[] {
  return groupsOf(cases, (each) => storyOf(each).join('\n')).flatMap((group) => [
    `${countOf(group.length, 'timeline')}${group[0]?.result === 'UnderWay' ? ', already being rescued' : ''}`,
    ...(group[0] === undefined ? [] : storyOf(group[0])),
    ...listOf(group, (each) => `${nameOf(each)}${positionOf(each.timeline.status?.rescue)}`),
    '',
  ]);
}

function storyOf({ timeline, note }: Case): string[] {
  const entry = timeline.status?.rescue;
  const line = (label: string, ...texts: (string | false)[]) =>
    texts.filter((text) => text !== false).map((text, index) => `  ${(index === 0 ? label : '').padEnd(9)}${text}`);
  const refusal = note === undefined ? [] : line('Refused', note.problem);
  if (entry === undefined || entry.refusal !== undefined) return refusal;
  const { survivor, pageserverLsn, remoteLsn, hasCompute, walLostBytes, absent, deletes, foreignTerm } = entry;
  const hasRemoteWal = remoteLsn !== undefined && remoteLsn !== '0/0';
  const left = [
    survivor !== undefined && `the replica of safekeeper ${survivor}`,
    hasCompute && foreignTerm === undefined && 'a running compute',
    hasRemoteWal && survivor === undefined && 'WAL in remote storage',
    pageserverLsn !== undefined && 'the pageserver',
  ].filter((each) => each !== false);
  const unless =
    survivor === undefined && remoteLsn === undefined ? 'remote storage or a running compute' : 'a running compute';
  return [
    ...line('Left', left.join(', ')),
    ...line(
      'Goes on',
      survivor === undefined
        ? "at the pageserver's position, with all that remote storage and a running compute can add"
        : `from safekeeper ${survivor}, which is copied to the others`,
    ),
    ...line(
      'Lost',
      walLostBytes > 0 ? `committed WAL as listed, unless ${unless} has it` : 'no commit that the operator has seen',
      foreignTerm !== undefined && 'the commits of a compute that has started on outdated replicas',
    ),
    ...line(
      'Unknown',
      'whether the lost disks had later commits',
      survivor !== undefined &&
        pageserverLsn !== undefined &&
        remoteLsn === undefined &&
        "whether remote storage has more of the survivor's last segment",
      absent.length > 0 && `what ${nameSafekeepers(absent)} may have`,
      pageserverLsn === undefined && 'whether the pageserver is ahead, so that no compute starts: set spec.pageservers',
    ),
    ...line(
      'Changes',
      pageserverLsn !== undefined && "the tenant's checkpoint_timeout, if the pageserver has to upload; it is put back",
      pageserverLsn !== undefined && 'the tenant is attached again, if only that lets it upload',
      deletes.length > 0
        ? `the outdated replicas of ${nameSafekeepers(deletes)} are deleted after that upload`
        : 'bad replicas go to quarantine/: by a restart of each protected pod in turn, or else by you',
    ),
    ...refusal,
  ];
}

function positionOf(entry: RescueEntry | undefined): string {
  if (entry === undefined || entry.refusal !== undefined) return '';
  return `  at ${entry.lsn}${entry.walLostBytes > 0 ? `, without ${formatBytes(entry.walLostBytes)} of committed WAL` : ''}`;
}

/** `3 done, 11 uploading` */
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

/** What has come of it, and what to do next. */
export function resultLines(cases: readonly Case[]): string[] {
  return groupsOf(cases, adviceOf).flatMap((group) => [
    `${countOf(group.length, 'timeline')}: ${group[0] === undefined ? '' : adviceOf(group[0])}`,
    ...listOf(
      group,
      (each) => `${nameOf(each)}${each.result === 'Rescued' ? positionOf(each.timeline.status?.rescue) : ''}`,
    ),
  ]);
}

function adviceOf({ result, note, timeline }: Case): string {
  const { survivor, compute, foreignTerm } = timeline.status?.rescue ?? {};
  if (result === 'Healed') return 'no rescue is needed any more.';
  if (result === 'Changed') return 'what is left has changed. Run rescue again for the new plan.';
  if (result === 'UnderWay') return 'still being rescued. The operator goes on; run rescue again to follow it.';
  if (result !== 'Rescued') return `not rescued. ${note?.problem ?? ''}`;
  if (compute === 'Resumed') return 'rescued. The compute has sent its WAL and goes on, without a restart.';
  if (compute === 'Stuck')
    return 'rescued, but the compute does not send its WAL. Only its cache may have the newest rows: save them with pg_dump, then restart it.';
  if (foreignTerm !== undefined)
    return 'rescued. The compute has written another history: save its new rows with pg_dump, then restart it.';
  if (compute === 'Started')
    return 'rescued. A compute has connected. Only if it ran before the loss, it sends WAL that is listed as lost. If it does not commit, save its rows with pg_dump, then restart it.';
  if (survivor !== undefined) return 'rescued. A running compute goes on. Restart those that hang in their start.';
  return 'rescued. Restart computes that hang in their start. Leave one that still runs: it is taken over when it reaches the safekeepers.';
}

export function noteLines({ problem, command }: Note): string[] {
  return command === undefined ? [problem] : [problem, `    $ ${command}`];
}

/** A command that all share stands once. */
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

/** Timelines that lose most come first in each. */
function groupsOf(cases: readonly Case[], keyOf: (each: Case) => string): Case[][] {
  const lost = ({ timeline }: Case) => timeline.status?.rescue?.walLostBytes ?? 0;
  const groups = new Map<string, Case[]>();
  for (const each of cases.toSorted((a, b) => lost(b) - lost(a))) {
    const group = groups.get(keyOf(each)) ?? [];
    group.push(each);
    groups.set(keyOf(each), group);
  }
  return [...groups.values()];
}
