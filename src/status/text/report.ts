import type { SafekeeperCluster, SafekeeperTimeline } from '../../api/resources.ts';
import { countOf } from '../../base/text.ts';
import { clipLine, type Line } from '../../terminal/line.ts';
import { clusterForms } from './cluster-lines.ts';
import { viewCluster } from '../model/cluster.ts';
import { groupKeyOf } from '../model/groups.ts';
import { noticeLines } from '../model/operator-notice.ts';
import type { Overview } from '../model/overview.ts';
import { describeCounts, type SeverityCounts, severityOf } from '../model/severity.ts';
import { groupLines, timelineLine, timelineLines } from './timeline-lines.ts';
import type { ViewContext } from '../model/view-context.ts';
import { leftOut, totalOf } from '../model/worst.ts';
import { wrapAfter } from '../model/wrap.ts';

const UNBOUNDED = Number.POSITIVE_INFINITY;
/** Lines that clusters always get on a screen of limited height, so that at least a state or a count is shown. */
const CLUSTER_ROOM_MIN = 3;
/** Empty lines between the clusters, the summary and the timelines. */
const EMPTY_LINES = 2;
/** The height of the text `and 12 more timelines: …`, on a terminal of usual width. */
const COUNT_LINES = 1;
/** At most this many groups of timelines are listed, and they take at most this share of the screen's height. */
const GROUPS_MAX = 10;
const GROUPS_SHARE = 1 / 8;

/**
 * Shows notices, then the clusters, then the timelines, the worst first. No line exceeds the context's width. With a limited `height`, the
 * worst objects are shown in full while there is room, the next ones in one line each, and the rest are only counted.
 */
export function reportLines(overview: Overview, context: ViewContext, height = UNBOUNDED): Line[] {
  const notices = (overview.notices ?? []).flatMap((notice) => noticeLines(notice, context));
  const head = notices.length === 0 ? [] : [...notices, []];
  const lines = [...head, ...objectLines(overview, context, height - head.length)];
  return lines.slice(0, height).map((line) => clipLine(line, context.width, context.glyphs.ellipsis));
}

function objectLines(overview: Overview, context: ViewContext, height: number): Line[] {
  const { clusters, clusterCounts, timelines, timelineCounts } = overview;
  const summary = totalOf(timelineCounts) === 0 ? [] : summaryLines(overview, context, height);
  const repeated = repeatedOf(timelines, context);
  const room = height - summary.length - EMPTY_LINES;
  const clusterPart = part(
    {
      what: 'cluster',
      objects: clusters,
      counts: clusterCounts,
      forms: (cluster) => clusterForms(viewCluster(cluster, overview, context), context),
    },
    context,
    timelines.length === 0 ? height : clusterRoom(overview, context, room),
  );
  const timelinePart = part(
    {
      what: 'timeline',
      objects: timelines,
      counts: timelineCounts,
      forms: (timeline) => [
        ...(repeated.has(timeline) ? [] : [timelineLines(timeline, context)]),
        [timelineLine(timeline, context)],
      ],
    },
    context,
    room - clusterPart.length,
  );
  const parts = [clusterPart, summary, timelinePart].filter((lines) => lines.length > 0);
  return parts.flatMap((lines, index) => (index === 0 ? lines : [[], ...lines]));
}

/**
 * How many of the `room` lines the clusters get: half, or fewer if the worst timeline is in trouble and needs more than
 * the other half to be shown in full.
 */
function clusterRoom({ timelines: [worst] }: Overview, context: ViewContext, room: number): number {
  const isTrouble = worst !== undefined && severityOf(worst) !== 'Redundant';
  const left = isTrouble ? room - timelineLines(worst, context).length - COUNT_LINES : room;
  return Math.max(CLUSTER_ROOM_MIN, Math.min(left, room / 2));
}

interface Part<T> {
  readonly what: 'cluster' | 'timeline';
  /** The worst first. */
  readonly objects: readonly T[];
  readonly counts: SeverityCounts;
  /** The ways to show an object, the longest first. The first that fits is used. */
  readonly forms: (object: T) => Line[][];
}

function part<T extends SafekeeperCluster | SafekeeperTimeline>(
  { what, objects, counts, forms }: Part<T>,
  context: ViewContext,
  room: number,
): Line[] {
  const isPicture = Number.isFinite(room);
  const countLength = notShown(what, counts, context, isPicture).length;
  const lines: Line[] = [];
  let shown = 0;
  for (const object of objects) {
    const left = room - lines.length - (shown + 1 === totalOf(counts) ? 0 : countLength);
    const block = forms(object).find((form) => form.length <= left);
    if (block === undefined) break;
    lines.push(...block);
    shown++;
  }
  return [...lines, ...notShown(what, leftOut(counts, objects.slice(0, shown)), context, isPicture)];
}

/**
 * The number of timelines of each severity. If any troubled group has several timelines, a line for each of the worst
 * groups follows.
 */
function summaryLines({ timelineCounts, groups }: Overview, context: ViewContext, height: number): Line[] {
  const text = `${countOf(totalOf(timelineCounts), 'timeline')}: ${describeCounts(timelineCounts)}`;
  const troubled = groups.filter(({ severity }) => severity !== 'Redundant');
  const listed = troubled.some(({ count }) => count > 1) ? Math.max(0, Math.min(GROUPS_MAX, height * GROUPS_SHARE)) : 0;
  return [...wrapAfter('', text, 'bold', context), ...groupLines(troubled.slice(0, listed))];
}

/**
 * The troubled timelines whose group already has a timeline earlier in the list. They are shown in one line each.
 * Timelines whose details were requested are not included.
 */
function repeatedOf(timelines: readonly SafekeeperTimeline[], context: ViewContext): Set<SafekeeperTimeline> {
  const troubled = timelines.filter((timeline) => severityOf(timeline) !== 'Redundant');
  const firsts = new Set(new Map(troubled.toReversed().map((timeline) => [groupKeyOf(timeline), timeline])).values());
  return new Set(troubled.filter((timeline) => !firsts.has(timeline) && !context.isDetailed(timeline)));
}

function notShown(what: string, counts: SeverityCounts, context: ViewContext, isPicture: boolean): Line[] {
  const total = totalOf(counts);
  if (total === 0) return [];
  const how = isPicture ? '' : ' (--all shows all)';
  return wrapAfter('', `and ${countOf(total, `more ${what}`)}: ${describeCounts(counts)}${how}`, 'dim', context);
}

/** Message when there is nothing to show. */
export function nothingFound(namespace: string | undefined): string {
  return namespace === undefined
    ? 'No safekeeper resources found.'
    : `No safekeeper resources found in namespace ${namespace}.`;
}
