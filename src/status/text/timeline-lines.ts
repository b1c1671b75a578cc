import type { SafekeeperTimeline } from '../../api/resources.ts';
import type { HistoryEntry, RecoveryEntry, ReplicaEntry } from '../../api/timeline-status.ts';
import { keyOf } from '../../kube/object.ts';
import { countOf, printable } from '../../base/text.ts';
import {
  type Line,
  lineWidth,
  padEnd,
  padStart,
  plain,
  shortenName,
  type Span,
  type Style,
  span,
  widthOf,
} from '../../terminal/line.ts';
import { adviceOf } from '../model/advice.ts';
import { describeFaults, type TimelineGroup } from '../model/groups.ts';
import {
  describeHistory,
  describeState,
  messagesOf,
  replicaFacts,
  replicaMessage,
  stateStyle,
} from '../model/timeline.ts';
import { describeRecovery, recoveryBar, summarizeProgress } from '../model/rates.ts';
import { type Severity, severityMark, severityOf, severityStyle } from '../model/severity.ts';
import type { ViewContext } from '../model/view-context.ts';
import { fullCells, type ReplicaPosition, replicaPositions } from '../model/wal-bars.ts';
import { factsAfter, noteLines, wrapAfter } from '../model/wrap.ts';

const REDUNDANCY_WIDTH = 5;
const INDENT = ' '.repeat(7);
/** Precedes a safekeeper's id. Without it, `2 Lost` would read as two lost replicas. */
const ID_LABEL = 'id '.padStart(INDENT.length);
/** Indentation of text about a single replica. */
const REPLICA_INDENT = ' '.repeat(10);
/** A timeline's name is never shortened below this width, because names could then not be told apart. */
const NAME_WIDTH_MIN = 12;
const BAR_CELLS = { narrow: 10, wide: 20 };
/** Width from which on there is room for a longer bar. */
const WIDE_COLUMNS = 120;

/** A healthy timeline takes one line. Otherwise each replica has one, and advice follows. */
export function timelineLines(timeline: SafekeeperTimeline, context: ViewContext): Line[] {
  const severity = severityOf(timeline);
  const status = timeline.status ?? {};
  const head = headLines(timeline, severity, context);
  const isDetailed = context.isDetailed(timeline);
  const messages = messagesOf(timeline, context);
  if (severity === 'Redundant' && messages.length === 0 && !isDetailed) return head;
  const ids = [`tenant ${timeline.spec.tenantId},`, `timeline ${timeline.spec.timelineId}`];
  return [
    ...head,
    ...(isDetailed ? factsAfter([plain(INDENT)], ids, ' ', 'dim', context) : []),
    ...messages.flatMap((text) => wrapAfter(INDENT, text, 'plain', context)),
    ...replicaLines(timeline, isDetailed, context),
    ...(isDetailed ? (status.history ?? []).flatMap((entry) => historyLines(entry, context)) : []),
    ...noteLines(INDENT, adviceOf(timeline, context), 'red', context),
  ];
}

/** A timeline in one line. The name is shortened if necessary, so that the problem stays readable. */
export function timelineLine(timeline: SafekeeperTimeline, context: ViewContext): Line {
  const severity = severityOf(timeline);
  const style = severityStyle(severity);
  const key = keyOf(timeline);
  const recovery = timeline.status?.recovery;
  const progress = recovery === undefined ? '' : summarizeProgress(recovery, context.rateOf(key, recovery));
  const facts = severity === 'Redundant' ? '' : [printable(describeState(timeline)), progress].join('  ').trimEnd();
  const room = context.width - INDENT.length - (facts === '' ? 0 : widthOf(facts) + 2);
  const name = context.showNamespace ? key : timeline.metadata.name;
  return [
    startOf(timeline, severity, context),
    span(
      shortenName(name, Math.max(room, NAME_WIDTH_MIN), context.glyphs.ellipsis),
      severity === 'Redundant' ? 'plain' : 'bold',
    ),
    span(facts === '' ? '' : `  ${facts}`, style),
  ];
}

/**
 * The heading of a timeline, with its name and state. A troubled timeline's name is never shortened, because people may
 * need it for a command. The state moves to its own line if both do not fit.
 */
function headLines(timeline: SafekeeperTimeline, severity: Severity, context: ViewContext): Line[] {
  if (severity === 'Redundant') return [timelineLine(timeline, context)];
  const style = severityStyle(severity);
  const name = context.showNamespace ? keyOf(timeline) : timeline.metadata.name;
  const start = startOf(timeline, severity, context);
  const room = context.width - INDENT.length;
  const reason = span(printable(describeState(timeline)), style);
  const fits = widthOf(name) + 2 + widthOf(reason.text) <= room;
  if (fits) return [[start, span(name, 'bold'), plain('  '), reason]];
  const [first = [], ...rest] = wrapAfter(INDENT, name, 'bold', context);
  return [[start, ...first.slice(1)], ...rest, [plain(INDENT), reason]];
}

/** `  9,988 timelines  Queued  safekeeper 2 Lost` */
export function groupLines(groups: readonly TimelineGroup[]): Line[] {
  const hasSeveralClusters = groups.some(({ cluster }) => cluster !== groups[0]?.cluster);
  const countWidth = Math.max(0, ...groups.map(({ count }) => countOf(count, 'timeline ', 'timelines').length));
  const stateWidth = Math.max(0, ...groups.map(({ example }) => widthOf(describeState(example))));
  return groups.map(({ count, example, severity, cluster }) => [
    plain(`  ${padStart(countOf(count, 'timeline ', 'timelines'), countWidth)}  `),
    span(padEnd(printable(describeState(example)), stateWidth), severityStyle(severity)),
    plain(`  ${describeFaults(example)}${hasSeveralClusters ? ` in ${cluster}` : ''}`.trimEnd()),
  ]);
}

function startOf({ status }: SafekeeperTimeline, severity: Severity, { glyphs }: ViewContext): Span {
  const redundancy = padEnd(status?.redundancy ?? '?/?', REDUNDANCY_WIDTH);
  return span(`${severityMark(severity, glyphs)} ${redundancy}`, severityStyle(severity));
}

function replicaLines(timeline: SafekeeperTimeline, isDetailed: boolean, context: ViewContext): Line[] {
  const { status = {} } = timeline;
  const positions = replicaPositions(status);
  const { recovery } = status;
  const idWidth = Math.max(1, ...positions.map(({ entry }) => String(entry.safekeeperId).length));
  const stateWidth = Math.max(0, ...positions.map(({ entry }) => entry.state.length));
  const lines = positions.flatMap((position): Line[] => {
    const start = replicaStart(position.entry, idWidth, stateWidth);
    return recovery?.recipient === position.entry.safekeeperId
      ? recoveryLines(start, keyOf(timeline), recovery, context)
      : replicaLine(start, position, isDetailed, context);
  });
  if (recovery === undefined || positions.some(({ entry }) => entry.safekeeperId === recovery.recipient)) return lines;
  const start = plain(`${ID_LABEL}${padStart(String(recovery.recipient), idWidth)}  ${' '.repeat(stateWidth)}  `);
  return [...lines, ...recoveryLines([start], keyOf(timeline), recovery, context)];
}

function recoveryLines(start: Line, key: string, recovery: RecoveryEntry, context: ViewContext): Line[] {
  const bar = recoveryBar(recovery, barCells(context), context.glyphs);
  const phrases = describeRecovery(key, recovery, context).split(/(?<=,) /);
  return afterBar([...start, ...bar], phrases, ' ', 'cyan', context);
}

/** Facts beside a bar, or below it when there is no room for the longest one. */
function afterBar(bar: Line, facts: readonly string[], gap: string, style: Style, context: ViewContext): Line[] {
  if (facts.length === 0) return [bar];
  const lead = [...bar, plain('  ')];
  const room = context.width - lineWidth(lead);
  return facts.every((fact) => widthOf(fact) <= room)
    ? factsAfter(lead, facts, gap, style, context)
    : [bar, ...factsAfter([plain(REPLICA_INDENT)], facts, gap, style, context)];
}

function replicaStart({ safekeeperId, state }: ReplicaEntry, idWidth: number, stateWidth: number): Line {
  return [
    plain(`${ID_LABEL}${padStart(String(safekeeperId), idWidth)}  `),
    span(padEnd(state, stateWidth), stateStyle(state)),
    plain('  '),
  ];
}

function replicaLine(start: Line, position: ReplicaPosition, isDetailed: boolean, context: ViewContext): Line[] {
  const { entry, lagBytes } = position;
  const { glyphs } = context;
  const cells = barCells(context);
  const full = fullCells(lagBytes, cells);
  const bar: Line = [
    span(glyphs.full.repeat(full), stateStyle(entry.state)),
    span(glyphs.empty.repeat(cells - full), 'dim'),
  ];
  const lines = afterBar([...start, ...bar], replicaFacts(position, isDetailed, context), '  ', 'plain', context);
  const message = replicaMessage(entry);
  return message === undefined ? lines : [...lines, ...wrapAfter(REPLICA_INDENT, message, 'dim', context)];
}

function historyLines(entry: HistoryEntry, context: ViewContext): Line[] {
  return wrapAfter(
    INDENT,
    describeHistory(entry, context.nowMs),
    entry.outcome === 'Failed' ? 'yellow' : 'dim',
    context,
  );
}

function barCells({ width }: ViewContext): number {
  return width >= WIDE_COLUMNS && Number.isFinite(width) ? BAR_CELLS.wide : BAR_CELLS.narrow;
}
