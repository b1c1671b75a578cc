import { INVALID_LSN, maxLsn } from '../lsn.ts';
import { areMajority } from '../membership.ts';
import type { ReplicaStatus } from '../observation.ts';
import type { Replica } from '../replicas/replica-state.ts';
import { hasFilledSegment } from './remote-history.ts';
import { type Draft, type RescueInput, type RescueRefusal, restartsOf } from './rescue-plan.ts';
import { isBeyond } from './seed.ts';

// Decides whether a planned rescue can begin.

export function refusalOf(input: RescueInput, plan: Draft): RescueRefusal | undefined {
  const { pageserver, members, unrestartable = [] } = input;
  const present = members.all.filter((id) => !plan.absent.includes(id));
  if (!areMajority(present, members.sets)) return 'TooFewSafekeepers';
  const refusal =
    refusalOfPageserver(pageserver) ?? (plan.survivor === undefined ? refusalOfSeeds(input, plan) : undefined);
  const isStuck = restartsOf(input, plan).some((id) => unrestartable.includes(id));
  return refusal ?? (isStuck ? 'PodNotRestartable' : undefined);
}

export function refusalOfPageserver({ kind }: RescueInput['pageserver']): RescueRefusal | undefined {
  if (kind === 'Unknown') return 'PageserverUnreachable';
  return kind === 'NoTimeline' ? 'NotOnPageserver' : undefined;
}

function refusalOfSeeds(input: RescueInput, plan: Draft): RescueRefusal | undefined {
  const { pageserver, members, replicas, membership, managed, baseline } = input;
  if (pageserver.kind !== 'Position') return 'PageserverNotNamed';
  if (membership === undefined || members.sets.length > 1) return 'ConfigurationUnknown';
  const { remoteLsn = INVALID_LSN, foreignTerm } = plan;
  const lsn = [pageserver.highestLsn, remoteLsn].reduce(maxLsn, plan.lsn);
  // Refuse if a replica has usable WAL that the pageserver cannot get to. For example, the plan keeps the WAL up to 0/300, and a replica
  // has WAL only from 0/400 on. WAL in remote storage can fill such a gap, unless a compute that started on outdated replicas has
  // overwritten a segment there (`isMixed`).
  const isMixed = hasFilledSegment(replicas, foreignTerm, pageserver.lowestLsn);
  const reachedFor = (status: ReplicaStatus) => (isMixed && status.timelineStartLsn > plan.lsn ? plan.lsn : lsn);
  if (
    replicas.some(
      ({ status }) => status !== undefined && isBeyond(status, { lsn: reachedFor(status), foreignTerm }, baseline),
    )
  )
    return 'WalBehindGap';
  // Refuse if no member can take a seed (a new, empty replica). The rescue needs at least one seed, to search remote storage or to wait for
  // a compute. A member cannot take one if its replica has usable WAL after the seed's LSN, because that WAL would be lost. Normally the
  // pageserver reads such WAL first. But the plan may rule that out, for example because the replicas are damaged.
  const canTakeSeed = ({ id, status }: Replica) =>
    !plan.absent.includes(id) && (status === undefined || !isBeyond(status, plan, baseline));
  if (!replicas.some(canTakeSeed)) return 'WalBehindGap';
  const needsExclusion = ({ id, status }: Replica) =>
    !managed.includes(id) && (status !== undefined || remoteLsn !== INVALID_LSN);
  if (input.hasLastingTombstones === true && replicas.some(needsExclusion)) return 'SafekeeperTooOld';
  // Refuse if the pageserver's shards are at different positions, but only if nothing can still bring them to the same position. WAL in
  // remote storage, a source replica or a running compute may do that. A compute that started on outdated replicas does not count.
  const mayResume = plan.hasCompute && foreignTerm === undefined;
  const isFinal =
    plan.remoteLsn === INVALID_LSN && !plan.readsPartialSegments && !mayResume && plan.source === undefined;
  return isFinal && pageserver.lowestLsn !== pageserver.highestLsn ? 'ShardsDiffer' : undefined;
}
