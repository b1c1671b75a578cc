import { formatLsn, type Lsn, lsn as toLsn, SEGMENT_BYTES } from '../lsn.ts';
import type { SafekeeperId } from '../ids.ts';
import { generation, type Membership, NO_MEMBERSHIP } from '../membership.ts';
import type { Answer, Observation, ReplicaStatus } from '../observation.ts';
import { hasWal, type History, relate, soundEnd } from '../history/history.ts';
import { INITIAL_TERM, type Term } from '../term.ts';

// Seeds and relays ("A rescue" in docs/internals/rescue.md). A seed is a replica without WAL that begins at the
// pageserver's position.

/** `Seed.lastCommitUs` if the pageserver has no commit of the timeline. */
export const NO_COMMIT = 0n;

export interface Seed {
  readonly lsn: Lsn;
  /** If set, the seed is a relay: it claims the WAL up to here, and its safekeeper serves that WAL from remote storage. */
  readonly relayUntilLsn: Lsn | undefined;
  /**
   * If set, `restore` lists remote storage first, and creates a relay instead of the seed if it finds later WAL there.
   */
  readonly isProbe?: boolean | undefined;
  /**
   * Only for a probe. Remote WAL is used only if its last commit before `lsn` has this time, which is that of the
   * pageserver's last commit.
   */
  readonly lastCommitUs?: bigint | undefined;
  /** The term of the compute that wrote last, as far as that is known. The seed names it as its writer, and has no higher term. */
  readonly term: Term;
  /** The term of a compute that has started on outdated replicas, and written another history there. */
  readonly foreignTerm: Term | undefined;
  readonly membership: Membership;
  /** The major version of Postgres. */
  readonly pgVersion: number;
  /** Members that a person has given up. */
  readonly gone: readonly SafekeeperId[];
}

/** What a safekeeper needs to create the seed. The system id stays 0 until the first compute connects and sends the real one. */
export function seedSettings({ lsn, relayUntilLsn, membership, pgVersion }: Seed) {
  const server = { pgVersion: pgVersion * 10_000, systemId: 0n, walSegmentSize: SEGMENT_BYTES };
  return { membership, server, startLsn: lsn, commitLsn: relayUntilLsn ?? lsn };
}

/** The term that the seed names as its last writer. A relay names none, so that nobody takes it for a replica with WAL. */
export function writerOf({ relayUntilLsn, term }: Seed): Term {
  return relayUntilLsn === undefined ? term : INITIAL_TERM;
}

export function isRelay(status: ReplicaStatus): boolean {
  return status.flushLsn > status.timelineStartLsn && !hasWal(status);
}

/** Whether the replica is this seed, and no compute was elected on it. */
export function isSeed(status: ReplicaStatus, { lsn, relayUntilLsn }: Pick<Seed, 'lsn' | 'relayUntilLsn'>): boolean {
  const { timelineStartLsn, flushLsn, termHistory = [] } = status;
  return timelineStartLsn === lsn && flushLsn === (relayUntilLsn ?? lsn) && termHistory.length <= 1 && !hasWal(status);
}

/** Whether the replica is a relay that begins at the seed, however far it reaches. */
export function isRelayFrom(status: ReplicaStatus, { lsn }: Pick<Seed, 'lsn'>): boolean {
  return isRelay(status) && isSeed(status, { lsn, relayUntilLsn: status.flushLsn });
}

/** Whether a compute was elected on the seed. */
export function hasGoneOn(status: ReplicaStatus, { lsn }: Pick<Seed, 'lsn'>): boolean {
  return status.timelineStartLsn === lsn && (hasWal(status) || (status.termHistory ?? []).length > 1);
}

/** Whether the replica has WAL of the timeline that the seed would cut off. */
export function isBeyond(
  status: ReplicaStatus,
  { lsn, foreignTerm }: Pick<Seed, 'lsn' | 'foreignTerm'>,
  history: History | undefined,
): boolean {
  const isOther = history !== undefined && relate(history, status).kind === 'Other';
  return hasWal(status) && !isOther && soundEnd(history, status) > lsn && status.lastLogTerm !== foreignTerm;
}

/**
 * Why `restore` must not create the seed that its roster names; undefined if it may. The roster may be old. The
 * timeline may then have gone on, and the seed would vote without that WAL.
 */
export function objectionToSeed(
  seed: Seed,
  own: { readonly id: SafekeeperId; readonly status: ReplicaStatus | undefined },
  peers: Observation,
  history: History | undefined,
): { readonly isFinal: boolean; readonly message: string } | undefined {
  const statuses = new Map([[own.id, own.status]]);
  // Without generations, a peer's "deleted" is no deletion: the rescue itself has excluded the members that had neither
  // a replica nor a seal.
  for (const { id, answer } of (seed.membership.generation === 0 ? withoutTraces(peers) : peers).values()) {
    if (id === own.id || seed.gone.includes(id)) continue;
    if (answer.kind !== 'Status' && answer.kind !== 'NotFound')
      return { isFinal: false, message: `safekeeper ${id} has not reported whether it has the timeline` };
    statuses.set(id, answer.kind === 'Status' ? answer.status : undefined);
  }
  const end = { ...seed, lsn: seed.relayUntilLsn ?? seed.lsn };
  for (const [id, status] of statuses) {
    const hasMore =
      status !== undefined && (isBeyond(status, id === own.id ? seed : end, history) || hasGoneOn(status, seed));
    if (hasMore) return { isFinal: true, message: `safekeeper ${id} has the timeline from ${formatLsn(seed.lsn)} on` };
  }
  return undefined;
}

const BORROWED_HOST = 'rescue.invalid';

/**
 * The temporary, or *borrowed*, configuration that lets a safekeeper create a seed despite a tombstone. A safekeeper overrides a
 * tombstone only for a generation above 0. The configuration has no members on purpose. A walproposer would adopt any members
 * that it names, and wait for them for ever. If it names none, the walproposer merely restarts. `newMembers` only marks the
 * configuration as borrowed.
 */
export function borrowedBy(id: SafekeeperId): Membership {
  return { generation: generation(1), members: [], newMembers: [{ id, host: BORROWED_HOST, pgPort: 0 }] };
}

/** Whether the configuration is from {@link borrowedBy}. Releases up to 0.2.0 put the marker host into `members`. */
export function isBorrowed({ members, newMembers }: Membership): boolean {
  return (newMembers ?? members)[0]?.host === BORROWED_HOST;
}

/**
 * The start LSN that a seed has for a moment, while it reads remote WAL from before its true start. The start has to be lowered
 * because a safekeeper hashes nothing before the start of its timeline. No real timeline begins at this LSN, so the value also
 * shows that the true start has to be put back.
 */
export const LOWERED_START_LSN = toLsn(1n);

/**
 * A safekeeper's response without the effects of the rescue itself. The tombstone of an exclusion becomes "not found",
 * and a borrowed configuration and a lowered start are undone.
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
