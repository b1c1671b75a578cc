import { assert } from '../base/assert.ts';
import type { Brand } from '../base/brand.ts';
import type { SafekeeperId } from './ids.ts';

/** Version of a membership configuration: unsigned 32 bit. 0 means that the timeline has none. */
export type Generation = Brand<number, 'Generation'>;

export const INVALID_GENERATION = 0 as Generation;
const U32_MAX = 2 ** 32 - 1;

/** The number must be an unsigned 32-bit integer. */
export function generation(value: number): Generation {
  assert(Number.isInteger(value) && value >= 0 && value <= U32_MAX, 'a generation is an unsigned 32-bit integer');
  return value as Generation;
}

/** A safekeeper in a membership configuration. Computes reach it at `host` and `pgPort`. */
export interface Member {
  readonly id: SafekeeperId;
  readonly host: string;
  readonly pgPort: number;
}

/**
 * `newMembers` is set in a joint configuration, while the members are being changed. Both sets then need their own
 * quorum.
 */
export interface Membership {
  readonly generation: Generation;
  readonly members: readonly Member[];
  readonly newMembers: readonly Member[] | null;
}

/** Neon's default number of members. */
export const USUAL_MEMBER_COUNT = 3;

export const NO_MEMBERSHIP: Membership = { generation: INVALID_GENERATION, members: [], newMembers: null };

export function isMember(membership: Membership, id: SafekeeperId): boolean {
  return [...membership.members, ...(membership.newMembers ?? [])].some((member) => member.id === id);
}

/** The smallest number of members that is a majority of `memberCount`. */
export function quorumSize(memberCount: number): number {
  return Math.floor(memberCount / 2) + 1;
}

/**
 * The *witness bound*: how many witnesses a recovery must read, such as 2 of 3, or 3 of 5. With that many witnesses, every possible
 * majority of the members includes at least one witness. So every acknowledged WAL record is on a witness, and every elected compute had
 * the vote of a witness ("The witness bound" in docs/internals/recovery.md).
 */
export function witnessBound(memberCount: number): number {
  return memberCount - quorumSize(memberCount) + 1;
}

/** Whether `ids` contains a majority of every set of members. */
export function areMajority(ids: readonly SafekeeperId[], sets: readonly (readonly SafekeeperId[])[]): boolean {
  return sets.every((set) => set.filter((id) => ids.includes(id)).length >= quorumSize(set.length));
}
