import { INVALID_LSN, type Lsn, maxLsn } from '../lsn.ts';
import type { Members } from '../members/members.ts';
import { answersOf, type ReplicaStatus } from '../observation.ts';
import type { PlanInput } from '../recovery/plan.ts';
import { hasWitnessBound, witnessesOf } from '../recovery/recovery-intent.ts';
import type { Ingested } from '../history/ingested.ts';
import { INITIAL_TERM, maxTerm, type Term } from '../term.ts';
import { type Baseline, baselineFrom, EMPTY_BASELINE, replacedSpanOf } from '../history/baseline.ts';
import { relate } from '../history/history.ts';
import { unseenForkOf } from '../history/joined.ts';
import type { Replica } from './replica-state.ts';

// Remembers commits that the pageserver has and that all replicas lack ("The pageserver's position" in docs/internals/histories.md).
//
// Say that the pageserver has read up to 0/400, and all replicas end at 0/300, so they are hollow. If a crash takes the pageserver back to
// 0/200, the replicas would look healthy again. So the operator stores 0/400 as the *owed* LSN, and a replica stays hollow until its WAL
// reaches that LSN. The baseline itself cannot be extended to the owed LSN, because the terms of the missing WAL are unknown.

/**
 * Looks for commits that are missing from every replica and from the baseline, and returns their end (the *owed* LSN). The pageserver's
 * position or a safekeeper's `peer_horizon_lsn` can show such commits. The search is skipped if the timeline has a quorum, has two
 * conflicting histories, or has switched to a new history.
 */
export function findOwedLsn(
  { baseline, ingested, hasPageservers = false }: Pick<PlanInput, 'baseline' | 'ingested' | 'hasPageservers'>,
  members: Members,
  replicas: readonly Replica[],
): Lsn | undefined {
  if (isContested(baseline) || hasWitnessBound(members, witnessesOf(replicas))) return undefined;
  const told = replicas.flatMap(({ status }) => (status === undefined ? [] : knownCommit(status)));
  // Find the furthest known commit. It comes from the pageserver's position, or from what the safekeepers report (`told`).
  //
  // Without `spec.pageservers`, ignore the safekeepers' reports. A loss that they show would keep the replicas hollow until a rescue, and
  // no rescue can run without that setting.
  //
  // If the pageserver merely has not responded yet, do use the reports. A waiting compute starts as soon as the pageserver is back, and
  // could overwrite the lost commits before the operator has read the pageserver's position.
  const shown = ingested === undefined && !hasPageservers ? [] : [ingested?.highestLsn ?? INVALID_LSN, ...told];
  const shownLsn = shown.reduce(maxLsn, baseline?.owedLsn ?? INVALID_LSN);
  return isBeyondAll(shownLsn, baseline, replicas) ? shownLsn : undefined;
}

/**
 * The furthest commit that the replica knows of, even if it lacks that WAL. A rolled-back replica can learn of such a commit through
 * `peerHorizonLsn`, which the storage broker passes on from the other members.
 *
 * `peerHorizonLsn` is ignored while a compute is streaming, because that compute will send the missing WAL. A mere connection is not
 * enough: the compute may be a new one, which lacks that WAL too.
 */
export function knownCommit({ commitLsn, peerHorizonLsn, compute }: ReplicaStatus): Lsn {
  return compute === 'Streaming' ? commitLsn : maxLsn(commitLsn, peerHorizonLsn);
}

/**
 * Remembers missing commits while a member cannot be read. Say that the pageserver has read up to 0/400 (`shownLsn`), two replicas end at
 * 0/300, and the third is unreachable. The baseline then stores 0/400 as `owedLsn`, so that the operator can check whether the third member
 * has those commits when it returns. Nothing new is stored if every member reports a replica.
 *
 * Storing the LSN as the third member's own commit position would be wrong. That member would count as hollow if it returned with less WAL,
 * although a single member may merely lag.
 */
export function withOwedLsn(known: Baseline, replicas: readonly Replica[], shownLsn = INVALID_LSN): Baseline {
  const isAnyUnseen = replicas.some(({ status }) => status === undefined);
  const furthest = maxLsn(known.owedLsn ?? INVALID_LSN, isAnyUnseen ? shownLsn : INVALID_LSN);
  // Clear `owedLsn` once a replica reaches it, because the missing commits are back then. Do not count a hollow replica on which a new
  // compute may have overwritten those commits: it may reach the LSN with different WAL.
  const counted = replicas.filter(
    ({ state, status }) => state !== 'Hollow' || status === undefined || unseenForkOf(known, status) === undefined,
  );
  const owedLsn = !isContested(known) && isBeyondAll(furthest, known, counted) ? furthest : undefined;
  return owedLsn === known.owedLsn ? known : { ...known, owedLsn };
}

/**
 * An empty baseline, if the operator first sees a timeline after all its replicas were lost. That happens if the operator is installed after
 * the loss, or if the SafekeeperTimeline is created again. A baseline normally comes from a replica. Without one, there would be no place
 * for `owedLsn`, and a crash of the pageserver would erase the only sign that the timeline had commits.
 */
export function baselineForLoss(replicas: readonly Replica[], ingested: Ingested | undefined): Baseline | undefined {
  const areAllLost = replicas.length > 0 && replicas.every(({ state }) => state === 'Lost');
  return areAllLost && ingested?.isUnwritten === false ? EMPTY_BASELINE : undefined;
}

function isBeyondAll(position: Lsn, known: Baseline | undefined, replicas: readonly Replica[]): boolean {
  const ends = replicas.flatMap(({ status }) => status?.flushLsn ?? []);
  return ends.reduce(maxLsn, known?.endLsn ?? INVALID_LSN) < position;
}

/**
 * Notes in the baseline that commits were overwritten. That happens in two steps: the replicas lose commits that the pageserver once had,
 * and then a newly elected compute writes other WAL at the same LSNs.
 */
export function withForgottenCommits(
  known: Baseline | undefined,
  { observation, recorded, ingested }: Pick<PlanInput, 'observation' | 'recorded' | 'ingested'>,
): Baseline | undefined {
  const endLsn = known?.endLsn ?? INVALID_LSN;
  const owing = [...recorded.values()].filter(
    ({ isHollow, flushLsn, commitLsn = INVALID_LSN }) => isHollow === true && commitLsn > maxLsn(flushLsn, endLsn),
  );
  const owedLsn = owing.reduce((far, { commitLsn = far }) => maxLsn(far, commitLsn), INVALID_LSN);
  if (owing.length === 0 || isContested(known) || stillHas(ingested, owedLsn)) return known;
  const lastTerm = owing.map(({ lastLogTerm }) => lastLogTerm).reduce(maxTerm, INITIAL_TERM);
  for (const { id, status } of answersOf(observation)) {
    const before = owing.find((each) => each === recorded.get(id));
    if (before === undefined || status.timelineStartLsn >= before.flushLsn) continue;
    if (known !== undefined && relate(known, status).kind !== 'Extension') continue;
    const oldTerm = termBeforeLoss(known, status) ?? lastTerm;
    const elected = status.termHistory?.find(({ term, lsn }) => term > oldTerm && lsn < status.flushLsn);
    if (elected === undefined || elected.lsn >= owedLsn) continue;
    const replacedSpan = known === undefined ? undefined : replacedSpanOf(known, elected.lsn);
    return { ...(known ?? baselineFrom(status, 0)), replacedBytes: owedLsn - elected.lsn, replacedSpan };
  }
  return known;
}

/**
 * The last term before the replicas lost their commits. The caller normally takes that term from the replicas' stored positions, so the
 * result is undefined except in the following case.
 *
 * A known commit (`owedLsn`) is on no reachable replica. The other members return without it, and elect a compute before the operator has
 * read them. Their stored positions may then have that compute's term, so the baseline's term is returned instead.
 */
function termBeforeLoss(known: Baseline | undefined, { compute }: ReplicaStatus): Term | undefined {
  return known?.owedLsn !== undefined && compute === 'Streaming' ? known.term : undefined;
}

function isContested(baseline: Baseline | undefined): boolean {
  return (baseline?.replacedBytes ?? baseline?.conflict) !== undefined;
}

/**
 * Whether the pageserver still has the commits that the replicas have lost, up to `owedLsn`. If so, a new compute's WAL cannot take their
 * place, because the pageserver rejects WAL of another history. The exception is a new record that happens to begin exactly at the
 * pageserver's position.
 */
function stillHas(ingested: Ingested | undefined, owedLsn: Lsn): boolean {
  const { shortfall, highestLsn } = ingested ?? {};
  return shortfall === undefined ? highestLsn === owedLsn : shortfall.mayHaveForgotten !== true;
}
