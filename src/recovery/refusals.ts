import type { Plan } from '../domain/recovery/plan.ts';
import { summary } from '../domain/recovery/quorum-lost.ts';
import type { Replica } from '../domain/replicas/replica-state.ts';

/** Explains a refusal to the user of a command, who has no object to annotate or delete. */
export function explainRefusal(plan: Extract<Plan, { kind: 'Blocked' }>, replicas: readonly Replica[]): string {
  const states = summary(replicas);
  switch (plan.reason) {
    case 'QuorumLost':
      return `Too few intact replicas are left (${states}), so acknowledged commits may be missing from all of them. Bring a lost disk back, or accept the loss with force-donor once the safekeeper runs.`;
    case 'AllReplicasLost':
      return 'No member has this timeline any more. Restore it from a backup, or bring a lost disk back.';
    case 'TimelineDeleted':
      return 'The timeline is deleted, or half deleted: a member has a tombstone of it, or the storage controller does not assign it to this safekeeper. Clear that if the deletion was not intended.';
    case 'MembersUnknown':
      if (plan.remedy === 'CorrectMembers') return plan.message;
      return 'The timeline has no membership configuration, and there are not exactly three safekeepers with this one. Name all others with --peer, or all its members, which are an odd number, with --members.';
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
      return plan.message;
  }
}
