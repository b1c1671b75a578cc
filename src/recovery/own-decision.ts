import { assert, assertNever } from '../base/assert.ts';
import type { SafekeeperId, TenantTimelineId } from '../domain/ids.ts';
import type { Members } from '../domain/members/members.ts';
import type { Observation } from '../domain/observation.ts';
import { describePlan, type BlockedReason, type Plan, type WaitReason } from '../domain/recovery/plan.ts';
import { summary } from '../domain/recovery/quorum-lost.ts';
import {
  interruptedComputes,
  isQuorumLost,
  type RecoveryIntent,
  witnessesOf,
} from '../domain/recovery/recovery-intent.ts';
import type { Planned } from '../domain/recovery/recovery-plan.ts';
import type { Replica } from '../domain/replicas/replica-state.ts';
import { describeUnheard, type Peers } from './access/peers.ts';
import type { MemberReaderOptions } from './access/member-reader.ts';

/**
 * What the rules of recovery allow `restore` or `install` to do now about the replica of its own safekeeper. Each
 * message is meant for people.
 */
export type OwnDecision =
  /** The replica may be copied. The intent must be confirmed (`OwnRecovery.confirm`) immediately before the copy. */
  | {
      readonly kind: 'Act';
      readonly intent: RecoveryIntent;
      /** Whether the fence restarts a compute's walproposer. */
      readonly interrupts: boolean;
      readonly commitsWait: boolean;
    }
  | { readonly kind: 'Wait'; readonly reason: WaitReason; readonly message: string; readonly untilMs: number }
  /** This safekeeper is not a member of the timeline. */
  | { readonly kind: 'NotMember'; readonly message: string }
  | { readonly kind: 'Refused'; readonly reason: RefusalReason; readonly message: string };

/** Why a recovery is refused: either a person has to change something, or a wait has timed out. */
export type RefusalReason = BlockedReason | Exclude<WaitReason, 'GracePeriod'>;

/** A wait that has no timeout yet. `OwnRecovery` adds the timeout, and turns this wait into `Wait` or `Refused`. */
export interface OpenWait {
  readonly kind: 'OpenWait';
  readonly reason: WaitReason;
  readonly message: string;
  /** The monotonic time in ms at which to plan again; Infinity if the wait is only for a response. */
  readonly untilMs: number;
  /** Whether the plan says that waiting alone no longer helps. */
  readonly isStalled: boolean;
}

/**
 * Translates the plan for a timeline into a decision for the stopped safekeeper `ownId`, which is to get the replica.
 */
export function toOwnDecision(
  { plan, members, replicas, commitsWait = false }: Planned,
  observation: Observation,
  { ownId, peers, timeline }: Pick<MemberReaderOptions, 'ownId' | 'peers' | 'timeline'>,
): Exclude<OwnDecision, { kind: 'Wait' }> | OpenWait {
  if (members !== undefined && !members.all.includes(ownId)) {
    const message = `Safekeeper ${ownId} is not among the timeline's members (${members.all.join(', ')})`;
    const unheard = describeUnheard(peers, observation);
    if (unheard.length === 0) return { kind: 'NotMember', message: `${message}.` };
    return waitForWitnesses(
      `${message}, unless an unreachable peer knows a newer list of members: ${unheard.join('; ')}.`,
    );
  }
  switch (plan.kind) {
    case 'Pull':
      assert(plan.intent.recipient === ownId, 'only our own replica is planned for');
      return {
        kind: 'Act',
        intent: plan.intent,
        interrupts: interruptedComputes(plan.intent.fence, witnessesOf(replicas)) > 0,
        commitsWait,
      };
    case 'Wait': {
      const { reason, message, untilMs, stalled } = plan;
      const unnamed = reason === 'WaitingForWitnesses' ? membersToName(members, replicas, ownId, peers) : [];
      if (unnamed.length > 0) return { kind: 'Refused', reason: 'WaitingForWitnesses', message: askForPeers(unnamed) };
      return { kind: 'OpenWait', reason, message, untilMs, isStalled: stalled !== undefined };
    }
    case 'Blocked':
      if (plan.reason === 'MembersUnknown' && peers.silent.length > 0) {
        return waitForWitnesses('Waiting for the ids of all peers, to know who the members are.');
      }
      if (plan.reason === 'AllReplicasLost') {
        const other = whoElseHasIt(observation, peers);
        if (other !== undefined) return other;
      }
      if (plan.reason === 'QuorumLost') {
        const unnamed = membersToName(members, replicas, ownId, peers);
        if (unnamed.length > 0) return { kind: 'Refused', reason: plan.reason, message: askForPeers(unnamed) };
      }
      return { kind: 'Refused', reason: plan.reason, message: explainRefusal(plan, replicas, timeline) };
    case 'Settled':
    case 'Inspect':
    case 'Propose':
    case 'Fence':
      return waitForWitnesses('Waiting until the state of the members has been read again.');
    default:
      return assertNever(plan);
  }
}

export function waitForWitnesses(message: string): OpenWait {
  return { kind: 'OpenWait', reason: 'WaitingForWitnesses', message, untilMs: Infinity, isStalled: false };
}

/**
 * The members that the user has to add with `--peer`: those that are not among the peers, if the other members have no
 * quorum without them. Waiting would not help then, because these members are never asked.
 */
function membersToName(
  members: Members | undefined,
  replicas: readonly Replica[],
  ownId: SafekeeperId,
  peers: Peers,
): readonly SafekeeperId[] {
  // A peer that has not reported its id yet may be one of the members that seem to be left out.
  if (members === undefined || peers.silent.length > 0) return [];
  const unnamed = members.all.filter((id) => id !== ownId && peers.get(id) === undefined);
  const named = replicas.filter(({ id }) => !unnamed.includes(id));
  return isQuorumLost(members, named) ? unnamed : [];
}

/**
 * Handles the case that no member has the timeline. The list of members may be wrong, so this function refuses if
 * another peer has the timeline, and waits if a peer has not responded. Undefined if no peer has the timeline.
 */
function whoElseHasIt(
  observation: Observation,
  peers: Peers,
): Extract<OwnDecision, { kind: 'Refused' }> | OpenWait | undefined {
  const holder = [...observation.values()].find(({ answer }) => answer.kind === 'Status');
  if (holder !== undefined) {
    const message = `Safekeeper ${holder.id} has the timeline, but is not among the members that were named. Correct --members.`;
    return { kind: 'Refused', reason: 'MembersUnknown', message };
  }
  const unheard = describeUnheard(peers, observation);
  if (unheard.length === 0) return undefined;
  return waitForWitnesses(`No member has the timeline, unless an unreachable peer has it: ${unheard.join('; ')}.`);
}

function askForPeers(unnamed: readonly SafekeeperId[]): string {
  const [who, them] =
    unnamed.length === 1
      ? [`Safekeeper ${unnamed[0]} is a member`, 'it']
      : [`Safekeepers ${unnamed.join(', ')} are members`, 'them'];
  return `${who} but not among the peers, and too few members are left without ${them}. Name ${them} with --peer.`;
}

/**
 * Explains a refusal to the user of a command. The operator's own messages do not always fit, because this user has no
 * Kubernetes object to annotate or delete.
 */
function explainRefusal(
  plan: Extract<Plan, { kind: 'Blocked' }>,
  replicas: readonly Replica[],
  timeline: TenantTimelineId,
): string {
  const states = summary(replicas);
  const rescue =
    "Bring a lost disk back, or rescue the timeline once the safekeeper runs: the timeline's status shows the command.";
  switch (plan.reason) {
    case 'QuorumLost':
      return `Too few intact replicas are left (${states}), so acknowledged commits may be missing from all of them. ${rescue}`;
    case 'AllReplicasLost':
      return `No member has this timeline any more. ${rescue}`;
    case 'TimelineDeleted':
      return 'The timeline is deleted, or half deleted: a member has a tombstone of it, or the storage controller does not assign it to this safekeeper. If the deletion was not intended, see docs/runbooks/troubleshooting.md#timelinedeleted.';
    case 'MembersUnknown':
      if (plan.remedy === 'CorrectMembers') return plan.message;
      return "The timeline has no membership configuration, so its members are known only if there are exactly three safekeepers, including this one. Name all other safekeepers with --peer, or name the timeline's members (an odd number) with --members. Run the command once for each set of members.";
    case 'BranchInDoubt':
    case 'BranchWaitsForWal':
    case 'PageserverHasLastCopy':
    case 'GenerationConflict':
    case 'ReplacedSafekeeperRuns':
    case 'ReplicaHollow':
    case 'ReplicaDamaged':
    case 'ReplicaCorrupt':
    case 'ReplicaSealed':
    case 'ReplicaStuck':
    case 'RecipientDiskFull':
    case 'StormBrake':
    case 'RecoveryDisabled':
      return describePlan(plan, timeline);
  }
}
