import { baselineEntry, fieldsOfEntry } from '../../api/baseline-fields.ts';
import { bounds } from '../../api/bounds.ts';
import { idEntries, parseIds } from '../../api/cluster-records.ts';
import { mergePositions } from '../../api/merge-positions.ts';
import { parseTimelineStatus } from '../../api/parse.ts';
import type { SafekeeperTimeline } from '../../api/resources.ts';
import { needsSeeds } from '../../api/stored-plan.ts';
import type { BaselineEntry, ReplicaEntry, SafekeeperTimelineStatus } from '../../api/timeline-status.ts';
import type { Clock } from '../../base/clock.ts';
import type { Baseline } from '../../domain/history/baseline.ts';
import { type SafekeeperId, sortedIds } from '../../domain/ids.ts';
import { formatLsn, parseLsn } from '../../domain/lsn.ts';
import { type Generation, generation, INVALID_GENERATION } from '../../domain/membership.ts';
import type { Replica } from '../../domain/replicas/replica-state.ts';
import { parseTerm } from '../../domain/term.ts';
import { completeBaseline, type KnownPosition, type MemberFacts } from '../../domain/replicas/timeline-facts.ts';
import { findCondition } from '../../kube/reporting/conditions.ts';
import { lossEntry, parseLosses } from './losses.ts';
import type { Facts } from './record.ts';

// Reads and writes what the operator stores in a SafekeeperTimeline's status: members, baseline, positions and losses. After a restart, the
// operator reads these facts back.

/** The facts in the object's status; undefined if it has none. */
export function factsOf(object: SafekeeperTimeline, clock: Clock): Facts | undefined {
  const parsed = parseTimelineStatus(object);
  if (!parsed.ok || parsed.value.replicas === undefined) return undefined;
  const { replicas, members, membersWhenWhole, holders, deletedOn, replacement, baseline, conditions } = parsed.value;
  const ready = findCondition(conditions, 'Ready');
  const idsOf = (fits: (entry: ReplicaEntry) => boolean) =>
    replicas.filter(fits).map(({ safekeeperId }) => safekeeperId);
  const whole = (ready?.status === 'True' ? members : membersWhenWhole) ?? [];
  const memberFacts: MemberFacts = {
    members: parseIds(members),
    membersWhenWhole: parseIds(whole),
    holders: parseIds(holders ?? [...whole, ...idsOf(({ commitLsn }) => commitLsn !== undefined)]),
    isConfigured:
      parsed.value.internal?.isConfigured ??
      [...replicas, baseline].some((entry) => (entry?.generation ?? '0') !== '0'),
    deletedOn: parseIds(deletedOn ?? idsOf(({ state }) => state === 'Deleted' && ready?.reason === 'TimelineDeleted')),
    isDeletedAtController: parsed.value.isDeletedAtController ?? false,
    needsSeeds: needsSeeds(parsed.value.rescue),
    isHalfSeeded: parsed.value.isHalfSeeded ?? false,
    hadOutdatedVoters: parsed.value.hadOutdatedVoters ?? false,
    hollow: parseIds(idsOf(({ state, wasHollow }) => state === 'Hollow' || wasHollow === true)),
    damaged: parseIds(idsOf(({ state, wasDamaged }) => state === 'Damaged' || wasDamaged === true)),
    replaced: parseIds(replacement?.safekeepers),
    hasMoved: replacement?.hasMoved ?? false,
    computeHasList: replacement?.computeHasList ?? false,
  };
  const known = new Map(
    replicas.flatMap((entry) => parseIds([entry.safekeeperId]).map((id) => [id, parsePosition(entry)] as const)),
  );
  const positions = {
    baseline: baseline === undefined ? undefined : parseBaseline(baseline, known.values()),
    replicas: known,
  };
  const lost = replicas.filter(({ state, lostSince }) => lostSince !== undefined || state === 'Corrupt');
  return { memberFacts, positions, losses: parseLosses(lost, clock) };
}

/**
 * The value of `status.internal.isConfigured`, which tells a restarted operator that the timeline has a membership configuration.
 *
 * Usually the generation in `status.baseline` shows that, and the flag is omitted. But the baseline gets a generation only after the
 * operator has seen the timeline on all its members. `status.replicas` is no substitute, because a lost replica has no generation.
 */
export function configuredEntry({ memberFacts, positions: { baseline } }: Facts): true | undefined {
  return (memberFacts.isConfigured && (baseline?.generation ?? INVALID_GENERATION) === INVALID_GENERATION) || undefined;
}

/** The status fields that {@link factsOf} reads, except `replicas`, `replacement` and `internal`. */
export function factEntries(
  { memberFacts, positions: { baseline } }: Facts,
  isReady: boolean,
): SafekeeperTimelineStatus {
  const entry = (ids: readonly SafekeeperId[]) => idEntries(ids)?.slice(0, bounds.memberCountMax);
  return {
    members: entry(memberFacts.members),
    membersWhenWhole: isReady ? undefined : entry(memberFacts.membersWhenWhole),
    holders:
      isReady && memberFacts.holders.length === memberFacts.members.length ? undefined : entry(memberFacts.holders),
    deletedOn: entry(memberFacts.deletedOn),
    isDeletedAtController: memberFacts.isDeletedAtController || undefined,
    isHalfSeeded: memberFacts.isHalfSeeded || undefined,
    hadOutdatedVoters: memberFacts.hadOutdatedVoters || undefined,
    baseline: baseline === undefined ? undefined : baselineEntry(baseline),
  };
}

/** One replica's entry in the status, with the facts that are stored about it. */
export function replicaEntry({ id, state }: Replica, { memberFacts, positions, losses }: Facts): ReplicaEntry {
  const at = positions.replicas.get(id) ?? {};
  const loss = losses.get(id);
  return {
    safekeeperId: Number(id),
    state,
    ...('term' in at
      ? {
          generation: String(at.generation),
          term: String(at.term),
          lastLogTerm: String(at.lastLogTerm),
          flushLsn: formatLsn(at.flushLsn),
        }
      : {}),
    commitLsn: at.commitLsn === undefined ? undefined : formatLsn(at.commitLsn),
    ...(loss === undefined ? {} : lossEntry(id, loss)),
    wasHollow: (state !== 'Hollow' && memberFacts.hollow.includes(id)) || undefined,
    wasDamaged: (state !== 'Damaged' && memberFacts.damaged.includes(id)) || undefined,
  };
}

/** Parses a stored baseline. Fields that an earlier release did not store are derived from `replicas`. */
export function parseBaseline(entry: Partial<BaselineEntry>, replicas: Iterable<KnownPosition>): Baseline | undefined {
  return completeBaseline(fieldsOfEntry(entry), replicas);
}

function parseGeneration(text = '0'): Generation {
  return generation(Number(text) >>> 0);
}

function parsePosition(entry: ReplicaEntry): KnownPosition {
  const [commitLsn, flushLsn] = [parseLsn(entry.commitLsn ?? ''), parseLsn(entry.flushLsn ?? '')];
  const [term, lastLogTerm] = [parseTerm(entry.term ?? ''), parseTerm(entry.lastLogTerm ?? '')];
  if (flushLsn === undefined || term === undefined || lastLogTerm === undefined) return { commitLsn };
  return { commitLsn, flushLsn, term, lastLogTerm, generation: parseGeneration(entry.generation) };
}

/**
 * How old the WAL positions in a timeline's status may get. Ordinary growth of the WAL causes a status write only after this time, or even
 * later in a large cluster. The ledger has more recent positions.
 */
export const POSITIONS_AGE_MS_MAX = 60 * 60_000;

/**
 * Adds the deletions and bad replicas from the cluster's status (the second argument) to the `facts` from a SafekeeperTimeline's status.
 * The SafekeeperTimeline may lack them if the API server has refused the latest writes to it.
 */
export function withWarnings(facts: Facts, { memberFacts: other, positions }: Facts): Facts {
  const stored = facts.memberFacts;
  const both = (name: 'deletedOn' | 'hollow' | 'damaged') => sortedIds([...stored[name], ...other[name]]);
  const base = other.replaced.length > stored.replaced.length ? other : stored;
  return {
    memberFacts: {
      ...base,
      deletedOn: both('deletedOn'),
      hollow: both('hollow'),
      damaged: both('damaged'),
      hadOutdatedVoters: stored.hadOutdatedVoters || other.hadOutdatedVoters,
    },
    // If the cluster's status lists a hollow replica, prefer the WAL positions in that status. They show how far the replica's WAL once
    // reached, which the operator must not forget.
    positions:
      other.hollow.length > 0 && positions.replicas.size > 0 ? positions : mergePositions(facts.positions, positions),
    losses: facts.losses,
  };
}
