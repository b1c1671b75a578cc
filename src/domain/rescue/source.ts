import { relate, soundEnd } from '../history/history.ts';
import { differsFromPageserver } from '../history/ingested.ts';
import type { SafekeeperId } from '../ids.ts';
import { mostAdvanced } from '../log-position.ts';
import { INVALID_LSN, type Lsn, maxLsn, minLsn, SEGMENT_BYTES } from '../lsn.ts';
import type { ReplicaStatus } from '../observation.ts';
import { mayFollowAnother } from '../replicas/conflict.ts';
import { awaitsPageserver, reachesPageserver } from '../replicas/pageserver-position.ts';
import { isUnheard, isWitness, type Replica } from '../replicas/replica-state.ts';
import type { Term } from '../term.ts';
import { branchesBeyond } from './branches.ts';
import type { Evidence } from './foreign-compute.ts';
import type { LastCommit } from './pageserver.ts';
import { hasFilledSegment } from './remote-history.ts';
import { isBeyond, isRelay, isSeed } from './seed.ts';

// Chooses the replica whose WAL a rescue keeps, and whether it is copied (the survivor) or only read by the pageserver
// (the source).

export interface SourceInput extends Evidence {
  /** The pageserver's last commit, as it is stored with the rescue's plan. */
  readonly lastCommit?: LastCommit | undefined;
  /**
   * Where the whole segments in remote storage end, if that is after the end of every replica; otherwise 0. Undefined
   * if no safekeeper could check.
   */
  readonly remoteLsn: Lsn | undefined;
  /** Members whose pod the operator can restart with `restore`, which moves replicas to quarantine. */
  readonly managed: readonly SafekeeperId[];
}

/**
 * Chooses how the best replica is used. It is copied as the survivor only if that gives up nothing that seeds could
 * keep, and keeps nothing that was never committed. Otherwise it is the source: the pageserver reads its usable WAL.
 * Without a pageserver it is always copied.
 */
export function chooseSource(input: SourceInput, foreignTerm: Term | undefined, committedLsn: Lsn) {
  const { pageserver, baseline, remoteLsn } = input;
  const intact = input.replicas.filter((each) => !isDamaged(each));
  const best = bestReplica(input, intact, foreignTerm);
  const lowestLsn = pageserver.kind === 'Position' ? pageserver.lowestLsn : INVALID_LSN;
  const none = { survivor: undefined, source: undefined, lsn: lowestLsn, tailBytes: 0n };
  if (best === undefined) return { ...none, ...damagedSource(input, foreignTerm, committedLsn) };
  const endLsn = soundEnd(baseline, best);
  const tailBytes = minLsn(committedLsn, best.flushLsn) - minLsn(committedLsn, endLsn);
  const copy = { ...none, survivor: best.id, lsn: best.flushLsn, tailBytes };
  if (pageserver.kind !== 'Position') return copy;
  const isForeign = hasFilledSegment(input.replicas, foreignTerm, lowestLsn);
  const fed = { ...none, source: best.id, lsn: endLsn };
  // Remote storage has later WAL than the replica. The replica may end in WAL that a later term has replaced, so the
  // pageserver reads it only if every member is ahead of the pageserver. No member could get the first seed otherwise.
  if (remoteLsn !== undefined && remoteLsn > endLsn && !isForeign)
    return areAllAhead(input, foreignTerm, lowestLsn) ? fed : none;
  // Prefer seeds if the old compute may still send the WAL up to a branch point, because only seeds show whether a compute is the
  // old one. No compute can send that WAL once the history was replaced.
  const mayRegainBranch = (baseline?.replacedBytes ?? 0n) === 0n && branchesBeyond(pageserver, endLsn).length > 0;
  // Seeds are refused if a damaged replica has more WAL, and the branch that is left then would lack commits of the best replica.
  const maySeed = !input.replicas.some(
    ({ state, status }) =>
      state === 'Damaged' && status !== undefined && isBeyond(status, { lsn: endLsn, foreignTerm }, baseline),
  );
  const isFed = endLsn < best.flushLsn || (maySeed && (mayRegainBranch || mayHideMore(input, best, committedLsn)));
  return isFed ? fed : copy;
}

/**
 * The damaged replica whose last WAL the pageserver lacks only because no compute has marked it as committed. That WAL may have been
 * acknowledged, so no seed may cut it off. A damaged replica is never copied, but the pageserver can read it, because it checks each
 * record's checksum. Undefined if the pageserver has not read all known commits: the damage may be what stops it.
 */
function damagedSource(input: SourceInput, foreignTerm: Term | undefined, committedLsn: Lsn) {
  const { replicas, pageserver, baseline, remoteLsn = INVALID_LSN } = input;
  if (pageserver.kind !== 'Position' || pageserver.lowestLsn < committedLsn) return undefined;
  const best = bestReplica(input, replicas.filter(isDamaged), foreignTerm);
  // A streaming compute commits that WAL itself, and writes more.
  if (best === undefined || best.compute === 'Streaming') return undefined;
  const lsn = soundEnd(baseline, best);
  return lsn > maxLsn(pageserver.highestLsn, remoteLsn) ? { source: best.id, lsn } : undefined;
}

/** Whether a rescue has to go on without this member, because it can neither read nor replace its replica. */
export function isAbsent(replica: Replica): boolean {
  return isUnheard(replica) || replica.state === 'Corrupt';
}

function isDamaged({ state }: Replica): boolean {
  return state === 'Damaged';
}

function areAllAhead({ replicas, baseline }: SourceInput, foreignTerm: Term | undefined, lsn: Lsn): boolean {
  return replicas.every(
    (each) => isAbsent(each) || (each.status !== undefined && isBeyond(each.status, { lsn, foreignTerm }, baseline)),
  );
}

/**
 * The most advanced candidate from which the timeline can go on. A replica that has less than the baseline qualifies too,
 * because it may be the most that still exists. Without a pageserver to compare with, only a witness qualifies.
 */
function bestReplica(input: SourceInput, candidates: readonly Replica[], foreignTerm: Term | undefined) {
  const { replicas, pageserver, baseline, recorded, ingested } = input;
  const usable = candidates.flatMap((replica) => {
    const { id, status } = replica;
    if (status === undefined || isRelay(status) || awaitsPageserver(replica, recorded, ingested)) return [];
    const flushLsn = soundEnd(baseline, status);
    // An unknown term disqualifies a replica only if that term has written WAL there.
    const isOther = baseline !== undefined && relate(baseline, status).kind === 'Other' && flushLsn < status.flushLsn;
    if (isOther || differsFromPageserver(status) || (status.lastLogTerm === foreignTerm && !isWitness(replica)))
      return [];
    // Skip a seed that an earlier rescue has left, because it has no WAL.
    if (isSeed(status, { lsn: status.timelineStartLsn, relayUntilLsn: undefined }) && !isWitness(replica)) return [];
    const fits =
      pageserver.kind === 'Position' ? reachesPageserver({ ...status, flushLsn }, pageserver) : isWitness(replica);
    return fits && status.flushLsn !== INVALID_LSN ? [{ ...status, id }] : [];
  });
  const [best] = mostAdvanced(usable);
  if (best === undefined || pageserver.kind !== 'Position' || baseline?.replacedBytes !== undefined) return best;
  const logs = replicas.flatMap(({ status }) => status ?? []);
  return mayFollowAnother(best, logs, pageserver) ? undefined : best;
}

/**
 * Whether remote storage may have more of the segment in which the replica ends. A safekeeper reads its own file instead of that
 * remote segment, and a copy of the replica would overwrite the segment. If the replica may lag, nobody knows how far the others
 * got. Without `restore`, the replica would have to be deleted to check the remote segment. In that case the function returns
 * true only if known commits fill the segment.
 */
function mayHideMore(input: SourceInput, replica: ReplicaStatus, committedLsn: Lsn): boolean {
  const { remoteLsn, managed } = input;
  const [size, endLsn] = [BigInt(SEGMENT_BYTES), replica.flushLsn];
  if (managed.length === 0) return remoteLsn === undefined && committedLsn / size > endLsn / size;
  return committedLsn > endLsn || (remoteLsn === undefined && mayLagUnseen(input, replica));
}

/**
 * Whether the replica may lag without the pageserver showing it, because the pageserver has restarted since its last
 * commit. That matters only where safekeepers upload their WAL.
 */
function mayLagUnseen({ lastCommit, baseline }: SourceInput, replica: ReplicaStatus): boolean {
  const { backupLsn = INVALID_LSN, timelineStartLsn, flushLsn } = replica;
  if (lastCommit === undefined || backupLsn <= timelineStartLsn || replica.compute === 'Streaming') return false;
  const wasLevel = baseline !== undefined && baseline.commitLsn >= flushLsn;
  return lastCommit.pageserverStartedMs > Math.max(lastCommit.atMs, wasLevel ? baseline.readAtMs : 0);
}
