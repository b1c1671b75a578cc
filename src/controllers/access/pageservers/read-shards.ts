import { Failure } from '../../../base/failure.ts';
import type { BranchPoint, Ingested } from '../../../domain/history/ingested.ts';
import type { TenantId, TimelineId } from '../../../domain/ids.ts';
import { INVALID_LSN, maxLsn, minLsn } from '../../../domain/lsn.ts';
import type { PageserverPosition } from '../../../domain/rescue/pageserver.ts';
import type { Lineage, ShardTimeline } from '../../../safekeeper/pageserver.ts';
import type { ShardDirectory } from './shard-directory.ts';

export interface TenantPositions {
  /** The position of each timeline. A position is undefined while one of the tenant's shards does not serve that timeline. */
  readonly positions: ReadonlyMap<TimelineId, PageserverPosition | undefined>;
  readonly family: Family | undefined;
}

/** The branch tree of a tenant's timelines, including timelines that are archived or not active. */
export interface Family {
  readonly ancestors: ReadonlyMap<TimelineId, BranchPoint>;
  readonly branches: ReadonlyMap<TimelineId, readonly BranchPoint[]>;
}

/** Asks each shard of a tenant for its timelines, and combines the shards' responses. */
export async function readShards(
  directory: ShardDirectory,
  tenantId: TenantId,
  signal: AbortSignal,
): Promise<TenantPositions> {
  const shards = directory.shardsOf(tenantId);
  const lists = await Promise.all(shards.map((shard) => shard.client.timelinesOf(shard, signal)));
  const archived = await shards[0]?.client.offloadedOf(shards[0], signal).catch(ignoreMissingRoute);
  const family = familyOf([...(lists[0] ?? []), ...(archived ?? [])]);
  const positions = new Map<TimelineId, PageserverPosition | undefined>();
  for (const [timelineId, found] of Map.groupBy(lists.flat(), ({ timelineId }) => timelineId))
    positions.set(
      timelineId,
      found.length === lists.length ? sumUp(found, family?.branches.get(timelineId)) : undefined,
    );
  return { positions, family };
}

/** Ignores the 404 with which a pageserver responds if its Neon is too old to archive timelines. */
function ignoreMissingRoute(error: unknown): undefined {
  if (!(error instanceof Failure) || error.reason !== 'TenantNotFound') throw error;
}

/** Indexes the tenant's branches. Undefined if there is no branch, which saves memory. */
function familyOf(timelines: readonly Lineage[]): Family | undefined {
  const ancestors = new Map(
    timelines.flatMap(({ timelineId, ancestor }) => (ancestor === undefined ? [] : [[timelineId, ancestor] as const])),
  );
  const branches = new Map<TimelineId, BranchPoint[]>();
  for (const [timelineId, ancestor] of ancestors) {
    const siblings = branches.get(ancestor.timelineId) ?? [];
    siblings.push({ timelineId, lsn: ancestor.lsn });
    branches.set(ancestor.timelineId, siblings);
  }
  return ancestors.size === 0 ? undefined : { ancestors, branches };
}

/** Combines the positions of a timeline's shards. Undefined while a shard does not serve the timeline. */
function sumUp(shards: readonly ShardTimeline[], branches: Ingested['branches']): PageserverPosition | undefined {
  const [first] = shards;
  if (first === undefined || shards.some((each) => !each.isActive || each.lastRecordLsn === INVALID_LSN))
    return undefined;
  const ends = shards.map(({ lastRecordLsn }) => lastRecordLsn);
  return {
    lowestLsn: ends.reduce(minLsn),
    highestLsn: ends.reduce(maxLsn),
    uploadedLsn: shards.map(({ uploadedLsn }) => uploadedLsn).reduce(minLsn),
    isUnwritten: shards.every(({ isUnwritten }) => isUnwritten),
    isSharded: shards.length > 1,
    isUploaded: shards.every(({ uploadedLsn, lastRecordLsn }) => uploadedLsn >= lastRecordLsn),
    // Shard 0 alone decides whether a compute can start, because a compute gets its base backup from shard 0.
    isStartable: first.isStartable,
    pgVersion: first.pgVersion,
    startedMs: first.startedMs,
    branches,
  };
}
