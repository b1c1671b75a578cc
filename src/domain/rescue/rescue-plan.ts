import { createHash } from 'node:crypto';
import type { SafekeeperId } from '../ids.ts';
import { mostAdvanced } from '../log-position.ts';
import { INVALID_LSN, type Lsn, maxLsn, minLsn } from '../lsn.ts';
import type { Members } from '../members/members.ts';
import { areMajority, type Membership } from '../membership.ts';
import type { ReplicaStatus } from '../observation.ts';
import type { PlanInput } from '../recovery/plan.ts';
import { hasWitnessBound, witnessesOf } from '../recovery/recovery-intent.ts';
import { sameAnswerForMs, unmovedForMs } from '../recovery/recovery-memory.ts';
import type { Planned } from '../recovery/recovery-plan.ts';
import { gracePeriodOf } from '../recovery/recovery-rules.ts';
import { beginsEarlier, hasWal, relate, soundEnd } from '../replicas/history.ts';
import { isWitness, type Replica } from '../replicas/replica-state.ts';
import type { Term } from '../term.ts';
import { awaitsPageserver, type PageserverAnswer, reachesPageserver } from './pageserver.ts';
import { isBeyond, isRelay, SEGMENT_BYTES } from './seed.ts';

// What is left of a timeline whose quorum is lost, and where it would go on ("A rescue" in docs/internals/safety.md).

/** What a rescue knows beyond the input of an ordinary plan. */
export interface RescueInput
  extends Pick<
    PlanInput,
    'observation' | 'memory' | 'recorded' | 'baseline' | 'committedLsn' | 'ingested' | 'policy' | 'nowMs'
  > {
  readonly wallTimeMs: number;
  readonly members: Members;
  /** As the ordinary plan has judged them. */
  readonly replicas: readonly Replica[];
  readonly pageserver: PageserverAnswer;
  /** Time in ms for which the pageserver's position has been the same. */
  readonly positionUnmovedMs: number;
  /** End of the whole segments in remote storage behind every replica; 0 without any. Undefined when no replica could look. */
  readonly remoteLsn: Lsn | undefined;
  /** The configuration that a new replica needs; undefined when there is one, and it is not known. */
  readonly membership: Membership | undefined;
  /** Members whose pod the operator can restart behind `restore`, which moves replicas to quarantine. */
  readonly managed: readonly SafekeeperId[];
}

/** What no rescue can mend, or not yet. */
export type RescueRefusal =
  | 'PageserverNotNamed'
  | 'PageserverUnreachable'
  | 'NotOnPageserver'
  | 'TooFewSafekeepers'
  | 'ConfigurationUnknown'
  | 'WalBehindGap'
  | 'ShardsDiffer'
  | 'NoPreviousRecord';

export interface RescuePlan {
  /** 12 hex digits. */
  readonly id: string;
  /** The replica that is copied. Without one the timeline goes on at the pageserver's position. */
  readonly survivor: SafekeeperId | undefined;
  /** Where it goes on, at least. */
  readonly lsn: Lsn;
  /** The furthest position that is known to have been committed. */
  readonly committedLsn: Lsn;
  /** Undefined when no pageserver was asked. */
  readonly pageserverLsn: Lsn | undefined;
  /** See {@link RescueInput.remoteLsn}. */
  readonly remoteLsn: Lsn | undefined;
  /** Whether a compute has shown its term on a replica. Behind seals none can. */
  readonly hasCompute: boolean;
  /** See {@link foreignTermOf}. */
  readonly foreignTerm: Term | undefined;
  /** Known commits before `lsn`, in whose place the timeline has other WAL. */
  readonly replacedBytes: bigint;
  /** Members that may have more. A person has to give them up. */
  readonly absent: readonly SafekeeperId[];
  /** Members whose outdated WAL can only be deleted. A person has to allow that. */
  readonly deletes: readonly SafekeeperId[];
  readonly refusal: RescueRefusal | undefined;
}

/** The annotation: `ID`, `ID gone=3` or `ID gone=3 delete-outdated`. */
export interface RescueDecision {
  readonly id: string;
  readonly gone: readonly string[];
  readonly deletesOutdated: boolean;
}

/** A compute that has more WAL sends some within this time. */
export const REFILL_STALL_MS = 5_000;
const ID_HEX_DIGITS = 12;
const RESCUED: ReadonlySet<string> = new Set([
  'QuorumLost',
  'AllReplicasLost',
  'StormBrake',
  'RecoveryDisabled',
  'WaitingForWitnesses',
]);

/** Whether too few witnesses are left for any recovery, and not only because members are away. */
export function needsRescue({ plan, members, replicas }: Planned): boolean {
  return (
    'reason' in plan &&
    RESCUED.has(plan.reason) &&
    members !== undefined &&
    !hasWitnessBound(members, witnessesOf(replicas)) &&
    replicas.some((replica) => !isWitness(replica) && !isUnheard(replica))
  );
}

/** A pure function. `salt` is the last decision that was handled, so that it fits no later loss. */
export function planRescue(input: RescueInput, salt = ''): RescuePlan {
  const { replicas, pageserver, remoteLsn, members, managed, baseline } = input;
  const position = pageserver.kind === 'Position' ? pageserver : undefined;
  const foreignTerm = foreignTermOf(input);
  const known = replicas.flatMap(({ status }) =>
    status !== undefined && isBeyond(status, { lsn: INVALID_LSN, foreignTerm }, baseline) ? status.commitLsn : [],
  );
  // What the replicas had before the history was replaced is counted in replacedBytes.
  const recorded = baseline?.replacedBytes === undefined ? input.committedLsn : INVALID_LSN;
  const committedLsn = [recorded, baseline?.endLsn ?? INVALID_LSN, ...known].reduce(maxLsn);
  const best = bestReplica(input, foreignTerm);
  const survivor = best === undefined || mayRemoteHaveMore(input, best.flushLsn, committedLsn) ? undefined : best;
  const tailBytes =
    best === undefined ? 0n : minLsn(committedLsn, best.flushLsn) - minLsn(committedLsn, soundEnd(baseline, best));
  const plan = {
    survivor: survivor?.id,
    lsn: survivor?.flushLsn ?? position?.lowestLsn ?? INVALID_LSN,
    committedLsn,
    pageserverLsn: position?.highestLsn,
    remoteLsn,
    hasCompute: replicas.some(({ status }) => status !== undefined && showsCompute(status)),
    foreignTerm,
    replacedBytes: (baseline?.replacedBytes ?? 0n) + (survivor === undefined ? 0n : tailBytes),
    absent: replicas.flatMap((replica) => (isUnheard(replica) || replica.state === 'Corrupt' ? replica.id : [])),
    deletes: replicas.flatMap(({ id, status }) =>
      survivor === undefined && status !== undefined && hasWal(status) && !managed.includes(id) ? id : [],
    ),
  };
  const bound = [
    salt,
    plan.survivor,
    members.sets.join('|'),
    members.membership.generation,
    plan.absent.join('+'),
    plan.deletes.join('+'),
    lostBytesOf(plan),
    position === undefined,
  ];
  return {
    ...plan,
    id: createHash('sha256').update(bound.join(' ')).digest('hex').slice(0, ID_HEX_DIGITS),
    refusal: refusalOf(input, plan),
  };
}

/** Committed WAL that is known to be nowhere, unless a running compute has it. */
export function lostBytesOf(plan: Pick<RescuePlan, 'committedLsn' | 'lsn' | 'remoteLsn' | 'replacedBytes'>): bigint {
  const { committedLsn, lsn, remoteLsn, replacedBytes } = plan;
  const kept = maxLsn(lsn, remoteLsn ?? INVALID_LSN);
  return replacedBytes + (committedLsn > kept ? committedLsn - kept : 0n);
}

/** Whether the person has decided on exactly this plan, and on all that it gives up. */
export function isDecided(plan: RescuePlan, decision: RescueDecision | undefined): boolean {
  return (
    decision?.id === plan.id &&
    plan.refusal === undefined &&
    plan.absent.every((id) => decision.gone.includes(String(id))) &&
    (plan.deletes.length === 0 || decision.deletesOutdated)
  );
}

/** Whether going on gives up nothing that is known to exist, and the disks have had the grace period to return. */
export function needsNobody(input: RescueInput, plan: RescuePlan): boolean {
  const { memory, observation, nowMs, replicas, policy } = input;
  return (
    policy.mode === 'Automatic' &&
    plan.refusal === undefined &&
    plan.pageserverLsn !== undefined &&
    plan.foreignTerm === undefined &&
    plan.absent.length + plan.deletes.length === 0 &&
    lostBytesOf({ ...plan, remoteLsn: undefined }) === 0n &&
    // A pageserver that gets WAL without any replica here gets it from other safekeepers.
    (plan.survivor !== undefined || input.positionUnmovedMs >= gracePeriodOf(input) / 2) &&
    replicas.every(({ id }) => sameAnswerForMs(memory, observation, id, nowMs) >= gracePeriodOf(input))
  );
}

export function formatDecision({ id, gone, deletesOutdated }: RescueDecision): string {
  return [
    id,
    ...(gone.length > 0 ? [`gone=${gone.join(',')}`] : []),
    ...(deletesOutdated ? ['delete-outdated'] : []),
  ].join(' ');
}

export function parseDecision(text: string): RescueDecision {
  const [id = '', ...words] = text.trim().toLowerCase().split(/\s+/);
  const gone = words.flatMap((word) => (word.startsWith('gone=') ? word.slice('gone='.length).split(',') : []));
  return { id, gone, deletesOutdated: words.includes('delete-outdated') };
}

/**
 * The most advanced replica from which the timeline can go on. What the operator remembers does not count against it: it may
 * be the most that still exists. Without a pageserver nothing shows that, so it has to be a witness.
 */
function bestReplica(input: RescueInput, foreignTerm: Term | undefined) {
  const { replicas, pageserver, baseline, recorded, ingested } = input;
  const usable = replicas.flatMap((replica) => {
    const { id, state, status } = replica;
    if (status === undefined || state === 'Damaged' || isRelay(status) || awaitsPageserver(replica, recorded, ingested))
      return [];
    const flushLsn = soundEnd(baseline, status);
    // Terms in which nothing was written do no harm.
    const isOther = baseline !== undefined && relate(baseline, status).kind === 'Other' && flushLsn < status.flushLsn;
    if (isOther || (status.lastLogTerm === foreignTerm && !isWitness(replica))) return [];
    const fits =
      pageserver.kind === 'Position' ? reachesPageserver({ ...status, flushLsn }, pageserver) : isWitness(replica);
    return fits && status.flushLsn !== INVALID_LSN ? [{ ...status, id }] : [];
  });
  return mostAdvanced(usable)[0];
}

/**
 * A replica's file hides the remote segment in which it ends, and copying it would overwrite that. If commits have filled the
 * segment, and the pageserver has all of the replica, nothing is given up by looking there with a seed.
 */
function mayRemoteHaveMore({ pageserver, remoteLsn }: RescueInput, endLsn: Lsn, committedLsn: Lsn): boolean {
  if (pageserver.kind !== 'Position') return false;
  if (remoteLsn !== undefined) return remoteLsn > endLsn;
  const size = BigInt(SEGMENT_BYTES);
  return endLsn <= pageserver.lowestLsn && committedLsn / size > endLsn / size;
}

/**
 * The term of a compute that has started on outdated replicas. It acknowledges commits that no pageserver reads. The record shows
 * that, unless it is too old. Then the compute does, by having nothing more to send where the pageserver has more.
 */
export function foreignTermOf(input: RescueInput): Term | undefined {
  const { baseline, replicas } = input;
  const logs = replicas.flatMap(({ status }) => (status !== undefined && hasWal(status) ? status : []));
  const contradicts = (log: ReplicaStatus) =>
    baseline !== undefined &&
    relate(baseline, log).kind === 'Other' &&
    soundEnd(baseline, log) < log.flushLsn &&
    !beginsEarlier(log, baseline);
  return logs.find((log) => contradicts(log) || endsBeforePageserver(input, log))?.lastLogTerm;
}

function endsBeforePageserver(
  input: RescueInput,
  { compute, term, lastLogTerm, peerHorizonLsn, flushLsn }: ReplicaStatus,
): boolean {
  const { pageserver, ingested, replicas, memory, nowMs } = input;
  // A compute that refills a replica tells it that all members once had more.
  const isLevel = compute === 'Streaming' && lastLogTerm === term && peerHorizonLsn <= flushLsn;
  if (pageserver.kind !== 'Position' || !isLevel) return false;
  // A newer position than the replicas' reads may be ahead of any busy timeline.
  const { highestLsn } = ingested ?? pageserver;
  return replicas.every(
    ({ id, status }) =>
      status?.lastLogTerm !== term ||
      (status.flushLsn < highestLsn && unmovedForMs(memory, id, nowMs) >= REFILL_STALL_MS),
  );
}

/** Whether a compute has written its history to the replica since the loss: it is connected, or has created the replica. */
export function showsCompute(status: ReplicaStatus): boolean {
  const { termHistory, term, computes, hasMetCompute } = status;
  return hasMetCompute === true && termHistory?.at(-1)?.term === term && (computes > 0 || !hasWal(status));
}

function isUnheard({ state }: Replica): boolean {
  return state === 'Unreachable' || state === 'Unknown';
}

function refusalOf(input: RescueInput, plan: Omit<RescuePlan, 'id' | 'refusal'>): RescueRefusal | undefined {
  const { pageserver, members, replicas, membership } = input;
  const present = members.all.filter((id) => !plan.absent.includes(id));
  if (!areMajority(present, members.sets)) return 'TooFewSafekeepers';
  if (pageserver.kind === 'Unknown') return 'PageserverUnreachable';
  if (pageserver.kind === 'NoTimeline') return 'NotOnPageserver';
  if (plan.survivor !== undefined) return undefined;
  if (pageserver.kind === 'NotConfigured') return 'PageserverNotNamed';
  if (membership === undefined || members.sets.length > 1) return 'ConfigurationUnknown';
  const end = maxLsn(pageserver.highestLsn, plan.remoteLsn ?? INVALID_LSN);
  const isCutOff = ({ status }: Replica) =>
    status !== undefined && isBeyond(status, { lsn: end, foreignTerm: plan.foreignTerm }, input.baseline);
  if (replicas.some(isCutOff)) return 'WalBehindGap';
  // Remote WAL may still change the position.
  return plan.remoteLsn === INVALID_LSN ? refusalOfPosition(pageserver, plan.hasCompute) : undefined;
}

/** Why no timeline can go on at the pageserver's final position. A running compute needs no start, and levels the shards. */
export function refusalOfPosition(
  { lowestLsn, highestLsn, isStartable }: Extract<PageserverAnswer, { kind: 'Position' }>,
  hasCompute: boolean,
): RescueRefusal | undefined {
  if (hasCompute) return undefined;
  if (lowestLsn !== highestLsn) return 'ShardsDiffer';
  return isStartable ? undefined : 'NoPreviousRecord';
}
