import { CLUSTER_NAMES } from '../../api/names.ts';
import { readPause } from '../../api/pause.ts';
import type { SafekeeperCluster, SafekeeperTimeline } from '../../api/resources.ts';
import { formatBytes } from '../../terminal/quantities.ts';
import type { ViewContext } from './view-context.ts';

/** A sentence, a command, or a sentence and the command that follows from it. */
export interface Advice {
  readonly text?: string;
  readonly command?: string;
}

/** Commands that help an object, with their cost. Its message has other advice. */
export function adviceOf(object: SafekeeperTimeline | SafekeeperCluster, context: ViewContext): Advice[] {
  const note = (verb: string) => ({ command: commandFor(object, `${verb}${object.metadata.name}`, context) });
  const isCluster = object.kind === CLUSTER_NAMES.kind;
  const proposal = isCluster ? undefined : object.status?.proposal;
  const loss = `This gives up ${describeLoss(proposal?.walLostBytes)}:`;
  const isPlanned = !isCluster && object.status?.rescue?.phase === 'Planned';
  const forced = isPlanned ? [] : [{ text: loss, ...note('force-donor ') }];
  return [
    ...(isPlanned ? [{ text: 'This says what is left and what is lost, and asks:', ...note('rescue ') }] : []),
    ...(proposal === undefined ? [] : proposal.forced ? forced : [note('approve ')]),
    ...(isPausedItself(object, context.nowMs) ? [note(`resume ${isCluster ? 'skc' : 'skt'}/`)] : []),
  ];
}

/** A command line that reaches the object's namespace. */
export function commandFor(
  { metadata }: SafekeeperTimeline | SafekeeperCluster,
  words: string,
  context: ViewContext,
): string {
  const namespace = context.isContextNamespace ? '' : ` -n ${metadata.namespace}`;
  return `${context.program} ${words}${namespace}${context.connectionArguments}`;
}

/** Whether the object itself is paused. A timeline may also be paused by its cluster. */
export function isPausedItself({ metadata, spec }: SafekeeperTimeline | SafekeeperCluster, nowMs: number): boolean {
  return readPause(spec.paused === true, metadata, nowMs).kind !== 'running';
}

/** WAL that a forced donor is known to lack. */
export function describeLoss(walLostBytes = 0): string {
  if (walLostBytes === 0) return 'an unknown part of the WAL';
  return `at least ${walLostBytes} bytes of WAL${walLostBytes < 1_000 ? '' : ` (${formatBytes(walLostBytes)})`}`;
}
