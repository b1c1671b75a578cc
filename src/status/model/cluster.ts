import type { SafekeeperClusterStatus } from '../../api/cluster-status.ts';
import type { SafekeeperCluster } from '../../api/resources.ts';
import { countOf, formatCount } from '../../base/text.ts';
import { keyOf } from '../../kube/object.ts';
import { findCondition } from '../../kube/reporting/conditions.ts';
import type { Style } from '../../terminal/line.ts';
import { ageOf, formatBytes } from '../../terminal/quantities.ts';
import { asKnown } from './operator-notice.ts';
import type { Overview } from './overview.ts';
import {
  describeCounts,
  doCommitsWait,
  isRetired,
  NO_COUNTS,
  type Severity,
  type SeverityCounts,
  severityOf,
} from './severity.ts';
import { unseenMessage } from './words.ts';
import type { ViewContext } from './view-context.ts';
import { totalOf } from './worst.ts';
import { type Answer, type ClusterFacts } from './answer.ts';
import { answerCommits, answerMaintenance } from './availability.ts';
import { sizeOf, type TimelineGroup } from './groups.ts';
import { answersWithoutOperator } from './without-operator.ts';
import { answerPageservers, answerProtection } from './safeguards.ts';
import { answerLoss } from './loss.ts';
import { answerTodo } from './todo.ts';
import { answerWork } from './work.ts';

/** The first four questions are about the current incident. The others ask whether the cluster is ready for the next one. */
export const QUESTIONS = ['commits', 'loss', 'work', 'todo', 'maintenance', 'protection', 'pageservers'] as const;
export type Question = (typeof QUESTIONS)[number];

/** Everything that is said about a cluster. The terminal and the page only lay it out. */
export interface ClusterView {
  readonly key: string;
  readonly severity: Severity;
  /** Whether the statuses may be out of date, because no operator manages the cluster. */
  readonly isStale: boolean;
  readonly message: string;
  readonly answers: Readonly<Record<Question, Answer>>;
  readonly safekeepers: readonly SafekeeperView[];
  /** The number of timelines of each severity, including those without a SafekeeperTimeline. Each timeline counts once. */
  readonly shares: SeverityCounts;
  /** `shares` as text. Undefined until the operator has counted the cluster's timelines. */
  readonly counts: string | undefined;
  readonly groups: readonly TimelineGroup[];
  /**
   * Timelines that the cluster's status counts, but that are in no group, for example because they have no
   * SafekeeperTimeline.
   */
  readonly ungrouped: readonly UngroupedTimelines[];
}

export interface SafekeeperView {
  readonly id: number;
  readonly url: string;
  readonly timelines: string;
  /** `safekeeper-1 on node-1`; empty when neither is known. */
  readonly place: string;
  /** Its pod, node and free space, as far as they are known. */
  readonly facts: readonly string[];
  readonly state: string;
  readonly style: Style;
}

export interface UngroupedTimelines {
  readonly severity: Severity;
  readonly state: string;
  readonly count: number;
}

export function viewCluster(object: SafekeeperCluster, overview: Overview, context: ViewContext): ClusterView {
  const cluster = asKnown(object, overview.notices ?? []);
  const key = keyOf(cluster);
  const isStale = cluster !== object;
  const facts = { cluster, groups: overview.groups.filter((group) => group.cluster === key) };
  const { message = unseenMessage(cluster, context.nowMs), safekeepers = [], timelines } = cluster.status ?? {};
  const ungrouped = ungroupedOf(facts);
  const shares = sharesOf([...facts.groups, ...ungrouped]);
  const answers =
    isStale || cluster.status === undefined ? answersWithoutOperator(cluster, context) : answersOf(facts, context);
  return {
    key,
    severity: severityOf(cluster),
    isStale,
    message: withoutSteps(withoutOutages(message, cluster), answers.todo),
    answers,
    safekeepers: safekeepers.map((entry) => viewSafekeeper(entry, context.nowMs)),
    shares,
    counts: timelines === undefined ? undefined : describeShares(shares),
    groups: facts.groups,
    ungrouped,
  };
}

/**
 * While nodes are down, the status message is the message of the condition Ready, followed by the steps for those nodes. This removes the
 * steps, because the answers show them.
 */
function withoutOutages(message: string, { status }: SafekeeperCluster): string {
  const ready = findCondition(status?.conditions, 'Ready')?.message ?? '';
  return status?.protection?.outages !== undefined && ready !== '' && message.startsWith(ready) ? ready : message;
}

/**
 * After a lost quorum, the status message ends with the steps to take, for people who read only the resource. This removes the steps,
 * because "To do" shows them.
 */
function withoutSteps(message: string, { notes: [first] }: Answer): string {
  const at = first?.text === undefined ? -1 : message.indexOf(` ${first.text}`);
  return at < 0 ? message : message.slice(0, at);
}

function answersOf(facts: ClusterFacts, context: ViewContext): ClusterView['answers'] {
  return {
    commits: answerCommits(facts),
    loss: answerLoss(facts),
    maintenance: answerMaintenance(facts),
    protection: answerProtection(facts.cluster, context),
    pageservers: answerPageservers(facts.cluster),
    work: answerWork(facts, context),
    todo: answerTodo(facts, context),
  };
}

type SafekeeperEntry = NonNullable<SafekeeperClusterStatus['safekeepers']>[number];
type Counts = NonNullable<SafekeeperClusterStatus['timelines']>;

export function viewSafekeeper(
  { id, url, pod, node, disk, timelines, reachable, waiting, restarting, lost = 0, lastSeen }: SafekeeperEntry,
  nowMs: number,
): SafekeeperView {
  const age = ageOf(lastSeen, nowMs);
  const unreachable =
    restarting === true ? 'restarting' : age === undefined ? 'unreachable' : `unreachable, seen ${age} ago`;
  const faults = [
    ...(reachable ? [] : [waiting === true ? 'waits for restore' : unreachable]),
    ...(lost > 0 ? [`${formatCount(lost)} lost`] : []),
  ];
  return {
    id,
    url,
    timelines: timelines === undefined ? '? timelines' : countOf(timelines, 'timeline'),
    place: [pod, node === undefined ? undefined : `on ${node}`].filter((part) => part !== undefined).join(' '),
    facts: [
      ...(pod === undefined ? [] : [`pod ${pod}`]),
      ...(node === undefined ? [] : [`node ${node}`]),
      ...(disk === undefined
        ? []
        : [
            `${formatBytes(disk.freeBytes)} free (${Math.floor((100 * disk.freeBytes) / Math.max(1, disk.capacityBytes))}%)`,
          ]),
    ],
    state: faults.join(', ') || 'ok',
    style: faults.length === 0 ? 'green' : restarting === true && lost === 0 ? 'cyan' : 'red',
  };
}

function sharesOf(rows: readonly Pick<UngroupedTimelines, 'severity' | 'count'>[]): SeverityCounts {
  const shares = { ...NO_COUNTS };
  for (const { severity, count } of rows) shares[severity] += count;
  return shares;
}

function describeShares(shares: SeverityCounts): string {
  const total = totalOf(shares);
  return `${countOf(total, 'timeline')} known${total === 0 ? '' : `: ${describeCounts(shares)}`}`;
}

/**
 * Counts the timelines that are in no group, by subtracting the groups from the counts in the cluster's status. Those counts overlap, so
 * each timeline is counted only under its worst state.
 */
function ungroupedOf({ cluster, groups: all }: ClusterFacts): UngroupedTimelines[] {
  const counts: (Counts & { readonly unavailable?: number | undefined }) | undefined = cluster.status?.timelines;
  if (counts === undefined) return [];
  const groups = all.filter(({ example }) => !isRetired(example));
  const grouped = (...severities: Severity[]) => sizeOf(groups.filter(({ severity }) => severities.includes(severity)));
  const within = (count: number, max: number) => Math.max(0, Math.min(count, max));
  const total = counts.total - sizeOf(groups);
  const degraded = within(
    counts.degraded - grouped('QuorumLost', 'Unavailable', 'NeedsYou', 'AtRisk', 'Restarting'),
    total,
  );
  const waiting = sizeOf(groups.filter(({ example }) => doCommitsWait(example)));
  const stopped = within((counts.unavailable ?? 0) - grouped('QuorumLost', 'Unavailable') + waiting, total);
  const blocked = within(counts.blocked - grouped('QuorumLost', 'NeedsYou'), degraded - stopped);
  const rest = total - Math.max(degraded, stopped);
  const redundant = within(counts.redundant - grouped('Redundant'), rest);
  const rows: UngroupedTimelines[] = [
    { severity: 'Unavailable', state: 'No majority', count: stopped },
    { severity: 'NeedsYou', state: 'Blocked', count: blocked },
    {
      severity: severityOf(cluster) === 'Restarting' ? 'Restarting' : 'AtRisk',
      state: 'Degraded',
      count: degraded - stopped - blocked,
    },
    { severity: 'Unseen', state: 'Not read yet', count: rest - redundant },
    { severity: 'Redundant', state: 'Redundant', count: redundant },
  ];
  return rows.filter(({ count }) => count > 0);
}
