import type { Command } from 'commander';
import { findSelected, type Selected } from '../../admin/find.ts';
import { mapBounded } from '../../base/concurrency.ts';
import { badUsage } from '../../base/failure.ts';
import type { NameArgument } from '../completion/name-argument.ts';
import { addNamespaceOptions } from '../options/kube-options.ts';
import { checkScope } from '../../status/model/scope.ts';
import { parseNamed, parseTargets, type Target } from '../../status/objects/targets.ts';
import { openSession, type VerbFlags, withoutRepeats, withResult } from './session.ts';
import type { Session } from '../../admin/session.ts';

export interface SeveralFlags extends VerbFlags {
  readonly selector?: string;
}

/**
 * How many timelines that a label selector has matched are handled concurrently. After a lost disk there may be
 * thousands, and each takes several requests to an API server that may be far away.
 */
const SELECTED_AT_ONCE = 16;

/** Adds the argument `names` to the command, and `--selector` as an alternative to it. */
export function addSeveral(command: Command, names: NameArgument): Command {
  return addNamespaceOptions(command.addArgument(names)).option(
    '-l, --selector <labels>',
    'timelines with these labels, instead of names',
    // If the flag is repeated, a timeline has to match all the selectors.
    (text: string, before?: string) => (before === undefined || before === '' ? text : `${before},${text}`),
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
  // As in kubectl, an empty selector counts as not given. Names are then required, so it cannot select everything.
  const named = selector === '' ? parseNamed(args) : undefined;
  if (named === undefined) checkSelector(args, selector);
  await using session = withResult(await openSession(flags), flags);
  const targets = named ?? (await findSelected(session, selector, selected));
  const quieter = { ...session, console: withoutRepeats(session.console) };
  // Named objects are handled in their order.
  await forEachTarget(targets, (target) => work(quieter, target), named === undefined ? SELECTED_AT_ONCE : 1);
}

export function checkSelector(args: readonly string[], labelSelector: string): void {
  // The API server would treat a blank selector as matching everything.
  if (/(^|,)\s*(,|$)/.test(labelSelector))
    throw badUsage('--selector has an empty part: give labels such as key=value, separated by commas');
  const targets = parseTargets(args);
  checkScope({ namespace: '', labelSelector, targets });
  if (targets.kinds.includes('cluster')) throw badUsage('labels select only timelines: give clusters by their names');
}

/**
 * Calls `work` for each target, and goes on after failures. With one target, its error is rethrown. With several, the
 * errors are thrown as an AggregateError, which is printed as one line each and gives exit code 1.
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
