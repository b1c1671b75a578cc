import { hash } from 'node:crypto';
import { bounds } from '../../api/bounds.ts';
import {
  NAME_HASH_LENGTH,
  memberFactsEntry,
  parseIds,
  parseMemberFacts,
  type RecordGroup,
} from '../../api/cluster-records.ts';
import type { SafekeeperClusterStatus } from '../../api/cluster-status.ts';
import type { Clock } from '../../base/clock.ts';
import type { SafekeeperId } from '../../domain/ids.ts';
import { formatLsn } from '../../domain/lsn.ts';
import { USUAL_MEMBER_COUNT } from '../../domain/membership.ts';
import { setKey } from '../../domain/members/recovery-members.ts';
import {
  NO_POSITIONS,
  NO_MEMBER_FACTS,
  type Positions,
  type MemberFacts,
} from '../../domain/replicas/timeline-facts.ts';
import { lossEntry, lossesKey, type Losses, NO_LOSSES, parseLosses } from './losses.ts';
import { packPositions, unpackPositions } from '../../api/packed-positions.ts';
import type { Facts, TimelineRecord } from './record.ts';
import { memoized } from './shared.ts';
import { parseBaseline } from './stored-facts.ts';

type Grouped = Pick<Facts, 'memberFacts' | 'losses'>;

/**
 * For some timelines, a restarted operator could work out the members without any stored facts. An example is a healthy timeline in a
 * cluster of only three safekeepers. The cluster's status stores at most this many such timelines.
 */
const DERIVABLE_COUNT_MAX = 1_000;

/**
 * Stores what the operator knows about timelines without a SafekeeperTimeline, in the cluster's `status.records`. The ledger stores the
 * same, but with a delay. The status is written at once, but has less room.
 *
 * To save room, most entries have only a hash of `tenant/timeline`, not the name. A restarted operator cannot turn a hash back into a name.
 * Instead, each time it finds a timeline, it hashes the name and looks for a matching entry. The code calls that *claiming* the entry.
 */
export class StoredRecords {
  /** The timelines that the previous operator process stored by name, as `tenant/timeline`. */
  readonly names: readonly string[];
  /**
   * The safekeepers that had timelines, according to the previous operator process. Cleared once every safekeeper has sent its list of
   * timelines.
   */
  holders: readonly SafekeeperId[];
  /**
   * The entries that have not been claimed yet. Each key is the hash of a timeline's name. An entry is claimed and removed when the
   * operator finds a timeline whose name has that hash.
   */
  private readonly unclaimed = new Map<string, Grouped>();
  private readonly positions = new Map<string, Positions>();

  constructor({ records, baselines = [], missing, safekeepers = [] }: SafekeeperClusterStatus, clock: Clock) {
    const { groups = [], positions = [] } = records ?? {};
    for (const group of groups) {
      const facts = { memberFacts: parseMemberFacts(group), losses: parseLosses(group.lost ?? [], clock) };
      for (let at = 0; at < group.timelines.length; at += NAME_HASH_LENGTH)
        this.unclaimed.set(group.timelines.slice(at, at + NAME_HASH_LENGTH), facts);
    }
    // Earlier releases stored only `baselines`, so read that field too. It may name timelines that were deleted long ago.
    for (const [key = '', startLsn = '', commitLsn = ''] of baselines.map((entry) => entry.split(' '))) {
      this.positions.set(key, { ...NO_POSITIONS, baseline: parseBaseline({ startLsn, commitLsn }, []) });
    }
    const lines = positions.map((entry) => entry.split(' '));
    for (const [key = '', ...packed] of lines) this.positions.set(key, unpackPositions(packed.join(' ')));
    this.names = [...lines.map(([key = '']) => key), ...(missing?.names ?? [])];
    this.holders = parseIds([
      ...safekeepers.flatMap(({ id, timelines = 0 }) => (timelines > 0 && records === undefined ? [id] : [])),
      ...groups.flatMap(({ members = [], holders = [], isConfigured }) =>
        isConfigured === true ? [] : [...members, ...holders],
      ),
    ]);
  }

  /** The number of timelines that are known only by the hash of their name so far. Deleted ones are not counted. */
  get unclaimedCount(): number {
    return [...this.unclaimed.values()].filter(({ memberFacts }) => memberFacts.deletedOn.length === 0).length;
  }

  isUnclaimed(key: string): boolean {
    return this.unclaimed.size > 0 && this.unclaimed.has(hashOfName(key));
  }

  /** Returns what the cluster's status had stored about the timeline, and removes that entry from this object. */
  claim(key: string): Partial<Facts> {
    const nameHash = this.unclaimed.size === 0 ? '' : hashOfName(key);
    const [grouped, positions] = [this.unclaimed.get(nameHash), this.positions.get(key)];
    this.unclaimed.delete(nameHash);
    this.positions.delete(key);
    return { ...grouped, ...(positions === undefined ? {} : { positions }) };
  }

  /**
   * Drops the entries from the cluster's status for which no timeline was found. Call it when every safekeeper has sent its list of
   * timelines.
   */
  dropUnclaimed(): void {
    this.unclaimed.clear();
    this.holders = [];
  }

  /**
   * Builds the fields of the cluster's status that store the timelines' facts. If not all timelines fit, those with a problem are stored
   * first. `cluster` has the ids of all safekeepers.
   */
  write(
    records: Iterable<TimelineRecord>,
    cluster: readonly SafekeeperId[],
    keepsLedger?: boolean,
  ): Pick<SafekeeperClusterStatus, 'records' | 'baselines'> {
    const [troubled, needed, derivable] = [[], [], []] as [TimelineRecord[], TimelineRecord[], TimelineRecord[]];
    const allMemberFacts = new Map<MemberFacts, TimelineRecord[]>();
    for (const record of records) {
      const { memberFacts, losses, object } = record;
      const kind =
        allMemberFacts.get(memberFacts) ??
        (isTroubled(memberFacts) ? troubled : isDerivable(memberFacts, cluster) ? derivable : needed);
      allMemberFacts.set(memberFacts, kind);
      if (object?.isStored !== true && (record.wasSeen || memberFacts.replaced.length > 0))
        (losses.size > 0 && kind === derivable ? needed : kind).push(record);
    }
    const groups = new Groups();
    for (const { members, membersWhenWhole, holders, isConfigured } of allMemberFacts.keys()) {
      const memberFacts = { members, membersWhenWhole, holders };
      if (!isConfigured && holders.length > 0)
        groups.add({ memberFacts: { ...NO_MEMBER_FACTS, ...memberFacts }, losses: NO_LOSSES });
    }
    const hasOthers = this.holders.some(
      (id) => ![...allMemberFacts.keys()].some(({ members, holders }) => members.includes(id) || holders.includes(id)),
    );
    if (hasOthers) groups.add({ memberFacts: { ...NO_MEMBER_FACTS, holders: this.holders }, losses: NO_LOSSES });
    const store = (record: TimelineRecord) => !groups.isFull && groups.add(record, hashOfName(record.name.key));
    const first = [...troubled, ...needed];
    for (const record of first) store(record);
    for (const [nameHash, facts] of this.unclaimed) groups.add(facts, nameHash);
    const rest = derivable.slice(0, DERIVABLE_COUNT_MAX).filter(store);
    const sample = [...first, ...rest]
      .filter(({ memberFacts }) => memberFacts.deletedOn.length === 0)
      .slice(0, bounds.baselineCountMax)
      .sort((a, b) => (a.name.key < b.name.key ? -1 : 1));
    const unclaimed = this.holders.length > 0 ? this.positions : [];
    const baselines = [...sample.map(({ name, positions }) => [name.key, positions] as const), ...unclaimed]
      .flatMap(([key, { baseline }]) =>
        baseline === undefined ? [] : [`${key} ${formatLsn(baseline.startLsn)} ${formatLsn(baseline.commitLsn)}`],
      )
      .slice(0, bounds.baselineCountMax);
    return {
      records: {
        keepsLedger,
        groups: groups.entries(),
        positions: sample.map(({ name, positions }) => `${name.key} ${packPositions(positions)}`),
      },
      baselines: baselines.length === 0 ? undefined : baselines,
    };
  }
}

/** Builds the list of timelines for the cluster's status. To fit into the status, timelines with identical stored facts share one entry. */
class Groups {
  private readonly byFacts = new Map<string, string[]>();
  /** Caches the JSON text by which timelines are grouped, because after a large loss thousands of timelines have the same facts. */
  private readonly keysOf = memoized((_memberFacts: MemberFacts) => new Map<string, string>());
  private count = 0;

  get isFull(): boolean {
    return this.count >= bounds.recordCountMax;
  }

  /** Adds a timeline, and returns whether there was room for it. */
  add({ memberFacts, losses }: Grouped, nameHash?: string): boolean {
    const [keys, lost] = [this.keysOf(memberFacts), lossesKey(losses)];
    const key = keys.get(lost) ?? JSON.stringify(groupEntry(memberFacts, losses));
    keys.set(lost, key);
    const nameHashes = this.byFacts.get(key) ?? (this.byFacts.size < bounds.recordGroupCountMax ? [] : undefined);
    if (nameHashes === undefined || this.isFull) return false;
    this.byFacts.set(key, nameHashes);
    if (nameHash === undefined) return true;
    nameHashes.push(nameHash);
    this.count++;
    return true;
  }

  /** The entries, sorted so that every operator writes them in the same order. */
  entries(): RecordGroup[] {
    const sorted = [...this.byFacts].sort(([a], [b]) => (a < b ? -1 : 1));
    return sorted.map(([facts, nameHashes]) => ({
      ...(JSON.parse(facts) as RecordGroup),
      timelines: nameHashes.sort().join(''),
    }));
  }
}

function isTroubled({ deletedOn, hollow, damaged, isHalfSeeded }: MemberFacts): boolean {
  return isHalfSeeded || deletedOn.length + hollow.length + damaged.length > 0;
}

function isDerivable(
  { isConfigured, members, membersWhenWhole, replaced, computeHasList }: MemberFacts,
  cluster: readonly SafekeeperId[],
): boolean {
  if (isConfigured) return replaced.length === 0 || computeHasList;
  const isWholeCluster = cluster.length === USUAL_MEMBER_COUNT && setKey([members]) === setKey([cluster]);
  return replaced.length === 0 && (members.length + membersWhenWhole.length === 0 || isWholeCluster);
}

/** A 48-bit hash of `tenant/timeline`. Among 20,000 timelines, the chance that a given timeline shares its hash is one in 14 billion. */
function hashOfName(key: string): string {
  return hash('sha256', key, 'base64url').slice(0, NAME_HASH_LENGTH);
}

function groupEntry(memberFacts: MemberFacts, losses: Losses): Omit<RecordGroup, 'timelines'> {
  return {
    ...memberFactsEntry(memberFacts),
    lost:
      losses.size === 0
        ? undefined
        : [...losses].map(([id, loss]) => lossEntry(id, loss)).sort((a, b) => a.safekeeperId - b.safekeeperId),
  };
}
