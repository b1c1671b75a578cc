import { formatTimestamp } from '../../base/clock.ts';
import { printable } from '../../base/text.ts';
import { keyOf } from '../../kube/object.ts';
import { UNICODE_GLYPHS } from '../../terminal/glyphs.ts';
import type { Note } from '../model/answer.ts';
import type { TimelineGroup } from '../model/groups.ts';
import { describeNotice, isAbsent, type OperatorNotice } from '../model/operator-notice.ts';
import { type Severity, severityMark, severityStyle } from '../model/severity.ts';
import { STYLE } from './style.ts';

/** Markup that is safe to send. Only {@link html} creates it. */
export class Html {
  readonly markup: string;

  constructor(markup: string) {
    this.markup = markup;
  }
}

type Value = Html | string | number | undefined | readonly (Html | undefined)[];

/** The template itself is markup. Inserted values are text, unless they are {@link Html}. */
export function html(template: TemplateStringsArray, ...values: readonly Value[]): Html {
  return new Html(template.reduce((markup, piece, index) => markup + render(values[index - 1]) + piece));
}

function render(value: Value): string {
  if (value === undefined) return '';
  if (value instanceof Html) return value.markup;
  if (typeof value === 'number') return String(value);
  return typeof value === 'string' ? escapeHtml(printable(value)) : value.map(render).join('');
}

const ESCAPES: Readonly<Record<string, string>> = {
  '&': '&amp;',
  '<': '&lt;',
  '>': '&gt;',
  '"': '&quot;',
  "'": '&#39;',
};

function escapeHtml(text: string): string {
  return text.replaceAll(/[&<>"']/g, (letter) => ESCAPES[letter] ?? letter);
}

const REFRESH_SECONDS = 10;

export interface Frame {
  readonly title: string;
  /** When the objects were read. */
  readonly nowMs: number;
  readonly notices?: readonly OperatorNotice[] | undefined;
  /** A page with a form does not reload by itself, because that would clear what is being typed. */
  readonly hasForm?: boolean;
}

export function document({ title, nowMs, notices = [], hasForm = false }: Frame, body: Html): string {
  const time = formatTimestamp(nowMs);
  return html`<!doctype html>
<html lang="en">
<head>
<meta charset="utf-8">
<meta name="viewport" content="width=device-width, initial-scale=1">
${hasForm ? undefined : html`<meta http-equiv="refresh" content="${REFRESH_SECONDS}">`}
<title>${title}</title>
<style>${new Html(STYLE)}</style>
</head>
<body>
<header>
  <h1><a href="?">Safekeepers</a></h1>
  <a href="${link({ q: '' })}">Find a timeline</a>
  <time datetime="${time}" title="Read at ${time}">${time.slice(11, 19)} UTC</time>
</header>
<main>
${notices.map((notice) => html`<p class="notice ${isAbsent(notice) ? 'red' : 'dim'}">${describeNotice(notice, nowMs)}</p>`)}
${body}
</main>
</body>
</html>
`.markup;
}

/** Links change only the query, so they work through a proxy that adds a path. */
export function link(query: Readonly<Record<string, string>>): string {
  return `?${new URLSearchParams(query).toString()}`;
}

export function groupLink({ key, count, example }: TimelineGroup): string {
  return link(count === 1 ? { timeline: keyOf(example) } : { group: key });
}

/** The symbol of a severity. Severities differ in shape as well as in colour. */
export function mark(severity: Severity): Html {
  return html`<b class="mark ${severityStyle(severity)}" aria-hidden="true">${severityMark(severity, UNICODE_GLYPHS)}</b>`;
}

export function note({ text, command, group }: Note): Html {
  const more = group === undefined ? undefined : html` <a href="${groupLink(group)}">Details</a>`;
  return html`<p>${text}${more}${command === undefined ? undefined : html` <code>${phrases(command.split(' '))}</code>`}</p>`;
}

/** Lets a line break between the phrases. A line breaks within a phrase only if that phrase is longer than the line. */
export function phrases(texts: readonly string[]): Html[] {
  return texts.map((text, index) => html`${index === 0 ? '' : ' '}<span class="phrase">${text}</span>`);
}

export function bar(fraction: number): Html {
  const percent = Math.round(100 * Math.min(1, Math.max(0, fraction)));
  return html`<progress max="100" value="${percent}"></progress>`;
}
