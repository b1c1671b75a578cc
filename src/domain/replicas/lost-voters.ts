import type { Baseline } from '../history/baseline.ts';
import { formatLsn } from '../lsn.ts';
import { witnessBound } from '../membership.ts';
import type { ReplicaStatus } from '../observation.ts';
import { isUnheard, isWitness, type Replica } from './replica-state.ts';

/**
 * Marks the witnesses as hollow if the last compute's term begins after the end of every replica that is left. The replicas that elected
 * that compute had WAL which is now lost. A recovery's fence would make the compute panic, and it may have the last copy of commits.
 *
 * It does not matter whether a compute is connected. A compute that cannot read the WAL that a replica needs drops its connection at once,
 * so the safekeeper hardly ever lists it.
 */
export function judgeByElection(baseline: Baseline | undefined, replicas: readonly Replica[]): readonly Replica[] {
  const logs = replicas.flatMap(({ status }) => status ?? []);
  const elected = logs[0]?.termHistory?.at(-1);
  // With fewer witnesses the quorum is lost anyway, and only a person can allow a copy.
  const mayCopy = replicas.filter(isWitness).length >= witnessBound(replicas.length);
  if (elected === undefined || !mayCopy || replicas.some(isUnheard)) return replicas;
  // Every replica must show the election, because one that was read just before it may have received the WAL since.
  const endsBefore = ({ term, termHistory, flushLsn }: ReplicaStatus) =>
    term === elected.term && termHistory?.at(-1)?.lsn === elected.lsn && flushLsn < elected.lsn;
  const isAccepted = baseline?.term === elected.term && logs.some(({ flushLsn }) => flushLsn === baseline.decidedLsn);
  if (isAccepted || !logs.every(endsBefore)) return replicas;
  const message = `no replica has the WAL up to ${formatLsn(elected.lsn)}, where the last compute's term begins`;
  return replicas.map((replica) => (isWitness(replica) ? { ...replica, state: 'Hollow', message } : replica));
}
