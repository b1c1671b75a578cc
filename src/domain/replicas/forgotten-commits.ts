import { INVALID_LSN, type Lsn, maxLsn } from '../lsn.ts';
import type { Members } from '../members/members.ts';
import { answersOf, type ReplicaStatus } from '../observation.ts';
import type { PlanInput } from '../recovery/plan.ts';
import { hasWitnessBound, witnessesOf } from '../recovery/recovery-intent.ts';
import type { Ingested } from '../history/ingested.ts';
import { INITIAL_TERM, maxTerm, type Term } from '../term.ts';
import { type Baseline, baselineFrom, replacedSpanOf } from '../history/baseline.ts';
import { relate } from '../history/history.ts';
import { unseenForkOf } from '../history/joined.ts';
import type { Replica } from './replica-state.ts';

// Remembers commits that the pageserver has and that all replicas lack ("The pageserver's position" in docs/internals/histories.md).
//
// Say that the pageserver has read up to 0/400, and all replicas end at 0/300, so they are hollow. If a crash takes the pageserver back to
// 0/200, the replicas would look healthy again. So the operator stores 0/400 as the *owed* LSN, and a replica stays hollow until its WAL
// reaches that LSN. The baseline itself cannot be extended to the owed LSN, because the terms of the missing WAL are unknown.

/**
 * Finds an LSN that is known to be committed, although it lies after the end of every replica and of the stored history (the *owed* LSN).
 * It comes from the pageserver's position, or from a safekeeper's `peer_horizon_lsn`. Undefined while the timeline has a quorum,
 * and while the stored history has a conflict, or has been replaced by another history.
 */
export function findOwedLsn(
  { baseline, ingested, hasPageservers = false }: Pick<PlanInput, 'baseline' | 'ingested' | 'hasPageservers'>,
  members: Members,
  replicas: readonly Replica[],
): Lsn | undefined {
  if (isContested(baseline) || hasWitnessBound(members, witnessesOf(replicas))) return undefined;
  const told = replicas.flatMap(({ status }) => (status === undefined ? [] : knownCommit(status)));
  // Take the furthest commit that is shown by the pageserver's position, or by the safekeepers' own reports (`told`). If the pageserver's
  // position is unknown, it matters why:
  // - `spec.pageservers` is not set. Ignore the safekeepers' reports. They would keep the replicas hollow until a rescue, and no rescue can
  //   run without that setting.
  // - The pageserver has not responded yet. Use the safekeepers' reports. A waiting compute starts as soon as the pageserver is back, and
  //   could overwrite the lost commits before the operator has read the pageserver's position.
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
 * Updates the baseline's `owedLsn`: a committed LSN that no replica is known to reach. `shownLsn` is such an LSN. It is stored only if some
 * member reports no replica, for example because it is unreachable. When that member returns, the operator can then check whether it has
 * the missing commits.
 *
 * Storing the LSN as that member's own commit position would be wrong. The member would count as hollow if it returned with less WAL,
 * although a single member may merely lag.
 */
export function withOwedLsn(known: Baseline, replicas: readonly Replica[], shownLsn = INVALID_LSN): Baseline {
  const isAnyUnseen = replicas.some(({ status }) => status === undefined);
  const furthest = maxLsn(known.owedLsn ?? INVALID_LSN, isAnyUnseen ? shownLsn : INVALID_LSN);
  // `owedLsn`, the end of the missing commits, is cleared once a replica reaches it. Ignore hollow replicas on which a new compute may have
  // overwritten those commits: they may reach that LSN with different WAL.
  const counted = replicas.filter(
    ({ state, status }) => state !== 'Hollow' || status === undefined || unseenForkOf(known, status) === undefined,
  );
  const owedLsn = !isContested(known) && isBeyondAll(furthest, known, counted) ? furthest : undefined;
  return owedLsn === known.owedLsn ? known : { ...known, owedLsn };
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
 * The last term from before the replicas lost their commits. Undefined if the caller can take that term from the replicas' stored
 * positions.
 *
 * The stored positions may be too new if a compute is streaming while a known commit (`owedLsn`) is on no replica. Members that were
 * unreachable may have elected that compute as soon as they returned, before the operator read them. The baseline's term is used then.
 */
function termBeforeLoss(known: Baseline | undefined, { compute }: ReplicaStatus): Term | undefined {
  return known?.owedLsn !== undefined && compute === 'Streaming' ? known.term : undefined;
}

function isContested(baseline: Baseline | undefined): boolean {
  return (baseline?.replacedBytes ?? baseline?.conflict) !== undefined;
}

/**
 * Whether the pageserver still has the commits up to `owedLsn`, which the replicas lack. While it has them, it rejects the WAL of another
 * history, unless one of that history's records happens to begin exactly at the pageserver's position.
 */
function stillHas(ingested: Ingested | undefined, owedLsn: Lsn): boolean {
  const { shortfall, highestLsn } = ingested ?? {};
  return shortfall === undefined ? highestLsn === owedLsn : shortfall.mayHaveForgotten !== true;
}
