import { findCondition } from '../../kube/reporting/conditions.ts';
import { annotations, TIMELINE_RESOURCE } from '../../api/names.ts';
import type { SafekeeperTimeline } from '../../api/resources.ts';
import { mapBounded } from '../../base/concurrency.ts';
import { countOf } from '../../base/text.ts';
import { keepsBeingAbandoned } from '../../api/stored-plan.ts';
import { rescueOf } from '../../api/stored-rescue.ts';
import { mayRetire } from '../../domain/rescue/rescue-step.ts';
import { isOverlong, isUnderWay, mayCancel } from '../../domain/rescue/rescue.ts';
import { nameSafekeepers } from '../../status/model/words.ts';
import { formatSeconds } from '../../terminal/quantities.ts';
import { confirm, type Session } from '../session.ts';
import { type Case, noteLines, planLines, progressLine, resultLines } from './lines.ts';
import {
  type Choice,
  hasOpenDecision,
  listTimelines,
  type Note,
  pauseAfterList,
  type Survey,
  survey,
} from './survey.ts';
import { commandOf, consentFlags } from '../../domain/advice.ts';
import { describeAbsent, NO_QUARANTINE } from '../../status/model/consent.ts';
import { readCommand } from '../../api/command.ts';
import { forReader } from '../../status/model/commands.ts';

export interface RescueOptions extends Choice {
  readonly deleteOutdated: boolean;
  /**
   * `Cancel` ends rescues that are under way, and stops those that could begin without a further decision by a person. `Retire` gives up
   * timelines that cannot go on.
   */
  readonly order: 'Begin' | 'Cancel' | 'Retire';
  readonly dryRun: boolean;
  readonly yes: boolean;
  readonly isJson: boolean;
  /** How long the command waits for the operator to finish, and prints the progress. */
  readonly timeoutMs: number;
  /**
   * The command line that selects the same timelines, without the flags `--gone` and `--delete-outdated`. Suggested commands begin with it.
   */
  readonly commandLine: string;
}

/** How many of the timelines that need a rescue were rescued, or would be in a dry run. `None` means that every rescue was refused. */
export type Rescued = 'All' | 'Some' | 'None';

const GOALS = { Begin: 'Rescued', Cancel: 'Cancelled', Retire: 'Retired' } as const;
const NOTHING = {
  Begin: 'No timeline needs a rescue.',
  Cancel: 'No rescue is under way.',
  Retire:
    'Nothing was retired: no timeline has a rescue that is permanently refused, has lasted 15 minutes, or was abandoned twice.',
} as const;

const WRITES_AT_ONCE = 16;
/**
 * The command stops waiting for a rescue whose problem has lasted this long. A shorter problem may pass, because the operator retries a
 * failed step every second.
 */
const PROBLEM_MS_MAX = 20_000;

/** Prints the operator's rescue plans, asks once for confirmation, writes the decisions, and prints the progress of the rescues. */
export async function rescue(session: Session, options: RescueOptions): Promise<Rescued> {
  const { console, clock } = session;
  const { isJson, dryRun, order } = options;
  const say = (lines: readonly string[]) => {
    for (const line of lines) console[isJson ? 'warn' : 'print'](forReader(line, session));
  };
  const { timelines, notes, restarting, automatic } = await survey(session, options, order !== 'Cancel');
  let cases = timelines.flatMap((timeline) =>
    order === 'Begin'
      ? caseOf(session, timeline, options, restarting)
      : (caseToEnd(timeline, order, automatic, session.clock.wallTimeMs()) ?? []),
  );
  say(
    cases.length + notes.length === 0
      ? [NOTHING[order]]
      : [...planLines(cases, clock.wallTimeMs()), ...notes.flatMap(noteLines)],
  );
  if (!dryRun && cases.some(({ result }) => result !== 'Refused')) {
    await decide(
      session,
      cases.filter(({ result }) => result === 'Ready'),
      options,
      say,
    );
    cases = await follow(session, cases, options, say);
    say(['', ...resultLines(cases, clock.wallTimeMs())]);
  }
  if (isJson) console.print(JSON.stringify({ timelines: cases.map(jsonOf), notes }, undefined, 2));
  const good = cases.filter(
    ({ result }) => result === GOALS[order] || result === 'Healed' || (dryRun && result !== 'Refused'),
  );
  if (good.length === cases.length && notes.length === 0) return 'All';
  return cases.every(({ result }) => result === 'Refused') ? 'None' : 'Some';
}

/** Decides whether `--cancel` or `--retire` can be applied to the timeline. Undefined if the timeline has nothing to cancel or retire. */
function caseToEnd(
  timeline: SafekeeperTimeline,
  order: 'Cancel' | 'Retire',
  automatic: Survey['automatic'],
  wallTimeMs: number,
): Case | undefined {
  const { phase = 'Planned', refusal } = timeline.status?.rescue ?? {};
  const begun = rescueOf(timeline.status?.rescue);
  const isLastResort =
    begun === undefined ? keepsBeingAbandoned(timeline.status?.rescue) : isOverlong({ wallTimeMs }, begun);
  if (order === 'Retire') return isLastResort || mayRetire(refusal) ? { timeline, result: 'Ready' } : undefined;
  if (phase === 'Planned' || !isUnderWay({ phase })) {
    const mayBegin = hasOpenDecision(timeline) || automatic.has(timeline.spec.clusterRef.name);
    return mayBegin ? { timeline, result: 'Ready' } : undefined;
  }
  return begun !== undefined && mayCancel(begun)
    ? { timeline, result: 'Ready' }
    : { timeline, result: 'Refused', note: { problem: 'The rescue has gone too far to be cancelled.' } };
}

function caseOf(
  session: Session,
  timeline: SafekeeperTimeline,
  { gone, deleteOutdated, commandLine }: RescueOptions,
  restarting: Survey['restarting'],
): Case {
  const { rescue: entry, message = '', conditions } = timeline.status ?? {};
  const refuse = (problem: string, command?: string): Case => ({
    timeline,
    result: 'Refused',
    note: { problem, command },
  });
  if (entry === undefined || entry.phase === 'Done' || entry.phase === 'Abandoned')
    return refuse(`The operator has made no plan. ${message}`);
  const paused = findCondition(conditions, 'Paused');
  if (paused?.status === 'True') return refuse(paused.message, resumeCommand(session, timeline));
  if (entry.phase !== 'Planned') return { timeline, result: 'UnderWay' };
  if (entry.decision === undefined) return refuse(entry.problem ?? message, readCommand(entry, session));
  const again = (ids: readonly number[], deletes: boolean) => [commandLine, ...consentFlags(ids, deletes)].join(' ');
  const absent = entry.absent.filter((id) => !gone.includes(id));
  const awaited = absent.filter((id) => restarting.get(timeline.spec.clusterRef.name) === id);
  if (awaited.length > 0)
    return refuse(
      `The operator is restarting ${nameSafekeepers(awaited)}. Wait until it is back.`,
      again(gone, deleteOutdated),
    );
  if (absent.length > 0) return refuse(describeAbsent(timeline, absent), again([...gone, ...absent], deleteOutdated));
  if (entry.deletes.length > 0 && !deleteOutdated) return refuse(NO_QUARANTINE, again(gone, true));
  return { timeline, result: 'Ready' };
}

function resumeCommand(session: Session, { metadata, spec }: SafekeeperTimeline): string {
  const isOwn = spec.paused === true || metadata.annotations?.[annotations.pausedUntil] !== undefined;
  const address = { ...session, cluster: spec.clusterRef.name, object: metadata.name };
  return commandOf({ kind: 'Resume', of: isOwn ? 'Timeline' : 'Cluster' }, address);
}

/**
 * Asks for confirmation (except for `--cancel`), and writes the decision as an annotation on each timeline. The annotation contains the id
 * of the plan that the person was shown, so the operator cannot carry out a different plan.
 */
async function decide(
  session: Session,
  ready: readonly Case[],
  { order, yes }: RescueOptions,
  say: (lines: readonly string[]) => void,
) {
  const { client, console, signal } = session;
  const count = countOf(ready.length, 'timeline');
  if (ready.length > 0 && order !== 'Cancel') {
    say([
      order === 'Begin'
        ? `Keep computes and pageservers running. After the rescue of ${count}, a lost disk that turns up cannot be used again.`
        : `This gives up ${count}. Nothing is deleted, but a retired timeline no longer blocks the restart or eviction of safekeeper pods.`,
    ]);
    if (!yes) await confirm(console, 'the word', order === 'Begin' ? 'rescue' : 'retire');
  }
  await mapBounded(ready, WRITES_AT_ONCE, async ({ timeline: { metadata, status } }) => {
    const value =
      order === 'Begin' ? status?.rescue?.decision : `${status?.rescue?.id ?? ''} ${order.toLowerCase()}`.trim();
    const patch = { metadata: { uid: metadata.uid, annotations: { [annotations.rescue]: value } } };
    await client.mergePatch<SafekeeperTimeline>(TIMELINE_RESOURCE, metadata, patch, signal);
  });
}

/** Prints the progress of the rescues, until each rescue has ended or needs a person, or until the timeout. */
async function follow(
  session: Session,
  decided: readonly Case[],
  { selector, timeoutMs, order }: RescueOptions,
  say: (lines: readonly string[]) => void,
): Promise<Case[]> {
  const { clock } = session;
  const startedMs = clock.monotonicMs();
  const names = new Set(decided.map(({ timeline }) => timeline.metadata.name));
  const problemsSinceMs = new Map<Case, number>();
  for (let shown = ''; ;) {
    const listedAtMs = clock.monotonicMs();
    const listed = await listTimelines(session, selector, ({ metadata }) => names.has(metadata.name));
    const current = new Map(listed.map((timeline) => [timeline.metadata.name, timeline]));
    const nowMs = clock.monotonicMs();
    const cases = decided.map((before): Case => {
      if (before.result === 'Refused') return before;
      const now = progressOf(session, before.timeline, current.get(before.timeline.metadata.name));
      if (order === 'Cancel' && isCancelled(before, now)) return { ...now, result: 'Cancelled' };
      if (now.note === undefined) problemsSinceMs.delete(before);
      else if (!problemsSinceMs.has(before)) problemsSinceMs.set(before, nowMs);
      const isLasting = nowMs - (problemsSinceMs.get(before) ?? nowMs) >= PROBLEM_MS_MAX;
      return isLasting ? { ...now, result: 'Refused' } : now;
    });
    const line = progressLine(cases);
    if (line !== shown) say([`${formatSeconds(nowMs - startedMs).padStart(7)}  ${line}`]);
    shown = line;
    if (cases.every(({ result }) => result !== 'UnderWay') || nowMs - startedMs >= timeoutMs) return cases;
    await pauseAfterList(session, listedAtMs);
  }
}

/**
 * Whether `--cancel` has taken effect. If the rescue has not begun yet, the command need not wait for the operator. Writing the
 * cancellation has changed the SafekeeperTimeline, and the operator never begins a rescue if the object has changed since the operator read
 * it.
 */
function isCancelled(before: Case, now: Case): boolean {
  const [earlier, later] = [before, now].map(({ timeline }) => timeline.status?.rescue);
  const { phase = 'Planned' } = later ?? {};
  const isAtRest =
    phase === 'Planned' || (phase === earlier?.phase && later?.id === earlier.id && !isUnderWay({ phase }));
  return now.result === 'Changed' || (now.result !== 'Healed' && isAtRest);
}

function progressOf(session: Session, decided: SafekeeperTimeline, timeline: SafekeeperTimeline | undefined): Case {
  if (timeline === undefined) return { timeline: decided, result: 'Changed' };
  const { rescue: entry, conditions } = timeline.status ?? {};
  if (entry?.phase === 'Retired') return { timeline, result: 'Retired' };
  const { id, phase } = decided.status?.rescue ?? {};
  const isOurs = entry?.id === id;
  const hasQuorum = findCondition(conditions, 'QuorumIntact')?.status === 'True';
  const hasBegun = phase !== 'Planned';
  if (entry === undefined || !isOurs || entry.phase === 'Abandoned' || (hasBegun && entry.phase === 'Planned')) {
    const result = hasQuorum ? 'Healed' : entry?.phase === 'Planned' ? 'Changed' : 'UnderWay';
    return { timeline, result };
  }
  const isAtRest = findCondition(conditions, 'Reconciling')?.reason !== 'Rescuing';
  if (entry.phase === 'Done' && isAtRest) return { timeline, result: 'Rescued' };
  return { timeline, result: 'UnderWay', note: problemOf(session, timeline) };
}

/**
 * What keeps a running rescue from going on, if anything. In the phase `Copying`, ordinary recoveries copy the survivor to the other
 * members. They report their problems in the timeline's condition `Stalled` and its message, not in `status.rescue`.
 */
function problemOf(session: Session, { status }: SafekeeperTimeline): Note | undefined {
  const { rescue: entry, conditions, message, alternative } = status ?? {};
  const isStalled = entry?.phase === 'Copying' && findCondition(conditions, 'Stalled')?.status === 'True';
  const problem = entry?.problem ?? (isStalled ? message : undefined);
  const more = alternative === undefined ? '' : ' If that does not help, the status offers an alternative.';
  return problem === undefined ? undefined : { problem: problem + more, command: readCommand(entry, session) };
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
