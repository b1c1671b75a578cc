import { TIMELINE_NAMES } from '../../api/names.ts';
import { type ObjectKey, objectKey } from '../../kube/object.ts';
import type { KubeEvent } from '../../kube/reporting/events.ts';
import { ageOf } from '../../terminal/quantities.ts';
import { type Html, html, link } from './parts.ts';

const SHOWN_MAX = 8;

/**
 * The events about one timeline, or about a cluster and its timelines, the latest first. Or the reason why the events
 * could not be read.
 */
export type ShownEvents = readonly KubeEvent[] | { readonly problem: string };

/** Renders the latest events. A timeline's name becomes a link if `linked` says that the timeline still has a page. */
export function eventList(
  events: ShownEvents | undefined,
  nowMs: number,
  linked: (timeline: ObjectKey) => boolean = () => false,
): Html | undefined {
  if (events === undefined) return undefined;
  const row = ({ type, reason, message, count, lastTimestamp, involvedObject: of }: KubeEvent) => {
    const [key, age] = [objectKey(of), ageOf(lastTimestamp, nowMs)];
    const isLinked = of.kind === TIMELINE_NAMES.kind && linked(key);
    return html`<li><span><b class="state ${type === 'Warning' ? 'yellow' : 'green'}">${reason}</b>
      ${isLinked ? html`<a href="${link({ timeline: key })}">${of.name}</a>` : of.name} ${message}</span>
      <small>${count > 1 ? `${count} times, last ` : ''}${age === undefined ? '' : `${age} ago`}</small></li>`;
  };
  const body =
    'problem' in events
      ? html`<small>The events cannot be read: ${events.problem}</small>`
      : events.length === 0
        ? html`<small>There are no events. Kubernetes usually keeps them for an hour.</small>`
        : html`<ul class="panel">${events.slice(0, SHOWN_MAX).map(row)}</ul>`;
  return html`<div class="events"><h3>Last events</h3>${body}</div>`;
}
