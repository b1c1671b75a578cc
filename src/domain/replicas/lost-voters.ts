import type { Baseline } from '../history/baseline.ts';
import { formatLsn } from '../lsn.ts';
import { witnessBound } from '../membership.ts';
import type { ReplicaStatus } from '../observation.ts';
import { isUnheard, isWitness, type Replica } from './replica-state.ts';

/**
 * Marks all intact replicas as hollow if they end before the LSN at which the last compute was elected. Say that the compute's term begins
 * at 0/400, but all remaining replicas end at 0/300. A replica that voted for the compute had WAL up to 0/400, so that WAL was lost.
 *
 * Marking the replicas prevents a recovery, whose fence would make the compute panic. That compute may have the last copy of some commits.
 *
 * The rule applies even if no safekeeper reports a connected compute. The compute cannot read the WAL that the replicas need, and so drops
 * each connection at once. Safekeepers therefore hardly ever list it.
 */
export function judgeByElection(baseline: Baseline | undefined, replicas: readonly Replica[]): readonly Replica[] {
  const logs = replicas.flatMap(({ status }) => status ?? []);
  const elected = logs[0]?.termHistory?.at(-1);
  // This check exists to prevent a recovery, so skip it if too few replicas are intact for one. The quorum is then lost anyway, and only a
  // person can allow a copy.
  const mayCopy = replicas.filter(isWitness).length >= witnessBound(replicas.length);
  if (elected === undefined || !mayCopy || replicas.some(isUnheard)) return replicas;
  // A replica proves the loss only if it already has the compute's term. With an older term, it may have been read just before the
  // election, and may have received the missing WAL since.
  const endsBefore = ({ term, termHistory, flushLsn }: ReplicaStatus) =>
    term === elected.term && termHistory?.at(-1)?.lsn === elected.lsn && flushLsn < elected.lsn;
  const isAccepted = baseline?.term === elected.term && logs.some(({ flushLsn }) => flushLsn === baseline.decidedLsn);
  if (isAccepted || !logs.every(endsBefore)) return replicas;
  const message = `no replica has the WAL up to ${formatLsn(elected.lsn)}, where the last compute's term begins`;
  return replicas.map((replica) => (isWitness(replica) ? { ...replica, state: 'Hollow', message } : replica));
}
