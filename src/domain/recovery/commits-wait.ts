import { isConnected } from './fence.ts';
import type { Lsn } from '../lsn.ts';
import type { Members } from '../members/members.ts';
import { areMajority } from '../membership.ts';
import { isWitness, type Replica } from '../replicas/replica-state.ts';

/**
 * Whether a compute's commits wait for a recovery: a replica is lost, and the members that keep up with the compute are no majority. The
 * result decides only how urgent a recovery is, never whether the recovery is safe.
 *
 * `committedBefore` is the commit position that a member must have reached to count as keeping up. It must come from an earlier read than
 * `replicas`, or the replicas of a busy timeline would always seem to lag.
 */
export function commitsWait({ sets }: Members, replicas: readonly Replica[], committedBefore: Lsn): boolean {
  const witnesses = replicas.filter(isWitness);
  if (!replicas.some(({ state }) => state === 'Lost') || !witnesses.some(isConnected)) return false;
  const mayKeepUp = ({ state, status }: Replica) =>
    status === undefined
      ? state === 'Unreachable' || state === 'Unknown'
      : status.compute === 'Streaming' &&
        status.flushLsn >= committedBefore &&
        // A replica does not keep up if its WAL ends in an older term than a witness's WAL. After an election, a replica can help to commit
        // only once it has all WAL of the earlier terms.
        witnesses.every((witness) => witness.status.lastLogTerm <= status.lastLogTerm);
  return !areMajority(
    replicas.filter(mayKeepUp).map(({ id }) => id),
    sets,
  );
}
