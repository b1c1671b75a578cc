import { INVALID_LSN, maxLsn } from '../lsn.ts';
import type { Members } from '../members/members.ts';
import type { PlanInput } from '../recovery/plan.ts';
import { hasWitnessBound, witnessesOf } from '../recovery/recovery-intent.ts';
import type { Baseline, extendBaseline } from './baseline.ts';

// "The pageserver's position" in docs/internals/safety.md.

/**
 * Replicas that only the pageserver has shown to be hollow fit it again after its crash, and a compute can start on them. Returns
 * the record with the commits that the pageserver had; undefined if it has them already, or a witness does.
 */
export function withForgottenCommits(
  { baseline, recorded, ingested }: Pick<PlanInput, 'baseline' | 'recorded' | 'ingested'>,
  members: Members,
  { baseline: extended, replicas }: ReturnType<typeof extendBaseline>,
): Baseline | undefined {
  const endLsn = ingested?.shortfall?.forgottenLsn ?? INVALID_LSN;
  if (extended === undefined || (baseline?.endLsn ?? INVALID_LSN) >= endLsn) return undefined;
  const witnesses = witnessesOf(replicas);
  if (!hasWitnessBound(members, witnesses) || witnesses.some(({ id }) => recorded.get(id)?.isHollow !== true))
    return undefined;
  const leftLsn = witnesses.reduce((far, { id }) => maxLsn(far, recorded.get(id)?.commitLsn ?? far), INVALID_LSN);
  const elected = witnesses
    .flatMap(({ status }) => (status.compute === 'Streaming' ? (status.termHistory?.at(-1) ?? []) : []))
    .find(({ lsn }) => lsn >= leftLsn && lsn < endLsn);
  if (elected !== undefined) return { ...extended, replacedBytes: endLsn - elected.lsn };
  return witnesses.some(({ status }) => status.flushLsn >= endLsn) ? undefined : { ...extended, endLsn };
}
