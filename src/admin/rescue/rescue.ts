import { findCondition } from '../../kube/reporting/conditions.ts';
import { annotations, TIMELINE_RESOURCE } from '../../api/names.ts';
import type { SafekeeperTimeline } from '../../api/resources.ts';
import { mapBounded } from '../../base/concurrency.ts';
import { countOf } from '../../base/text.ts';
import { nameSafekeepers } from '../../status/model/words.ts';
import { formatSeconds } from '../../terminal/quantities.ts';
import { confirm, type Session } from '../session.ts';
import { type Case, noteLines, planLines, progressLine, resultLines } from './lines.ts';
import { type Choice, listTimelines, type Note, survey } from './survey.ts';

export interface RescueOptions extends Choice {
  /** Safekeepers that the person has given up. */
  readonly gone: readonly number[];
  readonly deleteOutdated: boolean;
  readonly dryRun: boolean;
  readonly yes: boolean;
  readonly isJson: boolean;
  /** How long it follows the operator. */
  readonly timeoutMs: number;
  /** The command line for the same timelines, without what it allows. */
  readonly commandLine: string;
}

/** `None`: nothing was, or would be, rescued of what needs it. */
export type Rescued = 'All' | 'Some' | 'None';

const WRITES_AT_ONCE = 16;
const POLL_MS = 1_000;
/** The operator repeats a failed step every second. */
const PROBLEM_MS_MAX = 20_000;

/** Prints the operator's plans, asks once, writes the decisions, and follows them. */
export async function rescue(session: Session, options: RescueOptions): Promise<Rescued> {
  const { console } = session;
  const { isJson, dryRun, yes } = options;
  const say = (lines: readonly string[]) => {
    for (const line of lines) console[isJson ? 'warn' : 'print'](line);
  };
  const { timelines, notes } = await survey(session, options);
  let cases = timelines.map((timeline) => caseOf(timeline, options));
  say(
    cases.length + notes.length === 0
      ? ['No timeline needs a rescue.']
      : [...planLines(cases), ...notes.flatMap(noteLines)],
  );
  const ready = cases.filter(({ result }) => result === 'Ready');
  if (!dryRun && cases.some(({ result }) => result !== 'Refused')) {
    if (ready.length > 0) {
      say([
        `Keep computes and pageservers running. After the rescue of ${countOf(ready.length, 'timeline')}, a lost disk that is found cannot join.`,
      ]);
      if (!yes) await confirm(console, 'the word', 'rescue');
      await mapBounded(ready, WRITES_AT_ONCE, ({ timeline }) => decide(session, timeline));
    }
    cases = await follow(session, cases, options, say);
    say(['', ...resultLines(cases)]);
  }
  if (isJson) console.print(JSON.stringify({ timelines: cases.map(jsonOf), notes }, undefined, 2));
  const good = cases.filter(
    ({ result }) => result === 'Rescued' || result === 'Healed' || (dryRun && result !== 'Refused'),
  );
  if (good.length === cases.length && notes.length === 0) return 'All';
  return cases.every(({ result }) => result === 'Refused') ? 'None' : 'Some';
}

function caseOf(timeline: SafekeeperTimeline, { gone, deleteOutdated, commandLine }: RescueOptions): Case {
  const { rescue: entry, message = '', conditions } = timeline.status ?? {};
  const refuse = (problem: string, command?: string): Case => ({
    timeline,
    result: 'Refused',
    note: { problem, command },
  });
  if (entry === undefined || entry.phase === 'Done' || entry.phase === 'Abandoned')
    return refuse(`The operator has made no plan. ${message}`);
  const paused = findCondition(conditions, 'Paused');
  if (paused?.status === 'True') return refuse(paused.message, resumeCommand(timeline));
  if (entry.phase !== 'Planned') return { timeline, result: 'UnderWay' };
  if (entry.decision === undefined) return refuse(entry.problem ?? message, entry.command);
  const again = (ids: readonly number[], deletes: boolean) =>
    `${commandLine}${ids.length > 0 ? ` --gone ${ids.join(',')}` : ''}${deletes ? ' --delete-outdated' : ''}`;
  const absent = entry.absent.filter((id) => !gone.includes(id));
  if (absent.length > 0)
    return refuse(
      `More may be on ${nameSafekeepers(absent)}. Bring that disk back, or make sure that it never starts again, and say that it is gone.`,
      again([...gone, ...absent], deleteOutdated),
    );
  if (entry.deletes.length > 0 && !deleteOutdated)
    return refuse(
      'No restore container can move the outdated replicas to quarantine. Protect the cluster, or allow their deletion.',
      again(gone, true),
    );
  return { timeline, result: 'Ready' };
}

function resumeCommand({ metadata, spec }: SafekeeperTimeline): string {
  const isOwn = spec.paused === true || metadata.annotations?.[annotations.pausedUntil] !== undefined;
  return `kubectl safekeepers resume ${isOwn ? `skt/${metadata.name}` : `skc/${spec.clusterRef.name}`} -n ${metadata.namespace}`;
}

/** The value names the plan that was shown, so the operator carries out no other. */
async function decide({ client, signal }: Session, { metadata, status }: SafekeeperTimeline): Promise<void> {
  const patch = { metadata: { uid: metadata.uid, annotations: { [annotations.rescue]: status?.rescue?.decision } } };
  await client.mergePatch<SafekeeperTimeline>(TIMELINE_RESOURCE, metadata, patch, signal);
}

/** Until each has ended or needs a person, or the time is up. */
async function follow(
  session: Session,
  decided: readonly Case[],
  { selector, timeoutMs }: RescueOptions,
  say: (lines: readonly string[]) => void,
): Promise<Case[]> {
  const { clock, signal } = session;
  const startedMs = clock.monotonicMs();
  const names = new Set(decided.map(({ timeline }) => timeline.metadata.name));
  const problemsSinceMs = new Map<Case, number>();
  for (let shown = ''; ; await clock.sleep(POLL_MS, signal)) {
    const listed = await listTimelines(session, selector, ({ metadata }) => names.has(metadata.name));
    const current = new Map(listed.map((timeline) => [timeline.metadata.name, timeline]));
    const nowMs = clock.monotonicMs();
    const cases = decided.map((before): Case => {
      if (before.result === 'Refused') return before;
      const now = progressOf(before.timeline, current.get(before.timeline.metadata.name));
      if (now.note === undefined) problemsSinceMs.delete(before);
      else if (!problemsSinceMs.has(before)) problemsSinceMs.set(before, nowMs);
      const isLasting = nowMs - (problemsSinceMs.get(before) ?? nowMs) >= PROBLEM_MS_MAX;
      return isLasting ? { ...now, result: 'Refused' } : now;
    });
    const line = progressLine(cases);
    if (line !== shown) say([`${formatSeconds(nowMs - startedMs).padStart(7)}  ${line}`]);
    shown = line;
    if (cases.every(({ result }) => result !== 'UnderWay') || nowMs - startedMs >= timeoutMs) return cases;
  }
}

function progressOf(decided: SafekeeperTimeline, timeline: SafekeeperTimeline | undefined): Case {
  if (timeline === undefined) return { timeline: decided, result: 'Changed' };
  const { rescue: entry, conditions, message } = timeline.status ?? {};
  const isOurs = entry?.id === decided.status?.rescue?.id;
  const hasQuorum = findCondition(conditions, 'QuorumIntact')?.status === 'True';
  if (entry === undefined || !isOurs || entry.phase === 'Abandoned') {
    const result = hasQuorum ? 'Healed' : entry?.phase === 'Planned' ? 'Changed' : 'UnderWay';
    return { timeline, result };
  }
  const isAtRest = findCondition(conditions, 'Reconciling')?.reason !== 'Rescuing';
  if (entry.phase === 'Done' && isAtRest) return { timeline, result: 'Rescued' };
  // The ordinary plan copies a survivor, and reports its own obstacles.
  const isStalled = entry.phase === 'Copying' && findCondition(conditions, 'Stalled')?.status === 'True';
  const problem = entry.problem ?? (isStalled ? message : undefined);
  const note: Note | undefined = problem === undefined ? undefined : { problem, command: entry.command };
  return { timeline, result: 'UnderWay', note };
}

function jsonOf({ timeline: { metadata, spec, status }, result, note }: Case) {
  const { tenantId, timelineId, clusterRef } = spec;
  return {
    name: metadata.name,
    cluster: clusterRef.name,
    tenantId,
    timelineId,
    result,
    ...note,
    rescue: status?.rescue,
  };
}
