import type { SafekeeperId } from '../ids.ts';
import { INVALID_LSN, maxLsn } from '../lsn.ts';
import { areMajority } from '../membership.ts';
import { hasWal, soundEnd } from '../history/history.ts';
import type { RescueInput } from './rescue-plan.ts';
import { type Present, presentOf } from './present.ts';
import { isBeyond, isSeed } from './seed.ts';
import type { RescueStep } from './steps.ts';
import { nameWriter } from './take-over.ts';
import type { Reseeding, Scene } from './scene.ts';
import type { Holder } from '../history/windows.ts';

// How a rescue puts seeds on the members, and keeps computes from being elected before that is done.

/**
 * The order in which members get seeds. The order matters because any majority of replicas can elect a waiting compute.
 * 1. Members that still have a replica from before the loss, in a pod with `restore`. If another member got its seed first, that seed and
 *    the old replica would form a majority.
 * 2. Sealed members with a replica in quarantine, beginning with the replica that has the most WAL. `restore` can then put that replica
 *    back while no other member can vote.
 * 3. Members whose pod may have a replica in quarantine without reporting it.
 */
export function inPlantingOrder(input: RescueInput, rescue: Reseeding): Present[] {
  const votes = ({ id, status }: Present) => Number(status !== undefined && input.managed.includes(id));
  const endOf = ({ id }: Present) => maxLsn(input.quarantined?.get(id) ?? INVALID_LSN, rescue.lsn);
  const mayHide = ({ id, status }: Present) => (status === undefined ? (input.uninspected ?? []).indexOf(id) : -1);
  return presentOf(input, rescue).sort(
    (a, b) => votes(b) - votes(a) || Number(endOf(b) - endOf(a)) || mayHide(b) - mayHide(a),
  );
}

/**
 * Gives the members their seeds (new, empty replicas) in the given order. Returns the next step, or undefined once every member has a seed.
 *
 * There is one exception to the order. Say that member A is next, and has all WAL up to the seeds' LSN, but its pod has to be restarted.
 * Member B has neither a replica nor a seal. While A is down, a compute could create an empty replica on B, and be elected by B and the
 * third member, without A's WAL. So B gets its seed first.
 */
export function nextPlanting(scene: Scene, order: readonly Present[]): RescueStep | undefined {
  const { input, replicas, seed } = scene;
  const steps = order.flatMap((member) => plant(scene, member) ?? []);
  const [next] = steps;
  const stopsBest =
    next?.kind === 'Restart' &&
    replicas.some(({ id, status }) => id === next.id && hasWal(status) && soundEnd(input.baseline, status) >= seed.lsn);
  const voters = replicas.map(({ id }) => id);
  if (!stopsBest || !areMajority(voters, input.members.sets)) return next;
  return steps.find(({ kind }) => kind === 'Create') ?? next;
}

/**
 * Lists the members that still lack a seed, but only if the order in which they get their seeds does not matter. That is the case if none
 * of them has a replica, and none can have a replica in quarantine that reaches past the seed's LSN.
 */
export function inAnyOrder(scene: Scene): { readonly seedsOn?: readonly SafekeeperId[] } {
  const { input, rescue, present } = scene;
  const lacking = present.filter((member) => plant(scene, member) !== undefined);
  const hasNothing = (member: Present) =>
    plant(scene, member)?.kind === 'Restart' &&
    member.status === undefined &&
    (input.quarantined?.get(member.id) ?? INVALID_LSN) <= rescue.lsn &&
    input.uninspected?.includes(member.id) !== true;
  return lacking.length > 1 && lacking.every(hasNothing) ? { seedsOn: lacking.map(({ id }) => id) } : {};
}

/**
 * The next step that keeps a compute from being elected before all of the rescue's new replicas (seeds) are ready:
 * - Remove an outdated replica, because a majority of outdated replicas could elect a compute. This step is for pods that the operator
 *   cannot restart with `restore`.
 * - Exclude a member that has neither a replica nor a seal. Otherwise a compute could create an empty replica there, which would form a
 *   majority with the rescue's first replica. The exclusion's tombstone prevents that. `mustClose` below says when this step is needed.
 */
export function keepComputesAway(scene: Scene): RescueStep | undefined {
  const { input, rescue, present, replicas, seed } = scene;
  const outdated = replicas.find(
    ({ id, status }) => !input.managed.includes(id) && !isSeed(status, seed) && !isBeyond(status, seed, input.baseline),
  );
  if (outdated !== undefined) return remove(scene, outdated);
  const mayHaveRelay = rescue.phase === 'Replaying' || isProbedByRestore(rescue);
  const mustClose = seed.membership.generation === 0 && (mayHaveRelay || present.some(({ isExcluded }) => isExcluded));
  const open = present.find(({ answer }) => answer?.kind === 'NotFound' && !answer.isExcluded && !answer.seal);
  if (!mustClose || open === undefined) return undefined;
  if (input.hasLastingTombstones === true) return { kind: 'Refuse', refusal: 'SafekeeperTooOld' };
  return { kind: 'Exclude', id: open.id, seed: { ...seed, relayUntilLsn: undefined } };
}

/**
 * Deletes a leftover empty replica before `restore` searches remote storage for WAL. When a search finds nothing, `restore` creates an
 * empty replica at the pageserver's position. If a compute or an earlier rescue has left such a replica, the rescue would mistake it for
 * that result, and skip the search. The replica stays if a connected compute could start on it.
 */
export function clearForProbe({ rescue, replicas, position }: Scene): RescueStep | undefined {
  if (!rescue.readsPartialSegments) return undefined;
  const empty = replicas.find(
    ({ status }) =>
      status.timelineStartLsn === position.lowestLsn &&
      status.flushLsn === position.lowestLsn &&
      (status.computes === 0 || !position.isStartable),
  );
  return empty === undefined ? undefined : { kind: 'Exclude', id: empty.id };
}

export function isProbedByRestore({ phase, readsPartialSegments }: Reseeding): boolean {
  return phase === 'Probing' && readsPartialSegments;
}

/** The next step that is needed to give this member its seed. Undefined if the member already has the seed, or if `member` is undefined. */
export function plant(scene: Scene, member: Present | undefined): RescueStep | undefined {
  if (member === undefined) return undefined;
  const { input, rescue, seed } = scene;
  const { id, answer, status, isExcluded } = member;
  if (status !== undefined && isSeed(status, seed))
    return seed.relayUntilLsn === undefined ? nameWriter(input, rescue, id, status) : undefined;
  if (isExcluded && input.hasLastingTombstones === true) return { kind: 'Reopen', id };
  if (answer?.kind === 'NotFound' && answer.seal === undefined) return { kind: 'Create', id, seed, isExcluded };
  if (input.managed.includes(id)) return { kind: 'Restart', id, seed };
  // If the member is sealed, try to create the seed all the same. Only that attempt shows whether a person has removed the seal.
  return status === undefined ? { kind: 'Create', id, seed, isExcluded } : remove(scene, { id, status });
}

function remove({ input, rescue }: Scene, { id, status }: Holder): RescueStep {
  const isAllowed = input.hasLastingTombstones !== true && (!hasWal(status) || rescue.deletes.includes(id));
  return { kind: isAllowed ? 'Exclude' : 'MoveAway', id };
}
