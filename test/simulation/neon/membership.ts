/** A membership configuration. It is joint while it has `newMembers`. */
export interface Membership {
  readonly generation: number;
  /** In place of the members' own. */
  readonly host?: string;
  readonly members: readonly number[];
  readonly newMembers?: readonly number[] | undefined;
}

export const NO_MEMBERSHIP: Membership = { generation: 0, members: [] };

export function setsOf({ members, newMembers }: Membership): Array<readonly number[]> {
  return newMembers === undefined ? [members] : [members, newMembers];
}

export function allOf({ members, newMembers }: Membership): readonly number[] {
  return newMembers === undefined ? members : [...new Set([...members, ...newMembers])];
}

export function isMajority(set: readonly number[], counts: (id: number) => boolean): boolean {
  return set.filter(counts).length * 2 > set.length;
}

export function isQuorum(membership: Membership, counts: (id: number) => boolean): boolean {
  return setsOf(membership).every((set) => isMajority(set, counts));
}
