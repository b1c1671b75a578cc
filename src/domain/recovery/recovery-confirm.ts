import type { SafekeeperId } from '../ids.ts';
import { compareLogEnds, type LogEnd } from '../log-position.ts';
import { formatLsn } from '../lsn.ts';
import type { MemberSources } from '../members/members.ts';
import { findDeleted, outdatedMembers } from '../members/membership-change.ts';
import type { Evidence, Observation, ProcessStart, RecordedReplica, ReplicaStatus } from '../observation.ts';
import { hasWitnessBound, highestTerm, possibleDonors, type RecoveryIntent, witnessesOf } from './recovery-intent.ts';
import { resolveMembers, setKey } from '../members/recovery-members.ts';
import type { Baseline } from '../history/baseline.ts';
import { relate } from '../history/history.ts';
import { withoutOldHorizons } from '../history/old-horizons.ts';
import { judgeReplicas, type Witness } from '../replicas/replica-state.ts';
import type { Term } from '../term.ts';

/** The final read before a copy: every member is read again once the fence is raised, and the recipient last. */
export interface Recheck {
  readonly reads: Observation;
  /** The start time of the recipient's process, read after the recipient's response in `reads`. */
  readonly process: ProcessStart | 'NotOffered';
  /** Monotonic time in ms at which the operator finished raising the members' terms. */
  readonly raisedAtMs: number;
  readonly evidence: Pick<Evidence, 'disks'>;
  readonly recorded: ReadonlyMap<SafekeeperId, RecordedReplica>;
  readonly baseline?: Baseline | undefined;
  readonly sources: MemberSources;
}

export type Confirmation =
  | {
      readonly kind: 'Confirmed';
      readonly donor: Witness;
      /** Lowest term that the copy must have. */
      readonly floor: Term;
      /** The highest term of any member. `restore` writes it into the new replica's control file. */
      readonly highestTerm: Term;
      /** The copy's log must reach at least this far. */
      readonly expected: LogEnd;
    }
  | { readonly kind: 'Discarded'; readonly message: string };

/**
 * The last check before a copy, made after the members' term has been raised. Decides whether the planned copy is still valid, and chooses
 * its donor. The choice uses only statuses that were read after the term was raised.
 */
// oxlint-disable-next-line complexity
export function confirmIntent(intent: RecoveryIntent, recheck: Recheck): Confirmation {
  const reads = withoutOldHorizons(recheck.baseline, recheck.reads);
  const { recipient, fence } = intent;
  const target = reads.get(recipient);
  if (target?.answer.kind !== 'NotFound') return discarded(`safekeeper ${recipient} no longer responds "not found"`);
  if (recheck.process !== (fence.lost.get(recipient) ?? 'NotOffered')) {
    return discarded(`safekeeper ${recipient} has been restarted`);
  }
  const others = [...reads.values()].filter(({ id }) => id !== recipient);
  const late = others.find(({ finishedMs }) => finishedMs > target.startedMs);
  if (late !== undefined)
    return discarded(`safekeeper ${late.id} was read after the recipient, but the recipient has to be read last`);
  const early = others.find(({ startedMs }) => startedMs < recheck.raisedAtMs);
  if (early !== undefined)
    return discarded(
      `the status of safekeeper ${early.id} may be out of date: it was read before the members' term had been raised`,
    );

  const resolution = resolveMembers(reads, recheck.sources);
  if (resolution.kind !== 'Members' && resolution.kind !== 'GenerationsDiffer') return discarded(resolution.message);
  const replicas = judgeReplicas(resolution.members.all, reads, recheck.recorded, recheck.evidence);
  // Cancel the copy if a member has missed the newest membership configuration. Ignore hollow replicas, because the operator withholds that
  // configuration from them on purpose. A replica that was hollow at an earlier read is ignored too, unless the plan uses it as a witness.
  const isHollow = (id: SafekeeperId) => recheck.recorded.get(id)?.isHollow === true && !intent.witnesses.includes(id);
  const { missedBy = [] } = outdatedMembers(reads, resolution.members, replicas) ?? {};
  if (resolution.kind === 'GenerationsDiffer' && !missedBy.every(isHollow)) return discarded(resolution.message);
  if (setKey(resolution.members.sets) !== setKey(intent.members.sets)) return discarded('the members changed');
  if (resolution.members.membership.generation !== intent.members.membership.generation) {
    return discarded('the membership generation changed');
  }

  const returned = intent.members.former?.find((id) => reads.get(id)?.answer.kind !== 'Unreachable');
  if (returned !== undefined) return discarded(`safekeeper ${returned}, which was replaced, may still run`);

  if (findDeleted(resolution.members, replicas) !== undefined)
    return discarded('a member says that the timeline was deleted');
  const witnesses = witnessesOf(replicas);
  const gone = intent.witnesses.find((id) => !witnesses.some((witness) => witness.id === id));
  if (gone !== undefined) return discarded(`safekeeper ${gone} is no longer reachable with an intact replica`);

  const isRaised = ({ status }: Pick<Witness, 'status'>) => status.term >= fence.term;
  // Count only the members that were already intact when the copy was planned. A hollow replica can look intact here while a compute is
  // still sending it the missing WAL. Only the planning can tell, because it remembers the commit position of the previous read.
  const planned = witnesses.filter(({ id }) => intent.witnesses.includes(id));
  // Check that enough members have the raised term to lock out computes of older terms:
  // - Normally, so many intact replicas must have the term that every majority includes one of them, such as 2 of 3. A compute of an older
  //   term then cannot commit any more.
  // - A forced copy (`force-donor`) and a copy without a fence have too few intact replicas for that. For these copies, every member that
  //   reports a replica must have the term, so that a compute of an older term can write to none of them.
  const enough =
    intent.forced || intent.isUnfenced === true
      ? replicas.every(({ status }) => status === undefined || isRaised({ status }))
      : hasWitnessBound(resolution.members, planned.filter(isRaised));
  if (!enough) return discarded(`too few members with an intact replica reached term ${fence.term}`);
  // The donor must be the most advanced intact replica, because the compute of the new term continues that replica's WAL.
  const best = possibleDonors(witnesses.filter((each) => !isGivenUp(intent, recheck, each))).filter(isRaised);
  if (best.length === 0) return discarded('the term of the most advanced member was not raised');
  // The donor must be one of the members that were intact when the copy was planned, because only their disks were checked.
  const donors = best.filter((witness) => planned.includes(witness));
  const donor = donors.find(({ id }) => id === intent.donor) ?? donors[0];
  if (donor === undefined) return discarded('the disk of the most advanced member was not checked');
  const { lastLogTerm, flushLsn } = donor.status;
  return {
    kind: 'Confirmed',
    donor,
    floor: fence.term,
    highestTerm: highestTerm(replicas),
    expected: { lastLogTerm, flushLsn },
  };
}

/**
 * Checks the restored replica, and returns what is wrong with it, or undefined. The replica must have at least the fence's term. It must
 * also have the WAL that the donor had at the last read before the copy. However, a compute may have been elected after that read, and may
 * have truncated the WAL of both the replica and the donor. So the replica also passes if it is as advanced as the donor is now
 * (`donorNow`).
 */
export function verifyReplica(
  confirmed: Pick<Extract<Confirmation, { kind: 'Confirmed' }>, 'floor' | 'expected'>,
  replica: ReplicaStatus,
  donorNow: ReplicaStatus | undefined,
): string | undefined {
  const { floor, expected } = confirmed;
  if (replica.term < floor)
    return `its term is ${replica.term}, below ${floor}, the lowest term that the copy must have`;
  if (replica.lastLogTerm >= expected.lastLogTerm && replica.flushLsn >= expected.flushLsn) return undefined;
  if (donorNow !== undefined && compareLogEnds(replica, donorNow) >= 0) return undefined;
  return (
    `its log ends at ${formatLsn(replica.flushLsn)} in term ${replica.lastLogTerm}, ` +
    `but should reach ${formatLsn(expected.flushLsn)} in term ${expected.lastLogTerm}`
  );
}

/**
 * Whether the replica has a history that a person has given up by forcing the copy. Such a replica was unusable when the copy was planned,
 * but it can look intact at the final read, and may have the longest WAL. It must not become the donor.
 */
function isGivenUp({ forced, raised, witnesses }: RecoveryIntent, { baseline }: Recheck, { id, status }: Witness) {
  const wasHollow = raised.includes(id) && !witnesses.includes(id);
  return forced && wasHollow && baseline !== undefined && relate(baseline, status).kind === 'Other';
}

function discarded(message: string): Confirmation {
  return { kind: 'Discarded', message };
}
