import { formatLsn, INVALID_LSN, type Lsn, maxLsn, minLsn } from '../lsn.ts';
import { type Generation, generation, INVALID_GENERATION, witnessBound } from '../membership.ts';
import { answersOf, type Observation, type RecordedReplica, type ReplicaStatus } from '../observation.ts';
import { hasFed, type Ingested } from '../rescue/pageserver.ts';
import type { Term, TermLsn } from '../term.ts';
import {
  beginsEarlier,
  beginsLater,
  hasWal,
  type History,
  historyOf,
  latestOf,
  type Log,
  PAGE_HEADER_BYTES_MAX,
  relate,
  writerAt,
} from './history.ts';
import { isWitness, type Replica, type Witness } from './replica-state.ts';

// Replicas that all went back in time, or that a compute has created again, agree with each other. Only what was read before
// shows that commits are missing ("One history" in docs/internals/safety.md).

/** The one record of a timeline's history. It outlives its replicas. */
export interface Baseline extends History {
  /** Every member knew the WAL to be committed up to here, when all of them last had the timeline; 0 before that. */
  readonly commitLsn: Lsn;
  /** Of their configuration at that time; 0 without one, and when that is not known. */
  readonly generation: Generation;
  /** Wall time at which `endLsn` was last read as the furthest commit; 0 when that is not known. */
  readonly readAtMs: number;
  /** Id of the last rescue, which has chosen this history. */
  readonly rescue?: string | undefined;
  /** Set from when Neon has gone on in this history by itself until that is accepted: the known commits that it has replaced. */
  readonly replacedBytes?: bigint | undefined;
  /** The last known commit of a replaced history, until this one has filled that segment and so overwrites its upload. */
  readonly replacedEndLsn?: Lsn | undefined;
  /** Set while two committed histories follow `endLsn`: the first term of each, and the end of its commits. */
  readonly conflict?: readonly TermLsn[] | undefined;
  /** Where a person has last chosen the history. What has left it up to here is given up. */
  readonly decidedLsn?: Lsn | undefined;
  /** The term of the compute that the last rescue took over. A disk from before the seeds has the same bytes, as far as that wrote it. */
  readonly resumedTerm?: Term | undefined;
  /** A commit behind `endLsn` that the pageserver has shown while members did not respond, until a replica has it. Its terms are unknown. */
  readonly owedLsn?: Lsn | undefined;
}

/** The record of a log that nothing is known of but what it says itself. */
export function baselineFrom(log: Log, readAtMs: number): Baseline {
  return { ...historyOf(log), commitLsn: INVALID_LSN, generation: INVALID_GENERATION, readAtMs };
}

/**
 * The record of the history that the pageserver follows. Neon may have gone on without the recorded one: a compute has begun
 * the timeline again on empty replicas, or the pageserver has taken WAL that contradicts it. There is no way back from that.
 */
export function followPageserver(
  known: Baseline | undefined,
  logs: readonly Log[],
  ingested: Ingested | undefined,
): Baseline | undefined {
  if (known === undefined) return undefined;
  const related = logs.filter(hasWal).map((log) => ({ ...log, ...relate(known, log) }));
  const isResumed = (log: Log) => beginsEarlier(log, known) && log.lastLogTerm === known.resumedTerm;
  const sources = related.filter((log) => hasFed(log, ingested) && !isResumed(log));
  const isLeft = sources.every(({ kind, sharedLsn }) => kind === 'Other' && sharedLsn < (ingested?.lowestLsn ?? 0n));
  const next = latestOf(related.filter((log) => beginsLater(log, known) || (isLeft && sources.includes(log))));
  if (next === undefined) return known;
  const contested = (known.conflict ?? []).reduce((sum, { lsn }) => sum + lsn - known.endLsn, 0n);
  // The WAL before the record's start is replaced too, if the pageserver has lost it and this log ends earlier.
  const keptLsn = next.flushLsn < known.startLsn ? (ingested?.shortfall?.lsn ?? next.flushLsn) : known.startLsn;
  const replacedBytes =
    (known.replacedBytes ?? contested) + known.endLsn - maxLsn(next.sharedLsn, minLsn(keptLsn, known.endLsn));
  return { ...baselineFrom(next, known.readAtMs), generation: known.generation, rescue: known.rescue, replacedBytes };
}

/**
 * The timeline may have begun again before its first record. Only an old disk then shows the commits that were replaced, and it must not
 * be repaired as if it lagged.
 */
export function withEarlierLoss(known: Baseline | undefined, all: readonly Log[]): Baseline | undefined {
  if (known === undefined || (known.rescue ?? known.decidedLsn ?? known.replacedBytes ?? known.conflict) !== undefined)
    return known;
  const endLsn = all
    .filter((log) => beginsEarlier(log, known))
    .map((log) => historyOf(log))
    .filter((old) => all.some((log) => hasWal(log) && beginsLater(log, old)))
    .reduce((far, old) => maxLsn(far, old.endLsn), known.startLsn);
  return endLsn > known.startLsn ? { ...known, replacedBytes: endLsn - known.startLsn } : known;
}

/**
 * Disks that went back to before the last term have lost its votes too, so a new compute gets that very term at that very position.
 * When a compute fills them again and nothing of the term was left, nothing shows that it is the old one. So its commits count as replaced.
 */
export function followRepeatedTerm(
  known: Baseline | undefined,
  observation: Observation,
  recorded: ReadonlyMap<Replica['id'], RecordedReplica>,
  leftLsn: Lsn | undefined,
): Baseline | undefined {
  if (known === undefined || leftLsn === undefined || known.replacedBytes !== undefined) return known;
  const lost = known.terms.find(({ lsn }) => lsn + PAGE_HEADER_BYTES_MAX >= leftLsn);
  const having = answersOf(observation).filter(
    ({ status }) => relate(known, status).sharedLsn > (lost?.lsn ?? known.endLsn),
  );
  const isFilled = having.every(
    ({ id, status }) =>
      recorded.get(id)?.isHollow === true && status.compute === 'Streaming' && status.term <= known.term,
  );
  const next = latestOf(having.map(({ status }) => status));
  if (lost === undefined || next === undefined || !isFilled || next.flushLsn <= leftLsn) return known;
  const { generation, rescue, readAtMs, endLsn } = known;
  return { ...baselineFrom(next, readAtMs), generation, rescue, replacedBytes: endLsn - lost.lsn };
}

/** Why a replica with this log must not vote, if the record shows that. */
export function findContradiction(baseline: Baseline, log: Log): string | undefined {
  const { kind, sharedLsn } = relate(baseline, log);
  if (beginsLater(log, baseline)) return describeLaterStart(log, baseline);
  if (beginsEarlier(log, baseline)) return 'it is from before the timeline began again, and has another history';
  if (kind === 'Other')
    return `it has another history from ${formatLsn(sharedLsn)} on, in place of WAL that was committed`;
  if (sharedLsn >= baseline.commitLsn) return undefined;
  return `its WAL ends at ${formatLsn(sharedLsn)}, though all members had committed WAL up to ${formatLsn(baseline.commitLsn)}`;
}

/** Makes witnesses hollow that contradict the record, alone or together. `voters` are the members that elect a leader. */
export function judgeByBaseline(
  baseline: Baseline | undefined,
  replicas: readonly Replica[],
  voters: readonly Replica['id'][],
): readonly Replica[] {
  if (baseline === undefined) return replicas;
  const replaced =
    baseline.replacedBytes === undefined
      ? undefined
      : 'a compute has begun another history on it, without the last commits of the one before';
  const single = doubt(
    replicas,
    ({ status }) => findContradiction(baseline, status) ?? replaced ?? describeSide(baseline, status),
  );
  // While one has it all, another may begin later, because a compute has refilled it, or get its configuration again.
  const oneHasAll = single.some((each) => isWitness(each) && describeMissing(each.status, baseline) === undefined);
  const judged = oneHasAll ? single : doubt(single, ({ status }) => describeMissing(status, baseline));
  // A majority had the furthest commit, so not all of these can merely lag.
  const { owedLsn = INVALID_LSN, endLsn } = baseline;
  const isBehind = (log: Log) => relate(baseline, log).kind === 'Prefix' || log.flushLsn < owedLsn;
  const behind = judged.filter((each) => isWitness(each) && voters.includes(each.id) && isBehind(each.status));
  if (voters.length === 0 || behind.length < witnessBound(voters.length)) return judged;
  const message = `too few members have the WAL up to ${formatLsn(maxLsn(endLsn, owedLsn))}, which was committed`;
  return doubt(judged, (witness) => (behind.includes(witness) ? message : undefined));
}

/**
 * The record with what the witnesses have committed since, and the replicas as that judges them: witnesses may contradict each
 * other behind its old end.
 */
export function extendBaseline(
  known: Baseline | undefined,
  replicas: readonly Replica[],
  wallTimeMs: number,
): { readonly baseline: Baseline | undefined; readonly replicas: readonly Replica[] } {
  // A history that waits to be accepted has no witness, but its commits can be lost like any others.
  const isFollowed = (log: Log) =>
    known?.replacedBytes !== undefined && hasWal(log) && relate(known, log).kind === 'Extension';
  const logs = replicas.flatMap(({ state, status }) =>
    status !== undefined && (state === 'Present' || isFollowed(status)) ? status : [],
  );
  const latest = latestOf(logs);
  if (latest === undefined) return { baseline: known, replicas };
  const agreed = historyOf(latest);
  const furthest = logs
    .filter((log) => log.commitLsn > latest.commitLsn && relate(agreed, log).kind !== 'Other')
    .reduce((far, log) => (log.commitLsn > far.commitLsn ? log : far), latest);
  const read = baselineFrom(furthest, wallTimeMs);
  if (known !== undefined && read.endLsn < known.endLsn) return { baseline: known, replicas };
  const isNews = known === undefined || read.endLsn > known.endLsn || known.terms.length === 0;
  const { endLsn, term, terms } = isNews ? read : known;
  const startLsn = known === undefined || known.endLsn === INVALID_LSN ? read.startLsn : known.startLsn;
  // A last replica does not show that there was no later commit.
  const readAtMs = isNews || logs.length >= witnessBound(replicas.length) ? wallTimeMs : known.readAtMs;
  const baseline = { ...(known ?? read), startLsn, endLsn, term, terms, readAtMs };
  const isOther = ({ status }: Witness) => relate(baseline, status).kind === 'Other';
  return {
    baseline,
    replicas: doubt(replicas, (each) => (isOther(each) ? findContradiction(baseline, each.status) : undefined)),
  };
}

/**
 * The record up to the pageserver's position, if a compute from before the loss says which terms wrote that. It writes its terms
 * into every replica that it reaches. A compute that was elected on these replicas would have begun within their WAL.
 */
export function extendByCompute(
  known: Baseline | undefined,
  statuses: readonly ReplicaStatus[],
  ingested: Ingested | undefined,
): Baseline | undefined {
  if (known?.conflict !== undefined) return known;
  if (ingested === undefined || ingested.lowestLsn <= (known?.endLsn ?? INVALID_LSN)) return known;
  const furthest = statuses.reduce((far, { flushLsn }) => maxLsn(far, flushLsn), INVALID_LSN);
  const told = statuses.find(({ termHistory }) => (termHistory?.at(-1)?.lsn ?? INVALID_LSN) > furthest);
  if (told === undefined || furthest >= ingested.lowestLsn) return known;
  const log = { ...told, flushLsn: ingested.lowestLsn, commitLsn: ingested.lowestLsn, lastLogTerm: told.term };
  if (known === undefined) return baselineFrom(log, 0);
  return relate(known, log).kind === 'Extension' ? { ...known, ...historyOf(log), startLsn: known.startLsn } : known;
}

/**
 * The record with what all members have. `witnesses` are all of them. Replicas from before safekeepers knew the start may
 * differ from one that a compute has refilled.
 */
export function withAllMembers(baseline: Baseline, witnesses: readonly Witness[]): Baseline {
  const statuses = witnesses.map(({ status }) => status);
  const [startLsn = INVALID_LSN, other] = new Set(statuses.map(({ timelineStartLsn }) => timelineStartLsn));
  return {
    ...baseline,
    startLsn: other === undefined ? startLsn : INVALID_LSN,
    commitLsn: statuses.reduce((least, { commitLsn }) => minLsn(least, commitLsn), baseline.endLsn),
    generation: generation(Math.min(...statuses.map(({ membership }) => membership.generation))),
  };
}

/** The record after a person has accepted that the timeline goes on from this log. */
export function acceptLog(known: Baseline | undefined, log: Log, wallTimeMs: number): Baseline {
  const next = { ...baselineFrom(log, wallTimeMs), decidedLsn: log.flushLsn };
  if (known === undefined) return next;
  const { generation, rescue } = known;
  return { ...next, commitLsn: minLsn(known.commitLsn, next.endLsn), generation, rescue };
}

/**
 * Safekeepers take each other's `peer_horizon_lsn` from the broker, also that of a disk from before a rescue. Where no replica of
 * the new history has committed that far, it is one of the old history.
 */
export function withoutOldHorizons(baseline: Baseline | undefined, observation: Observation): Observation {
  if (baseline?.rescue === undefined) return observation;
  const ends = [...observation.values()].flatMap(({ answer }) =>
    answer.kind === 'Status' && relate(baseline, answer.status).kind !== 'Other' ? answer.status.commitLsn : [],
  );
  const furthest = ends.reduce(maxLsn, baseline.endLsn);
  const clean = (status: ReplicaStatus) =>
    status.peerHorizonLsn > furthest ? { ...status, peerHorizonLsn: INVALID_LSN } : status;
  return new Map(
    [...observation].map(([id, reading]) => {
      const { answer, firstStatus } = reading;
      if (answer.kind !== 'Status') return [id, reading];
      const first = firstStatus === undefined ? undefined : clean(firstStatus);
      return [id, { ...reading, firstStatus: first, answer: { ...answer, status: clean(answer.status) } }];
    }),
  );
}

function doubt(replicas: readonly Replica[], whyHollow: (witness: Witness) => string | undefined): readonly Replica[] {
  return replicas.map((replica) => {
    const message = isWitness(replica) ? whyHollow(replica) : undefined;
    return message === undefined ? replica : { ...replica, state: 'Hollow', message };
  });
}

/** Whether a compute has created the timeline anew, with WAL that begins where a pageserver ended. */
export function isCreatedAgain({ timelineStartLsn }: Log, { startLsn }: Baseline): boolean {
  return startLsn !== INVALID_LSN && timelineStartLsn > startLsn;
}

function describeSide({ conflict, endLsn }: Baseline, { termHistory = [], flushLsn }: Log): string | undefined {
  if (conflict === undefined) return undefined;
  const writer = flushLsn > endLsn ? writerAt(termHistory, endLsn) : undefined;
  return `of the two histories after ${formatLsn(endLsn)} it has ${writer === undefined ? 'neither' : `that of term ${writer.term}`}`;
}

function describeLaterStart({ timelineStartLsn }: Log, { startLsn }: Baseline): string {
  return `it was created again: its WAL begins at ${formatLsn(timelineStartLsn)}, and that of the timeline at ${formatLsn(startLsn)}`;
}

function describeMissing(status: ReplicaStatus, baseline: Baseline): string | undefined {
  if (isCreatedAgain(status, baseline)) return describeLaterStart(status, baseline);
  if (status.membership.generation >= baseline.generation) return undefined;
  return `its configuration has generation ${status.membership.generation}, though all members had ${baseline.generation}`;
}
