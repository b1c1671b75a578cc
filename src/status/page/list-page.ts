import { countOf } from '../../base/text.ts';
import { describeFaults, type TimelineGroup } from '../model/groups.ts';
import { describeState } from '../model/timeline.ts';
import { severityStyle } from '../model/severity.ts';
import { document, html, type Html, link, mark } from './parts.ts';
import type { Entry, PageData } from './page-data.ts';

const PAGE_SIZE = 100;

/** Lists timelines, the worst first. The query's `group` selects one group, `q` searches names and ids, and `page` is the page number. */
export function listPage({ overview, index, nowMs }: PageData, query: URLSearchParams): string {
  const [chosen, q] = [query.get('group'), (query.get('q') ?? '').trim().toLowerCase()];
  const found = overview.groups
    .filter(({ key }) => chosen === null || key === chosen)
    .flatMap((group) => index.find(group.key, q).map((entry) => ({ entry, group })));
  const pageCount = Math.max(1, Math.ceil(found.length / PAGE_SIZE));
  const page = Math.min(pageCount, Math.max(1, Number.parseInt(query.get('page') ?? '', 10) || 1));
  const turn = (to: number, text: string) =>
    to < 1 || to > pageCount
      ? undefined
      : html`<a href="${link({ ...(chosen === null ? {} : { group: chosen }), q, page: String(to) })}">${text}</a>`;
  const title = found.length === 0 ? 'No timeline found' : countOf(found.length, 'timeline');
  const rows = found.slice((page - 1) * PAGE_SIZE, page * PAGE_SIZE).map(({ entry, group }) => row(entry, group));
  const none =
    chosen === null
      ? 'Only timelines with a SafekeeperTimeline object are listed.'
      : 'No timeline is in this state any more.';
  return document(
    { title, nowMs, notices: overview.notices, hasForm: true },
    html`<section><h2>${title}</h2>
      <form role="search"><input type="search" name="q" value="${q}" aria-label="Search all timelines" placeholder="Name, tenant id or timeline id"><button>Search all</button></form>
      ${pageCount === 1 ? undefined : html`<nav aria-label="Pages">${turn(page - 1, 'Previous')}<span>Page ${page} of ${pageCount}</span>${turn(page + 1, 'Next')}</nav>`}
      ${rows.length === 0 ? html`<p>${none}</p>` : html`<ul class="panel">${rows}</ul>`}
    </section>`,
  );
}

function row({ key, newList }: Entry, { severity, example }: TimelineGroup): Html {
  return html`<li><span>${mark(severity)} <a href="${link({ timeline: key })}">${key}</a></span>
    <span class="state ${severityStyle(severity)}">${severity === 'Redundant' ? 'Redundant' : describeState(example)}</span>
    <small>${describeFaults(example)}</small>${newList === undefined ? undefined : html`<code>${newList}</code>`}</li>`;
}
