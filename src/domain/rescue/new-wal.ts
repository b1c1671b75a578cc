import { mostAdvanced } from '../log-position.ts';
import { INVALID_LSN, type Lsn, maxLsn } from '../lsn.ts';
import type { ReplicaStatus } from '../observation.ts';
import { hasWitnessBound, witnessesOf } from '../recovery/recovery-intent.ts';
import { unmovedForMs } from '../recovery/recovery-memory.ts';
import { hasWal, isRelay, relate, soundEnd } from '../history/history.ts';
import { reachesPageserver } from '../replicas/pageserver-position.ts';
import { differsFromPageserver, hasFed } from '../history/ingested.ts';
import { REFILL_STALL_MS } from './foreign-compute.ts';
import { hasReplayed, mayCancel, mayHaveSeeds } from './rescue.ts';
import { hasGoneOn, isBeyond, isPeerInTheWay } from './seed.ts';
import type { RescueStep } from './steps.ts';
import { abandon, enter } from './transitions.ts';
import type { Scene } from './scene.ts';
import type { Holder } from '../history/windows.ts';
import { areMajority } from '../membership.ts';
import { maxTerm } from '../term.ts';
import { seededOf } from './take-over.ts';
import { plant } from './planting.ts';

// What a rescue with seeds does when it finds WAL that was unknown when the rescue was planned.

/**
 * Moves the rescue to the phase `Resuming` if a compute was elected on the seeds (the new, empty replicas). First, each member that the
 * rescue has excluded gets a seed. Such a member has a tombstone, so neither the compute nor a recovery could create its replica later.
 */
export function followCompute(scene: Scene): RescueStep | undefined {
  const { input, rescue, present, replicas } = scene;
  const elected = replicas.filter(({ status }) => hasGoneOn(status, rescue) && !isFromBeforeLoss(scene, status));
  if (!mayHaveSeeds(rescue) || elected.length === 0) return undefined;
  const reset = forgetElection(scene, elected);
  if (reset !== undefined) return reset;
  if (rescue.phase === 'Probing' && elected.every((each) => hasFailedStart(scene, each))) return undefined;
  const excluded = present.find(({ isExcluded }) => isExcluded);
  return plant(scene, excluded) ?? enter(input, rescue, { phase: 'Resuming', isReplayed: hasReplayed(rescue) });
}

/**
 * Whether a compute was elected on the replica, but then failed to start, so that the rescue may replace the replica. The signs are that
 * the replica has no WAL, and that either the compute is gone or Postgres cannot start at the pageserver's position.
 *
 * Always false in a pod with `restore`, because `restore` refuses to replace a seed on which a compute was elected.
 */
function hasFailedStart({ input, rescue, position }: Scene, { id, status }: Holder): boolean {
  const isEmpty = !hasWal(status) && status.termHistory?.every(({ lsn }) => lsn === rescue.lsn) === true;
  return isEmpty && (status.computes === 0 || !position.isStartable) && !input.managed.includes(id);
}

/**
 * Erases an election from the term history of a seed (an empty replica that a rescue has created), so that the seed counts as unused again.
 *
 * Say that a compute was elected on the seeds of an earlier rescue, but wrote nothing, and that only one of three members still has its
 * seed. The present rescue creates no further seed while any seed shows an election. So without this step, the seeds would never become a
 * majority.
 */
function forgetElection({ input, rescue }: Scene, elected: readonly Holder[]): RescueStep | undefined {
  const { lsn, term } = rescue;
  const [first] = elected;
  // Erase only an election that is left over from an earlier rescue. The term of such an election begins exactly at the seed's LSN. A term
  // that begins at a later LSN belongs to a compute that is still running, and has WAL to send.
  const areLeftOver = elected.every(
    ({ status }) =>
      !hasWal(status) && status.termHistory?.every((each) => each.lsn === lsn && each.term <= term) === true,
  );
  const seeded = seededOf(input, rescue).map(({ id }) => id);
  if (first === undefined || !areLeftOver || areMajority(seeded, input.members.sets)) return undefined;
  return { kind: 'SetTermHistory', id: first.id, lsn, writer: term, vote: maxTerm(term, first.status.term) };
}

/**
 * Abandons the rescue in favour of an ordinary recovery, if enough disks have returned intact. Otherwise returns `step`, the rescue's next
 * step. The rescue is abandoned only if all of these hold:
 * - `step` would ask a person to move a replica away.
 * - One of the returned disks has all WAL that the rescue would keep, including WAL that the rescue has found in remote storage.
 * - The rescue can still be cancelled.
 * - The rescue has excluded no member. An exclusion leaves a tombstone, and an ordinary recovery cannot create a replica there.
 */
export function yieldToQuorum({ input, rescue, present, replicas }: Scene, step: RescueStep): RescueStep {
  if (step.kind !== 'MoveAway' || !mayCancel(rescue) || present.some(({ isExcluded }) => isExcluded)) return step;
  const returned = witnessesOf(input.replicas).filter(
    ({ status }) => hasWal(status) && status.lastLogTerm !== rescue.foreignTerm,
  );
  const relayed = replicas.flatMap(({ status }) => (isRelay(status) ? status.flushLsn : []));
  const keptLsn = [rescue.remoteLsn ?? INVALID_LSN, input.remoteLsn ?? INVALID_LSN, ...relayed].reduce(
    maxLsn,
    rescue.keepLsn,
  );
  const haveAll = returned.some(({ status }) => status.flushLsn >= keptLsn);
  return haveAll && hasWitnessBound(input.members, returned) ? abandon(input, rescue) : step;
}

/**
 * Tells a replica from before the loss (true) from a new replica that the rescue has created and a compute has written to (false). Normally
 * the two begin at different LSNs. But they begin at the same LSN if the pageserver has uploaded nothing, so this function compares the
 * replica's term and history with what is known from before the loss.
 */
function isFromBeforeLoss({ input: { baseline }, rescue }: Scene, status: ReplicaStatus): boolean {
  if (baseline === undefined || baseline.replacedBytes !== undefined) return false;
  return hasWal(status) && status.lastLogTerm <= rescue.term && relate(baseline, status).kind !== 'Other';
}

/**
 * Handles a replica that has more WAL than the plan knew of:
 * - If `restore` has put the replica back from quarantine, and it still lacks known commits, the pageserver reads its WAL. The rescue then
 *   loses less than the person agreed to, so no new decision is needed.
 * - If an up-to-date disk has come back, or a compute has sent a replica its missing WAL, the rescue is abandoned, so that a better plan
 *   can be made.
 */
export function followNewWal(scene: Scene): RescueStep | undefined {
  const { input, rescue, position, replicas } = scene;
  const { remoteLsn = INVALID_LSN, keepLsn, foreignTerm } = rescue;
  const isReplayed = hasReplayed(rescue);
  const fedLsn = maxLsn(position.highestLsn, keepLsn);
  const lsn = maxLsn(fedLsn, isReplayed ? INVALID_LSN : remoteLsn);
  // The plan may assume that a running compute (`foreignTerm`) has started on outdated replicas, and that the pageserver will reject its
  // WAL. If the pageserver reads that WAL after all, the plan is wrong, so abandon the rescue. The sign is that the pageserver has
  // advanced. Progress from reading the rescue's source replica does not count.
  const isFedBySource = rescue.source !== undefined && position.highestLsn <= keepLsn;
  const isAccepted = ({ status }: Holder) =>
    status.lastLogTerm === foreignTerm && !isFedBySource && hasFed(status, input.ingested);
  if (replicas.some(isAccepted)) return abandon(input, { ...rescue, foreignTerm: undefined });
  const isBetter = ({ status }: Holder) => isBeyond(status, { lsn, foreignTerm }, input.baseline);
  const canFeed = (each: Holder) =>
    input.managed.includes(each.id) &&
    isFromBeforeLoss(scene, each.status) &&
    each.status.lastLogTerm !== foreignTerm &&
    (each.status.flushLsn < (input.baseline?.endLsn ?? INVALID_LSN) || !isBetter(each)) &&
    mayBeRead(each.status, position);
  // Let the pageserver read a damaged replica last, because it may get stuck at a damaged WAL record. Wait until it has read all WAL that
  // the rescue has promised to keep (`keepLsn`), and has reached the damaged replica's commit position.
  const mayStopPageserver = ({ id, status }: Holder) =>
    input.replicas.some((each) => each.id === id && each.state === 'Damaged') &&
    position.lowestLsn < maxLsn(status.commitLsn, keepLsn);
  // If a remaining replica has WAL that some shard lacks, make the pageserver read that replica first. Only afterwards may the rescue
  // create a relay, the temporary replica that serves WAL from remote storage. On the same member, the relay would replace the remaining
  // replica and its WAL. On another member, the two would form a majority, and could elect a compute.
  const feedsFirst = (each: Holder) =>
    canFeed(each) &&
    isBeyond(each.status, { lsn: maxLsn(position.lowestLsn, keepLsn), foreignTerm }, input.baseline) &&
    !mayStopPageserver(each);
  const better = replicas.filter((each) => isBetter(each) || feedsFirst(each));
  const [best] = mostAdvanced(better.map(({ id, status }) => ({ ...status, id })));
  if (best === undefined) return feedAfterElection(scene, fedLsn);
  return better.every(canFeed)
    ? enter(input, rescue, { phase: 'Feeding', isReplayed, source: best.id, keepLsn: soundEnd(input.baseline, best) })
    : abandon(input, rescue);
}

/**
 * Makes the pageserver read a replica that `restore` has put back from quarantine, even though a compute was just elected on it. As long as
 * that compute has committed nothing, the replica's WAL from before the election is still usable.
 *
 * Such an election can happen before the operator has even seen the replica: together with a seed (an empty replica) on another member, the
 * replica forms a majority.
 */
function feedAfterElection({ input, rescue, position, replicas }: Scene, fedLsn: Lsn): RescueStep | undefined {
  const { baseline, managed } = input;
  if (rescue.phase !== 'Seeding' || baseline === undefined || baseline.replacedBytes !== undefined) return undefined;
  const [source] = replicas.flatMap(({ id, status }) => {
    const keepLsn = soundEnd(baseline, status);
    const elected = status.termHistory?.at(-1);
    const isElectedAtEnd = elected?.lsn === keepLsn && elected.term > baseline.term && status.commitLsn <= keepLsn;
    const isUsable = managed.includes(id) && mayBeRead(status, position);
    return isElectedAtEnd && isUsable && keepLsn > fedLsn ? { source: id, keepLsn } : [];
  });
  return source === undefined
    ? undefined
    : enter(input, rescue, { phase: 'Feeding', isReplayed: rescue.isReplayed, ...source });
}

/**
 * Whether the slowest shard can go on reading from this replica. The replica's WAL must cover that shard's position, and must not be known
 * to belong to another history.
 */
function mayBeRead(status: ReplicaStatus, position: Scene['position']): boolean {
  return reachesPageserver(status, { ...position, highestLsn: position.lowestLsn }) && !differsFromPageserver(status);
}

/**
 * Returns a refusal in place of `step` if `step` would restart a pod in vain. The restart is meant to make `restore` create an empty
 * replica (a seed), but `restore` refuses while another member has WAL after the seed's LSN. Letting the pageserver read that WAL first is
 * no way out, because `followNewWal` has already done so wherever it is possible.
 */
export function unlessRefusedByRestore({ input, replicas }: Scene, step: RescueStep): RescueStep {
  if (step.kind !== 'Restart' || step.seed === undefined) return step;
  const { seed } = step;
  const isRefused = replicas.some(({ id, status }) => id !== step.id && isPeerInTheWay(status, seed, input.baseline));
  return isRefused ? { kind: 'Refuse', refusal: 'WalBehindGap' } : step;
}

export function awaitRefill({ input: { memory, nowMs }, rescue, replicas }: Scene): RescueStep | undefined {
  const growing = replicas.find(
    ({ id, status }) =>
      hasWal(status) && status.lastLogTerm !== rescue.foreignTerm && unmovedForMs(memory, id, nowMs) < REFILL_STALL_MS,
  );
  return growing === undefined || growing.status.compute === 'None'
    ? undefined
    : { kind: 'Wait', on: 'Refill', id: growing.id };
}
