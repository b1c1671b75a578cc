import { historyOf, type Log, relate } from '../../src/domain/history/history.ts';
import { baselineFrom } from '../../src/domain/history/baseline.ts';
import type { Lsn } from '../../src/domain/lsn.ts';
import { NO_MEMBERSHIP } from '../../src/domain/membership.ts';
import { judgeByBaseline } from '../../src/domain/replicas/by-baseline.ts';
import { isWitness, type Replica } from '../../src/domain/replicas/replica-state.ts';

// Three members, leaders that are elected and die at any moment, and an operator that reads any member at any time. The shipped
// `relate` and `judgeByBaseline` see only terms and positions. Here each WAL record also has its bytes, which show whether they are right.

type Terms = ReadonlyArray<readonly [term: number, start: number]>;

interface Wal {
  terms: Terms;
  /** The bytes of each record: the id of the leader that wrote it, or `PLAIN`. */
  records: readonly number[];
}

interface Member extends Wal {
  term: number;
  commit: number;
}

interface Leader extends Wal {
  /** Counts elections, so it differs also where a term is granted twice. */
  id: number;
  term: number;
  /** For each member; -1 before the leader has aligned its log. */
  acks: number[];
}

interface State {
  members: Member[];
  leaders: Leader[];
  elections: number;
  /** The member with the highest commit that the operator has read, as it was then. */
  baseline: Member | undefined;
  backup: Member[] | undefined;
  hasRolledBack: boolean;
}

export interface Bounds {
  readonly elections: number;
  readonly records: number;
  /** This many volumes may once go back to a backup, and so forget their votes. */
  readonly rollsBack: 0 | 1 | 3;
  /**
   * Shortens the search. `Backup`: the backup is older than the first election. `Commits`: besides, the first leader has committed all
   * its records on two members, and the operator has read that.
   */
  readonly opening?: 'Backup' | 'Commits';
  /** With two, a compute outlives the rollback and the next election. */
  readonly computes?: 1 | 2;
  /** Leaders may also write a record whose bytes are the same in every history, such as one without a commit's time. */
  readonly hasPlainRecords?: boolean;
  /** Which records before the baseline's highest commit its fingerprint covers. */
  readonly fingerprint?: 'LastRecord' | 'FromLastUniqueRecord' | 'All';
  /** Also counts the no of a log whose terms show that it has a tail which was never committed. */
  readonly asksTails?: boolean;
  /** In place of the shipped one. */
  readonly relate?: typeof relate;
}

/** Returns what is violated. */
export type Invariant = (bounds: Bounds, state: State) => string | undefined;

const PLAIN = -1;
const MAJORITIES = [
  [0, 1],
  [0, 2],
  [1, 2],
];
const lsnAt = (position: number) => BigInt(1_000 * (position + 1)) as Lsn;
const writerAt = ({ terms }: Wal, position: number) => terms.findLast(([, start]) => start <= position);
const lastTermOf = (wal: Wal) => writerAt(wal, wal.records.length)?.[0] ?? 0;
const byLogEnd = (a: Wal, b: Wal) => lastTermOf(a) - lastTermOf(b) || a.records.length - b.records.length;

export function exploreHistories(
  bounds: Bounds,
  invariant: Invariant,
): { states: number; violation: string | undefined } {
  const queue = [firstState(bounds)];
  const seen = new Set<string>();
  for (let state = queue.pop(); state !== undefined; state = queue.pop()) {
    const violation = invariant(bounds, state);
    if (violation !== undefined) return { states: seen.size, violation };
    for (const next of nextStates(bounds, state)) {
      // Members are interchangeable.
      const each = next.members.map((member, at) =>
        JSON.stringify([member, next.leaders.map(({ acks }) => acks[at]), next.backup?.[at]]),
      );
      const leaders = next.leaders.map((leader) => ({ ...leader, acks: 0 }));
      const key = JSON.stringify([each.sort(), leaders, next.elections, next.baseline, next.hasRolledBack]);
      if (!seen.has(key)) queue.push(next);
      seen.add(key);
    }
  }
  return { states: seen.size, violation: undefined };
}

function firstState({ opening, records }: Bounds): State {
  const empty = { term: 0, terms: [[0, 0]] as const, records: [], commit: 0 };
  const members = [empty, empty, empty];
  const first = { members, leaders: [], elections: 0, baseline: undefined, backup: undefined, hasRolledBack: false };
  if (opening === undefined) return first;
  if (opening === 'Backup') return { ...first, backup: members };
  const wal = { term: 1, terms: [...empty.terms, [1, 0] as const], records: Array<number>(records).fill(0) };
  const full = { ...wal, commit: records };
  const leaders = [{ id: 0, ...wal, acks: [records, records, -1] }];
  return { ...first, members: [full, full, empty], leaders, elections: 1, baseline: full, backup: members };
}

/** `relate` agrees with the bytes of each log, unless a term was granted twice. Terms cannot show that; see {@link safeIsTrue}. */
export const termsAgreeWithBytes: Invariant = (bounds, { members, baseline, hasRolledBack }) => {
  if (baseline === undefined) return undefined;
  const check = (member: Member) => {
    const { kind, sharedLsn } = (bounds.relate ?? relate)(historyOf(logOf(baseline)), logOf(member));
    const shared = sharedRecords(baseline, member);
    const isRepeated = writerAt(member, shared)?.join() === writerAt(baseline, shared)?.join();
    if (shared < Math.min(member.records.length, baseline.commit) && isRepeated) return undefined;
    if (!hasRolledBack && kind === 'Other') return 'a sound log is called another history';
    if (sharedLsn > lsnAt(shared)) return 'a log is trusted with records that it lacks';
    if (kind !== 'Other' && sharedLsn < lsnAt(shared)) return 'records of a log are not counted';
    if (kind !== 'Other' && member.commit > shared && shared < baseline.commit) return 'contradicting commits pass';
    return undefined;
  };
  return members.map(check).find(Boolean);
};

/** While all members are witnesses, a majority has the baseline's commits. Without a rollback they always are. */
export const safeIsTrue: Invariant = (bounds, { members, baseline, hasRolledBack }) => {
  if (baseline === undefined) return undefined;
  const replicas = members.map((member, at) => ({
    id: BigInt(at + 1),
    state: answerOf(bounds, baseline, member) === 'No' ? 'Hollow' : 'Present',
    status: { ...logOf(member), membership: NO_MEMBERSHIP },
  })) as Replica[];
  const voters = replicas.map(({ id }) => id);
  const isSafe = judgeByBaseline(baselineFrom(logOf(baseline), 0), replicas, voters).every(isWitness);
  if (!isSafe) return hasRolledBack ? undefined : 'a sound timeline raises an alarm';
  const having = members.filter((member) => sharedRecords(baseline, member) === baseline.commit);
  return having.length < 2 ? 'the status says Safe without the commits' : undefined;
};

/** Whether the member has the bytes of the baseline's fingerprint. Only one that has the position of that can say. */
function answerOf({ fingerprint, asksTails }: Bounds, baseline: Member, member: Member): 'Yes' | 'No' | 'Unknown' {
  const committed = baseline.records.slice(0, baseline.commit);
  if (fingerprint === undefined || member.records.length < committed.length) return 'Unknown';
  if (!asksTails && relate(historyOf(logOf(baseline)), logOf(member)).kind === 'Prefix') return 'Unknown';
  const from = {
    LastRecord: committed.length - 1,
    FromLastUniqueRecord: committed.findLastIndex((bytes) => bytes !== PLAIN),
    All: 0,
  }[fingerprint];
  return committed.every((bytes, at) => at < from || member.records[at] === bytes) ? 'Yes' : 'No';
}

/** How many of the baseline's commits the member has, from the first on. */
function sharedRecords({ records, commit }: Member, member: Member): number {
  const differing = records.slice(0, commit).findIndex((bytes, at) => member.records[at] !== bytes);
  return differing < 0 ? commit : differing;
}

function logOf(member: Member): Log {
  return {
    timelineStartLsn: lsnAt(0),
    term: BigInt(member.term),
    termHistory: member.terms.map(([term, start]) => ({ term: BigInt(term), lsn: lsnAt(start) })),
    lastLogTerm: BigInt(lastTermOf(member)),
    flushLsn: lsnAt(member.records.length),
    commitLsn: lsnAt(member.commit),
  } as Log;
}

function* nextStates(bounds: Bounds, state: State): Generator<State> {
  const { members, leaders, baseline, backup, hasRolledBack } = state;
  if (state.elections < bounds.elections) for (const voters of MAJORITIES) yield elect(bounds, state, voters);
  for (const [index, leader] of leaders.entries()) {
    if (leader.records.length < bounds.records)
      for (const bytes of bounds.hasPlainRecords ? [leader.id, PLAIN] : [leader.id])
        yield { ...state, leaders: leaders.with(index, { ...leader, records: [...leader.records, bytes] }) };
    for (const [at, member] of members.entries()) if (member.term <= leader.term) yield* send(state, index, at);
  }
  if (hasRolledBack) return;
  for (const member of members)
    if (member.commit > (baseline?.commit ?? 0)) yield { ...state, baseline: { ...member, term: 0 } };
  if (bounds.rollsBack === 0) return;
  if (backup === undefined) yield { ...state, backup: members };
  else if (baseline !== undefined)
    for (const disks of bounds.rollsBack === 3 ? [[0, 1, 2]] : [[0], [1], [2]]) yield rollBack(bounds, state, disks);
}

function rollBack({ computes = 1 }: Bounds, state: State, disks: readonly number[]): State {
  const reconnect = (leader: Leader) => ({
    ...leader,
    acks: leader.acks.map((ack, at) => (disks.includes(at) ? -1 : ack)),
  });
  return {
    ...state,
    members: state.members.map((member, at) => (disks.includes(at) ? state.backup![at]! : member)),
    leaders: computes === 1 ? [] : state.leaders.map(reconnect),
    backup: undefined,
    hasRolledBack: true,
  };
}

function elect({ computes = 1 }: Bounds, state: State, voters: readonly number[]): State {
  const term = Math.max(...voters.map((at) => state.members[at]!.term)) + 1;
  const { terms, records } = voters
    .map((at) => state.members[at]!)
    .sort(byLogEnd)
    .at(-1)!;
  const own: Terms = [...terms.filter(([, start]) => start <= records.length), [term, records.length]];
  return {
    ...state,
    members: state.members.map((member, at) => (voters.includes(at) ? { ...member, term } : member)),
    leaders: [...state.leaders, { id: state.elections, term, terms: own, records, acks: [-1, -1, -1] }].slice(
      -computes,
    ),
    elections: state.elections + 1,
  };
}

/**
 * The first message cuts the member's log where its terms leave the leader's; a safekeeper compares no bytes. Each further message
 * has a record, and the commit.
 */
function* send(state: State, index: number, at: number): Generator<State> {
  const [member, leader] = [state.members[at]!, state.leaders[index]!];
  const differing = member.records.findIndex(
    (_, position) =>
      position >= leader.records.length || writerAt(member, position)?.join() !== writerAt(leader, position)?.join(),
  );
  const common = differing < 0 ? member.records.length : differing;
  if (common < member.commit) return;
  const end = Math.min(leader.records.length, common + Number(leader.acks[at]! >= 0));
  const acks = leader.acks.with(at, end);
  const acknowledged = acks.toSorted((a, b) => a - b)[1]!;
  const commit = acknowledged >= leader.terms.at(-1)![1] ? Math.min(acknowledged, end) : 0;
  const next = {
    term: leader.term,
    terms: leader.terms,
    records: [...member.records.slice(0, common), ...leader.records.slice(common, end)],
    commit: Math.max(member.commit, commit),
  };
  yield { ...state, members: state.members.with(at, next), leaders: state.leaders.with(index, { ...leader, acks }) };
}
