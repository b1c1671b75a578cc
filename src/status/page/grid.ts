import { countOf, formatCount } from '../../base/text.ts';
import { keyOf } from '../../kube/object.ts';
import type { ClusterView, SafekeeperView, UngroupedTimelines } from '../model/cluster.ts';
import { nameOfGroup, sizeOf, type TimelineGroup } from '../model/groups.ts';
import { describeState, messagesOf, needsNewList, stateStyle } from '../model/timeline.ts';
import { severityStyle } from '../model/severity.ts';
import type { ViewContext } from '../model/view-context.ts';
import { bar, groupLink, html, type Html, link, mark, phrases } from './parts.ts';

const ROWS_MAX = 30;
/** With more columns than this, the reader may have to scroll, so the safekeepers with faults come first. */
const COLUMNS_IN_SIGHT = 5;

type Grid = Pick<ClusterView, 'safekeepers' | 'groups' | 'ungrouped'>;

/** A table with a row for each group of timelines, and a column for each safekeeper. */
export function grid(view: Grid, context: ViewContext): Html | undefined {
  const { groups, ungrouped } = view;
  const columns = columnsOf(view);
  if (columns.length + groups.length + ungrouped.length === 0) return undefined;
  const hidden = sizeOf(groups.slice(ROWS_MAX));
  return html`<div class="panel"><table class="grid">
    <thead><tr><th scope="col">Timelines</th>${columns.map(columnHead)}</tr></thead>
    <tbody>
    ${groups.slice(0, ROWS_MAX).map((group) => groupRow(group, columns, context))}
    ${ungrouped.map((row) => ungroupedRow(row, columns.length))}
    </tbody></table></div>
    ${hidden === 0 ? undefined : html`<p><a href="${link({ q: '' })}">and ${countOf(hidden, 'more timeline')}</a></p>`}`;
}

/**
 * The grid's columns: the cluster's safekeepers, and any members of the shown timelines that the cluster does not list.
 */
function columnsOf({ safekeepers, groups }: Grid): SafekeeperView[] {
  const others = new Set(groups.slice(0, ROWS_MAX).flatMap(({ replicas }) => [...replicas.keys()]));
  for (const { id } of safekeepers) others.delete(id);
  const unknown = [...others].map(
    (id): SafekeeperView => ({ id, url: '', timelines: '', place: '', facts: [], state: 'unknown', style: 'dim' }),
  );
  const columns = [...safekeepers, ...unknown];
  const rank = ({ style }: SafekeeperView) => (columns.length > COLUMNS_IN_SIGHT && style === 'green' ? 1 : 0);
  return columns.sort((a, b) => rank(a) - rank(b) || a.id - b.id);
}

function columnHead({ id, url, timelines, facts, state, style }: SafekeeperView): Html {
  return html`<th scope="col" title="${url}"><b>Safekeeper ${id}</b>
    <small class="state ${style}">${phrases(state.split(/(?<=,) /))}</small><small>${timelines}</small>
    ${facts.map((fact) => html`<small>${fact}</small>`)}</th>`;
}

function groupRow(group: TimelineGroup, columns: readonly SafekeeperView[], context: ViewContext): Html {
  const { example, severity, count } = group;
  const isHealthy = severity === 'Redundant';
  const state = `${isHealthy ? 'Redundant' : describeState(example)}${needsNewList(example) ? ', but its compute needs the new list of safekeepers' : ''}`;
  // The timelines of a group can have different messages, for example with different donors. So link to the one whose message is shown.
  const whose =
    count === 1
      ? undefined
      : html` (<a href="${link({ timeline: keyOf(example) })}" title="${example.metadata.name}">example</a>)`;
  return html`<tr><th scope="row">${mark(severity)} <a href="${groupLink(group)}">${nameOfGroup(group)}</a>
    <span class="state ${severityStyle(severity)}">${state}</span>
    ${isHealthy ? undefined : html`<small>${messagesOf(example, context)[0]}${whose}</small>`}</th>
    ${columns.map(({ id }) => cell(group, id))}</tr>`;
}

function cell({ replicas, recoveries, count, severity }: TimelineGroup, id: number): Html {
  const replica = replicas.get(id);
  if (replica === undefined) return html`<td></td>`;
  const copies = recoveries
    .map(({ recovery }) => recovery)
    .filter((each) => each.recipient === id && each.nextAttemptAt === undefined);
  if (copies.length > 0) {
    const sum = (field: 'bytesDone' | 'bytesExpected') =>
      copies.reduce((bytes, each) => bytes + (each[field] ?? Number.NaN), 0);
    const fraction = sum('bytesDone') / sum('bytesExpected');
    return html`<td><span class="cell cyan" data-id="${id}">Restoring${Number.isFinite(fraction) ? bar(fraction) : undefined}</span></td>`;
  }
  const style = severity === 'Unavailable' && replica.state !== 'Present' ? 'red' : stateStyle(replica.state);
  const share = replica.count === count ? undefined : html`<small>${formatCount(replica.count)}</small>`;
  return html`<td><span class="cell ${style}" data-id="${id}">${replica.state}${share}</span></td>`;
}

function ungroupedRow({ severity, state, count }: UngroupedTimelines, columnCount: number): Html {
  const style = severityStyle(severity);
  return html`<tr><th scope="row">${mark(severity)} <b>${countOf(count, 'timeline')}</b>
    <span class="state ${style}">${state}</span></th>
    <td colspan="${columnCount}"><span class="cell ${style}">No details: they have no SafekeeperTimeline objects</span></td></tr>`;
}
