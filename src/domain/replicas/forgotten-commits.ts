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

// "The pageserver's position" in docs/internals/histories.md. Replicas that only the pageserver has shown to be hollow fit it again
// after its crash. So they owe its position, as if they had committed it. The baseline cannot end there, because its terms are unknown.

/** The position that the pageserver or a horizon shows, if neither the baseline nor a replica has it and the quorum is lost. */
export function findOwedLsn(
  { baseline, ingested }: Pick<PlanInput, 'baseline' | 'ingested'>,
  members: Members,
  replicas: readonly Replica[],
): Lsn | undefined {
  if (isContested(baseline) || hasWitnessBound(members, witnessesOf(replicas))) return undefined;
  const told = replicas.flatMap(({ status }) => (status === undefined ? [] : knownCommit(status)));
  // Without a pageserver no rescue could accept the loss.
  const shown = ingested === undefined ? [] : [ingested.highestLsn, ...told];
  const shownLsn = shown.reduce(maxLsn, baseline?.owedLsn ?? INVALID_LSN);
  return isBeyondAll(shownLsn, baseline, replicas) ? shownLsn : undefined;
}

/** The storage broker tells an old disk what all members once had. A compute that tells it also sends that WAL. */
export function knownCommit({ commitLsn, peerHorizonLsn, computes }: ReplicaStatus): Lsn {
  return computes > 0 ? commitLsn : maxLsn(commitLsn, peerHorizonLsn);
}

/** A member that does not respond may merely lag, and so owes nothing by itself. The baseline keeps `shownLsn` for its return. */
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

/** The baseline with the owed commits counted as replaced, once a compute was elected before their end. */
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

/** A compute that has waited for the members is elected before they are first read, so their own last term says nothing. */
function termBeforeLoss(known: Baseline | undefined, { compute }: ReplicaStatus): Term | undefined {
  return known?.owedLsn !== undefined && compute === 'Streaming' ? known.term : undefined;
}

function isContested(baseline: Baseline | undefined): boolean {
  return (baseline?.replacedBytes ?? baseline?.conflict) !== undefined;
}

/** Such a pageserver takes only WAL that continues those commits, and so tells the histories apart by itself. */
function stillHas(ingested: Ingested | undefined, owedLsn: Lsn): boolean {
  const { shortfall, highestLsn } = ingested ?? {};
  return shortfall === undefined ? highestLsn === owedLsn : shortfall.mayHaveForgotten !== true;
}
