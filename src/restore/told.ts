import { toSafekeeperId } from '../api/fields.ts';
import { mergePositions } from '../api/merge-positions.ts';
import { unpackPositions } from '../api/packed-positions.ts';
import { type AcceptedLoss, groupOf, type TimelineGroup } from '../api/protection.ts';
import { seedOf } from '../api/seed.ts';
import type { Roster } from '../api/roster.ts';
import { parseTypedTimeline, type TenantTimelineId } from '../domain/ids.ts';
import type { MemberFacts } from '../domain/replicas/timeline-facts.ts';
import type { LedgerContent } from './pod/mounted-ledger.ts';
import type { Told, ToldTimeline } from './restore-options.ts';

type Common = Pick<ToldTimeline, 'members' | 'hasGeneration' | 'isDeleted' | 'needsSeeds' | 'isSuccessor'>;

/**
 * What roster and ledger say about the timelines of the safekeeper `id`. Their positions are merged, because either of the two
 * may be more recent.
 */
export function toldBy(roster: Roster, { entries }: LedgerContent, id: number | undefined): Told {
  const accepted = new Map(
    (id === roster.id ? (roster.acceptedLosses ?? []) : []).map((each) => [each.timeline, each]),
  );
  // The `successors` of a timeline are all its members that were never seen with a replica. Such a member may really be
  // an old one that has lost its replica, and must not start without it. So this safekeeper counts as a successor only
  // if `roster.successors`, which repeats `spec.replace`, does not contradict that.
  const successor = roster.successors?.every((each) => each !== id) === true ? undefined : id;
  // If the roster names all timelines, ignore those that only the ledger has. A timeline that was given up leaves the roster
  // before it leaves the ledger.
  const timelines = fromLedger(roster.namesAllTimelines === true ? [] : entries.keys(), entries, successor, accepted);
  for (const group of roster.timelines ?? []) {
    const common = commonOf(group, successor);
    for (const [at, name] of group.names.entries()) {
      const stored = common.isDeleted ? undefined : entries.get(name)?.packed;
      add(timelines, name, common, [group.positions?.[at] ?? '', stored ?? ''], accepted.get(name));
    }
  }
  return { timelines, expectsTimelines: (roster.hasTimelines ?? !roster.isNew) && !knowsAllTimelines(roster) };
}

/**
 * What the ledger says about the timelines on the disk, for a pod without a roster. Other timelines are left out, because nothing
 * then shows that this safekeeper belongs to the ledger's cluster.
 */
export function toldByLedger({ entries }: LedgerContent, onDisk: readonly string[]): Told {
  return { timelines: fromLedger(onDisk, entries, undefined, new Map()), expectsTimelines: false };
}

export function knowsAllTimelines({ namesAllTimelines, storesAllTimelines }: Roster): boolean {
  return namesAllTimelines === true || storesAllTimelines === true;
}

export function parseName(name: string): TenantTimelineId | undefined {
  const [tenant, timeline] = name.split('/');
  return parseTypedTimeline(tenant, timeline);
}

function fromLedger(
  names: Iterable<string>,
  entries: LedgerContent['entries'],
  successor: number | undefined,
  accepted: ReadonlyMap<string, AcceptedLoss>,
): Map<string, ToldTimeline> {
  const timelines = new Map<string, ToldTimeline>();
  const commons = new Map<MemberFacts, Common>();
  for (const name of names) {
    const entry = entries.get(name);
    if (entry === undefined) continue;
    const common = commons.get(entry.memberFacts) ?? commonOf(groupOf(entry.memberFacts), successor);
    commons.set(entry.memberFacts, common);
    add(timelines, name, common, ['', common.isDeleted ? '' : entry.packed], accepted.get(name));
  }
  return timelines;
}

function commonOf(group: Omit<TimelineGroup, 'names'>, successor: number | undefined): Common {
  const { members, successors = [], hasGeneration = false, isDeleted = false, needsSeeds = false } = group;
  const isSuccessor = successors.some((each) => each === successor);
  return { members: members?.map(toSafekeeperId), hasGeneration, isDeleted, needsSeeds, isSuccessor };
}

function add(
  timelines: Map<string, ToldTimeline>,
  name: string,
  common: Common,
  [inRoster, inLedger]: readonly [string, string],
  accepted: AcceptedLoss | undefined,
): void {
  const id = parseName(name);
  if (id === undefined) return;
  timelines.set(name, {
    id,
    ...common,
    positions: () => {
      const stored = unpackPositions(inLedger);
      return inRoster === '' ? stored : mergePositions(unpackPositions(inRoster), stored);
    },
    acceptedLoss: accepted?.proposal,
    seed: accepted?.seed === undefined ? undefined : seedOf(accepted.seed),
  });
}
