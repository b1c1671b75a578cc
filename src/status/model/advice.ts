import { CLUSTER_NAMES } from '../../api/names.ts';
import { readPause } from '../../api/pause.ts';
import type { RescueEntry } from '../../api/rescue.ts';
import { isDecidable } from '../../api/stored-plan.ts';
import type { SafekeeperCluster, SafekeeperTimeline } from '../../api/resources.ts';
import { hasTwoHistories } from '../../domain/history/baseline.ts';
import type { Quote } from '../../domain/next-steps/cluster-steps.ts';
import { marked } from '../../domain/next-steps/way.ts';
import { offerRescue, RESCUE_TERMS, TWO_HISTORIES_TERMS } from '../../domain/next-steps/lost-quorum.ts';
import { isUnderWay } from '../../domain/rescue/rescue.ts';
import { formatBytes } from '../../terminal/quantities.ts';
import { lineForReader } from './commands.ts';
import { describePosition, storyOf } from './rescue-story.ts';
import type { ViewContext } from './view-context.ts';
import { type Action, type Address, commandOf } from '../../domain/advice.ts';
import { findCondition } from '../../kube/reporting/conditions.ts';
import { readCommand, type StoredCommand } from '../../api/command.ts';

/** A sentence, a command, or a sentence and the command that follows from it. */
export interface Advice {
  readonly text?: string;
  readonly command?: string;
}

/** The commands that would help a timeline or cluster, and what each gives up. The object's status message may have further advice. */
export function adviceOf(object: SafekeeperTimeline | SafekeeperCluster, context: ViewContext): Advice[] {
  const note = (action: Action) => ({ command: commandFor(object, action, context) });
  const isCluster = object.kind === CLUSTER_NAMES.kind;
  const proposal = isCluster ? undefined : object.status?.proposal;
  // This has to fit one line, so that the command is still visible on a small terminal.
  const loss = `Alternative, which gives up ${describeLoss(proposal?.walLostBytes)}:`;
  const isPlanned = !isCluster && object.status?.rescue?.phase === 'Planned';
  const forced = isPlanned ? [] : [{ text: loss, ...note({ kind: 'ForceDonor' }) }];
  const advised = isCluster || isPlanned ? {} : advisedCommand(object, context);
  return [
    ...(advised.command === undefined ? [] : [advised]),
    ...(isCluster || isPlanned ? [] : alternativeNotes(object, context)),
    ...(isCluster ? [] : rescueNotes(object.status?.rescue, context.nowMs)),
    ...(isPlanned ? [...nextStepOfPlan(object, context), ...alternativeNotes(object, context)] : []),
    ...(proposal === undefined ? [] : proposal.forced ? forced : [note({ kind: 'Approve' })]),
    ...(isPausedItself(object, context.nowMs)
      ? [note({ kind: 'Resume', of: isCluster ? 'Cluster' : 'Timeline' })]
      : []),
  ];
}

function alternativeNotes(timeline: SafekeeperTimeline, context: ViewContext): Advice[] {
  const alternative = alternativeOf(timeline, context);
  return alternative === undefined ? [] : [marked(alternative)];
}

/**
 * The alternative in a timeline's status: a step that gives something up, for when the recommended step is impossible
 * or does not help.
 */
export function alternativeOf({ status }: SafekeeperTimeline, context: ViewContext): Quote['alternative'] {
  if (status?.alternative === undefined) return undefined;
  const { onlyIf, price, text } = status.alternative;
  return { onlyIf, price, text, ...withConnection(status.alternative, context) };
}

function nextStepOfPlan(timeline: SafekeeperTimeline, context: ViewContext): Advice[] {
  const obstacles = isRescuable(timeline) ? [] : obstacleToRescue(timeline, context);
  if (obstacles.length > 0) return obstacles;
  const offer = offerRescue(isRescuable(timeline), { kind: 'RescueTimeline' });
  const terms = hasTwoHistories(timeline.status?.baseline) ? TWO_HISTORIES_TERMS : RESCUE_TERMS;
  // If the rescue cannot begin, the command only shows the plan. That loses nothing, so no warning is put before it.
  const { text } = isRescuable(timeline) ? marked({ ...terms, ...offer }) : offer;
  return [{ text: `${text}:`, command: commandFor(timeline, offer.action, context) }];
}

/** Whether `rescue` would begin the timeline's plan. */
export function isRescuable(timeline: SafekeeperTimeline): boolean {
  return isDecidable(timeline.status?.rescue) && !isPaused(timeline);
}

/** Whether the timeline is paused, either directly or because its cluster is. */
export function isPaused({ status }: SafekeeperTimeline): boolean {
  return findCondition(status?.conditions, 'Paused')?.status === 'True';
}

/** What keeps a rescue from beginning or going on. Pauses and absent safekeepers are left out, because they have their own advice. */
export function obstacleToRescue({ status }: SafekeeperTimeline, context: ViewContext) {
  const { phase, problem, refusal, absent = [] } = status?.rescue ?? {};
  const isAway = (id: number) => status?.replicas?.find(({ safekeeperId }) => safekeeperId === id)?.state !== 'Corrupt';
  if (problem === undefined || (refusal === 'TooFewSafekeepers' && absent.some(isAway))) return [];
  const text = phase === 'Planned' ? `A rescue cannot begin yet. ${problem}` : problem;
  return [{ text, ...withConnection(status?.rescue, context) }];
}

/** Describes the plan of a rescue that is planned or under way. Its progress is in the timeline's status message. */
function rescueNotes(entry: RescueEntry | undefined, nowMs: number): Advice[] {
  if (
    entry === undefined ||
    entry.refusal !== undefined ||
    (entry.phase !== 'Planned' && !isUnderWay({ phase: entry.phase }))
  )
    return [];
  const heading = `${entry.phase === 'Planned' ? 'A rescue would go on' : `The rescue (${entry.phase.toLowerCase()}) goes on`} ${describePosition(entry, nowMs)}.`;
  const parts = storyOf(entry, nowMs).map(({ label, texts }) => `${label}: ${texts.join('; ')}.`);
  return [heading, ...parts].map((text) => ({ text }));
}

/** The command line that carries out `action` on this object. */
export function commandFor(
  object: SafekeeperTimeline | SafekeeperCluster,
  action: Action,
  context: ViewContext,
): string {
  return commandOf(action, addressFor(object, context));
}

export function addressFor(object: SafekeeperTimeline | SafekeeperCluster, context: ViewContext): Address {
  const { name, namespace } = object.metadata;
  const names =
    object.kind === CLUSTER_NAMES.kind
      ? { cluster: name }
      : { cluster: object.spec.clusterRef.name, object: name, timeline: object.spec };
  return { ...context, ...names, namespace: context.isContextNamespace ? undefined : namespace };
}

/** The command that the operator advises for a timeline, with the flags that send it to the API server from which the status was read. */
export function advisedCommand({ status }: SafekeeperTimeline, context: ViewContext): Advice {
  return withConnection(status?.advice, context);
}

function withConnection(stored: StoredCommand | undefined, context: ViewContext): Pick<Advice, 'command'> {
  const command = readCommand(stored, context);
  // A line with several commands is stored only as text, so `lineForReader` has to add the connection flags to that text.
  return command === undefined ? {} : { command: lineForReader(command, context) };
}

/** Whether the object itself is paused. A timeline may also be paused by its cluster. */
export function isPausedItself({ metadata, spec }: SafekeeperTimeline | SafekeeperCluster, nowMs: number): boolean {
  return readPause(spec.paused === true, metadata, nowMs).kind !== 'running';
}

/** Says how much WAL is given up by forcing a donor. Zero bytes means that the amount is unknown. */
export function describeLoss(walLostBytes = 0): string {
  if (walLostBytes === 0) return 'an unknown part of the WAL';
  return `at least ${walLostBytes} bytes of WAL${walLostBytes < 1_000 ? '' : ` (${formatBytes(walLostBytes)})`}`;
}
