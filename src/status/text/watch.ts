import type { SafekeeperCluster, SafekeeperTimeline } from '../../api/resources.ts';
import { type Clock, formatTimestamp } from '../../base/clock.ts';
import { printable } from '../../base/text.ts';
import { keyOf } from '../../kube/object.ts';
import { findCondition } from '../../kube/reporting/conditions.ts';
import { clipLine, type Line, plain, span } from '../../terminal/line.ts';
import { canRedraw, type Environment, type Output } from '../../terminal/output.ts';
import { createPainter } from '../../terminal/paint.ts';
import { formatAge, formatBytes } from '../../terminal/quantities.ts';
import { Screen } from '../../terminal/screen.ts';
import { isAbsent, isSameNotice, noticeLines } from '../model/operator-notice.ts';
import type { Overview } from '../model/overview.ts';
import { averageRate, RateTracker } from '../model/rates.ts';
import { reasonOf, severityMark, severityOf, severityStyle } from '../model/severity.ts';
import type { ViewContext } from '../model/view-context.ts';
import { unseenMessage } from '../model/words.ts';
import type { LiveChange, LiveStore } from '../reading/live-store.ts';
import type { OperatorWatch } from '../reading/operator-watch.ts';
import { nothingFound, reportLines } from './report.ts';
import { forReader } from '../model/commands.ts';

export interface WatchOptions {
  readonly store: LiveStore;
  readonly operators: Pick<OperatorWatch, 'notices'>;
  readonly limit: number;
  /** Undefined for all namespaces. */
  readonly namespace: string | undefined;
  readonly contextOf: (width: number, rateOf: ViewContext['rateOf']) => ViewContext;
  readonly output: Output;
  readonly environment: Environment;
  readonly clock: Clock;
}

const REDRAW_MS_MIN = 250;
/** The longest time between two redraws. Ages and rates on the screen change even if no object does. */
const REDRAW_MS_MAX = 1_000;
const OUTAGE_CHECK_MS = 500;

/**
 * Shows the status until the signal is aborted. A terminal that supports it is redrawn in place. Any other output gets
 * the status once, and then a line for each change.
 */
export async function watchStatus(options: WatchOptions, signal: AbortSignal): Promise<void> {
  if (canRedraw(options.output, options.environment)) await redraw(options, signal);
  else await append(options, signal);
}

async function redraw({ store, limit, contextOf, output, environment, ...rest }: WatchOptions, signal: AbortSignal) {
  const { clock, namespace, operators } = rest;
  const rates = new RateTracker();
  using screen = new Screen(output, createPainter(output, environment));
  let wake = () => undefined as void;
  let known: Overview | undefined;
  using _subscription = store.subscribe(() => {
    known = undefined;
    wake();
  });
  while (!signal.aborted) {
    const overview = { ...(known ??= store.overview(limit)), notices: operators.notices };
    rates.keepOnly(new Set(overview.timelines.map((timeline) => keyOf(timeline))));
    const { columns, rows } = screen.size();
    const rateOf: ViewContext['rateOf'] = (key, recovery) => rates.rate(key, recovery, clock.wallTimeMs());
    const context = contextOf(columns - 1, rateOf);
    const head = headLines(namespace, store, context);
    // The last row is for the cursor.
    const room = Math.max(1, rows - 1 - head.length);
    const lines = reportLines(overview, context, room);
    screen.draw([...head, ...(lines.length === 0 ? [[plain(nothingFound(namespace))]] : lines)].slice(0, rows - 1));
    const changed = new Promise<void>((resolve) => {
      wake = resolve;
    });
    await clock.sleep(REDRAW_MS_MIN, signal).catch(() => undefined);
    await Promise.race([changed, clock.sleep(REDRAW_MS_MAX - REDRAW_MS_MIN, signal).catch(() => undefined)]);
  }
}

function headLines(namespace: string | undefined, store: LiveStore, context: ViewContext): Line[] {
  const where = namespace === undefined ? 'all namespaces' : `namespace ${namespace}`;
  const outage = store.outage();
  const time = formatTimestamp(context.nowMs).slice(11, 19);
  const head: Line = [span(`${time} UTC  ${where}  Ctrl-C to quit`, 'dim')];
  const lines: Line[] =
    outage === undefined
      ? [head, []]
      : [head, [span(describeOutage(outage.message, outage.sinceMs, context.nowMs), 'red')], []];
  return lines.map((line) => clipLine(line, context.width, context.glyphs.ellipsis));
}

function describeOutage(message: string, sinceMs: number, nowMs: number): string {
  return `No news for ${formatAge(nowMs - sinceMs)}, trying again: ${printable(message)}`;
}

async function append({ store, limit, contextOf, output, environment, ...rest }: WatchOptions, signal: AbortSignal) {
  const { clock, namespace, operators } = rest;
  const paint = createPainter(output, environment);
  const print = (line: Line) => void output.write(`${paint(line)}\n`);
  const stamped = (line: Line) => print([span(`${formatTimestamp(clock.wallTimeMs())}  `, 'dim'), ...line]);
  let shown = operators.notices;
  const overview = { ...store.overview(limit), notices: shown };
  const rateOf: ViewContext['rateOf'] = (_key, recovery) => averageRate(recovery, clock.wallTimeMs());
  const context = contextOf(Number.POSITIVE_INFINITY, rateOf);
  const lines = reportLines(overview, context);
  for (const line of lines.length === 0 ? [[plain(nothingFound(namespace))]] : lines) print(line);
  using _subscription = store.subscribe((change) => {
    const line = changeLine(change, context);
    if (line !== undefined) stamped(line);
  });
  let wasBroken = false;
  while (!signal.aborted) {
    const { notices } = operators;
    const news = notices.filter((notice) => !shown.some((each) => isSameNotice(each, notice)));
    for (const notice of news) noticeLines(notice, { ...context, nowMs: clock.wallTimeMs() }).forEach(stamped);
    if (shown.some(isAbsent) && !notices.some(isAbsent)) stamped([plain('An operator is running again.')]);
    shown = notices;
    const outage = store.outage();
    if (outage !== undefined && !wasBroken)
      stamped([span(`No news from the API server: ${printable(outage.message)}`, 'red')]);
    if (outage === undefined && wasBroken) stamped([plain('The API server responds again.')]);
    wasBroken = outage !== undefined;
    await clock.sleep(OUTAGE_CHECK_MS, signal).catch(() => undefined);
  }
}

/** The line that reports a change of an object. Undefined for a minor change, such as the progress of a copy. */
function changeLine(change: LiveChange, context: ViewContext): Line | undefined {
  const { object } = change;
  if (change.kind === 'Deleted') {
    return [plain(`${context.glyphs.unseen} `), span(keyOf(object), 'bold'), plain('  deleted')];
  }
  if (change.kind === 'Updated' && significantFields(change.previous) === significantFields(object)) return undefined;
  const severity = severityOf(object);
  const style = severityStyle(severity);
  const redundancy = isTimeline(object) ? `${object.status?.redundancy ?? '?/?'}  ` : '';
  const message = printable(forReader(object.status?.message ?? unseenMessage(object, context.nowMs), context));
  return [
    span(`${severityMark(severity, context.glyphs)} ${redundancy}`, style),
    span(keyOf(object), 'bold'),
    plain('  '),
    span(reasonOf(object), style),
    plain(`  ${severity === 'Redundant' ? '' : message}${copied(object)}`.trimEnd()),
  ];
}

/** The fields of an object whose change is worth a line of output, as a string to compare. */
function significantFields(object: SafekeeperTimeline | SafekeeperCluster): string {
  const paused = findCondition(object.status?.conditions, 'Paused')?.status;
  const own = isTimeline(object)
    ? [object.status?.redundancy, object.status?.proposal?.id, object.status?.recovery?.attempt]
    : (object.status?.safekeepers ?? []).map(({ id, reachable, lost }) => [id, reachable, lost]);
  return JSON.stringify([severityOf(object), reasonOf(object), paused, own]);
}

function copied(object: SafekeeperTimeline | SafekeeperCluster): string {
  const bytes = isTimeline(object) ? object.status?.recovery?.bytesExpected : undefined;
  return bytes === undefined ? '' : ` (${formatBytes(bytes)})`;
}

function isTimeline(object: SafekeeperTimeline | SafekeeperCluster): object is SafekeeperTimeline {
  return object.kind === 'SafekeeperTimeline';
}
