import type { Command } from 'commander';
import { mapBounded } from '../../base/concurrency.ts';
import { badUsage, Failure, refused } from '../../base/failure.ts';
import type { NameArgument } from '../completion/name-argument.ts';
import { addNamespaceOptions, type NamespaceFlags } from '../options/kube-options.ts';
import { listTimelines } from '../../status/objects/selector.ts';
import { checkScope } from '../../status/model/scope.ts';
import { parseNamed, parseTargets, type Target } from '../../status/objects/targets.ts';
import { withoutRepeats } from './console.ts';
import { openSession, type Session } from '../../admin/session.ts';

export interface SeveralFlags extends NamespaceFlags {
  readonly selector?: string;
}

/** Timelines that labels select: those with an open proposal, or all. */
export type Selected = 'proposed' | 'all';

/** After a lost disk there may be thousands, and each takes several requests to an API server that may be far away. */
const SELECTED_AT_ONCE = 16;

/** Lets `command` take names, or labels instead. */
export function addSeveral(command: Command, names: NameArgument): Command {
  return addNamespaceOptions(command.addArgument(names)).option(
    '-l, --selector <labels>',
    'timelines with these labels, instead of names',
  );
}

/** Connects, and calls `work` for each named or selected object. */
export async function forEachChosen(
  args: readonly string[],
  flags: SeveralFlags,
  selected: Selected,
  work: (session: Session, target: Target) => Promise<void>,
): Promise<void> {
  const { selector = '' } = flags;
  // As with kubectl an empty selector counts as none, so that it does not select everything.
  const named = selector === '' ? parseNamed(args) : undefined;
  if (named === undefined) checkSelector(args, selector);
  await using session = await openSession(flags);
  const targets = named ?? (await findSelected(session, selector, selected));
  const quieter = { ...session, console: withoutRepeats(session.console) };
  // Named objects are handled in their order.
  await forEachTarget(targets, (target) => work(quieter, target), named === undefined ? SELECTED_AT_ONCE : 1);
}

function checkSelector(args: readonly string[], labelSelector: string): void {
  const targets = parseTargets(args);
  checkScope({ namespace: '', labelSelector, targets });
  if (targets.kinds.includes('cluster')) throw badUsage('labels select timelines: write clusters by their names');
}

/** Throws a Failure when there is none: `NotFound`, or `Refused` without proposals. */
export async function findSelected(
  { client, namespace, signal }: Session,
  labelSelector: string,
  selected: Selected,
): Promise<readonly Target[]> {
  const names = new Map<string, boolean>();
  const selection = { namespace, labelSelector };
  const timelines = listTimelines(client, selection, signal, () => names.clear());
  for await (const { metadata, status } of timelines) names.set(metadata.name, status?.proposal !== undefined);
  const where = `in namespace ${namespace} with the labels ${labelSelector}`;
  if (names.size === 0) throw new Failure('NotFound', `there is no timeline ${where}`);
  const wanted = [...names].filter(([, isProposed]) => isProposed || selected === 'all');
  if (wanted.length === 0) throw refused(`no timeline ${where} has an open proposal`);
  return wanted.map(([name]) => ({ kind: 'timeline', name }));
}

/**
 * Calls `work` for each object, also after a failure. Throws the error of a single target, or for several a line for each
 * and exit code 1.
 */
export async function forEachTarget(
  targets: readonly Target[],
  work: (target: Target) => Promise<void>,
  concurrency = 1,
): Promise<void> {
  const errors: unknown[] = [];
  await mapBounded(targets, concurrency, (target) => work(target).catch((error: unknown) => void errors.push(error)));
  if (errors.length > 0) throw targets.length === 1 ? errors[0] : new AggregateError(errors);
}
