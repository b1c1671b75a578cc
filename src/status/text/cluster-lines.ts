import { printable } from '../../base/text.ts';
import { type Line, padEnd, padStart, plain, shortenName, span } from '../../terminal/line.ts';
import type { Answer } from '../model/answer.ts';
import { type ClusterView, type Question, QUESTIONS, type SafekeeperView } from '../model/cluster.ts';
import { severityMark, severityStyle } from '../model/severity.ts';
import type { ViewContext } from '../model/view-context.ts';
import { factsAfter, noteLines, wrapAfter } from '../model/wrap.ts';

const INDENT = '  ';
const GAP = '  ';
/** A safekeeper's address is never shortened below this width, because it would be useless. */
const ADDRESS_WIDTH_MIN = 12;

const LABELS: Readonly<Record<Question, string>> = {
  commits: 'Can commit:',
  loss: 'Commits lost:',
  maintenance: 'May stop one:',
  protection: 'Protected:',
  pageservers: 'Pageservers:',
  work: 'Under way:',
  todo: 'To do:',
};
const LABEL_WIDTH = LABELS.maintenance.length + 1;

/**
 * Four forms of a cluster, the longest first: in full; with only the verdicts of the answers; the same without the safekeepers; and only
 * the name and message.
 */
export function clusterForms(view: ClusterView, context: ViewContext): Line[][] {
  const { key, severity, message, answers, counts } = view;
  const mark = span(`${severityMark(severity, context.glyphs)} `, severityStyle(severity));
  const head = [[mark, plain('cluster '), span(key, 'bold')], ...wrapAfter(INDENT, message, 'plain', context)];
  const safekeepers = safekeeperLines(view.safekeepers, context);
  const verdicts = QUESTIONS.map((question) => `${LABELS[question]} ${answers[question].verdict}`);
  const brief = factsAfter([plain(INDENT)], verdicts, GAP, severityStyle(severity), context);
  const full = [
    ...(counts === undefined ? [] : wrapAfter(INDENT, counts, 'dim', context)),
    ...QUESTIONS.flatMap((question) => answerLines(LABELS[question], answers[question], context)),
  ];
  return [[...head, ...safekeepers, ...full], [...head, ...safekeepers, ...brief], [...head, ...brief], head];
}

function answerLines(label: string, { style, verdict, notes }: Answer, context: ViewContext): Line[] {
  const lead = INDENT + padEnd(label, LABEL_WIDTH);
  const isList = notes.some(({ command }) => command !== undefined) || (label === LABELS.todo && notes.length > 1);
  const sentences = [`${verdict}.`, ...(isList ? [] : notes.map(({ text }) => text))];
  return [
    ...wrapAfter(lead, sentences.join(' '), style, context),
    ...(isList ? noteLines(INDENT + GAP, notes, 'plain', context) : []),
  ];
}

function safekeeperLines(safekeepers: readonly SafekeeperView[], context: ViewContext): Line[] {
  const widest = (field: keyof SafekeeperView) => Math.max(0, ...safekeepers.map((each) => String(each[field]).length));
  const [idWidth, countWidth] = [widest('id'), widest('timelines')];
  const free = context.width - INDENT.length - 'id '.length - idWidth - countWidth - widest('state') - 3 * GAP.length;
  // If there is no room for both, show pod and node instead of the URL, because people act on pods and nodes.
  const placeWidth = widest('place');
  const hasBoth = placeWidth > 0 && placeWidth + GAP.length + widest('url') <= free;
  const addressOf = ({ place, url }: SafekeeperView) =>
    printable(hasBoth ? padEnd(place, placeWidth) + GAP + url : place || url);
  const longest = Math.max(0, ...safekeepers.map((each) => addressOf(each).length));
  const addressWidth = Math.min(longest, Math.max(ADDRESS_WIDTH_MIN, free));
  return safekeepers.map((each) => {
    const { id, timelines, state, style } = each;
    const address = padEnd(shortenName(addressOf(each), addressWidth, context.glyphs.ellipsis), addressWidth);
    const columns = [`id ${padStart(String(id), idWidth)}`, address, padStart(timelines, countWidth)];
    return [plain(INDENT + columns.join(GAP) + GAP), span(state, style)];
  });
}
