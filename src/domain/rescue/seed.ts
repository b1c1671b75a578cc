import { formatLsn, type Lsn, lsn as toLsn, SEGMENT_BYTES } from '../lsn.ts';
import type { SafekeeperId } from '../ids.ts';
import { generation, type Membership, NO_MEMBERSHIP } from '../membership.ts';
import type { Answer, Observation, ReplicaStatus } from '../observation.ts';
import { hasWal, type History, isRelay, relate, soundEnd } from '../history/history.ts';
import { INITIAL_TERM, type Term } from '../term.ts';

// Seeds and relays ("A rescue" in docs/internals/rescue.md). A seed is a replica without WAL that begins at the
// pageserver's position.

/** The value of `Seed.lastCommitUs` that means that the pageserver has no commit of the timeline. */
export const NO_COMMIT = 0n;

export interface Seed {
  readonly lsn: Lsn;
  /**
   * If set, the replica is a relay instead of a seed. A relay claims to have WAL up to this LSN, and its safekeeper reads that WAL from
   * remote storage.
   */
  readonly relayUntilLsn: Lsn | undefined;
  /**
   * If set, `restore` first looks in remote storage for WAL after `lsn`. If there is any, `restore` creates a relay instead of the seed.
   */
  readonly isProbe?: boolean | undefined;
  /**
   * The time of the pageserver's last commit. Set only together with `isProbe`. `restore` uses the WAL in remote storage only if the last
   * commit before `lsn` in that WAL has the same time.
   */
  readonly lastCommitUs?: bigint | undefined;
  /**
   * The term of the last compute that wrote WAL, as far as that is known. The rescue makes it the last entry of the seed's term history. A
   * new seed's current term is never higher, or the seed could refuse that compute its vote: a safekeeper votes only for terms above its
   * own.
   */
  readonly term: Term;
  /** The term of a compute that has started on outdated replicas, and written another history there. */
  readonly foreignTerm: Term | undefined;
  readonly membership: Membership;
  /** The major version of Postgres. */
  readonly pgVersion: number;
  /** Safekeepers that a person has declared gone, so that `restore` does not wait for them. */
  readonly gone: readonly SafekeeperId[];
}

/** What a safekeeper needs to create the seed. The system id stays 0 until the first compute connects and sends the real one. */
export function seedSettings({ lsn, relayUntilLsn, membership, pgVersion }: Seed) {
  const server = { pgVersion: pgVersion * 10_000, systemId: 0n, walSegmentSize: SEGMENT_BYTES };
  return { membership, server, startLsn: lsn, commitLsn: relayUntilLsn ?? lsn };
}

/** The term to enter in the seed's term history. A relay gets term 0, so that nobody mistakes it for a replica with WAL of its own. */
export function writerOf({ relayUntilLsn, term }: Seed): Term {
  return relayUntilLsn === undefined ? term : INITIAL_TERM;
}

/** Whether the replica is this seed, and no compute was elected on it. */
export function isSeed(status: ReplicaStatus, { lsn, relayUntilLsn }: Pick<Seed, 'lsn' | 'relayUntilLsn'>): boolean {
  const { timelineStartLsn, flushLsn, termHistory = [] } = status;
  return timelineStartLsn === lsn && flushLsn === (relayUntilLsn ?? lsn) && termHistory.length <= 1 && !hasWal(status);
}

/** Whether the replica is a relay that begins at the seed's LSN, regardless of where the relay's WAL ends. */
export function isRelayFrom(status: ReplicaStatus, { lsn }: Pick<Seed, 'lsn'>): boolean {
  return isRelay(status) && isSeed(status, { lsn, relayUntilLsn: status.flushLsn });
}

/** Whether a compute was elected on the seed. */
export function hasGoneOn(status: ReplicaStatus, { lsn }: Pick<Seed, 'lsn'>): boolean {
  return status.timelineStartLsn === lsn && (hasWal(status) || (status.termHistory ?? []).length > 1);
}

/** Whether the replica has usable WAL after `lsn`, which a seed at `lsn` would cut off. WAL of another history does not count. */
export function isBeyond(
  status: ReplicaStatus,
  { lsn, foreignTerm }: Pick<Seed, 'lsn' | 'foreignTerm'>,
  history: History | undefined,
): boolean {
  const isOther = history !== undefined && relate(history, status).kind === 'Other';
  return hasWal(status) && !isOther && soundEnd(history, status) > lsn && status.lastLogTerm !== foreignTerm;
}

/**
 * Whether a peer has usable WAL after the end of the seed or relay that is to be created. A relay's end is the end of the WAL that it
 * serves from remote storage.
 */
export function isPeerInTheWay(peer: ReplicaStatus, seed: Seed, history: History | undefined): boolean {
  return isBeyond(peer, { ...seed, lsn: seed.relayUntilLsn ?? seed.lsn }, history);
}

/**
 * Why `restore` must not create the seed that the pod's roster asks for; undefined if it may. The roster may be outdated, and a compute may
 * have written WAL since. The seed would lack that WAL, but could still vote in elections.
 */
export function objectionToSeed(
  seed: Seed,
  own: { readonly id: SafekeeperId; readonly status: ReplicaStatus | undefined },
  peers: Observation,
  history: History | undefined,
): { readonly isFinal: boolean; readonly message: string } | undefined {
  const statuses = new Map([[own.id, own.status]]);
  // A peer may respond "deleted" only because the rescue has excluded it. In a timeline without membership generations, the rescue excludes
  // every member that has neither a replica nor a seal. So in such a timeline, treat "deleted" as "not found".
  for (const { id, answer } of (seed.membership.generation === 0 ? withoutTraces(peers) : peers).values()) {
    if (id === own.id || seed.gone.includes(id)) continue;
    if (answer.kind !== 'Status' && answer.kind !== 'NotFound')
      return { isFinal: false, message: `safekeeper ${id} has not reported whether it has the timeline` };
    statuses.set(id, answer.kind === 'Status' ? answer.status : undefined);
  }
  for (const [id, status] of statuses) {
    const hasMore =
      status !== undefined &&
      ((id === own.id ? isBeyond : isPeerInTheWay)(status, seed, history) || hasGoneOn(status, seed));
    if (hasMore)
      return {
        isFinal: true,
        message: `safekeeper ${id} has WAL after ${formatLsn(seed.lsn)}, or has already elected a compute`,
      };
  }
  return undefined;
}

const BORROWED_HOST = 'rescue.invalid';

/**
 * A temporary membership configuration, which lets a rescue create a replica on a safekeeper that has a tombstone for the timeline. The
 * code calls this configuration *borrowed*.
 * - The generation is 1, because a safekeeper overrides a tombstone only for a generation above 0.
 * - `members` is empty on purpose. A compute's walproposer would adopt any listed members, and wait for them for ever. An empty list merely
 *   makes the walproposer restart.
 * - `newMembers` has only a made-up host, by which `isBorrowed` recognizes this configuration.
 */
export function borrowedBy(id: SafekeeperId): Membership {
  return { generation: generation(1), members: [], newMembers: [{ id, host: BORROWED_HOST, pgPort: 0 }] };
}

/** Whether the configuration is from {@link borrowedBy}. Releases up to 0.2.0 put the marker host into `members`. */
export function isBorrowed({ members, newMembers }: Membership): boolean {
  return (newMembers ?? members)[0]?.host === BORROWED_HOST;
}

/**
 * A temporary start LSN for a seed. A safekeeper computes no digest of WAL that lies before a replica's start. So the operator lowers the
 * seed's start for a moment, to get digests of earlier WAL in remote storage. No real timeline begins at this LSN, so an operator that
 * finds this value knows that the true start has to be put back.
 */
export const LOWERED_START_LSN = toLsn(1n);

/**
 * Hides the rescue's own temporary changes in a safekeeper's response. "Deleted", which an exclusion causes, becomes "not found". A seed's
 * temporary configuration (`borrowedBy`) and temporary start (`LOWERED_START_LSN`) are replaced with the true values.
 */
export function withoutTrace(answer: Answer): Answer {
  if (answer.kind === 'Deleted') return { kind: 'NotFound', isExcluded: true };
  if (answer.kind === 'Status' && answer.status.timelineStartLsn === LOWERED_START_LSN) {
    const timelineStartLsn = answer.status.termHistory?.[0]?.lsn ?? answer.status.flushLsn;
    return { kind: 'Status', status: { ...answer.status, timelineStartLsn, hasLoweredStart: true } };
  }
  if (answer.kind !== 'Status' || !isBorrowed(answer.status.membership)) return answer;
  return { kind: 'Status', status: { ...answer.status, membership: NO_MEMBERSHIP, hasBorrowedGeneration: true } };
}

export function withoutTraces(observation: Observation): Observation {
  return new Map([...observation].map(([id, reading]) => [id, { ...reading, answer: withoutTrace(reading.answer) }]));
}
