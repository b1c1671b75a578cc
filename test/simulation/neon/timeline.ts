import type { Compute, Connection } from './compute.ts';
import { commonLength, EMPTY_LOG, type Log, prefixOf } from './log.ts';
import type { Membership } from './membership.ts';
import type { Safekeeper } from './safekeeper.ts';

export const TENANT_ID = '1'.repeat(32);

export function timelineId(number: number): string {
  return (Math.imul(number, 0x9e3779b1) >>> 0).toString(16).padStart(8, '0').repeat(4);
}

/** The truth about a timeline, which no part of a real system has. */
export class Timeline {
  readonly id: string;
  readonly name: string;
  tenantId = TENANT_ID;
  /** Where it belongs. With generation 0 only people know that. */
  membership: Membership;
  /** `neon.safekeepers` of its computes. */
  computeList: readonly number[];
  compute: Compute | undefined;
  /** The connections of a compute whose machine has died, until the safekeepers' read timeout. */
  deadConnections = new Map<number, Connection>();
  /** What clients were told is committed. */
  acknowledged: Log = { history: [{ term: 1, start: 0 }], end: 1 };
  /** The same, in histories that another has replaced, until a person accepts that. */
  replaced: Log[] = [];
  /** In any history, also one that was given up. */
  furthestCommit = 1;
  /** For each safekeeper: how much of that was counted as stored there, and the last term in which it has voted. */
  readonly promises = new Map<number, { stored: number; term: number }>();
  /** End of the whole segments in remote storage; undefined without one. */
  remoteEnd: number | undefined;
  /** Whose bytes these segments have. */
  remoteLog: Log | undefined;
  /** Wall time at which the last of them was uploaded. */
  remoteAtMs: number | undefined;
  /** The whole segments from before each new beginning. The segment of that beginning has zeros up to it. */
  readonly earlierRemote: Log[] = [];
  /** The last record of this log changes no data. No client has waited for it, so it is not acknowledged. */
  emptyRecord: Log | undefined;
  /** Any eight bytes in the middle of a record. */
  rowBytes = 'some row';
  deletedAtMs: number | undefined;
  /** It was wiped on purpose, and a script tries to create one with the same id. */
  isWantedAgain = false;
  /** Safekeepers on which the control plane still has to delete or exclude it. */
  readonly pendingRemovals = new Set<number>();
  /** A leader was elected without acknowledged commits. */
  hasLostCommits = false;
  /** It stays set when a person accepts the loss. */
  hasEverForked = false;
  hasAcceptedLoss = false;
  /** Where the last rescue with seeds has let it go on, unless a survivor was copied since. */
  seededAt = 0;
  /** Where the log begins that a person has last accepted. */
  acceptedStart = 0;
  /** No pageserver can serve it, and its status says so. */
  isGivenUp = false;

  constructor(number: number, membership: Membership) {
    this.id = timelineId(number);
    this.name = `t${number}`;
    this.membership = membership;
    this.computeList = membership.members;
  }

  get members(): readonly number[] {
    return this.membership.members;
  }

  get isDeleted(): boolean {
    return this.deletedAtMs !== undefined;
  }

  /** As the safekeeper lists them. */
  connectionsTo({ id, process }: Pick<Safekeeper, 'id' | 'process'>): Connection[] {
    const dead = this.deadConnections.get(id);
    return [dead?.process === process && dead, this.compute?.connections.get(id)].flatMap((each) =>
      each && !each.isHidden ? each : [],
    );
  }

  /** The WAL in remote storage that a reader gets from this position on. */
  remoteFrom(position: number): Log {
    const all = [...this.earlierRemote, prefixOf(this.remoteLog ?? EMPTY_LOG, this.remoteEnd ?? 0)];
    return all.findLast(({ history }) => (history[0]?.start ?? 0) <= position) ?? EMPTY_LOG;
  }

  promiseOf(id: number): { stored: number; term: number } {
    if (!this.promises.has(id)) this.promises.set(id, { stored: 0, term: 0 });
    return this.promises.get(id)!;
  }

  acknowledge(log: Log): void {
    if (this.heldIn(log) === log.end) return;
    if (this.heldIn(log) < this.acknowledged.end) {
      this.replaced.push(this.acknowledged);
      this.hasLostCommits = this.hasEverForked = true;
    }
    this.goOnWith(log);
  }

  /** Members owe only what this log has, too. */
  goOnWith(log: Log): void {
    const shared = this.heldIn(log);
    for (const promise of this.promises.values()) promise.stored = Math.min(promise.stored, shared);
    this.acknowledged = log;
    this.furthestCommit = Math.max(this.furthestCommit, log.end);
  }

  /** How many acknowledged records the log has. */
  heldIn(log: Log): number {
    return commonLength(log, this.acknowledged);
  }
}
