import { INVALID_LSN, type Lsn, maxLsn } from '../lsn.ts';
import { answersOf, type Observation, type ReplicaStatus } from '../observation.ts';
import type { Baseline } from './baseline.ts';
import { latestOf, type Relation, relate } from './history.ts';

// `peer_horizon_lsn` (the *horizon*) says up to where all members have had the WAL. So a horizon past the end of all replicas usually shows
// that the replicas were rolled back. But after a rescue, the horizon may be an *old* one, which refers to the WAL that the rescue gave up
// ("Old horizons" in docs/internals/rescue.md).

/**
 * After a rescue, hides each `peer_horizon_lsn` (the LSN that all members are said to have reached) that may refer to the WAL which the
 * rescue gave up. Say that the rescued WAL ends at 0/300, and a safekeeper still reports 0/400. The returned observation has 0 in place of
 * 0/400. Even a new replica can report such an old value, because safekeepers pass it to each other through the storage broker, and one of
 * them may have a disk from before the rescue.
 */
export function withoutOldHorizons(baseline: Baseline | undefined, observation: Observation): Observation {
  if (baseline?.rescue === undefined) return observation;
  const statuses = answersOf(observation).map(({ status }) => status);
  if (withOldHorizons(baseline, statuses).oldHorizonLsn === INVALID_LSN) return observation;
  const logs = statuses.filter((status) => relate(baseline, status).kind !== 'Other');
  // A `peer_horizon_lsn` after the end of the current history must be left over from before the rescue. To find that end, count uncommitted
  // WAL too. A restarted safekeeper forgets its latest commit position, so going by commits alone could reject a valid value.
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
 * After a rescue, safekeepers may report a `peer_horizon_lsn` that refers to WAL which the rescue gave up. This function notes in the
 * baseline when no such old value is left. That is so once every member reports a value after the end of the given-up WAL, because a
 * safekeeper keeps only the highest value that it has learned.
 *
 * `statuses` must cover all members, and must have passed through `withoutOldHorizons`.
 */
export function withNewHorizons(baseline: Baseline, statuses: readonly ReplicaStatus[]): Baseline {
  const { rescue, startLsn, decidedLsn = startLsn, oldHorizonLsn = decidedLsn } = baseline;
  const areNew = rescue !== undefined && statuses.every(({ peerHorizonLsn }) => peerHorizonLsn > oldHorizonLsn);
  return areNew ? { ...baseline, oldHorizonLsn: INVALID_LSN } : baseline;
}

/**
 * Marks `peer_horizon_lsn` as untrusted in the baseline when an old disk returns with WAL that a rescue gave up. The safekeeper on that
 * disk spreads its outdated `peer_horizon_lsn` to the other safekeepers.
 */
export function withOldHorizons(baseline: Baseline, statuses: readonly ReplicaStatus[]): Baseline {
  if (baseline.oldHorizonLsn !== INVALID_LSN) return baseline;
  const oldHorizonLsn = givenUpEnd(baseline, statuses);
  return oldHorizonLsn > baseline.endLsn ? { ...baseline, oldHorizonLsn } : baseline;
}

/**
 * Some replicas may still have a history that a person has given up. Returns the furthest end of their WAL, or 0 if there is no such
 * replica.
 */
export function givenUpEnd(baseline: Baseline, statuses: readonly ReplicaStatus[]): Lsn {
  const isGivenUp = ({ kind, sharedLsn }: Relation) =>
    kind === 'Other' && sharedLsn <= (baseline.decidedLsn ?? INVALID_LSN);
  const ends = statuses.flatMap((log) => (isGivenUp(relate(baseline, log)) ? log.flushLsn : []));
  return ends.reduce(maxLsn, INVALID_LSN);
}
