import type { Lsn } from '../../src/domain/lsn.ts';
import { type History, historyOf, type Log, relate } from '../../src/domain/history/history.ts';

// Three members, leaders that are elected and die at any moment, and an operator that reads any member at any time. The shipped
// `relate` sees only terms and positions. Here each record also has its bytes, which show whether it is right.

type Terms = ReadonlyArray<readonly [term: number, start: number]>;

interface Member {
  term: number;
  terms: Terms;
  /** For each record, the leader that wrote it. */
  records: readonly number[];
  commit: number;
}

interface State {
  members: Member[];
  /** `id` counts elections, so that it differs also where a term is used twice. */
  leader: (Omit<Member, 'commit'> & { id: number; acks: number[] }) | undefined;
  elections: number;
  /** What the operator has read. */
  record: Member | undefined;
  backup: Member[] | undefined;
  hasRolledBack: boolean;
}

export interface Bounds {
  readonly elections: number;
  readonly records: number;
  /** All volumes may once go back to a backup. */
  readonly rollsBack: boolean;
  /** In place of the shipped one. */
  readonly relate?: typeof relate;
}

const MAJORITIES = [
  [0, 1],
  [0, 2],
  [1, 2],
];
const lsnAt = (position: number) => BigInt(1_000 * (position + 1)) as Lsn;
const lastTermOf = ({ terms, records }: Omit<Member, 'commit'>) =>
  terms.findLast(([, start]) => start <= records.length)?.[0] ?? 0;
const byLogEnd = (a: Member, b: Member) => lastTermOf(a) - lastTermOf(b) || a.records.length - b.records.length;

export function exploreHistories(bounds: Bounds): { states: number; violation: string | undefined } {
  const empty = { term: 0, terms: [[0, 0]] as const, records: [], commit: 0 };
  const members = [empty, empty, empty];
  const queue: State[] = [
    { members, leader: undefined, elections: 0, record: undefined, backup: undefined, hasRolledBack: false },
  ];
  const seen = new Set<string>();
  for (let state = queue.pop(); state !== undefined; state = queue.pop()) {
    const violation = state.members.map((member) => check(bounds, state, member)).find(Boolean);
    if (violation !== undefined) return { states: seen.size, violation };
    for (const next of successorsOf(bounds, state)) {
      // Members are interchangeable.
      const each = next.members.map((member, at) => JSON.stringify([member, next.leader?.acks[at], next.backup?.[at]]));
      const key = JSON.stringify([
        each.sort(),
        { ...next.leader, acks: 0 },
        next.elections,
        next.record,
        next.hasRolledBack,
      ]);
      if (!seen.has(key)) queue.push(next);
      seen.add(key);
    }
  }
  return { states: seen.size, violation: undefined };
}

function check(bounds: Bounds, { record, hasRolledBack }: State, member: Member): string | undefined {
  if (record === undefined) return undefined;
  const history: History = historyOf(logOf(record));
  const { kind, sharedLsn } = (bounds.relate ?? relate)(history, logOf(member));
  const committed = record.records.slice(0, record.commit);
  const differing = committed.findIndex((writer, at) => member.records[at] !== writer);
  const shared = differing < 0 ? committed.length : differing;
  // The assumption "No vote without history" in docs/internals/safety.md.
  const writerOf = ({ terms }: Member) => terms.findLast(([, start]) => start <= shared)?.join();
  if (shared < Math.min(member.records.length, committed.length) && writerOf(member) === writerOf(record))
    return undefined;
  if (!hasRolledBack && kind === 'Other') return 'a sound log is called another history';
  if (sharedLsn > lsnAt(shared)) return 'a log is trusted with records that it lacks';
  if (kind !== 'Other' && sharedLsn < lsnAt(shared)) return 'records of a log are not counted';
  if (kind !== 'Other' && member.commit > shared && shared < committed.length) return 'contradicting commits pass';
  return undefined;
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

function* successorsOf(bounds: Bounds, state: State): Generator<State> {
  const { members, leader, record, backup, hasRolledBack } = state;
  if (state.elections < bounds.elections) for (const voters of MAJORITIES) yield elect(state, voters);
  if (leader !== undefined && leader.records.length < bounds.records)
    yield { ...state, leader: { ...leader, records: [...leader.records, leader.id] } };
  for (const [at, member] of members.entries()) {
    if (leader !== undefined && member.term <= leader.term) yield* send(state, at);
    if (!hasRolledBack && member.commit > (record?.commit ?? 0)) yield { ...state, record: { ...member, term: 0 } };
  }
  if (!bounds.rollsBack || hasRolledBack) return;
  if (backup === undefined) yield { ...state, backup: members };
  else if (record !== undefined)
    yield { ...state, members: backup, leader: undefined, backup: undefined, hasRolledBack: true };
}

function elect(state: State, voters: readonly number[]): State {
  const term = Math.max(...voters.map((at) => state.members[at]!.term)) + 1;
  const { terms, records } = voters
    .map((at) => state.members[at]!)
    .sort(byLogEnd)
    .at(-1)!;
  const own: Terms = [...terms.filter(([, start]) => start <= records.length), [term, records.length]];
  return {
    ...state,
    members: state.members.map((member, at) => (voters.includes(at) ? { ...member, term } : member)),
    leader: { id: state.elections, term, terms: own, records, acks: [-1, -1, -1] },
    elections: state.elections + 1,
  };
}

/** The first message cuts the member's log where it leaves the leader's. Each further one has a record, and the commit. */
function* send(state: State, at: number): Generator<State> {
  const [member, leader] = [state.members[at]!, state.leader!];
  const differing = member.records.findIndex((writer, position) => leader.records[position] !== writer);
  const common = differing < 0 ? member.records.length : differing;
  if (common < member.commit) return;
  const end = Math.min(leader.records.length, common + Number(leader.acks[at]! >= 0));
  const acks = leader.acks.with(at, end);
  const acknowledged = acks.toSorted((a, b) => a - b)[1]!;
  const commit = acknowledged >= leader.terms.at(-1)![1] ? Math.min(acknowledged, end) : 0;
  const next = {
    term: leader.term,
    terms: leader.terms,
    records: leader.records.slice(0, end),
    commit: Math.max(member.commit, commit),
  };
  yield { ...state, members: state.members.with(at, next), leader: { ...leader, acks } };
}
