import { INVALID_LSN, type Lsn, maxLsn } from '../lsn.ts';
import type { Members } from '../members/members.ts';
import { answersOf, type ReplicaStatus } from '../observation.ts';
import type { PlanInput } from '../recovery/plan.ts';
import { hasWitnessBound, witnessesOf } from '../recovery/recovery-intent.ts';
import type { Ingested } from '../history/ingested.ts';
import { INITIAL_TERM, maxTerm, type Term } from '../term.ts';
import { type Baseline, baselineFrom } from '../history/record.ts';
import { relate } from '../history/history.ts';
import type { Replica } from './replica-state.ts';

// Remembers commits that the pageserver has, but no replica ("The pageserver's position" in docs/internals/histories.md). Replicas that end
// before the pageserver's position are hollow. But a crash can take the pageserver back to an earlier position, and those replicas would
// then look healthy again. So the operator stores that position as the *owed* LSN, which the replicas have to reach as if they had
// committed it. The baseline itself cannot be extended to that LSN, because the terms of that WAL are unknown.

/**
 * An LSN that is known to be committed, from the pageserver or a `peer_horizon_lsn`, but that neither the baseline nor any replica
 * reaches. Undefined while the timeline has a quorum.
 */
export function findOwedLsn(
  { baseline, ingested }: Pick<PlanInput, 'baseline' | 'ingested'>,
  members: Members,
  replicas: readonly Replica[],
): Lsn | undefined {
  if (isContested(baseline) || hasWitnessBound(members, witnessesOf(replicas))) return undefined;
  const told = replicas.flatMap(({ status }) => (status === undefined ? [] : knownCommit(status)));
  // Find no new LSN while the pageserver's position is unknown. The replicas would be hollow until a rescue, which needs that position.
  const shown = ingested === undefined ? [] : [ingested.highestLsn, ...told];
  const shownLsn = shown.reduce(maxLsn, baseline?.owedLsn ?? INVALID_LSN);
  return isBeyondAll(shownLsn, baseline, replicas) ? shownLsn : undefined;
}

/**
 * The furthest commit that the replica knows of. That may be its `peerHorizonLsn`, because through the storage broker even a rolled-back
 * replica learns how far all members once were. That value is ignored while a compute is connected, because the compute will send the
 * missing WAL too.
 */
export function knownCommit({ commitLsn, peerHorizonLsn, computes }: ReplicaStatus): Lsn {
  return computes > 0 ? commitLsn : maxLsn(commitLsn, peerHorizonLsn);
}

/**
 * `shownLsn` is a known commit that no responding replica reaches. This stores it in the baseline while a member does not respond, so
 * that the member is compared with it when it returns. The LSN is not stored as that member's own position, because one member alone may
 * merely lag.
 */
export function withOwedLsn(known: Baseline, replicas: readonly Replica[], shownLsn = INVALID_LSN): Baseline {
  const isAnySilent = replicas.some(({ state }) => state === 'Unreachable' || state === 'Unknown');
  const furthest = maxLsn(known.owedLsn ?? INVALID_LSN, isAnySilent ? shownLsn : INVALID_LSN);
  const owedLsn = !isContested(known) && isBeyondAll(furthest, known, replicas) ? furthest : undefined;
  return owedLsn === known.owedLsn ? known : { ...known, owedLsn };
}

function isBeyondAll(position: Lsn, known: Baseline | undefined, replicas: readonly Replica[]): boolean {
  const ends = replicas.flatMap(({ status }) => status?.flushLsn ?? []);
  return ends.reduce(maxLsn, known?.endLsn ?? INVALID_LSN) < position;
}

/**
 * Notes in the baseline that commits were overwritten, if the replicas lacked commits that the pageserver once had, and a new compute has
 * begun to write in their place.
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
    if (elected !== undefined && elected.lsn < owedLsn)
      return { ...(known ?? baselineFrom(status, 0)), replacedBytes: owedLsn - elected.lsn };
  }
  return known;
}

/**
 * The last term before the loss, taken from the baseline; undefined if the replicas' stored terms can be used for that. They cannot if a
 * compute was waiting for the members, because it may have been elected in a new term before the operator read them again.
 */
function termBeforeLoss(known: Baseline | undefined, { compute }: ReplicaStatus): Term | undefined {
  return known?.owedLsn !== undefined && compute === 'Streaming' ? known.term : undefined;
}

function isContested(baseline: Baseline | undefined): boolean {
  return (baseline?.replacedBytes ?? baseline?.conflict) !== undefined;
}

/**
 * Whether the pageserver still has the commits up to `owedLsn`, which the replicas lack. If so, it accepts only WAL that continues them,
 * and so cannot follow another history.
 */
function stillHas(ingested: Ingested | undefined, owedLsn: Lsn): boolean {
  const { shortfall, highestLsn } = ingested ?? {};
  return shortfall === undefined ? highestLsn === owedLsn : shortfall.mayHaveForgotten !== true;
}
