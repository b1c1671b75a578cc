import { isBaselineOutdated } from '../../api/baseline-fields.ts';
import { packPositions, unpackPositions } from '../../api/packed-positions.ts';
import { groupOf, NAMED_TIMELINES_MAX, type ProtectionStatus, type TimelineGroup } from '../../api/protection.ts';
import type { Baseline } from '../../domain/history/baseline.ts';
import { committedOn, type Positions } from '../../domain/replicas/timeline-facts.ts';
import type { TimelineRecord } from './record.ts';
import { POSITIONS_AGE_MS_MAX } from './stored-facts.ts';
import type { TimelineTable } from './table.ts';

/**
 * Selects the timelines for the roster, the pod annotation that instructs `restore`.
 *
 * In a large cluster not all timelines fit. `restore` finds the rest in the ledger, which can be a minute out of date. So the roster then
 * lists only the timelines for which `restore` needs current facts, in this order:
 * - timelines for which a person has accepted a loss of commits,
 * - timelines that a pod restart will repair,
 * - other timelines that lack a replica,
 * - deleted timelines.
 *
 * `kept` is the previous result. While a timeline's WAL merely grows, its positions in `kept` are reused for up to an hour. Otherwise every
 * commit would cause a write to the cluster's status and to all pods.
 */
export function toldTimelines(
  table: TimelineTable,
  kept: readonly TimelineGroup[] = [],
): NonNullable<ProtectionStatus['timelines']> {
  const before = new Map(
    kept.flatMap(({ names, positions = [] }) => names.map((name, at) => [name, positions[at]] as const)),
  );
  const seen = [...table.values()].filter(({ wasSeen }) => wasSeen);
  const fitsAll = seen.length <= NAMED_TIMELINES_MAX;
  const named = fitsAll ? seen : [0, 1, 2, 3].flatMap((rank) => seen.filter((record) => rankOf(record) === rank));
  const groups = new Map<string, TimelineGroup>();
  for (const { memberFacts, name, positions } of named
    .slice(0, NAMED_TIMELINES_MAX)
    .sort((a, b) => (a.name.key < b.name.key ? -1 : 1))) {
    const common = groupOf(memberFacts);
    const key = JSON.stringify(common);
    const group = groups.get(key) ?? { ...common, names: [] };
    group.names.push(name.key);
    if (common.isDeleted !== true) (group.positions ??= []).push(lineOf(positions, before.get(name.key)));
    groups.set(key, group);
  }
  const exist =
    table.unnamedCount + table.unseenCount > 0 || seen.some(({ memberFacts }) => memberFacts.deletedOn.length === 0);
  const areAllKnown = table.unnamedCount + table.unseenCount === 0;
  const areAllNamed = (areAllKnown && fitsAll) || undefined;
  const areAllStored = (areAllKnown && table.ledgerProblem === undefined) || undefined;
  return { exist, areAllNamed, areAllStored, groups: [...groups.values()] };
}

function lineOf({ baseline, replicas }: Positions, kept: string | undefined): string {
  const commits = new Map([...replicas].map(([id, known]) => [id, { commitLsn: committedOn(known, baseline) }]));
  const earlier = kept === undefined ? undefined : unpackPositions(kept);
  const isKept =
    earlier !== undefined &&
    [...earlier.replicas].every(([id, { commitLsn = 0n }]) => commitLsn <= (commits.get(id)?.commitLsn ?? 0n)) &&
    // A timeline may have no baseline, for example while its members are unknown. Then only the replicas' positions can be compared.
    (earlier.baseline === undefined || baseline === undefined
      ? earlier.baseline === baseline && earlier.replicas.size === commits.size
      : hasOnlyGrownLately(earlier.baseline, baseline));
  return (isKept ? kept : undefined) ?? packPositions({ baseline, replicas: commits });
}

function hasOnlyGrownLately(earlier: Baseline, baseline: Baseline): boolean {
  const isRecent =
    earlier.endLsn === baseline.endLsn || Math.abs(baseline.readAtMs - earlier.readAtMs) < POSITIONS_AGE_MS_MAX;
  return isRecent && !isBaselineOutdated(earlier, baseline);
}

function rankOf({ verdict, memberFacts, losses }: TimelineRecord): number | undefined {
  if (verdict?.acceptedLoss !== undefined) return 0;
  if (memberFacts.deletedOn.length > 0) return 3;
  if (verdict?.repair !== undefined) return 1;
  return losses.size > 0 ? 2 : undefined;
}
