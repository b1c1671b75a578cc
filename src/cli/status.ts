import { Command, InvalidArgumentError, Option } from 'commander';
import type { SafekeeperTimeline } from '../api/resources.ts';
import { systemClock } from '../base/clock.ts';
import { NEVER_ABORTED, untilAborted } from '../base/deadline.ts';
import { limits } from '../base/limits.ts';
import { isSet } from '../base/text.ts';
import { NameArgument } from './completion/name-argument.ts';
import { badUsage, oneOrAll } from '../base/failure.ts';
import { withExamples } from './process/help.ts';
import {
  addNamespaceOptions,
  type Connection,
  connectionOf,
  interactiveRuntime,
  type NamespaceFlags,
  namespaceOf,
} from './options/kube-options.ts';
import { print } from './process/output.ts';
import { knowsUnicode, ownCommand, sizeOf } from '../terminal/output.ts';
import { stopSignal } from './process/stop-signal.ts';
import { parseTargets } from '../status/objects/targets.ts';
import { type Line, plain } from '../terminal/line.ts';
import { createPainter } from '../terminal/paint.ts';
import { ASCII_GLYPHS, UNICODE_GLYPHS } from '../terminal/glyphs.ts';
import { LiveStore } from '../status/reading/live-store.ts';
import type { ObjectFormat } from '../status/text/objects-output.ts';
import { describeNotice, isAbsent, noticeLines, type OperatorNotice } from '../status/model/operator-notice.ts';
import { OperatorWatch } from '../status/reading/operator-watch.ts';
import { isAllRedundant } from '../status/model/overview.ts';
import { printObjects } from '../status/text/print-objects.ts';
import { averageRate } from '../status/model/rates.ts';
import { readOverview } from '../status/reading/read-overview.ts';
import { nothingFound, reportLines } from '../status/text/report.ts';
import { checkScope, type Scope, wantsDetails } from '../status/model/scope.ts';
import { shownPart } from '../status/reading/slim.ts';
import type { ViewContext } from '../status/model/view-context.ts';
import { watchStatus } from '../status/text/watch.ts';
import { connectionArguments } from '../status/model/commands.ts';

export interface StatusFlags extends NamespaceFlags {
  readonly allNamespaces?: boolean;
  readonly selector?: string;
  readonly fieldSelector?: string;
  readonly output?: ObjectFormat | 'wide';
  readonly watch?: boolean;
  readonly limit?: number;
  readonly all?: boolean;
}

/** How the command was called. */
export interface StatusInvocation {
  /** The program's name, with which suggested commands begin, for example `kubectl safekeepers`. */
  readonly program: string;
  /** Names of commands to suggest if an argument names no object, because it may be a misspelled command. */
  readonly commands: readonly string[];
}

const STANDALONE = 'safekeeper-operator';
const NO_TERMINAL = { columns: Number.POSITIVE_INFINITY, rows: Number.POSITIVE_INFINITY };
/** The exit code of `--watch`. A watch normally ends by SIGINT, for which shells report this code. */
const INTERRUPTED = 130;

/**
 * `safekeeper-operator status` and `kubectl safekeepers`: show the redundancy of clusters, then of timelines, the worst
 * first. The exit code is 0 if everything is redundant, including objects beyond the limit that are not shown. It is 1
 * if something is not redundant or the API cannot be read, 2 for bad usage, and 130 when a watch is interrupted.
 */
export function statusCommand(): Command {
  return addStatusOptions(new Command('status'), { program: STANDALONE, commands: [] });
}

/** Makes `command` show the status. */
export function addStatusOptions(command: Command, invocation: StatusInvocation): Command {
  const name = invocation.commands.length === 0 ? `${invocation.program} status` : invocation.program;
  addNamespaceOptions(
    command
      .description('show the redundancy of clusters and timelines, those with problems first')
      .addArgument(
        new NameArgument(
          '[names...]',
          'what to show: NAME (a timeline or a cluster), skt/NAME (a timeline), skc/NAME (a cluster with its timelines), skt (all timelines) or skc (all clusters)',
          'any',
        ),
      ),
  )
    .option('-A, --all-namespaces', 'all namespaces')
    .option('-l, --selector <labels>', 'timelines with these labels, for example safekeeper.dev/tenant=ID')
    .option('--field-selector <fields>', 'objects with these fields, for example metadata.name!=NAME')
    .addOption(
      new Option('-o, --output <format>', 'wide shows all details; json and yaml print the objects').choices([
        'wide',
        'json',
        'yaml',
      ]),
    )
    .option('-w, --watch', 'keep showing changes: a terminal is redrawn, and other output gets a line for each change')
    .option(
      '--limit <number>',
      `number of clusters and timelines to show, the worst first; by default ${limits.shownObjects}, for json and ` +
        'yaml all',
      parseLimit,
    )
    .option('--all', 'show all clusters and timelines, without a limit')
    .action(async (names: string[], flags: StatusFlags) => {
      process.exitCode = await showStatus(names, flags, invocation);
    });
  return withExamples(command, [
    [name, "everything in the context's namespace"],
    [`${name} -A --watch`, 'everything, redrawn as it changes'],
    [`${name} skt/NAME`, 'all details of one timeline'],
    [`${name} skc/main -n neon`, 'a cluster and its timelines'],
    [`${name} -o json | jq '.items[].status.redundancy'`, 'print the redundancy of each object, for scripts'],
  ]);
}

// oxlint-disable-next-line complexity
async function showStatus(names: readonly string[], flags: StatusFlags, invocation: StatusInvocation): Promise<number> {
  const format = flags.output === 'json' || flags.output === 'yaml' ? flags.output : undefined;
  if (format !== undefined && flags.watch === true)
    throw badUsage(`-o ${format} cannot be watched: leave out either -o or --watch`);
  if (flags.all === true && flags.limit !== undefined) print(process.stderr, 'warning: --all overrides --limit\n');
  const targets = parseTargets(names);
  const connection = connectionOf(flags);
  const { access, clock, openClient } = connection;
  const scope: Scope = {
    namespace: flags.allNamespaces === true ? undefined : await namespaceOf(flags, access),
    ...(isSet(flags.selector) ? { labelSelector: flags.selector } : {}),
    ...(isSet(flags.fieldSelector) ? { fieldSelector: flags.fieldSelector } : {}),
    targets,
    isWide: flags.output === 'wide',
  };
  checkScope(scope);
  if (flags.watch === true) return await watch(connection, scope, flags, invocation);
  await using client = openClient();
  await using operators = new OperatorWatch(client, clock, scope.namespace);
  const { commands } = invocation;
  const signal = NEVER_ABORTED;
  if (format !== undefined) {
    const limit = flags.all === true ? undefined : flags.limit;
    const printing = printObjects(client, scope, { format, limit, commands }, signal);
    const [areAllRedundant, notices] = await Promise.all([printing, operators.check()]);
    warn(notices);
    return areAllRedundant && !notices.some(isAbsent) ? 0 : 1;
  }
  // `--all` keeps every timeline in memory, so reduce each one to the fields that are shown.
  const transform = (timeline: SafekeeperTimeline) => (flags.all === true ? shownPart(scope, timeline) : timeline);
  const reading = readOverview(client, scope, { limit: limitOf(flags), transform, commands }, signal);
  const [seen, notices] = await Promise.all([reading, operators.check()]);
  const overview = { ...seen, notices };
  if (overview.clusters.length + overview.timelines.length === 0) {
    print(process.stderr, `${nothingFound(scope.namespace)}\n`);
    warn(notices);
  } else {
    const { columns, rows } = process.stdout.isTTY ? sizeOf(process.stdout) : NO_TERMINAL;
    const context = viewContext(flags, invocation, scope, columns, clock.wallTimeMs());
    const lines = reportLines(overview, context);
    // If the output is longer than the screen, a notice at its top that no operator is running scrolls away. Repeat
    // that notice at the end.
    const repeated = lines.length < rows ? [] : notices.filter(isAbsent).flatMap((each) => noticeLines(each, context));
    printLines([...lines, ...(repeated.length === 0 ? [] : [[], ...repeated])]);
  }
  if (overview.missing.length > 0) throw oneOrAll(overview.missing);
  return isAllRedundant(overview) ? 0 : 1;
}

/**
 * Prints notices about the operator on standard error. Used if they cannot be part of the output, as with JSON or YAML.
 */
function warn(notices: readonly OperatorNotice[]): void {
  for (const notice of notices) print(process.stderr, `${describeNotice(notice, systemClock.wallTimeMs())}\n`);
}

async function watch(
  { access, clock, openClient }: Connection,
  scope: Scope,
  flags: StatusFlags,
  invocation: StatusInvocation,
): Promise<number> {
  const stop = stopSignal();
  await using store = new LiveStore(access, interactiveRuntime(), scope);
  await using client = openClient();
  await using operators = new OperatorWatch(client, clock, scope.namespace);
  try {
    await Promise.all([store.start(invocation.commands, stop), untilAborted(operators.start(), stop)]);
    await watchStatus(
      {
        store,
        operators,
        limit: limitOf(flags),
        namespace: scope.namespace,
        contextOf: (width, rateOf) => ({ ...viewContext(flags, invocation, scope, width, clock.wallTimeMs()), rateOf }),
        output: process.stdout,
        environment: process.env,
        clock,
      },
      stop,
    );
  } catch (error) {
    if (!stop.aborted) throw error;
  }
  return INTERRUPTED;
}

function viewContext(
  flags: StatusFlags,
  invocation: StatusInvocation,
  scope: Scope,
  width: number,
  nowMs: number,
): ViewContext {
  return {
    width,
    glyphs: knowsUnicode(process.env) ? UNICODE_GLYPHS : ASCII_GLYPHS,
    nowMs,
    isDetailed: (timeline) => wantsDetails(scope, timeline),
    showNamespace: scope.namespace === undefined,
    isContextNamespace: scope.namespace !== undefined && !isSet(flags.namespace),
    program: invocation.program === STANDALONE ? ownCommand() : invocation.program,
    connectionArguments: connectionArguments(flags),
    rateOf: (_key, recovery) => averageRate(recovery, nowMs),
  };
}

function printLines(lines: readonly Line[]): void {
  const paint = createPainter(process.stdout, process.env);
  process.stdout.write(lines.map((line) => `${paint(line.length === 0 ? [plain('')] : line)}\n`).join(''));
}

function limitOf({ all, limit = limits.shownObjects }: StatusFlags): number {
  return all === true ? Number.POSITIVE_INFINITY : limit;
}

function parseLimit(text: string): number {
  const limit = Number(text);
  if (/^[1-9][0-9]{0,8}$/.test(text)) return limit;
  throw new InvalidArgumentError('It must be a whole number above 0, for example 50; or use --all.');
}
