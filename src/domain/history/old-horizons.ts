import { INVALID_LSN, type Lsn, maxLsn } from '../lsn.ts';
import { answersOf, type Observation, type ReplicaStatus } from '../observation.ts';
import type { Baseline } from './baseline.ts';
import { latestOf, type Relation, relate } from './history.ts';

// A `peer_horizon_lsn` past the end of all replicas usually shows that they were rolled back. After a rescue it may instead come from the
// WAL that was given up ("Old horizons" in docs/internals/rescue.md).

/**
 * Ignores each `peer_horizon_lsn` that may belong to a history which a rescue gave up, and that no replica of the new history reaches.
 * Safekeepers learn the value from each other through the storage broker, also from a disk that is older than the rescue.
 */
export function withoutOldHorizons(baseline: Baseline | undefined, observation: Observation): Observation {
  if (baseline?.rescue === undefined) return observation;
  const statuses = answersOf(observation).map(({ status }) => status);
  if (withOldHorizons(baseline, statuses).oldHorizonLsn === INVALID_LSN) return observation;
  const logs = statuses.filter((status) => relate(baseline, status).kind !== 'Other');
  // Count all WAL of the most advanced replica, and not only its commits: a safekeeper that restarts forgets its last commit position.
  const ends = [...logs.map(({ commitLsn }) => commitLsn), latestOf(logs)?.flushLsn ?? INVALID_LSN];
  const furthest = ends.reduce(maxLsn, baseline.endLsn);
  const clean = (status: ReplicaStatus) =>
    status.peerHorizonLsn > furthest ? { ...status, peerHorizonLsn: INVALID_LSN } : status;
  return new Map(
    [...observation].map(([id, reading]) => {
      const { answer, firstStatus } = reading;
      if (answer.kind !== 'Status') return [id, reading];
      const first = firstStatus === undefined ? undefined : clean(firstStatus);
      return [id, { ...reading, firstStatus: first, answer: { ...answer, status: clean(answer.status) } }];
    }),
  );
}

/**
 * Trusts `peer_horizon_lsn` again once every member has a value that lies in the new WAL, and past the WAL that was given up. A safekeeper
 * keeps only the highest value, so no old one is left then. `statuses` are those of all members, after `withoutOldHorizons`.
 */
export function withNewHorizons(baseline: Baseline, statuses: readonly ReplicaStatus[]): Baseline {
  const { rescue, startLsn, decidedLsn = startLsn, oldHorizonLsn = decidedLsn } = baseline;
  const areNew = rescue !== undefined && statuses.every(({ peerHorizonLsn }) => peerHorizonLsn > oldHorizonLsn);
  return areNew ? { ...baseline, oldHorizonLsn: INVALID_LSN } : baseline;
}

/** Distrusts `peer_horizon_lsn` again if a disk returns with WAL that was given up, because its safekeeper spreads its old value. */
export function withOldHorizons(baseline: Baseline, statuses: readonly ReplicaStatus[]): Baseline {
  if (baseline.oldHorizonLsn !== INVALID_LSN) return baseline;
  const oldHorizonLsn = givenUpEnd(baseline, statuses);
  return oldHorizonLsn > baseline.endLsn ? { ...baseline, oldHorizonLsn } : baseline;
}

/** How far the WAL reaches on those replicas that still have a history which a person has given up; 0 if there is none. */
export function givenUpEnd(baseline: Baseline, statuses: readonly ReplicaStatus[]): Lsn {
  const isGivenUp = ({ kind, sharedLsn }: Relation) =>
    kind === 'Other' && sharedLsn <= (baseline.decidedLsn ?? INVALID_LSN);
  const ends = statuses.flatMap((log) => (isGivenUp(relate(baseline, log)) ? log.flushLsn : []));
  return ends.reduce(maxLsn, INVALID_LSN);
}
