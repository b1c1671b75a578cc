import type { SafekeeperId } from '../ids.ts';
import type { Members } from './members.ts';
import type { HandCause } from '../next-steps/by-hand.ts';
import { planPendingMembership } from './membership-change.ts';
import { type Generation, INVALID_GENERATION } from '../membership.ts';
import type { OwnershipEvidence, Placement } from '../observation.ts';
import { blocked, type Plan, type PlanInput, wait } from '../recovery/plan.ts';
import { RECHECK_MS } from '../recovery/recovery-rules.ts';
import { isWitness, type Replica } from '../replicas/replica-state.ts';

// If there is a storage controller, it decides whether a missing replica should exist at all. That keeps the operator from restoring a
// deleted or moved timeline ("No resurrection" in docs/internals/recovery.md).

/**
 * Returns a plan to ask the storage controller whether the lost replica should exist. This check runs last, because each request costs the
 * controller a database query.
 */
export function askController({ evidence: { ownership } }: PlanInput, lost: Replica): Plan | undefined {
  if (ownership === 'NotConfigured' || ownership.has(lost.id)) return undefined;
  return { kind: 'Inspect', disks: [], processes: [], space: lost.id, ownership: true };
}

/** The plan if the storage controller has reported the timeline as deleted; otherwise undefined. */
export function planDisowned({ evidence: { ownership } }: PlanInput): Plan | undefined {
  if (ownership === 'NotConfigured' || ![...ownership.values()].includes('Deleted')) return undefined;
  return blocked(
    'TimelineDeleted',
    'The storage controller reports that the tenant does not have this timeline any more, so the timeline is not restored.',
    undefined,
    { kind: 'DeletedAtController' },
  );
}

/** The plan if the storage controller's response forbids restoring the lost replica; otherwise undefined. */
export function controllerObjection(
  input: PlanInput,
  members: Members,
  replicas: readonly Replica[],
  lost: Replica,
): Plan | undefined {
  const { ownership } = input.evidence;
  const answer = ownership === 'NotConfigured' ? undefined : ownership.get(lost.id);
  switch (answer) {
    case undefined:
    case 'Named':
      return undefined;
    case 'NotNamed':
      return blocked(
        'TimelineDeleted',
        `The storage controller does not list this timeline for safekeeper ${lost.id}. The timeline may be half deleted, so the replica is not restored. If the deletion is intended, delete this object. Otherwise correct the storage controller's data, so that it lists the timeline for that safekeeper.`,
        'DeleteObject',
      );
    case 'Deleted':
      return planDisowned(input);
    case 'NoAnswer':
      return wait(
        'WaitingForWitnesses',
        input.nowMs + RECHECK_MS,
        'Waiting for the storage controller to say whether the timeline still exists, and whether it belongs on the safekeeper that lacks it. The controller can answer only if it reaches the pageserver.',
      );
    default:
      return objectionByPlacement(input, members, replicas, lost, answer);
  }
}

/** Whether the storage controller assigns the timeline only to other safekeepers, or does not have the timeline at all. */
export function isElsewhere(answer: OwnershipEvidence | 'NotConfigured', id: SafekeeperId): boolean {
  return answer === 'Deleted' || (typeof answer === 'object' && !safekeepersOf(answer).includes(id));
}

/**
 * Whether a migration has moved the timeline away from safekeeper `id`, so that its replica is a leftover ("Old disks" in
 * docs/internals/recovery.md). That is the case if the `newest` membership configuration omits the safekeeper, and has a higher generation
 * than the replica (`own`). If `own` is unknown, true means only that the timeline may have moved.
 */
export function hasDeparted(own: Generation | undefined, newest: Placement, id: SafekeeperId): boolean {
  return newest.generation > (own ?? INVALID_GENERATION) && !safekeepersOf(newest).includes(id);
}

function safekeepersOf({ members, newMembers = [] }: Placement): SafekeeperId[] {
  return [...members, ...newMembers];
}

function objectionByPlacement(
  input: PlanInput,
  members: Members,
  replicas: readonly Replica[],
  lost: Replica,
  placement: Placement,
): Plan | undefined {
  const seen = Math.max(0, ...replicas.map(({ status }) => status?.membership.generation ?? 0));
  // Check whether the storage controller has changed the members without the safekeepers knowing. Generation 1 is no sign of that: a
  // timeline that was imported into the controller has generation 1 there, and 0 on its safekeepers.
  if (placement.generation > Math.max(seen, 1)) {
    const message = `The storage controller has changed the timeline's safekeepers to ${describePlacement(placement)}, and no safekeeper knows of that change yet (the controller has generation ${placement.generation}, and the safekeepers have ${seen}).`;
    return planPendingMembership(input, members, replicas, message, unknownChange(replicas, placement));
  }
  if (safekeepersOf(placement).includes(lost.id)) return undefined;
  const cause: HandCause =
    seen === 0
      ? { kind: 'MembersDiffer', declaredIn: input.sources.declaredIn ?? 'spec.members', members: placement.members }
      : { kind: 'ConfigurationDiffers' };
  return blocked(
    'GenerationConflict',
    `The storage controller assigns this timeline to safekeepers ${describePlacement(placement)}, so it is not restored on safekeeper ${lost.id}.`,
    undefined,
    cause,
  );
}

/** The details for the advice when the storage controller has a newer membership configuration than any safekeeper. */
function unknownChange(replicas: readonly Replica[], { generation, members, newMembers }: Placement): HandCause {
  const holder = replicas.find((replica) => isWitness(replica) && members.includes(replica.id))?.id;
  const finished = newMembers !== undefined || holder === undefined ? undefined : { generation, holder };
  return { kind: 'ChangeUnknown', target: newMembers ?? members, finished };
}

function describePlacement({ members, newMembers }: Placement): string {
  return newMembers === undefined ? joined(members) : `${joined(newMembers)} instead of ${joined(members)}`;
}

function joined(ids: readonly SafekeeperId[]): string {
  return ids.join(', ');
}
