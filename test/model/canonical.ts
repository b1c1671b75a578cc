import {
  ACCEPTOR_BYTES,
  ACCEPTORS_AT,
  type Bounds,
  CHANGE_MEMBERS_AT,
  has,
  type Layout,
  layoutOf,
  OLD_DISK_AT,
  PROPOSER_MEMBERS_AT,
  TASK_MEMBERS_AT,
} from './layout.ts';
import type { State } from './state.ts';

/** Maps all states that differ only in the order of members, proposers and tasks to one of them. */
export class Canonical {
  private best: Uint8Array;
  private candidate: Uint8Array;
  /** Entry i of each is the new index of member i. */
  private readonly renamings: readonly Uint8Array[];
  private readonly masks: readonly Uint8Array[];
  /** Only members with the same role can be exchanged. */
  private readonly roles: readonly number[];
  private readonly order: Int32Array;
  /** By the results of comparing each two members. */
  private readonly sorting: (readonly number[] | undefined)[];
  private readonly bounds: Bounds;
  private readonly layout: Layout;
  private readonly memberCount: number;

  constructor(bounds: Bounds) {
    this.bounds = bounds;
    this.layout = layoutOf(bounds);
    this.memberCount = bounds.members;
    this.best = new Uint8Array(this.layout.sizeBytes);
    this.candidate = new Uint8Array(this.layout.sizeBytes);
    this.roles = rolesOf(this.layout);
    const keepsRoles = (renaming: number[]) => renaming.every((to, from) => this.roles[to] === this.roles[from]);
    this.renamings = permutationsOf(this.layout.members)
      .filter(keepsRoles)
      .map((renaming) => Uint8Array.from(renaming));
    this.masks = this.renamings.map(renamedMasks);
    this.order = new Int32Array(bounds.members);
    this.sorting = Array.from({ length: 3 ** ((bounds.members * (bounds.members - 1)) / 2) });
  }

  /** The bytes of the representative, valid until the next call: the smallest ones with sorted members. */
  of({ bytes }: State): Uint8Array {
    const { proposersAt, proposerBytes, tasksAt, taskBytes } = this.layout;
    let found = false;
    for (const at of this.sortingRenamings(bytes)) {
      this.candidate.set(bytes);
      // The first one renames nothing.
      if (at > 0) this.rename(bytes, this.renamings[at] as Uint8Array, this.masks[at] as Uint8Array);
      sortRecords(this.candidate, proposersAt, proposerBytes, this.bounds.proposers);
      sortRecords(this.candidate, tasksAt, taskBytes, this.bounds.recoveries);
      if (found && compare(this.candidate, this.best, 0, 0, this.best.length) >= 0) continue;
      const { best } = this;
      this.best = this.candidate;
      this.candidate = best;
      found = true;
    }
    return this.best;
  }

  /** The numbers of the renamings that sort the members by term and log. */
  private sortingRenamings(bytes: Uint8Array): readonly number[] {
    const { order } = this;
    let comparisons = 0;
    for (let member = 0; member < this.memberCount; member++) {
      const at = ACCEPTORS_AT + ACCEPTOR_BYTES * member;
      const rank = (order[member] = byte(bytes, at) * 256 + byte(bytes, at + 1));
      for (let other = 0; other < member; other++)
        comparisons = comparisons * 3 + Math.sign(rank - (order[other] as number)) + 1;
    }
    return (this.sorting[comparisons] ??= this.renamings.flatMap((each, at) => (this.isOrderedBy(each) ? [at] : [])));
  }

  private isOrderedBy(renaming: Uint8Array): boolean {
    for (let a = 0; a < this.memberCount; a++) {
      for (let b = 0; b < this.memberCount; b++) {
        const before = (this.order[a] as number) < (this.order[b] as number) && this.roles[a] === this.roles[b];
        if (before && byte(renaming, a) > byte(renaming, b)) return false;
      }
    }
    return true;
  }

  private rename(from: Uint8Array, renaming: Uint8Array, masks: Uint8Array): void {
    const to = this.candidate;
    for (let member = 0; member < this.memberCount; member++) {
      const renamed = byte(renaming, member);
      for (let field = 0; field < ACCEPTOR_BYTES; field++) {
        to[ACCEPTORS_AT + ACCEPTOR_BYTES * renamed + field] = byte(
          from,
          ACCEPTORS_AT + ACCEPTOR_BYTES * member + field,
        );
      }
    }
    to[OLD_DISK_AT] = renamed(byte(from, OLD_DISK_AT), renaming);
    const { proposersAt, proposerBytes, tasksAt, taskBytes, changeAt } = this.layout;
    for (let proposer = 0; proposer < this.bounds.proposers; proposer++) {
      const at = proposersAt + proposerBytes * proposer;
      to[at + 2] = byte(masks, byte(from, at + 2));
      renameEach(from, to, at + PROPOSER_MEMBERS_AT, renaming);
    }
    for (let task = 0; task < this.bounds.recoveries; task++) {
      const at = tasksAt + taskBytes * task;
      to[at + 1] = renamed(byte(from, at + 1), renaming);
      to[at + 2] = byte(masks, byte(from, at + 2));
      to[at + 3] = renamed(byte(from, at + 3), renaming);
      to[at + 6] = byte(masks, byte(from, at + 6));
      renameEach(from, to, at + TASK_MEMBERS_AT, renaming);
      renameEach(from, to, at + TASK_MEMBERS_AT + this.memberCount, renaming);
      if (changeAt > 0) renameEach(from, to, at + TASK_MEMBERS_AT + 2 * this.memberCount, renaming);
    }
    if (changeAt > 0) {
      to[changeAt + 1] = byte(masks, byte(from, changeAt + 1));
      renameEach(from, to, changeAt + CHANGE_MEMBERS_AT, renaming);
      renameEach(from, to, changeAt + CHANGE_MEMBERS_AT + this.memberCount, renaming);
    }
  }
}

/** Equal for members that are in the same sets. */
function rolesOf({ members, configurations }: Layout): number[] {
  const sets = configurations.flat();
  return members.map((member) => sets.reduce((role, set) => role * 2 + (has(set, member) ? 1 : 0), 0));
}

/** In lexicographic order. */
function permutationsOf(members: readonly number[]): number[][] {
  if (members.length === 0) return [[]];
  return members.flatMap((first) => {
    const others = members.filter((member) => member !== first);
    return permutationsOf(others).map((rest) => [first, ...rest]);
  });
}

function byte(bytes: Uint8Array, at: number): number {
  return bytes[at] as number;
}

/** Members are numbered from 1 in a task, 0 is nobody. */
function renamed(number: number, renaming: Uint8Array): number {
  return number === 0 ? 0 : byte(renaming, number - 1) + 1;
}

function renameEach(from: Uint8Array, to: Uint8Array, at: number, renaming: Uint8Array): void {
  for (let member = 0; member < renaming.length; member++) to[at + byte(renaming, member)] = byte(from, at + member);
}

function renamedMasks(renaming: Uint8Array): Uint8Array {
  const masks = new Uint8Array(1 << renaming.length);
  for (let mask = 0; mask < masks.length; mask++) {
    for (let member = 0; member < renaming.length; member++) {
      if ((mask & (1 << member)) !== 0) masks[mask] = byte(masks, mask) | (1 << byte(renaming, member));
    }
  }
  return masks;
}

/** Bubble sort, because there are few records. */
function sortRecords(bytes: Uint8Array, at: number, size: number, count: number): void {
  for (let end = count - 1; end > 0; end--) {
    for (let record = 0; record < end; record++) {
      const [a, b] = [at + size * record, at + size * (record + 1)];
      if (compare(bytes, bytes, a, b, size) <= 0) continue;
      for (let offset = 0; offset < size; offset++) {
        const held = byte(bytes, a + offset);
        bytes[a + offset] = byte(bytes, b + offset);
        bytes[b + offset] = held;
      }
    }
  }
}

function compare(a: Uint8Array, b: Uint8Array, aAt: number, bAt: number, size: number): number {
  for (let offset = 0; offset < size; offset++) {
    const difference = byte(a, aAt + offset) - byte(b, bAt + offset);
    if (difference !== 0) return difference;
  }
  return 0;
}
