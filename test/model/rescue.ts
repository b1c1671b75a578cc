import { storeRescue } from '../../src/api/stored-rescue.ts';
import type { Baseline } from '../../src/domain/history/baseline.ts';
import { awaitsCompute } from '../../src/domain/rescue/rescue.ts';
import { knock } from './rescue-computes.ts';
import { operate, saysSafe } from './rescue-operator.ts';
import {
  COMPUTE_END,
  ELECTED,
  HISTORY,
  holders,
  IN_MEMORY,
  INDEXES,
  lsnAt,
  OLD_TERM,
  REMOTE_END,
  type Situation,
  type State,
  UPLOADED,
  Violation,
} from './rescue-state.ts';

// A timeline whose three replicas are lost, or have gone back in time. The shipped planner rescues it, in every order of its own
// steps, those of up to two computes, and those of a pageserver.

export interface Exploration {
  readonly states: number;
  /** States in which the rescue has ended, with the old compute's WAL on a majority if that still runs. */
  readonly healed: number;
  /** Each kind of violation, with one of the shortest histories that lead to it. The search does not go on after one. */
  readonly violations: Readonly<Record<string, readonly string[]>>;
}

const BASELINE = {
  startLsn: lsnAt(1),
  endLsn: lsnAt(COMPUTE_END),
  commitLsn: lsnAt(COMPUTE_END),
  term: BigInt(OLD_TERM),
  terms: HISTORY.map(([term, start]) => ({ term: BigInt(term), lsn: lsnAt(start) })),
  generation: 0,
  readAtMs: 0,
} as Baseline;

export function exploreRescue(situation: Situation): Exploration {
  const first = firstState(situation);
  const keyOf = (state: State) => JSON.stringify(state, (_, value) => (typeof value === 'bigint' ? `${value}` : value));
  const seen = new Set([keyOf(first)]);
  const queue = [{ state: first, trace: [] as string[] }];
  const violations: Record<string, readonly string[]> = {};
  const hasTwoComputes = Object.keys(first.computes).length === 2;
  let healed = 0;
  for (const { state, trace } of queue) {
    if (isHealed(state)) healed++;
    // Two computes would go on deposing each other, in which the rescue has no part any more.
    if (hasTwoComputes && state.rescue?.phase === 'Done' && !awaitsCompute(state.rescue)) continue;
    for (const action of actionsOf(situation)) {
      const next = copyOf(state);
      let name: string | undefined;
      try {
        name = action(next);
        if (name === undefined) continue;
        const key = keyOf(next);
        if (seen.has(key)) continue;
        seen.add(key);
        check(situation, next);
        queue.push({ state: next, trace: [...trace, name] });
      } catch (error) {
        if (!(error instanceof Violation)) throw error;
        violations[error.message] ??= [...trace, name ?? 'an election'];
      }
    }
  }
  return { states: seen.size, healed, violations };
}

function firstState({ isProtected, compute, newCompute, hasGoneMember, hasRolledBack }: Situation): State {
  const idle = { greeted: {}, votes: {} };
  const old = { lastElected: OLD_TERM, walStart: ELECTED, hasStarted: true, term: OLD_TERM, history: HISTORY, ...idle };
  const unstarted = { lastElected: undefined, walStart: 0, hasStarted: false, term: undefined, history: undefined };
  const outdated = { term: OLD_TERM - 1, history: HISTORY.slice(0, 1), start: 1, end: ELECTED };
  const left = hasRolledBack
    ? { ...outdated, hasMetCompute: false, isBorrowed: false }
    : isProtected
      ? 'Sealed'
      : 'Absent';
  const [memory, uploaded] = hasRolledBack ? [ELECTED, ELECTED] : [IN_MEMORY, UPLOADED];
  return {
    replicas: [left, left, hasGoneMember ? 'Gone' : left],
    computes: { ...(compute !== 'None' && { Old: old }), ...(newCompute && { New: { ...unstarted, ...idle } }) },
    pageserver: { memory, uploaded, isHurried: false, mayCrash: memory > uploaded },
    baseline: hasRolledBack ? BASELINE : undefined,
    rescue: undefined,
  };
}

/** Copies all that an action changes in place. */
function copyOf(state: State): State {
  const computes = Object.entries(state.computes).map(([author, compute]) => [
    author,
    { ...compute, greeted: { ...compute.greeted }, votes: { ...compute.votes } },
  ]);
  return {
    ...state,
    replicas: state.replicas.map((replica) => (typeof replica === 'object' ? { ...replica } : replica)),
    computes: Object.fromEntries(computes),
    pageserver: { ...state.pageserver },
  };
}

function hasOldCommits(state: State): boolean {
  return holders(state).filter(({ author }) => author === 'Old').length >= 2;
}

function isHealed(state: State): boolean {
  const hasMajority = state.computes.Old === undefined ? holders(state).length >= 2 : hasOldCommits(state);
  return state.rescue?.phase === 'Done' && hasMajority;
}

function check(situation: Situation, state: State): void {
  const { pageserver, rescue, baseline } = state;
  const seeds = holders(state).filter(({ start }) => start >= ELECTED);
  if (pageserver.isHurried && rescue?.checkpointTimeout === undefined)
    throw new Violation('a changed setting is forgotten');
  if (baseline !== undefined && rescue === undefined && !hasOldCommits(state) && saysSafe(situation, state))
    throw new Violation('the status says Safe without the commits');
  if (rescue?.phase === 'Done' && !hasOldCommits(state) && storeRescue(rescue).entry.walLostBytes === 0)
    throw new Violation('the result denies a loss');
  if (seeds.length < 2) return;
  if (seeds.some(({ start }) => start > pageserver.uploaded))
    throw new Violation('a crash of the pageserver leaves a gap');
  if (situation.hasRemoteWal && seeds.some(({ start }) => start < REMOTE_END))
    throw new Violation('remote WAL is given up');
}

function actionsOf(situation: Situation): Array<(state: State) => string | undefined> {
  return [
    (state) => operate(situation, state, true),
    (state) => operate(situation, state, false),
    ({ pageserver }) =>
      pageserver.isHurried ? ((pageserver.uploaded = pageserver.memory), 'the pageserver uploads') : undefined,
    ({ pageserver }) => {
      if (!pageserver.mayCrash) return undefined;
      Object.assign(pageserver, { memory: pageserver.uploaded, mayCrash: false });
      return 'the pageserver crashes';
    },
    (state) => {
      const { pageserver } = state;
      const source = holders(state).find(({ start, end }) => start <= pageserver.memory && end > pageserver.memory);
      const isCommitted = source?.history[0]?.[0] === 0 && source.history.length === 1;
      return isCommitted ? ((pageserver.memory = source.end), 'the pageserver takes remote WAL') : undefined;
    },
    ...(['Old', 'New'] as const).flatMap((author) =>
      INDEXES.map((index) => (state: State) => knock(state, author, index)),
    ),
  ];
}
