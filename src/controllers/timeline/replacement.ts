import type { ReplacementEntry } from '../../api/timeline-status.ts';
import { type SafekeeperId, sortedIds } from '../../domain/ids.ts';
import type { Members } from '../../domain/members/members.ts';
import { setKey } from '../../domain/members/recovery-members.ts';
import type { Planned } from '../../domain/recovery/recovery-plan.ts';
import type { Replacements } from '../../domain/members/replacement.ts';
import type { Replica } from '../../domain/replicas/replica-state.ts';
import type { MemberFacts } from '../../domain/replicas/timeline-facts.ts';
import type { SafekeeperHandle } from '../access/connection/safekeeper-handle.ts';
import { movesOf } from '../state/replacements.ts';
import type { TimelineRecord } from '../state/record.ts';
import type { ReconcileContext } from './steps.ts';

type Replaced = Pick<MemberFacts, 'replaced' | 'hasMoved' | 'computeHasList'>;

const NONE: Replaced = { replaced: [], hasMoved: false, computeHasList: false };

/** Which members were replaced, and how far the replacement has got. */
export function learnReplacement(context: ReconcileContext, { members, replicas }: Planned): Replaced {
  const { replaced, hasMoved, computeHasList, isConfigured } = context.record.memberFacts;
  const before = { replaced, hasMoved, computeHasList };
  if (members !== undefined && members.membership.generation > 0) return learnMigration(context, members) ?? before;
  if (members === undefined || isConfigured) return before;
  const { former = [] } = members;
  if (former.length === 0) return NONE;
  const successors = former.map(
    (id) => replicas.find((replica) => replica.id === context.cluster.spec.replace.get(id))?.status,
  );
  const isSame = setKey([replaced]) === setKey([former]);
  return {
    replaced: sortedIds(former),
    hasMoved: successors.every((status) => status !== undefined) || (isSame && hasMoved),
    // A compute that is connected to all successors must have an updated `neon.safekeepers`, because the old value did not name them.
    computeHasList: successors.every((status) => (status?.computes ?? 0) > 0) || (isSame && computeHasList),
  };
}

/**
 * Which members a migration by the storage controller replaces, and how far the migration has got. A member counts as replaced as soon as
 * `spec.replace` or `spec.drain` names it.
 */
function learnMigration(
  { key, record, cluster: { spec, migrations } }: ReconcileContext,
  members: Members,
): Replaced | undefined {
  if (migrations === undefined) return undefined;
  const moves = movesOf(spec);
  const [current = [], next = current] = members.sets;
  const begun = begunMoves(record, moves, members);
  const isTold = migrations.isConfirmed(key, current) || record.memberFacts.computeHasList;
  const leaving = [...moves].flatMap(([id, by]) =>
    current.includes(id) || (begun.includes(id) && next.includes(by)) ? [id] : [],
  );
  // A person may remove a safekeeper from `spec.replace` or `spec.drain` after its migration has begun. The safekeeper still counts as
  // replaced until the storage controller has finished or aborted that migration.
  const undone = members.sets.length > 1 || !isTold ? begun.filter((id) => !moves.has(id)) : [];
  const replaced = sortedIds([...leaving, ...undone]);
  const hasMoved = replaced.every((id) => !current.includes(id));
  return replaced.length === 0 ? NONE : { replaced, hasMoved, computeHasList: hasMoved && isTold };
}

/**
 * The safekeepers that the timeline has begun to migrate away from.
 *
 * The previous operator process may have stopped before it recorded a migration. Such a migration is recognized by its result: the
 * successor is a member, and the old safekeeper is not. The operator then requests the migration again, so that the storage controller
 * tells the computes about the new members.
 */
export function begunMoves(
  { memberFacts, isInherited }: TimelineRecord,
  moves: Replacements,
  { sets: [current = []], membership }: Members,
): SafekeeperId[] {
  // Whether the safekeeper may be a former member. If the operator has no record of the earlier members, it assumes so for every
  // safekeeper. The exception is generation 1, at which the members have never changed.
  const mayHaveLeft = (id: SafekeeperId) =>
    memberFacts.members.includes(id) || (memberFacts.members.length === 0 && isInherited && membership.generation > 1);
  const unseen = [...moves].flatMap(([id, by]) =>
    current.includes(by) && !current.includes(id) && mayHaveLeft(id) ? [id] : [],
  );
  return sortedIds([...memberFacts.replaced, ...unseen]);
}

/** The entry `status.replacement`: which members were replaced, and the value of `neon.safekeepers` that the compute needs now. */
export function replacementEntry(
  { record, cluster, status }: ReconcileContext,
  { members, replicas }: Planned,
): ReplacementEntry | undefined {
  const { replaced, hasMoved, computeHasList } = record.memberFacts;
  if (replaced.length === 0) return undefined;
  const configured = (members?.membership.newMembers ?? members?.membership.members ?? []).map(({ id }) => id);
  const list = computeList(
    configured.length > 0 ? configured : record.memberFacts.members,
    replicas,
    cluster.safekeepers,
  );
  return {
    safekeepers: replaced.map(Number),
    hasMoved,
    computeHasList,
    neonSafekeepers: members === undefined ? (status.replacement?.neonSafekeepers ?? list) : list,
    problem: record.verdict?.migrationProblem,
  };
}

/**
 * Builds the value of the compute's setting `neon.safekeepers`.
 *
 * The operator learns a safekeeper's advertised address only while a compute is connected to that safekeeper, so some addresses may be
 * unknown. If all known addresses are the safekeeper's host name plus one common port, the unknown ones are assumed to follow that pattern.
 * Otherwise they become placeholders for a person to fill in.
 */
export function computeList(
  ids: readonly SafekeeperId[],
  replicas: readonly Replica[],
  safekeepers: ReadonlyMap<SafekeeperId, Pick<SafekeeperHandle, 'peerUrl'>>,
): string {
  const advertised = replicas.flatMap(({ status }) => [...(status?.pgAddresses ?? [])]);
  const addresses = new Map(advertised.filter(([, address]) => address !== ''));
  const hostOf = (id: SafekeeperId) => {
    const url = safekeepers.get(id)?.peerUrl ?? '';
    // The URL is empty for a safekeeper that has been down since spec.discovery was changed.
    return URL.canParse(url) ? new URL(url).hostname : undefined;
  };
  const known = ids.flatMap((id) => {
    const address = addresses.get(id);
    return address === undefined ? [] : [{ host: hostOf(id), address }];
  });
  const ports = new Set(known.map(({ host, address }) => (address.startsWith(`${host}:`) ? portOf(address) : '')));
  const [port = ''] = ports;
  const derive = (id: SafekeeperId) => {
    const host = hostOf(id);
    return ports.size === 1 && port !== '' && host !== undefined ? `${host}:${port}` : `ADDRESS-OF-SAFEKEEPER-${id}`;
  };
  return ids.map((id) => addresses.get(id) ?? derive(id)).join(',');
}

function portOf(address: string): string {
  return address.slice(address.lastIndexOf(':') + 1);
}
