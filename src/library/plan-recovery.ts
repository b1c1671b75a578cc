import { AssertionError, assertNever } from '../base/assert.ts';
import type { SafekeeperId } from '../domain/ids.ts';
import type {
  Answer,
  DiskEvidence,
  Evidence,
  Observation,
  ProcessStart,
  SpaceEvidence,
} from '../domain/observation.ts';
import { describePlan, NO_HISTORY, type Plan } from '../domain/recovery/plan.ts';
import { EMPTY_MEMORY, remember } from '../domain/recovery/recovery-memory.ts';
import { planRecovery as planByRules } from '../domain/recovery/recovery-plan.ts';
import type { RecoveryPolicy } from '../domain/recovery/recovery-policy.ts';
import type { ReplicaStateKind } from '../domain/replicas/replica-state.ts';
import { toReplicaStatus } from '../recovery/access/safekeeper-access.ts';
import type { TimelineAnswer } from '../safekeeper/http-api/api.ts';

export interface RecoveryQuestion {
  /** The response of each safekeeper about the timeline, read at about the same time. */
  readonly answers: ReadonlyMap<SafekeeperId, TimelineAnswer>;
  /**
   * The members of the timeline. Only needed when the replicas have no membership configuration and there are not
   * exactly three responses.
   */
  readonly members?: readonly SafekeeperId[];
  /** How long the safekeepers have been giving these same responses, in milliseconds; by default 0. */
  readonly unchangedForMs?: number;
  /** Milliseconds that a replica must have been lost before it is restored: at least 15,000, by default 30,000. */
  readonly gracePeriodMs?: number;
}

export interface ReplicaJudgement {
  readonly id: SafekeeperId;
  /** `Present` means that the replica is there and intact. docs/internals/recovery.md explains the other states. */
  readonly state: ReplicaStateKind;
  /** A human-readable reason why the replica is not `Present`; empty when it is. */
  readonly message: string;
}

export interface RecoveryAdvice {
  /**
   * `Settled`: every member has the timeline.
   * `Wait`: ask again later.
   * `Restore`: `recipient` may get a copy from `donor`.
   * `Refill`: a compute has created `recipient`'s replica again empty, and must send it the missing WAL.
   * `Blocked`: a person must decide.
   */
  readonly decision: 'Settled' | 'Wait' | 'Restore' | 'Refill' | 'Blocked';
  /**
   * The reason of `Wait` and `Blocked` in one word, as in the operator's conditions; see
   * docs/runbooks/troubleshooting.md.
   */
  readonly reason: string | undefined;
  /** One sentence for people. */
  readonly message: string;
  readonly recipient: SafekeeperId | undefined;
  readonly donor: SafekeeperId | undefined;
  readonly replicas: readonly ReplicaJudgement[];
}

const GRACE_PERIOD_MS = 30_000;
const UNKNOWN_TIMEOUT_MS = 5 * 60_000;

/**
 * Applies the operator's rules to one timeline. A pure function: it reads and changes nothing. Its advice is only valid
 * for the moment of the responses. Before a copy the peers' terms must be raised and everything read again, as the
 * operator and the command `restore` do.
 */
export function planRecovery(question: RecoveryQuestion): RecoveryAdvice {
  const { answers, members, unchangedForMs = 0, gracePeriodMs = GRACE_PERIOD_MS } = question;
  // Time 0 is the moment at which the safekeepers first gave these responses.
  const nowMs = unchangedForMs;
  const ids = [...new Set([...answers.keys(), ...(members ?? [])])];
  const observation: Observation = new Map(
    [...answers].map(([id, answer]) => [id, { id, startedMs: nowMs, finishedMs: nowMs, answer: toAnswer(answer) }]),
  );
  const policy: RecoveryPolicy = {
    mode: 'Automatic',
    gracePeriodMs,
    witnesses: 'All',
    unknownTimeoutMs: UNKNOWN_TIMEOUT_MS,
    fencing: 'Always',
  };
  const planned = planByRules({
    ...NO_HISTORY,
    observation,
    evidence: withoutProbes(ids),
    memory: remember(EMPTY_MEMORY, observation, 0),
    sources: { declared: members, cluster: [...answers.keys()] },
    policy,
    nowMs,
    // Only determines the fence's term, which is not part of the advice.
    wallTimeMs: 0,
  });
  return {
    ...advise(planned.plan),
    replicas: planned.replicas.map(({ id, state, message }) => ({ id, state, message })),
  };
}

/** No disks or processes are read, so the rules only use the statuses. */
function withoutProbes(ids: readonly SafekeeperId[]): Evidence {
  const all = <Value>(value: Value) => new Map(ids.map((id) => [id, value] as const));
  return {
    disks: all<DiskEvidence>({ kind: 'NotApplicable' }),
    spaces: all<SpaceEvidence>({ kind: 'NotOffered' }),
    processes: all<ProcessStart | 'NotOffered'>('NotOffered'),
    ownership: 'NotConfigured',
  };
}

function toAnswer(answer: TimelineAnswer): Answer {
  return answer.kind === 'Status' ? { kind: 'Status', status: toReplicaStatus(answer.status) } : answer;
}

function advise(plan: Plan): Omit<RecoveryAdvice, 'replicas'> {
  const nobody = { reason: undefined, recipient: undefined, donor: undefined };
  switch (plan.kind) {
    case 'Settled':
      return { ...nobody, decision: 'Settled', message: 'Every member has the timeline.' };
    case 'Wait':
    case 'Blocked':
      return { ...nobody, decision: plan.kind, reason: plan.reason, message: describePlan(plan) };
    case 'Pull': {
      const { recipient, donor } = plan.intent;
      const message = `Safekeeper ${recipient} lost its replica; safekeeper ${donor} has the most advanced one.`;
      return { ...nobody, decision: 'Restore', message, recipient, donor };
    }
    case 'Fence': {
      const { recipient, message } = plan.refill;
      return { ...nobody, decision: 'Refill', message, recipient };
    }
    case 'Inspect':
    case 'Propose':
      throw new AssertionError(
        'planRecovery has asked for a disk check or an approval, although its input needs neither',
      );
    default:
      return assertNever(plan);
  }
}
