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
 * The owed LSN: an LSN that is known to be committed, although neither the baseline nor any replica reaches it. It comes from the
 * pageserver's position, or from a safekeeper's `peer_horizon_lsn`. Undefined while the timeline has a quorum.
 */
export function findOwedLsn(
  { baseline, ingested, hasPageservers = false }: Pick<PlanInput, 'baseline' | 'ingested' | 'hasPageservers'>,
  members: Members,
  replicas: readonly Replica[],
): Lsn | undefined {
  if (isContested(baseline) || hasWitnessBound(members, witnessesOf(replicas))) return undefined;
  const told = replicas.flatMap(({ status }) => (status === undefined ? [] : knownCommit(status)));
  // `told` has the furthest commit that each safekeeper knows of. These LSNs normally count together with the pageserver's position. If
  // that position is unknown, there are two cases:
  // - If `spec.pageservers` is not set, `told` is ignored. Otherwise the replicas would stay hollow until a rescue, and no rescue can run
  //   without that setting.
  // - If a pageserver merely has not responded yet, `told` counts. A waiting compute starts as soon as that pageserver is back, and could
  //   overwrite the lost commits before the operator has read the pageserver's position.
  const shown = ingested === undefined && !hasPageservers ? [] : [ingested?.highestLsn ?? INVALID_LSN, ...told];
  const shownLsn = shown.reduce(maxLsn, baseline?.owedLsn ?? INVALID_LSN);
  return isBeyondAll(shownLsn, baseline, replicas) ? shownLsn : undefined;
}

/**
 * The furthest commit that the replica knows of: the higher of its `commitLsn` and its `peerHorizonLsn`. `peerHorizonLsn` can be the higher
 * one, because the storage broker tells even a rolled-back replica how far all members once were. While a compute is streaming, only
 * `commitLsn` counts, because the compute will send the replica the missing WAL. A compute that is merely connected may be a new one, which
 * lacks that WAL.
 */
export function knownCommit({ commitLsn, peerHorizonLsn, compute }: ReplicaStatus): Lsn {
  return compute === 'Streaming' ? commitLsn : maxLsn(commitLsn, peerHorizonLsn);
}

/**
 * Updates the baseline's `owedLsn`. `shownLsn` is an LSN that is known to be committed, but that no reported replica reaches. It is stored
 * as `owedLsn` if some member reports no replica, for example because that member is unreachable or has lost its disk. If the member
 * returns with a replica, even one from an old disk, that replica's WAL is compared with `owedLsn`. `owedLsn` is cleared once a replica
 * reaches it.
 *
 * Storing the LSN as that member's own commit position would be wrong. The member would then count as hollow whenever it lacks the commit,
 * although a single member that lacks a commit may merely lag.
 */
export function withOwedLsn(known: Baseline, replicas: readonly Replica[], shownLsn = INVALID_LSN): Baseline {
  const isAnyUnseen = replicas.some(({ status }) => status === undefined);
  const furthest = maxLsn(known.owedLsn ?? INVALID_LSN, isAnyUnseen ? shownLsn : INVALID_LSN);
  // Do not clear `owedLsn` because of a hollow replica on which a new compute may have overwritten the missing commits. Such a replica may
  // reach `owedLsn` with different WAL.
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
 * The last term from before the replicas lost their commits. The result is the baseline's term if a compute is streaming, and the baseline
 * knows of a commit that no replica reaches (`owedLsn`). Otherwise the result is undefined, and the caller uses the terms that are stored
 * for the replicas.
 *
 * The replicas' stored terms are unreliable while a compute streams. Say that some members were unreachable, and elected the compute as
 * soon as they returned. The operator has then read those members only after the election, and has stored terms from after the loss.
 */
function termBeforeLoss(known: Baseline | undefined, { compute }: ReplicaStatus): Term | undefined {
  return known?.owedLsn !== undefined && compute === 'Streaming' ? known.term : undefined;
}

function isContested(baseline: Baseline | undefined): boolean {
  return (baseline?.replacedBytes ?? baseline?.conflict) !== undefined;
}

/**
 * Whether the pageserver still has the commits up to `owedLsn`, which the replicas lack. If so, the pageserver cannot go on reading from
 * another history, unless a record of that history happens to begin exactly at the pageserver's position.
 */
function stillHas(ingested: Ingested | undefined, owedLsn: Lsn): boolean {
  const { shortfall, highestLsn } = ingested ?? {};
  return shortfall === undefined ? highestLsn === owedLsn : shortfall.mayHaveForgotten !== true;
}
