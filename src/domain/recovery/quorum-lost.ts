import { nameAll } from '../../base/text.ts';
import { isCreatedAgain } from '../replicas/by-baseline.ts';
import type { SafekeeperId } from '../ids.ts';
import { formatLsn, INVALID_LSN, maxLsn } from '../lsn.ts';
import { INITIAL_TERM } from '../term.ts';
import { blocked, type Plan, type PlanInput } from './plan.ts';
import type { Remedy } from '../conditions/reasons.ts';
import { type RecoveryIntent, witnessesOf } from './recovery-intent.ts';
import { judgeReplicas, type Replica } from '../replicas/replica-state.ts';
import { disksLost } from '../next-steps/lost-quorum.ts';

// Texts for people who decide about a timeline whose quorum is lost.

const COPY_FIRST =
  " The running compute may truncate the WAL of a safekeeper that returns. The restore container keeps a copy of that WAL. In a pod without that container, copy the timeline's directory before the safekeeper starts.";

/** The plan for a timeline in which two different histories were committed; undefined for any other timeline. */
export function planConflict({ baseline }: Pick<PlanInput, 'baseline'>): Plan | undefined {
  if (baseline?.conflict === undefined) return undefined;
  const [first, second] = baseline.conflict.map(
    ({ term, lsn }) =>
      `begins in ${term === INITIAL_TERM ? 'an unknown term' : `term ${term}`} and ends at ${formatLsn(lsn)}`,
  );
  const sides = first === second ? `each ${first}, but their bytes differ` : `one ${first}, and the other ${second}`;
  return blocked(
    'QuorumLost',
    `Two different histories of WAL were committed after ${formatLsn(baseline.endLsn)}: ${sides}. Only one can go on, and no replica is replaced until you decide.`,
    'Rescue',
    { kind: 'TwoHistories' },
  );
}

/** A warning that it is risky to accept a loss while the pageserver's position is unknown; empty if that position is known. */
export function describeUnchecked({ ingested }: Pick<PlanInput, 'ingested'>): string {
  return ingested === undefined
    ? " The pageserver's position is unknown (see spec.pageservers). If a pageserver is ahead of the WAL that you accept, computes cannot start, or a branch may lack rows."
    : '';
}

/**
 * The plan for a lost quorum when there is no donor, or no recipient. Only a safekeeper without the timeline can get a
 * copy, so an unusable replica has to be moved away first.
 */
export function planWithoutDonor(
  input: Pick<PlanInput, 'observation' | 'evidence' | 'baseline' | 'ingested'>,
  replicas: readonly Replica[],
): Plan {
  const { observation, evidence, baseline } = input;
  const lost = (remedy: Remedy, message: string, note?: string) =>
    blocked(
      'QuorumLost',
      message,
      remedy,
      disksLost(remedy === 'DeleteObject' ? note + describeUnchecked(input) : note),
    );
  const ids = replicas.map(({ id }) => id);
  const usable = witnessesOf(replicas);
  // Find the replicas that are intact, or whose only fault is that they were rolled back. To do so, judge the replicas again without their
  // stored positions.
  const older = witnessesOf(judgeReplicas(ids, observation, new Map(), evidence));
  if (older.length === replicas.length) {
    const isReplaced = baseline?.replacedBytes !== undefined;
    if (baseline !== undefined && older.every(({ status }) => isReplaced || isCreatedAgain(status, baseline))) {
      return lost(
        'DeleteObject',
        `Commits are missing, and no pageserver has them: a compute continued on replicas that were rolled back or created again (${summary(replicas)}).`,
        'If you delete this object instead, the operator accepts the current replicas as they are, ' +
          'unless one of them still has the missing commits.',
      );
    }
    return lost(
      'DeleteObject',
      usable.length === 0
        ? `The replicas agree with each other, but all were rolled back or created again (${summary(replicas)}).`
        : `Too many replicas lack known commits, so at least one of them was rolled back or created again (${summary(replicas)}).`,
      'If you delete this object instead, the operator treats the replicas as intact, and the commits that they lack are given up.',
    );
  }
  const unreachable = replicas.filter(({ state }) => state === 'Unreachable' || state === 'Unknown');
  if (unreachable.length > 0 && usable.length === 0) {
    const hasCompute = replicas.some(({ status }) => (status?.computes ?? 0) > 0);
    return blocked(
      'QuorumLost',
      `Too few intact replicas are left (${summary(replicas)}). Bring ${nameHolders(unreachable)} back first, because the complete timeline may be there.${hasCompute ? COPY_FIRST : ''}`,
      'BringBack',
    );
  }
  const problem = `Too few intact replicas are left (${summary(replicas)}).`;
  if (usable.length > 0) {
    const unusable = replicas.filter(({ state }) => state === 'Hollow' || state === 'Damaged' || state === 'Corrupt');
    const mayGrow = unusable.some(({ state, status }) => state === 'Hollow' && (status?.computes ?? 0) > 0);
    return lost(
      mayGrow ? 'WaitForRefill' : 'MoveReplicaAway',
      problem,
      (mayGrow
        ? 'As long as the WAL of the hollow replicas grows, a compute is sending them their missing WAL. Wait, and do not restart that compute. '
        : '') +
        `To restore the timeline by hand instead, while no compute runs: stop ${nameHolders(unusable)}, move the timeline's directory away on each, and start ` +
        `${unusable.length === 1 ? 'that safekeeper' : 'these safekeepers'} again without the directory. Then use the annotation force-donor to accept the WAL on ${nameHolders(usable)}.`,
    );
  }
  if (older.length === 0) return lost('BringBack', problem);
  return lost(
    'DeleteObject',
    problem,
    `A rolled-back replica is left on ${nameHolders(older)}. If no better replica exists, delete this object, so that the operator forgets how far the WAL once reached. Then use the annotation force-donor to accept that replica.`,
  );
}

/** A sentence about WAL that safekeepers had uploaded, but that the donor lacks; empty if there is none. */
export function describeUploaded(replicas: readonly Replica[], { planned }: RecoveryIntent): string {
  const uploaded = replicas.reduce((far, { status }) => maxLsn(far, status?.backupLsn ?? INVALID_LSN), INVALID_LSN);
  return uploaded > planned.flushLsn
    ? ` Safekeepers had uploaded WAL up to ${formatLsn(uploaded)} to remote storage. The donor's WAL ends before that LSN.`
    : '';
}

/**
 * A text that asks the person to stop the unreachable safekeepers before forcing a copy. The operator cannot raise their term, so a compute
 * may keep writing to them. Only a person can know that they are stopped.
 */
export function describeUnreachable(unreachable: readonly SafekeeperId[]): string {
  if (unreachable.length === 0) return '';
  const [who, they] = unreachable.length === 1 ? ['Safekeeper', 'it'] : ['Safekeepers', 'they'];
  return ` ${who} ${unreachable.join(' and ')} may still run, and a compute may keep writing to ${they === 'it' ? 'it' : 'them'}. Stop ${they === 'it' ? 'it' : 'them'} first. By setting the annotation force-donor, you confirm that ${they} ${they === 'it' ? 'is' : 'are'} stopped.`;
}

export function summary(replicas: readonly Replica[]): string {
  return `safekeeper ${replicas.map(({ id, state }) => `${id}: ${state}`).join(', ')}`;
}

function nameHolders(replicas: readonly Replica[]): string {
  return nameAll(
    'safekeeper',
    replicas.map(({ id }) => id),
  );
}
