import type { SafekeeperId } from '../../src/domain/ids.ts';
import type { Lsn } from '../../src/domain/lsn.ts';
import { NO_MEMBERSHIP } from '../../src/domain/membership.ts';
import type { Answer } from '../../src/domain/observation.ts';
import { remember, EMPTY_MEMORY } from '../../src/domain/recovery/recovery-memory.ts';
import { judgeReplicas } from '../../src/domain/replicas/replica-state.ts';
import { planRescue, type RescueInput } from '../../src/domain/rescue/rescue-plan.ts';
import { nextRescueStep } from '../../src/domain/rescue/rescue-step.ts';
import type { Rescue } from '../../src/domain/rescue/rescue.ts';
import { type Seed, writerOf } from '../../src/domain/rescue/seed.ts';
import type { RescueStep } from '../../src/domain/rescue/steps.ts';
import { beginRescue } from '../../src/domain/rescue/transitions.ts';

// A timeline that has lost all three replicas. The shipped planner rescues it, in every order of its steps, those of a running
// compute (pgxn/neon/walproposer.c) and those of a pageserver. All of the planner's timers have always run out, so nothing
// rests on them. Positions count segments.

type History = ReadonlyArray<readonly [term: number, start: number]>;

interface Replica {
  term: number;
  history: History;
  start: number;
  end: number;
  hasMetCompute: boolean;
  isBorrowed: boolean;
}

interface Compute {
  /** Postgres survives only an election that finds this term at the end of the log. */
  lastElected: number;
  /** Of its walproposer; the history is undefined during an election, and the term until a majority has greeted. */
  term: number | undefined;
  history: History | undefined;
  greeted: Record<number, number>;
  votes: Record<number, { history: History; end: number }>;
}

interface State {
  replicas: Array<Replica | 'Absent' | 'Sealed' | 'Excluded'>;
  compute: Compute | undefined;
  pageserver: { memory: number; uploaded: number; isHurried: boolean; mayCrash: boolean };
  rescue: Rescue | undefined;
}

export interface Situation {
  /** With `restore` containers. */
  readonly isProtected: boolean;
  /** `Known`: it is the one that the operator has last seen write. */
  readonly compute: 'None' | 'Known' | 'Unknown';
  readonly hasRemoteWal: boolean;
  /** Tells the planner that every position is uploaded. */
  readonly claimsUploads?: boolean;
  /** Changes the planner's steps, to show that the search notices a missing rule. */
  readonly alter?: (step: RescueStep, rescue: Rescue) => RescueStep;
}

export interface Exploration {
  readonly states: number;
  /** States in which the rescue has ended, with the compute's WAL on a majority if there is one. */
  readonly healed: number;
  readonly violation: { readonly what: string; readonly trace: readonly string[] } | undefined;
}

const [UPLOADED, IN_MEMORY, REMOTE_END, COMPUTE_END] = [3, 4, 5, 6];
const HISTORY: History = [
  [1, 1],
  [3, 2],
];
const FENCE = 2_048;
const IDS = [0, 1, 2];
const HOUR_MS = 3_600_000;

const lsnAt = (position: number) => (BigInt(position) << 24n) as Lsn;
const positionOf = (lsn: Lsn) => Number(lsn >> 24n);
const idOf = (index: number) => BigInt(index + 1) as SafekeeperId;
const lastTermOf = ({ history, end }: Pick<Replica, 'history' | 'end'>) =>
  history.findLast(([, start]) => start <= end)?.[0] ?? 0;

class Violation extends Error {}

export function exploreRescue(situation: Situation): Exploration {
  const compute = { lastElected: 3, term: 3, history: HISTORY, greeted: {}, votes: {} };
  const first: State = {
    replicas: IDS.map(() => (situation.isProtected ? 'Sealed' : 'Absent')),
    compute: situation.compute === 'None' ? undefined : compute,
    pageserver: { memory: IN_MEMORY, uploaded: UPLOADED, isHurried: false, mayCrash: true },
    rescue: undefined,
  };
  const keyOf = (state: State) => JSON.stringify(state, (_, value) => (typeof value === 'bigint' ? `${value}` : value));
  const seen = new Set([keyOf(first)]);
  const queue = [{ state: first, trace: [] as string[] }];
  let healed = 0;
  for (const { state, trace } of queue) {
    if (isHealed(state)) healed++;
    for (const action of actionsOf(situation)) {
      const next = structuredClone(state);
      let name: string | undefined;
      try {
        name = action(next);
        if (name !== undefined) check(situation, next);
      } catch (error) {
        if (!(error instanceof Violation)) throw error;
        return {
          states: seen.size,
          healed,
          violation: { what: error.message, trace: [...trace, name ?? 'an election'] },
        };
      }
      if (name === undefined || seen.has(keyOf(next))) continue;
      seen.add(keyOf(next));
      queue.push({ state: next, trace: [...trace, name] });
    }
  }
  return { states: seen.size, healed, violation: undefined };
}

function holders({ replicas }: State): Replica[] {
  return replicas.filter((replica) => typeof replica === 'object');
}

function isHealed(state: State): boolean {
  const end = state.compute === undefined ? 0 : COMPUTE_END;
  return state.rescue?.phase === 'Done' && holders(state).filter((each) => each.end >= end).length >= 2;
}

function check({ hasRemoteWal }: Situation, state: State): void {
  const { pageserver, rescue } = state;
  const seeds = holders(state).filter(({ start }) => start >= UPLOADED);
  if (pageserver.isHurried && rescue?.checkpointTimeout === undefined)
    throw new Violation('a changed setting is forgotten');
  if (seeds.length < 2) return;
  if (seeds.some(({ start }) => start > pageserver.uploaded))
    throw new Violation('a crash of the pageserver leaves a gap');
  if (hasRemoteWal && seeds.some(({ start }) => start < REMOTE_END)) throw new Violation('remote WAL is given up');
}

function actionsOf(situation: Situation): Array<(state: State) => string | undefined> {
  return [
    (state) => operate(situation, state),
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
    ...IDS.map((index) => (state: State) => knock(state, index)),
  ];
}

/** One connection of the walproposer, as far as it gets. */
function knock(state: State, index: number): string | undefined {
  const { compute, replicas, rescue } = state;
  if (compute === undefined) return undefined;
  const name = `the compute connects to ${index + 1}`;
  if (replicas[index] === 'Absent')
    replicas[index] = { term: 0, history: [], start: 0, end: 0, hasMetCompute: true, isBorrowed: false };
  const replica = replicas[index]!;
  if (typeof replica !== 'object') return undefined;
  // The assumption "A compute shows itself" in docs/internals/safety.md.
  if (replica.isBorrowed && !(rescue?.way === 'Pageserver' && Number(rescue.term) === compute.lastElected))
    return undefined;
  replica.hasMetCompute = true;
  const restart = () =>
    Object.assign(compute, {
      term: undefined,
      history: undefined,
      greeted: {},
      votes: {},
    });
  if (replica.isBorrowed || replica.term > (compute.term ?? Infinity))
    return restart(), `${name}, and its walproposer restarts`;
  if (compute.term !== undefined) return vote(state, [index]), name;
  compute.greeted[index] = replica.term;
  if (Object.keys(compute.greeted).length < 2) return name;
  compute.term = Math.max(...Object.values(compute.greeted)) + 1;
  // Bounds the search.
  if (compute.term % FENCE > 6) return undefined;
  return vote(state, Object.keys(compute.greeted).map(Number)), name;
}

/** Requests go to all open connections at once, and so does the result of an election. */
function vote(state: State, asked: readonly number[]): void {
  const compute = state.compute!;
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
    const [best] = Object.values(compute.votes).sort((a, b) => lastTermOf(b) - lastTermOf(a) || b.end - a.end);
    if (voters.length < 2) return;
    if (lastTermOf(best!) !== compute.lastElected) throw new Violation('the compute panics');
    const history = [...best!.history, [compute.term, best!.end]];
    Object.assign(compute, { lastElected: compute.term, history, greeted: {}, votes: {} });
  }
  for (const { replica } of connected([...asked, ...voters]))
    if (replica.term === compute.term) stream(compute.history!, replica);
}

/** The safekeeper refuses to cut committed WAL, and the compute has WAL only from its own start. */
function stream(history: History, replica: Replica): void {
  const own = replica.history.filter(([, start]) => start <= replica.end);
  let shared = 0;
  while (shared < own.length && own[shared]![0] === history[shared]?.[0]) shared++;
  if (own.slice(0, shared).some(([, start], at) => start !== history[at]![1])) return;
  const from =
    shared === 0 ? history[0]![1] : Math.min(history[shared]?.[1] ?? Infinity, own[shared]?.[1] ?? replica.end);
  if (from < replica.end) return;
  Object.assign(replica, {
    history,
    start: replica.start || history[0]![1],
    end: from >= HISTORY[1]![1] ? COMPUTE_END : from,
  });
}

function operate(situation: Situation, state: State): string | undefined {
  const input = inputOf(situation, state);
  const { rescue, pageserver, replicas } = state;
  if (rescue === undefined)
    return (state.rescue = { ...beginRescue(input, planRescue(input)), startedMs: 0, sinceMs: 0 }), 'the rescue begins';
  const planned = nextRescueStep(input, rescue);
  if (planned === undefined) return undefined;
  const step = situation.alter?.(planned, rescue) ?? planned;
  const index = 'id' in step ? Number(step.id) - 1 : -1;
  const replica = replicas[index] as Replica;
  const plant = ({ lsn, relayUntilLsn = lsn }: Seed, term: number, isBorrowed: boolean) => {
    const [start, end] = [positionOf(lsn), positionOf(relayUntilLsn)];
    replicas[index] = { term, history: [[term, start]], start, end, hasMetCompute: false, isBorrowed };
  };
  // These end the compute's connection.
  if (step.kind === 'Exclude' || step.kind === 'Restart')
    for (const kept of ['greeted', 'votes'] as const) delete state.compute?.[kept][index];
  if (step.kind === 'SaveState') state.rescue = { ...step.rescue, startedMs: 0, sinceMs: 0 };
  else if (step.kind === 'ForceUpload' && rescue.checkpointTimeout === undefined)
    state.rescue = { ...rescue, checkpointTimeout: '' };
  else if (step.kind === 'ForceUpload') pageserver.isHurried = true;
  else if (step.kind === 'ResetCheckpointTimeout' && pageserver.isHurried) pageserver.isHurried = false;
  else if (step.kind === 'ResetCheckpointTimeout') state.rescue = { ...rescue, checkpointTimeout: undefined };
  else if (step.kind === 'Restart') plant(step.seed!, Number(writerOf(step.seed!)), false);
  else if (step.kind === 'Create') plant(step.seed, 0, step.isExcluded);
  else if (step.kind === 'Exclude') replicas[index] = 'Excluded';
  else if (step.kind === 'SetTermHistory' || step.kind === 'ResetGeneration')
    Object.assign(replica, {
      isBorrowed: false,
      term: Number(step.vote),
      history: [[Number(step.writer), positionOf(step.lsn)]],
    });
  else if (step.kind === 'Fence') for (const each of holders(state)) each.term = Math.max(each.term, FENCE);
  else return undefined;
  return `${step.kind} ${step.kind === 'SaveState' ? step.rescue.phase : index + 1 || ''}`.trim();
}

function inputOf({ isProtected, compute, hasRemoteWal, claimsUploads }: Situation, state: State): RescueInput {
  const { replicas, pageserver } = state;
  const answerOf = (replica: State['replicas'][number]): Answer => {
    if (replica === 'Sealed') return { kind: 'NotFound', seal: 'Managed' };
    if (typeof replica === 'string') return { kind: 'NotFound', ...(replica === 'Excluded' && { isExcluded: true }) };
    const isStreaming = replica.end === COMPUTE_END;
    const status = {
      term: BigInt(replica.term),
      lastLogTerm: BigInt(lastTermOf(replica)),
      termHistory: replica.history.map(([term, start]) => ({ term: BigInt(term), lsn: lsnAt(start) })),
      flushLsn: lsnAt(replica.end),
      commitLsn: lsnAt(replica.end),
      peerHorizonLsn: lsnAt(replica.start),
      timelineStartLsn: lsnAt(replica.start),
      membership: NO_MEMBERSHIP,
      compute: isStreaming ? 'Streaming' : 'None',
      computes: Number(isStreaming),
      walSegmentSize: 2 ** 24,
      hasMetCompute: replica.hasMetCompute,
      ...(replica.isBorrowed && { hasBorrowedGeneration: true }),
    };
    return { kind: 'Status', status } as Answer;
  };
  const all = IDS.map(idOf);
  const observation = new Map(
    all.map((id, index) => [id, { id, startedMs: 0, finishedMs: 0, answer: answerOf(replicas[index]!) }]),
  );
  const recorded = new Map([
    [idOf(0), { generation: 0, term: 0n, lastLogTerm: compute === 'Unknown' ? 1n : 3n, flushLsn: 0n }],
  ]);
  const canLook = holders(state).some(({ end }) => end > 0);
  const position = lsnAt(pageserver.memory);
  return {
    timeline: { tenantId: 'tenant', timelineId: 'timeline' },
    observation,
    memory: remember(EMPTY_MEMORY, observation, 0),
    recorded,
    baseline: undefined,
    committedLsn: 0n,
    nowMs: HOUR_MS,
    wallTimeMs: HOUR_MS,
    members: { all, sets: [all], membership: NO_MEMBERSHIP },
    replicas: judgeReplicas(all, observation, new Map(), { disks: new Map() }),
    pageserver: {
      kind: 'Position',
      lowestLsn: position,
      highestLsn: position,
      uploadedLsn: lsnAt(pageserver.uploaded),
      isUploaded: claimsUploads || pageserver.uploaded === pageserver.memory,
      isStartable: true,
      pgVersion: 17,
    },
    // Only here a timer counts: the pageserver takes WAL that it is offered within a minute.
    positionUnmovedMs: 0,
    remoteLsn: canLook ? lsnAt(hasRemoteWal && pageserver.memory < REMOTE_END ? REMOTE_END : 0) : undefined,
    membership: NO_MEMBERSHIP,
    managed: isProtected ? all : [],
  } as RescueInput;
}
