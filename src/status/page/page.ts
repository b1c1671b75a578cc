import type { SafekeeperCluster } from '../../api/resources.ts';
import { keyOf } from '../../kube/object.ts';
import type { Answer } from '../model/answer.ts';
import { type ClusterView, type Question, QUESTIONS, viewCluster } from '../model/cluster.ts';
import { asKnown } from '../model/operator-notice.ts';
import type { Overview } from '../model/overview.ts';
import { SEVERITIES, severityMark, severityOf, severityStyle } from '../model/severity.ts';
import type { ViewContext } from '../model/view-context.ts';
import { totalOf } from '../model/worst.ts';
import { grid } from './grid.ts';
import { document, html, type Html, link, mark, note } from './parts.ts';

/** Clusters that are shown in full. The others get only a link. */
const CLUSTERS_MAX = 5;

const HEADINGS: Readonly<Record<Question, string>> = {
  commits: 'Can the databases commit?',
  loss: 'Are commits lost?',
  maintenance: 'May a safekeeper be stopped?',
  protection: 'Is the cluster protected?',
  pageservers: 'Pageservers',
  work: 'What is being done?',
  todo: 'What should I do?',
};

/** These questions are about readiness for the next incident, so they are shown below the answers about the current one. */
const SAFEGUARDS: readonly Question[] = ['maintenance', 'protection', 'pageservers'];

/** The main page. It shows the answers and the grid for the `chosen` cluster, or else for the worst clusters. */
export function statusPage(
  overview: Overview,
  context: ViewContext,
  chosen?: SafekeeperCluster,
  eventsOf?: (cluster: string) => Html | undefined,
): string {
  const { clusters, groups, notices = [] } = overview;
  const views = shownClusters(overview, chosen).map((cluster) => viewCluster(cluster, overview, context));
  const keys = new Set<string>(clusters.map(keyOf));
  const orphans = grid(
    { safekeepers: [], ungrouped: [], groups: groups.filter(({ cluster }) => !keys.has(cluster)) },
    context,
  );
  const [worst] = views;
  const title =
    worst === undefined
      ? 'Safekeepers'
      : `${severityMark(worst.severity, context.glyphs)} ${worst.key}: ${worst.message}`;
  return document(
    { title, nowMs: context.nowMs, notices },
    html`${clusters.length === 0 ? html`<p class="notice dim">There is no SafekeeperCluster yet.</p>` : undefined}
      ${clusters.length > 1 ? html`<nav aria-label="Clusters">${clusters.map((each) => clusterLink(asKnown(each, notices)))}</nav>` : undefined}
      ${views.map((view) => clusterSection(view, context, eventsOf?.(view.key)))}
      ${orphans === undefined ? undefined : html`<section><h2>Timelines without a cluster</h2>${orphans}</section>`}`,
  );
}

export function shownClusters({ clusters }: Overview, chosen: SafekeeperCluster | undefined): SafekeeperCluster[] {
  return chosen === undefined ? clusters.slice(0, CLUSTERS_MAX) : [chosen];
}

/** Shown when there is nothing else to show. */
export function problemPage(problem: string, nowMs: number): string {
  return document({ title: problem, nowMs }, html`<p class="notice red">${problem}</p>`);
}

function clusterLink(cluster: SafekeeperCluster): Html {
  return html`<a href="${link({ cluster: keyOf(cluster) })}">${mark(severityOf(cluster))} ${keyOf(cluster)}</a>`;
}

function clusterSection(view: ClusterView, context: ViewContext, events: Html | undefined): Html {
  const cards = (questions: readonly Question[]) => questions.map((each) => answerCard(each, view.answers[each]));
  return html`<section class="${view.isStale ? 'stale' : ''}">
    <h2>${mark(view.severity)} ${view.key}</h2>
    <p>${view.message}</p>
    <div class="answers">${cards(QUESTIONS.filter((question) => !SAFEGUARDS.includes(question)))}</div>
    <div class="safeguards">${cards(SAFEGUARDS)}</div>
    <small>${view.counts}</small>
    ${shareBar(view)}
    ${grid(view, context)}
    ${events}
  </section>`;
}

function answerCard(question: Question, { style, verdict, notes }: Answer): Html {
  return html`<article class="${question} ${style}"><h3>${HEADINGS[question]}</h3><strong>${verdict}</strong>${notes.map(note)}</article>`;
}

/** All timelines as one bar, divided by severity. Widths are rounded up, so that one troubled timeline is visible among 10,000. */
function shareBar({ shares }: ClusterView): Html | undefined {
  let end = 0;
  const parts = SEVERITIES.map((severity) => {
    const count = shares[severity];
    if (count === 0) return undefined;
    const width = Math.ceil((200 * count) / totalOf(shares));
    end += width;
    return html`<rect class="${severityStyle(severity)}" x="${end - width}" width="${width}" height="1"/>`;
  });
  return end === 0
    ? undefined
    : html`<svg viewBox="0 0 ${end} 1" preserveAspectRatio="none" aria-hidden="true">${parts}</svg>`;
}
