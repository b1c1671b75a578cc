import { isRelay, relate, soundEnd } from '../history/history.ts';
import { differsFromPageserver } from '../history/ingested.ts';
import type { SafekeeperId } from '../ids.ts';
import { mostAdvanced } from '../log-position.ts';
import { INVALID_LSN, type Lsn, minLsn, SEGMENT_BYTES } from '../lsn.ts';
import type { Membership } from '../membership.ts';
import type { ReplicaStatus } from '../observation.ts';
import { mayFollowAnother } from '../replicas/conflict.ts';
import { awaitsPageserver, mayHideJoin, reachesPageserver } from '../replicas/pageserver-position.ts';
import { isUnheard, isWitness, type Replica } from '../replicas/replica-state.ts';
import type { Term } from '../term.ts';
import { branchesBeyond } from './branches.ts';
import { type Evidence, invitesForeignCompute, mayBeForeign } from './foreign-compute.ts';
import type { LastCommit, PageserverPosition } from './pageserver.ts';
import { hasFilledSegment } from './remote-history.ts';
import { hasGoneOn, isBeyond, isSeed, type Seed } from './seed.ts';

// Chooses the replica whose WAL a rescue keeps. Also decides whether that replica is copied to the other members (the survivor), or only
// read by the pageserver (the source).

export interface SourceInput extends Evidence {
  /** The pageserver's last commit, as it is stored with the rescue's plan. */
  readonly lastCommit?: LastCommit | undefined;
  /**
   * The LSN at which the last whole segment in remote storage ends, if that is after the end of every replica; otherwise 0. Undefined if no
   * safekeeper could check remote storage.
   */
  readonly remoteLsn: Lsn | undefined;
  /** Members whose pod has `restore` and can be restarted by the operator. In such a pod, `restore` can move a replica to quarantine. */
  readonly managed: readonly SafekeeperId[];
  /**
   * The membership configuration that a new replica needs. Undefined if the timeline has a configuration, but the operator does not know
   * its contents.
   */
  readonly membership: Membership | undefined;
  /**
   * The timeline's new members according to the storage controller. Set only if the controller has finished a migration, and `members`
   * still lists the members from before that migration.
   */
  readonly movedTo?: readonly SafekeeperId[] | undefined;
}

/**
 * Decides what a rescue does with the most advanced usable replica. Either the replica is copied to the other members (it is the
 * *survivor*). Or the pageserver only reads its WAL (it is the *source*), and the members then get empty replicas (*seeds*). Normally the
 * replica is copied only if all of these hold:
 * - Seeds would not save more WAL than the replica has.
 * - None of the replica's WAL has been replaced in a later term.
 * - The replica does not list members from before a migration.
 * - The copies would be safe from a compute that has started on outdated replicas (`invitesForeignCompute`).
 * - Postgres can start where the replica ends.
 * - The replica will count as intact once a person has accepted the loss.
 *
 * Some of these conditions are dropped if seeds cannot be created (see `maySeed` below). If the pageserver's position is not known, the
 * replica is always copied.
 */
export function chooseSource(input: SourceInput, foreignTerm: Term | undefined, committedLsn: Lsn) {
  const { pageserver, baseline, remoteLsn } = input;
  const intact = input.replicas.filter((each) => !isDamaged(each));
  const best = bestReplica(input, intact, foreignTerm);
  const lowestLsn = pageserver.kind === 'Position' ? pageserver.lowestLsn : INVALID_LSN;
  const none = { survivor: undefined, source: undefined, lsn: lowestLsn, tailBytes: 0n };
  if (best === undefined)
    return { ...none, ...sourceBetweenShards(input, intact, foreignTerm), ...damagedSource(input, foreignTerm) };
  const endLsn = soundEnd(baseline, best);
  const tailBytes = minLsn(committedLsn, best.flushLsn) - minLsn(committedLsn, endLsn);
  const copy = { ...none, survivor: best.id, lsn: best.flushLsn, tailBytes };
  if (pageserver.kind !== 'Position') return copy;
  const isForeign = hasFilledSegment(input.replicas, foreignTerm, lowestLsn);
  const fed = { ...none, source: best.id, lsn: endLsn };
  // Remote storage may have more WAL than the best remaining replica. The pageserver should then read from remote storage alone, because
  // the replica may end in WAL that a later term has replaced. But the search of remote storage needs a seed, which must not cut off WAL
  // that the pageserver has yet to read. If the replica has such WAL, the pageserver may have to read the replica first after all.
  if (remoteLsn !== undefined && remoteLsn > endLsn && !isForeign)
    return hasToBeReadFirst(input, best, { lsn: lowestLsn, foreignTerm }) ? fed : none;
  if (staysHollow(input, best, foreignTerm)) return { ...fed, ...damagedSource(input, foreignTerm) };
  // A branch is lost if it begins after the end of the best remaining replica, unless the compute from before the loss sends the missing
  // WAL. So in that case, prefer empty replicas (seeds) to copies. Only on seeds can the rescue verify that the WAL comes from that
  // compute, and not from a newly started one. This is not tried if another compute has already overwritten known WAL (`replacedBytes`).
  const mayRegainBranch = (baseline?.replacedBytes ?? 0n) === 0n && branchesBeyond(pageserver, endLsn).length > 0;
  // A damaged replica may have more WAL than the best undamaged one (`best`). A plan with empty replicas (seeds) would then be refused,
  // because seeds would cut off that WAL. The only way out would be a new branch at the pageserver's position, which loses the later
  // commits in `best` too. So prefer copying `best`.
  const cutsOffWal = input.replicas.some(
    ({ state, status }) =>
      state === 'Damaged' && status !== undefined && isBeyond(status, { lsn: endLsn, foreignTerm }, baseline),
  );
  // New, empty replicas (seeds) are ruled out in one more case: `best` is itself a seed of an earlier rescue, and a compute was elected on
  // it. No further seed is created while such a replica exists (`objectionToSeed`), so only copies can give the timeline a majority.
  const maySeed = !cutsOffWal && !hasGoneOn(best, { lsn: endLsn });
  const areSeedsBetter =
    mayRegainBranch ||
    invitesForeignCompute(best, foreignTerm) ||
    mayHideMore(input, best, committedLsn) ||
    hasOldMembers(input, best);
  const needsSeeds = endLsn < best.flushLsn || needsRecord(pageserver, endLsn, cutsOffWal);
  return needsSeeds || (maySeed && areSeedsBetter) ? fed : copy;
}

/**
 * Whether the rescue has to write one WAL record before Postgres can start. It writes that record only to empty replicas (seeds), so it
 * cannot copy the remaining replica in this case. `endLsn` is the end of that replica's usable WAL.
 *
 * To start, Postgres needs the LSN at which the last WAL record begins. A pageserver forgets that LSN in a crash, and learns it again only
 * by reading one more record. If the replica ends at the pageserver's position, there is no such record, and no compute can start to write
 * one.
 */
function needsRecord(pageserver: PageserverPosition, endLsn: Lsn, cutsOffWal: boolean): boolean {
  return !pageserver.isStartable && endLsn === pageserver.lowestLsn && !cutsOffWal;
}

/**
 * Chooses as the source a replica that ends between the positions of the slowest and the furthest shard. That replica cannot be copied,
 * because it lacks WAL that the furthest shard has. But the slowest shard can still read WAL from it.
 */
function sourceBetweenShards(input: SourceInput, intact: readonly Replica[], foreignTerm: Term | undefined) {
  const { pageserver, baseline } = input;
  if (pageserver.kind !== 'Position') return undefined;
  const { lowestLsn, highestLsn } = pageserver;
  const best = bestReplica({ ...input, pageserver: { ...pageserver, highestLsn: lowestLsn } }, intact, foreignTerm);
  const lsn = best === undefined ? lowestLsn : soundEnd(baseline, best);
  return lowestLsn < lsn && lsn < highestLsn ? { source: best?.id, lsn } : undefined;
}

/**
 * Whether a current member's replica is from before a migration, and still lists a former member. Copies of that replica would bring back
 * the outdated list of members. The list would then stay wrong, because the storage controller does not repeat a migration that it has
 * finished.
 */
function hasOldMembers({ movedTo, membership }: SourceInput, replica: ReplicaStatus & Pick<Replica, 'id'>): boolean {
  const current = movedTo ?? membership?.members.map(({ id }) => id) ?? [];
  return current.includes(replica.id) && replica.membership.members.some(({ id }) => !current.includes(id));
}

/**
 * Whether the replica would still count as hollow if a rescue chose it, and so could not be copied.
 *
 * Say that the replica ends at 0/300, and a member's `peer_horizon_lsn` shows that all members once had the WAL up to 0/400. That makes the
 * replica hollow. After a rescue, the operator normally ignores such a value as outdated (`withoutOldHorizons`). But it does not ignore the
 * value if a damaged replica still has the WAL up to 0/400.
 */
function staysHollow({ replicas, baseline }: SourceInput, { flushLsn }: ReplicaStatus, foreignTerm: Term | undefined) {
  const horizons = replicas.flatMap(({ status }) => status?.peerHorizonLsn ?? []).filter((lsn) => lsn > flushLsn);
  return replicas.some(
    ({ state, status }) =>
      state === 'Damaged' &&
      status !== undefined &&
      isBeyond(status, { lsn: flushLsn, foreignTerm }, baseline) &&
      horizons.some((lsn) => lsn <= status.flushLsn),
  );
}

/**
 * Chooses a damaged replica as the source, to save the WAL after the replica's commit position. The pageserver has not read that WAL,
 * because no compute has marked it as committed. It may still contain commits that were confirmed to clients, so no seed may cut it off.
 *
 * A damaged replica is never copied, but the pageserver can read from it safely, because the pageserver checks each record's checksum.
 * Returns undefined if the pageserver is behind the replica's commit position, because the damage may be what has stopped the pageserver.
 */
function damagedSource(input: SourceInput, foreignTerm: Term | undefined) {
  const { replicas, pageserver, baseline, remoteLsn = INVALID_LSN } = input;
  if (pageserver.kind !== 'Position') return undefined;
  const best = bestReplica(input, replicas.filter(isDamaged), foreignTerm);
  // Do not make a damaged replica the source while a compute is streaming to it. The compute marks the replica's last WAL as committed, so
  // the pageserver can read it without the rescue's help. The compute also keeps adding WAL, so the replica has no fixed end.
  if (best === undefined || best.compute === 'Streaming') return undefined;
  if (pageserver.lowestLsn < best.commitLsn) return undefined;
  const lsn = soundEnd(baseline, best);
  const isNeeded = lsn > remoteLsn || hasToBeReadFirst(input, best, { lsn: pageserver.lowestLsn, foreignTerm });
  return lsn > pageserver.highestLsn && isNeeded ? { source: best.id, lsn } : undefined;
}

/**
 * Whether there is no proof that the chosen replica (the survivor or the source) has the same history as the pageserver, so that only terms
 * and LSNs suggest it. The proof would come from comparing the pageserver's last commit with the replica's WAL. The rescue uses an unproven
 * replica all the same, because that comparison often has no result during a bulk load, and the replica may have the last copy of some
 * commits.
 */
export function isUnproven(
  { replicas, pageserver }: Evidence,
  { survivor, source }: Pick<ReturnType<typeof chooseSource>, 'survivor' | 'source'>,
): boolean {
  const chosen = replicas.find(({ id }) => id === (survivor ?? source));
  const { continuity, join } = chosen?.status?.sharedCommit ?? {};
  return chosen !== undefined && pageserver.kind === 'Position' && (continuity !== 'Yes' || join?.kind === 'Unknown');
}

/** Whether a rescue has to go on without this member, because the rescue can neither read nor replace the member's replica. */
export function isAbsent(replica: Replica): boolean {
  return isUnheard(replica) || replica.state === 'Corrupt';
}

function isDamaged({ state }: Replica): boolean {
  return state === 'Damaged';
}

/**
 * Whether the pageserver has to read the replica `best` before the rescue can search remote storage. The search needs an empty replica (a
 * seed) on one member, and a seed must not cut off WAL that the pageserver has yet to read.
 * - In pods with `restore`, no seed is created while any member has such unread WAL (`objectionToSeed`).
 * - In other pods, any member without unread WAL can take the seed. So `best` has to be read first only if there is no such member.
 */
function hasToBeReadFirst(
  { replicas, baseline, managed }: SourceInput,
  best: ReplicaStatus,
  seed: Pick<Seed, 'lsn' | 'foreignTerm'>,
): boolean {
  const isAhead = (status: ReplicaStatus | undefined) => status !== undefined && isBeyond(status, seed, baseline);
  return (managed.length > 0 && isAhead(best)) || replicas.every((each) => isAbsent(each) || isAhead(each.status));
}

/**
 * The most advanced candidate from which the timeline can go on. A replica qualifies even if it lacks some of the baseline's commits,
 * because it may be the best one left. If the pageserver's position is not known, only an intact replica qualifies.
 */
function bestReplica(input: SourceInput, candidates: readonly Replica[], foreignTerm: Term | undefined) {
  const { replicas, pageserver, baseline, recorded, ingested } = input;
  // Skip a replica that may have another history than the pageserver. Choosing it for copying would make it count as intact, without
  // anybody's consent. There are two reasons for doubt:
  // - The replica's WAL is not yet proven to continue the pageserver's WAL.
  // - The pageserver may have appended the replica's WAL to WAL of another history (a join). This doubt is ignored if the baseline already
  //   notes lost commits (`replacedBytes`), because a person then has to read the plan's warning and agree.
  const isDoubted = (replica: Replica) =>
    awaitsPageserver(replica, recorded, ingested) ||
    (mayHideJoin(replica, ingested) && baseline?.replacedBytes === undefined);
  const usable = candidates.flatMap((replica) => {
    const { id, status } = replica;
    if (status === undefined || isRelay(status) || isDoubted(replica)) return [];
    const flushLsn = soundEnd(baseline, status);
    // Skip a replica that has WAL of another history than the baseline's. A differing term history is harmless if the replica has no WAL
    // after the point where the two diverge.
    const isOther = baseline !== undefined && relate(baseline, status).kind === 'Other' && flushLsn < status.flushLsn;
    if (isOther || differsFromPageserver(status) || mayBeForeign(input, replica, foreignTerm)) return [];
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
 * Guesses whether remote storage has a longer version of the replica's last segment. If so, the rescue should not copy the replica: the
 * safekeepers would later overwrite the longer segment, and its extra WAL would be lost. Only a guess is possible, because a safekeeper
 * never reads a segment from remote storage while it has its own file of that segment.
 *
 * - In pods with `restore`, a weak sign is enough: the replica lacks known commits, or may have lagged without the operator noticing.
 * - In other pods, the rescue would have to delete the replica in order to look in remote storage. So a stronger sign is required: known
 *   commits reach the end of the segment.
 */
function mayHideMore(input: SourceInput, replica: ReplicaStatus, committedLsn: Lsn): boolean {
  const { remoteLsn, managed } = input;
  const [size, endLsn] = [BigInt(SEGMENT_BYTES), replica.flushLsn];
  if (managed.length === 0) return remoteLsn === undefined && committedLsn / size > endLsn / size;
  return committedLsn > endLsn || (remoteLsn === undefined && mayLagUnseen(input, replica));
}

/**
 * Whether this replica may have been behind the lost replicas, without the operator noticing. Normally the pageserver reveals that, because
 * it has read past this replica's end. But a restart takes the pageserver back to its last upload. So the result can be true only if the
 * pageserver has restarted since the last commit that it has.
 */
function mayLagUnseen({ lastCommit, baseline }: SourceInput, { compute, flushLsn }: ReplicaStatus): boolean {
  if (lastCommit === undefined || compute === 'Streaming') return false;
  const wasLevel = baseline !== undefined && baseline.commitLsn >= flushLsn;
  return lastCommit.pageserverStartedMs > Math.max(lastCommit.atMs, wasLevel ? baseline.readAtMs : 0);
}
