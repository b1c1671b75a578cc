import type { Members } from '../members/members.ts';
import { findDeleted } from '../members/membership-change.ts';
import { areMajority } from '../membership.ts';
import { type Condition, REASONS } from './reasons.ts';
import { isQuorumLost, witnessesOf } from '../recovery/recovery-intent.ts';
import { mayServe, type Replica } from '../replicas/replica-state.ts';

// The conditions QuorumIntact (are all acknowledged commits still there?) and Available (can new commits succeed?).

interface Judged {
  readonly members: Members | undefined;
  readonly replicas: readonly Replica[];
  readonly commitsWait?: boolean;
}

export const QUORUM_PRESENT: Condition = { type: 'QuorumIntact', status: 'True', reason: 'QuorumPresent', message: '' };
export const QUORUM_UNKNOWN: Condition = {
  type: 'QuorumIntact',
  status: 'Unknown',
  reason: 'Observing',
  message: 'It is not known whether a majority of the members has an intact replica.',
};
export const AVAILABLE: Condition = { type: 'Available', status: 'True', reason: 'MajorityReachable', message: '' };
export const AVAILABILITY_UNKNOWN: Condition = {
  type: 'Available',
  status: 'Unknown',
  reason: 'Observing',
  message: '',
};
export const UNAVAILABLE: Condition = {
  type: 'Available',
  status: 'False',
  reason: 'NoMajorityReachable',
  message: REASONS.NoMajorityReachable,
};
export const COMMITS_WAITING: Condition = {
  type: 'Available',
  status: 'False',
  reason: 'CommitsWaiting',
  message: REASONS.CommitsWaiting,
};

/**
 * The condition QuorumIntact. It is derived from the replicas' states, not from the operator's plan. A planned recovery does not prove that
 * the quorum is intact, because the command `force-donor` starts a recovery even without a quorum. The replicas of a deleted
 * timeline do not count as lost.
 */
export function quorumIntact({ members, replicas }: Judged): Condition {
  if (members === undefined) return QUORUM_UNKNOWN;
  if (findDeleted(members, replicas) === undefined && isQuorumLost(members, replicas)) {
    const reason = replicas.every(({ state }) => state === 'Lost') ? 'AllReplicasLost' : 'QuorumLost';
    return { type: 'QuorumIntact', status: 'False', reason, message: REASONS[reason] };
  }
  return areMajority(
    witnessesOf(replicas).map(({ id }) => id),
    members.sets,
  )
    ? QUORUM_PRESENT
    : QUORUM_UNKNOWN;
}

export function available({ members, replicas, commitsWait }: Judged): Condition {
  if (members === undefined) return AVAILABILITY_UNKNOWN;
  const holds = (fits: (replica: Replica) => boolean) =>
    areMajority(
      replicas.filter(fits).map(({ id }) => id),
      members.sets,
    );
  if (holds(({ status }) => status !== undefined)) return commitsWait === true ? COMMITS_WAITING : AVAILABLE;
  return holds(mayServe) ? AVAILABILITY_UNKNOWN : UNAVAILABLE;
}
