import { isDeepStrictEqual } from 'node:util';
import { packPositions, unpackPositions } from '../../api/packed-positions.ts';
import { bounds } from '../../api/bounds.ts';
import { NAMED_TIMELINES_MAX, type ProtectionStatus, type TimelineGroup } from '../../api/protection.ts';
import type { SafekeeperId } from '../../domain/ids.ts';
import type { Baseline } from '../../domain/replicas/baseline.ts';
import type { MemberFacts, Positions } from '../../domain/replicas/timeline-facts.ts';
import type { TimelineRecord } from './record.ts';
import { POSITIONS_AGE_MS_MAX } from './stored-facts.ts';
import type { TimelineTable } from './table.ts';

/**
 * What `restore` is told of the timelines. Peers list the healthy ones, so a large cluster names only the others: those that a
 * person has decided on, then those that lack a replica, then deleted ones. The positions in `kept` stay while the WAL has
 * only grown, or every commit would rewrite the status and all pods.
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
  const named = fitsAll ? seen : [0, 1, 2].flatMap((rank) => seen.filter((record) => rankOf(record) === rank));
  const groups = new Map<string, TimelineGroup>();
  for (const { memberFacts, name, positions } of named
    .slice(0, NAMED_TIMELINES_MAX)
    .sort((a, b) => (a.name.key < b.name.key ? -1 : 1))) {
    const common = describe(memberFacts);
    const key = JSON.stringify(common);
    const group = groups.get(key) ?? { ...common, names: [] };
    group.names.push(name.key);
    if (common.isDeleted !== true) (group.positions ??= []).push(lineOf(positions, before.get(name.key)));
    groups.set(key, group);
  }
  const exist =
    table.unnamedCount + table.unseenCount > 0 || seen.some(({ memberFacts }) => memberFacts.deletedOn.length === 0);
  const areAllNamed = (fitsAll && table.unnamedCount + table.unseenCount === 0) || undefined;
  return { exist, areAllNamed, groups: [...groups.values()] };
}

function lineOf({ baseline, replicas }: Positions, kept: string | undefined): string {
  const commits = new Map([...replicas].map(([id, { commitLsn }]) => [id, { commitLsn }]));
  const earlier = kept === undefined ? undefined : unpackPositions(kept);
  const isKept =
    earlier !== undefined &&
    [...earlier.replicas].every(([id, { commitLsn = 0n }]) => commitLsn <= (commits.get(id)?.commitLsn ?? 0n)) &&
    // A timeline whose members are unknown has no record of its history.
    (earlier.baseline === undefined || baseline === undefined
      ? earlier.baseline === baseline && earlier.replicas.size === commits.size
      : hasOnlyGrownLately(earlier.baseline, baseline));
  return (isKept ? kept : undefined) ?? packPositions({ baseline, replicas: commits });
}

function hasOnlyGrownLately(earlier: Baseline, baseline: Baseline): boolean {
  const { startLsn, commitLsn, endLsn, generation, rescue, replacedBytes, readAtMs } = earlier;
  const isRecent = endLsn === baseline.endLsn || Math.abs(baseline.readAtMs - readAtMs) < POSITIONS_AGE_MS_MAX;
  return (
    isRecent &&
    isDeepStrictEqual({ ...baseline, startLsn, generation, rescue, replacedBytes }, baseline) &&
    commitLsn <= baseline.commitLsn &&
    endLsn <= baseline.endLsn
  );
}

function rankOf({ verdict, memberFacts, losses }: TimelineRecord): number | undefined {
  if (verdict?.acceptedLoss !== undefined) return 0;
  if (memberFacts.deletedOn.length > 0) return 2;
  return losses.size > 0 ? 1 : undefined;
}

function describe(memberFacts: MemberFacts): Omit<TimelineGroup, 'names'> {
  const { members, holders, replaced, hasMoved, isConfigured, deletedOn } = memberFacts;
  if (deletedOn.length > 0) return { isDeleted: true };
  const fits = members.length <= bounds.memberCountMax && members.every((id) => Number.isSafeInteger(Number(id)));
  const listed = (ids: readonly SafekeeperId[]) => (fits && ids.length > 0 ? ids.map(Number) : undefined);
  const lacking = listed(members.filter((id) => !holders.includes(id)));
  return {
    members: listed(members),
    successors: replaced.length > 0 && !hasMoved && !isConfigured ? lacking : undefined,
    hasGeneration: isConfigured || undefined,
  };
}
