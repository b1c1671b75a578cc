import type { SafekeeperTimeline } from '../../api/resources.ts';
import { REASON_GUIDES } from '../../domain/conditions/reason-guide.ts';
import { keyOf } from '../../kube/object.ts';
import { addressFor, adviceOf } from '../model/advice.ts';
import { viewSafekeeper } from '../model/cluster.ts';
import {
  describeHistory,
  describeState,
  messagesOf,
  replicaFacts,
  replicaMessage,
  stateStyle,
} from '../model/timeline.ts';
import type { Overview } from '../model/overview.ts';
import { describeRecovery } from '../model/rates.ts';
import { clusterKeyOf } from '../model/scope.ts';
import { reasonOf, severityOf, severityStyle } from '../model/severity.ts';
import type { ViewContext } from '../model/view-context.ts';
import { fullCells, type ReplicaPosition, replicaPositions } from '../model/wal-bars.ts';
import { eventList, type ShownEvents } from './events.ts';
import { bar, document, html, type Html, link, mark, note, phrases } from './parts.ts';
import { type Prose, writeProse } from '../../domain/conditions/prose.ts';
import type { Address } from '../../domain/advice.ts';

const BAR_CELLS = 20;

/** Everything about one timeline. */
export function timelinePage(
  timeline: SafekeeperTimeline,
  { notices, clusters }: Overview,
  context: ViewContext,
  events?: ShownEvents,
): string {
  const { status = {}, spec } = timeline;
  const { redundancy = '?/?', history = [] } = status;
  const severity = severityOf(timeline);
  const cluster = clusterKeyOf(timeline);
  const safekeepers = clusters.find((each) => keyOf(each) === cluster)?.status?.safekeepers;
  const whereIs = ({ entry }: ReplicaPosition) => {
    const found = safekeepers?.find(({ id }) => id === entry.safekeeperId);
    return found === undefined ? [] : [found.url, ...viewSafekeeper(found, context.nowMs).facts];
  };
  const advice = [
    ...(status.advice === undefined
      ? guideOf(reasonOf(timeline), addressFor(timeline, context))
      : [{ text: status.advice.text }]),
    ...adviceOf(timeline, context),
  ];
  return document(
    { title: `${keyOf(timeline)}: ${describeState(timeline)}`, nowMs: context.nowMs, notices },
    html`<section><h2>${mark(severity)} ${keyOf(timeline)}</h2>
      <small>cluster <a href="${link({ cluster })}">${cluster}</a>, ${phrases([`tenant ${spec.tenantId},`, `timeline ${spec.timelineId}`])}</small>
      <div class="cards">
        <article class="${severityStyle(severity)}"><h3>${redundancy} replicas</h3><strong>${describeState(timeline)}</strong>
          ${messagesOf(timeline, context).map((text) => note({ text }))}</article>
        ${advice.length === 0 ? undefined : html`<article class="dim"><h3>What should I do?</h3>${advice.map(note)}</article>`}
      </div>
      <div class="cards">${replicaPositions(status).map((each) => replicaCard(each, whereIs(each), timeline, context))}</div>
      ${history.length === 0 ? undefined : html`<h3>Last recoveries</h3>`}
      ${history.map((entry) => note({ text: describeHistory(entry, context.nowMs) }))}
      ${eventList(events, context.nowMs)}
    </section>`,
  );
}

/** The general advice for a reason, as the manual's troubleshooting page gives it. */
function guideOf(reason: string, address: Address): Array<{ readonly text: string }> {
  const { todo, more } = Object.entries(REASON_GUIDES).find(([known]) => known === reason)?.[1] ?? {};
  if (todo === undefined) return [];
  const write = (prose: Prose) =>
    writeProse(prose, address, ({ text, href }) => (href === undefined ? text : `${text} (in the manual)`));
  return [{ text: more === undefined ? write(todo) : `${write(todo)} ${write(more)}` }];
}

function replicaCard(
  position: ReplicaPosition,
  where: readonly string[],
  timeline: SafekeeperTimeline,
  context: ViewContext,
): Html {
  const { entry, lagBytes } = position;
  const { recovery } = timeline.status ?? {};
  const isRecipient = recovery?.recipient === entry.safekeeperId;
  const fraction = isRecipient
    ? (recovery.bytesDone ?? 0) / Math.max(1, recovery.bytesExpected ?? Number.POSITIVE_INFINITY)
    : fullCells(lagBytes, BAR_CELLS) / BAR_CELLS;
  return html`<article class="${isRecipient ? 'cyan' : stateStyle(entry.state)}">
    <h3>Safekeeper ${entry.safekeeperId}</h3><strong>${entry.state}</strong>${bar(fraction)}
    <p class="facts">${phrases(replicaFacts(position, true, context))}</p>
    <p>${isRecipient ? `Restoring ${describeRecovery(keyOf(timeline), recovery, context)}` : replicaMessage(entry)}</p>
    ${where.map((fact) => html`<small>${fact}</small>`)}</article>`;
}
