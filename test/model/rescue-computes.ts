import {
  type Author,
  type Compute,
  COMPUTE_END,
  FENCE,
  holders,
  lastTermOf,
  type Replica,
  type State,
  Violation,
} from './rescue-state.ts';

// The computes of the rescue's model, after pgxn/neon/walproposer.c.

/** Whether the new compute runs, has never been elected, and could be by the replicas other than `without`. */
export function isAboutToBeElected(state: State, without?: unknown): boolean {
  const { hasStarted, lastElected } = state.computes.New ?? {};
  const voters = holders(state).filter((replica) => replica !== without);
  return hasStarted === true && lastElected === undefined && voters.length >= 2;
}

/** One connection of the walproposer, as far as it gets. */
export function knock(state: State, author: Author, index: number): string | undefined {
  const { computes, replicas, rescue } = state;
  const compute = computes[author];
  if (compute === undefined) return undefined;
  const name = `the ${author.toLowerCase()} compute connects to ${index + 1}`;
  if (replicas[index] === 'Absent')
    replicas[index] = { term: 0, history: [], start: 0, end: 0, hasMetCompute: true, isBorrowed: false };
  const replica = replicas[index]!;
  if (typeof replica !== 'object') return undefined;
  // The assumption "A compute shows itself" in docs/internals/safety.md.
  if (replica.isBorrowed && !(rescue?.way === 'Pageserver' && Number(rescue.term) === compute.lastElected))
    return undefined;
  replica.hasMetCompute = true;
  compute.hasStarted = true;
  const restart = () =>
    Object.assign(compute, {
      term: undefined,
      history: undefined,
      greeted: {},
      votes: {},
    });
  if (replica.isBorrowed || replica.term > (compute.term ?? Infinity))
    return (restart(), `${name}, and its walproposer restarts`);
  if (compute.term !== undefined) return (vote(state, author, [index]), name);
  compute.greeted[index] = replica.term;
  if (Object.keys(compute.greeted).length < 2) return name;
  compute.term = Math.max(...Object.values(compute.greeted)) + 1;
  // Bounds the search: three terms after the old compute's. With two computes it is two, and the same after the fence.
  const lastTerm = Object.keys(computes).length < 2 ? 6 : compute.term < FENCE ? 5 : 2;
  if (compute.term % FENCE > lastTerm) return undefined;
  return (vote(state, author, Object.keys(compute.greeted).map(Number)), name);
}

/** Requests go to all open connections at once, and so does the result of an election. */
function vote(state: State, author: Author, asked: readonly number[]): void {
  const compute = state.computes[author]!;
  const hadMajority = Object.keys(compute.votes).length >= 2;
  const connected = (indexes: readonly number[]) =>
    indexes.flatMap((index) => {
      const replica = state.replicas[index]!;
      return typeof replica === 'object' && !replica.isBorrowed ? { index, replica } : [];
    });
  for (const { index, replica } of connected(asked)) {
    const history = replica.history.filter(([, start]) => start <= replica.end);
    if (replica.term < compute.term! && compute.history === undefined)
      compute.votes[index] = { history, end: replica.end };
    replica.term = Math.max(replica.term, compute.term!);
  }
  const voters = Object.keys(compute.votes).map(Number);
  if (compute.history === undefined) {
    // The operator can read the votes for a new compute before the members hear of its election.
    if (voters.length < 2 || (compute.lastElected === undefined && !hadMajority)) return;
    if (!elect(state, author)) return;
  }
  for (const { replica } of connected([...asked, ...voters]))
    if (replica.term === compute.term) stream(compute, author, replica);
}

/** False if the compute ends, because the other one has been elected since. Neon does that without any rescue. */
function elect({ computes }: State, author: Author): boolean {
  const compute = computes[author]!;
  const best = Object.values(compute.votes).sort((a, b) => lastTermOf(b) - lastTermOf(a) || b.end - a.end)[0]!;
  if (compute.lastElected === undefined) compute.walStart = best.end;
  else if (lastTermOf(best) !== compute.lastElected) {
    const winner = best.history.at(-1)?.[2];
    if (winner === undefined || winner === author) throw new Violation(`the ${author.toLowerCase()} compute panics`);
    delete computes[author];
    return false;
  }
  const history = [...best.history, [compute.term, best.end, author]];
  Object.assign(compute, { lastElected: compute.term, history, greeted: {}, votes: {} });
  return true;
}

/** The safekeeper compares terms, not bytes, and refuses to cut committed WAL. The compute has WAL only from its own start. */
function stream(compute: Compute, author: Author, replica: Replica): void {
  const history = compute.history!;
  const own = replica.history.filter(([, start]) => start <= replica.end);
  let shared = 0;
  while (shared < own.length && own[shared]![0] === history[shared]?.[0]) shared++;
  if (own.slice(0, shared).some(([, start], at) => start !== history[at]![1])) return;
  const from =
    shared === 0 ? history[0]![1] : Math.min(history[shared]?.[1] ?? Infinity, own[shared]?.[1] ?? replica.end);
  if (from < replica.end) return;
  const end = from >= compute.walStart ? COMPUTE_END : from;
  Object.assign(replica, { history, start: replica.start || history[0]![1], end, ...(end > from && { author }) });
}
