import { assertNever } from '../../base/assert.ts';
import type { SafekeeperId } from '../ids.ts';
import { formatLsn, INVALID_LSN } from '../lsn.ts';
import type { Answer, Evidence, Observation, RecordedReplica, ReplicaStatus } from '../observation.ts';

/** State of a replica for a recovery. Only `Present` replicas are witnesses and donors. */
export type ReplicaStateKind =
  'Present' | 'Lost' | 'Hollow' | 'Damaged' | 'Corrupt' | 'Deleted' | 'Unreachable' | 'Unknown';

export interface Replica {
  readonly id: SafekeeperId;
  readonly state: ReplicaStateKind;
  /**
   * The replica's status, if it returned one. It is kept for hollow and damaged replicas too, because a recovery has to choose a new term
   * above the terms of all replicas, including these.
   */
  readonly status: ReplicaStatus | undefined;
  /** A message that says why the replica is not `Present`; empty if it is. */
  readonly message: string;
  /**
   * Set for a lost replica that was present until its safekeeper crashed. The replica's directory may still be on the disk. If it is, every
   * pull fails.
   */
  readonly mayBeUnloaded?: boolean;
  /**
   * Set for a new member that lacks the timeline, and has probably never had it. The rules treat its replica as lost.
   */
  readonly isAwaited?: boolean;
}

/** The operator reads the replicas milliseconds apart. On a busy timeline, that alone may make their LSNs differ by this many bytes. */
export const READ_SKEW_BYTES = 1024n * 1024n;

/** A reachable member whose replica is intact. */
export type Witness = Replica & { readonly state: 'Present'; readonly status: ReplicaStatus };

export function isWitness(replica: Replica): replica is Witness {
  return replica.state === 'Present';
}

export function isUnheard({ state }: Replica): boolean {
  return state === 'Unreachable' || state === 'Unknown';
}

/**
 * Judges every member by its own response, its peers' responses and its state at earlier reads. A member that was not
 * read is Unknown.
 */
export function judgeReplicas(
  members: readonly SafekeeperId[],
  observation: Observation,
  recorded: ReadonlyMap<SafekeeperId, RecordedReplica>,
  evidence: Pick<Evidence, 'disks'>,
): Replica[] {
  return members.map((id) => judge(id, members, observation, recorded, evidence));
}

function lost(id: SafekeeperId, answer: Answer & { kind: 'NotFound' }): Replica {
  const replica = { id, state: 'Lost', status: undefined } as const;
  if (answer.seal !== undefined) return { ...replica, message: 'it is sealed, so it does not vote' };
  const message = 'the safekeeper reports that it has no such timeline';
  return { ...replica, message, ...(answer.hasSkippedRestore === true ? { mayBeUnloaded: true } : {}) };
}

function judge(
  id: SafekeeperId,
  members: readonly SafekeeperId[],
  observation: Observation,
  recorded: ReadonlyMap<SafekeeperId, RecordedReplica>,
  evidence: Pick<Evidence, 'disks'>,
): Replica {
  const answer = observation.get(id)?.answer ?? { kind: 'Unknown', problem: 'it has not responded yet' };
  const absent = (state: ReplicaStateKind, message: string): Replica => ({ id, state, status: undefined, message });
  switch (answer.kind) {
    case 'NotFound':
      return lost(id, answer);
    case 'NotLoaded':
      return absent('Corrupt', 'a directory of this timeline is on its disk but could not be loaded');
    case 'Deleted':
      return absent('Deleted', 'the safekeeper reports that the timeline was deleted');
    case 'Unreachable':
      return absent('Unreachable', answer.problem);
    case 'Unknown':
      return absent('Unknown', answer.problem);
    case 'Status': {
      const { status } = answer;
      const firstOf = (peer: SafekeeperId) => observation.get(peer)?.firstStatus ?? statusOf(observation, peer);
      const peers = members.flatMap((peer) => (peer === id ? [] : (firstOf(peer) ?? [])));
      // All members once had the WAL up to `peer_horizon_lsn`, so a replica that ends before that LSN has lost WAL. The peers forget that
      // LSN when they restart. So also check the value that the replica itself reports, which it may have got from a compute or the storage
      // broker.
      const hollow = hollowness(status, [...peers, status]) ?? regression(status, recorded.get(id));
      if (hollow !== undefined) return { id, state: 'Hollow', status, message: hollow };
      const disk = evidence.disks.get(id);
      if (disk?.kind === 'Missing' && disk.differs) {
        const doubt = disk.isUploaded === true ? ', so the uploaded copy in remote storage may be damaged, too' : '';
        return {
          id,
          state: 'Damaged',
          status,
          message: `wrong bytes were found in its segment ${list(disk.segments)}${doubt}`,
        };
      }
      if (disk?.kind === 'Missing') {
        const which = disk.segments.length === 0 ? '' : `: ${list(disk.segments)}`;
        const where = disk.isOffloaded
          ? 'the end of its WAL is offloaded, and the safekeeper cannot read that WAL from remote storage'
          : 'WAL files are missing or cut short on its disk';
        return { id, state: 'Damaged', status, message: `${where}${which}` };
      }
      return { id, state: 'Present', status, message: '' };
    }
    default:
      return assertNever(answer);
  }
}

/**
 * The replicas that must be read again before they are judged. They seem to be hollow or to lag, but they were read before their peers, and
 * the WAL may have advanced in between. Without a second read, a busy timeline would raise false alarms.
 */
export function readTooEarly(observation: Observation): SafekeeperId[] {
  const readings = [...observation.values()];
  return readings.flatMap(({ id, startedMs, answer }) => {
    if (answer.kind !== 'Status') return [];
    const later = readings.filter((peer) => peer.id !== id && peer.finishedMs > startedMs);
    const statuses = later.flatMap((peer) => (peer.answer.kind === 'Status' ? [peer.answer.status] : []));
    const { compute, flushLsn } = answer.status;
    const isBehind =
      compute === 'Streaming' && statuses.some(({ commitLsn }) => flushLsn + READ_SKEW_BYTES < commitLsn);
    return isBehind || hollowness(answer.status, statuses) !== undefined ? [id] : [];
  });
}

/** Says why the replica is hollow, if the statuses in `peers` show that it has lost WAL; otherwise undefined. */
function hollowness(status: ReplicaStatus, peers: readonly ReplicaStatus[]): string | undefined {
  const horizon = peers.find((peer) => peer.peerHorizonLsn > status.flushLsn);
  if (horizon !== undefined) {
    return `its WAL ends at ${formatLsn(status.flushLsn)}, though ${horizon === status ? 'its safekeeper' : 'a peer'} knows that this replica had WAL up to ${formatLsn(horizon.peerHorizonLsn)}`;
  }
  if (status.flushLsn === INVALID_LSN && peers.some((peer) => peer.flushLsn !== INVALID_LSN)) {
    return 'it has no WAL at all, though its peers have some';
  }
  return undefined;
}

/**
 * Says how the replica went back since an earlier read; undefined if it did not. A replica goes back when an older disk is put in, or when
 * the replica is lost and created again. The best evidence is WAL that ends before the earlier commit position, because committed WAL is
 * never truncated. Comparing only the term or the start LSN would miss some cases: a compute gives a replica that it creates again the
 * current term, and may give it the lost replica's start LSN.
 */
function regression(status: ReplicaStatus, before: RecordedReplica | undefined): string | undefined {
  if (before === undefined) return undefined;
  if (before.commitLsn !== undefined && status.flushLsn < before.commitLsn) {
    return `its WAL ends at ${formatLsn(status.flushLsn)}, though it had committed WAL up to ${formatLsn(before.commitLsn)}`;
  }
  if (before.generation !== status.membership.generation) return undefined;
  if (status.term < before.term) return `its term went back from ${before.term} to ${status.term}`;
  if (status.lastLogTerm === before.lastLogTerm && status.flushLsn < before.flushLsn) {
    return `its WAL went back from ${formatLsn(before.flushLsn)} to ${formatLsn(status.flushLsn)} in the same term`;
  }
  return undefined;
}

export function statusOf(observation: Observation, id: SafekeeperId): ReplicaStatus | undefined {
  const answer = observation.get(id)?.answer;
  return answer?.kind === 'Status' ? answer.status : undefined;
}

function list(names: readonly string[]): string {
  const shown = names.slice(0, 3).join(', ');
  return names.length > 3 ? `${shown} and ${names.length - 3} more` : shown;
}

/**
 * Whether the replica may be serving a compute. A replica in the state `Unknown` counts too, because a safekeeper that refuses the
 * operator's requests can still serve a compute.
 */
export function mayServe({ state, status }: Replica): boolean {
  return status !== undefined || state === 'Unknown';
}
