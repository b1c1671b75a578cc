import { mostAdvanced } from '../log-position.ts';
import { INVALID_LSN, type Lsn, maxLsn } from '../lsn.ts';
import type { ReplicaStatus } from '../observation.ts';
import { unmovedForMs } from '../recovery/recovery-memory.ts';
import { hasWal, relate, soundEnd } from '../history/history.ts';
import { reachesPageserver } from '../replicas/pageserver-position.ts';
import { differsFromPageserver, hasFed } from '../history/ingested.ts';
import { REFILL_STALL_MS } from './foreign-compute.ts';
import { hasReplayed, mayHaveSeeds } from './rescue.ts';
import { hasGoneOn, isBeyond } from './seed.ts';
import type { RescueStep } from './steps.ts';
import { abandon, enter } from './transitions.ts';
import type { Scene } from './scene.ts';
import type { Holder } from '../history/windows.ts';
import { plant } from './planting.ts';

// What a rescue with seeds does when WAL turns up that its plan did not know of.

/**
 * Goes on to `Resuming` if a compute was elected on the seeds. Excluded members get their seeds first, because only the rescue
 * can undo its exclusions.
 */
export function followCompute(scene: Scene): RescueStep | undefined {
  const { input, rescue, present, replicas } = scene;
  if (
    !mayHaveSeeds(rescue) ||
    !replicas.some(({ status }) => hasGoneOn(status, rescue) && !isFromBeforeLoss(scene, status))
  )
    return undefined;
  const excluded = present.find(({ isExcluded }) => isExcluded);
  return plant(scene, excluded) ?? enter(input, rescue, { phase: 'Resuming', isReplayed: hasReplayed(rescue) });
}

/**
 * Whether the replica is from before the loss, rather than a seed that a compute has written to. If the pageserver has
 * uploaded nothing, both kinds begin at the same position, and only their terms and the baseline tell them apart.
 */
function isFromBeforeLoss({ input: { baseline }, rescue }: Scene, status: ReplicaStatus): boolean {
  if (baseline === undefined || baseline.replacedBytes !== undefined) return false;
  return hasWal(status) && status.lastLogTerm <= rescue.term && relate(baseline, status).kind !== 'Other';
}

/**
 * Handles a replica that has more WAL than the plan knew of. If it is an outdated replica that `restore` has put back
 * from quarantine, it becomes the source, which loses nothing more. If a complete disk has come back, or a compute has
 * refilled a replica, the rescue is abandoned for a better plan.
 */
export function followNewWal(scene: Scene): RescueStep | undefined {
  const { input, rescue, position, replicas } = scene;
  const { remoteLsn = INVALID_LSN, keepLsn, foreignTerm } = rescue;
  const isReplayed = hasReplayed(rescue);
  const fedLsn = maxLsn(position.highestLsn, keepLsn);
  const lsn = maxLsn(fedLsn, isReplayed ? INVALID_LSN : remoteLsn);
  // If the pageserver has read its new WAL from the rescue's own source, its progress does not show that it accepts a foreign
  // compute's log.
  const isFedBySource = rescue.source !== undefined && position.highestLsn <= keepLsn;
  const isBetter = ({ status }: Holder) =>
    isBeyond(status, { lsn, foreignTerm }, input.baseline) ||
    (status.lastLogTerm === foreignTerm && !isFedBySource && hasFed(status, input.ingested));
  const canFeed = ({ id, status }: Holder) =>
    input.managed.includes(id) &&
    isFromBeforeLoss(scene, status) &&
    status.lastLogTerm !== foreignTerm &&
    status.flushLsn < (input.baseline?.endLsn ?? INVALID_LSN) &&
    reachesPageserver(status, position);
  // If a replica is ahead of the pageserver, the pageserver reads its WAL first. A relay must not replace that replica,
  // and a relay on another member would form a majority with it, and could elect a compute.
  const feedsFirst = (each: Holder) =>
    canFeed(each) &&
    isBeyond(each.status, { lsn: fedLsn, foreignTerm }, input.baseline) &&
    !input.replicas.some(({ id, state }) => id === each.id && state === 'Damaged');
  const better = replicas.filter((each) => isBetter(each) || feedsFirst(each));
  const [best] = mostAdvanced(better.map(({ id, status }) => ({ ...status, id })));
  if (best === undefined) return feedAfterElection(scene, fedLsn);
  return better.every(canFeed)
    ? enter(input, rescue, { phase: 'Feeding', isReplayed, source: best.id, keepLsn: soundEnd(input.baseline, best) })
    : abandon(input, rescue);
}

/**
 * Makes a replica the source although a compute was just elected on it. A replica that `restore` has put back from quarantine
 * forms a majority with the first seed, so a waiting compute can be elected before the operator has read that replica. The
 * compute has committed nothing, so the WAL before its term still belongs to the timeline's history.
 */
function feedAfterElection({ input, rescue, position, replicas }: Scene, fedLsn: Lsn): RescueStep | undefined {
  const { baseline, managed } = input;
  if (rescue.phase !== 'Seeding' || baseline === undefined || baseline.replacedBytes !== undefined) return undefined;
  const [source] = replicas.flatMap(({ id, status }) => {
    const keepLsn = soundEnd(baseline, status);
    const elected = status.termHistory?.at(-1);
    const isElectedAtEnd = elected?.lsn === keepLsn && elected.term > baseline.term && status.commitLsn <= keepLsn;
    const isUsable = managed.includes(id) && reachesPageserver(status, position) && !differsFromPageserver(status);
    return isElectedAtEnd && isUsable && keepLsn > fedLsn ? { source: id, keepLsn } : [];
  });
  return source === undefined
    ? undefined
    : enter(input, rescue, { phase: 'Feeding', isReplayed: rescue.isReplayed, ...source });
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
