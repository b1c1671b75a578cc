import { term, type Term } from '../../src/domain/term.ts';

/** Index of a log in `Logs`, in one byte of a state. */
export type LogId = number;

/** The acceptor has lost its disk, and answers "not found". */
export const NO_LOG: LogId = 0;
/** A compute has created the timeline again, without its WAL. */
export const HOLLOW_LOG: LogId = 1;
/** Every acceptor's log before the first campaign: no records, in term 0. */
export const EMPTY_LOG: LogId = 2;
/** In place of a log that was read: the member did not answer. */
export const NO_ANSWER: LogId = 255;

/**
 * A term of the model, one byte: 16 for each second of a fence's 1,024, plus the rest. It keeps order, the next term and the
 * distance of fences, as long as no sixteen campaigns follow one fence.
 */
export type ModelTerm = number;

/** An entry of a log is the term plus this times the generation of the leader that wrote it. */
const ENTRIES_PER_GENERATION = 256;

const TERMS_PER_SECOND = 1024n;
const MODEL_TERMS_PER_SECOND = 16n;

/** The last second whose fence is not above this term. */
export function secondOf(value: ModelTerm): number {
  return Math.floor(value / Number(MODEL_TERMS_PER_SECOND));
}

export function toTerm(value: ModelTerm): Term {
  const rest = BigInt(value) % MODEL_TERMS_PER_SECOND;
  return term(BigInt(secondOf(value)) * TERMS_PER_SECOND + rest);
}

export function toModelTerm(value: bigint): ModelTerm {
  const rest = value % TERMS_PER_SECOND;
  const model = (value / TERMS_PER_SECOND) * MODEL_TERMS_PER_SECOND + rest;
  if (rest >= MODEL_TERMS_PER_SECOND || model > 255n) throw new Error(`term ${value} does not fit into the model`);
  return Number(model);
}

/**
 * All logs that occur, each once. A log of n records is the sequence of n + 1 terms in force where a record begins and
 * at the end: entry i is the last term of the term history that starts at or before record i, so record i was written
 * in term `log[i]`, and the last entry is last_log_term. Two logs hold the same record i exactly if they are equal up
 * to entry i. Leaders of two configurations may have the same term, so an entry also has the leader's generation, which
 * safekeepers and computes do not see. Results of operations are cached.
 */
export class Logs {
  private readonly logs: (readonly ModelTerm[])[] = [[], [0], [0]];
  private readonly ids = new Map<string, LogId>([['0', EMPTY_LOG]]);
  private readonly synced = new Int16Array(1 << 16).fill(-1);
  private readonly followed = new Int16Array(1 << 16).fill(-1);
  private readonly grown = new Int16Array(1 << 16).fill(-1);

  get(id: LogId): readonly ModelTerm[] {
    return this.logs[id] ?? [];
  }

  intern(log: readonly ModelTerm[]): LogId {
    const key = log.join();
    const known = this.ids.get(key);
    if (known !== undefined) return known;
    const id = this.logs.push(log) - 1;
    if (id >= NO_ANSWER) throw new Error(`more than ${NO_ANSWER} different logs: smaller bounds are needed`);
    this.ids.set(key, id);
    return id;
  }

  /** Number of its records. */
  length(id: LogId): number {
    return this.get(id).length - 1;
  }

  lastTerm(id: LogId): ModelTerm {
    return termOf(this.get(id).at(-1) ?? 0);
  }

  /** The terms of its records, then its last one. */
  terms(id: LogId): readonly ModelTerm[] {
    return this.get(id).map(termOf);
  }

  /** The log of a proposer that was elected in `term`: that of its best voter. */
  elected(best: LogId, term: ModelTerm, generation: number): LogId {
    return this.intern([...this.get(best).slice(0, -1), term + ENTRIES_PER_GENERATION * generation]);
  }

  /** One record more, in the log's last term. */
  appended(id: LogId): LogId {
    const known = this.grown[id] ?? -1;
    if (known >= 0) return known;
    const grown = this.intern([...this.get(id), this.get(id).at(-1) ?? 0]);
    this.grown[id] = grown;
    return grown;
  }

  /** The log of an aligned acceptor after one more record of its leader. */
  extended(acceptor: LogId, leader: LogId): LogId {
    const known = this.followed[acceptor * 256 + leader] ?? -1;
    if (known >= 0) return known;
    const own = this.get(acceptor).slice(0, -1);
    const longer = this.intern([...own, ...this.get(leader).slice(own.length, own.length + 2)]);
    this.followed[acceptor * 256 + leader] = longer;
    return longer;
  }

  /** The first `length` records. */
  prefix(id: LogId, length: number): LogId {
    return this.intern(this.get(id).slice(0, length + 1));
  }

  /** An acceptor's log after a leader has cut off the part that differs from its own. */
  truncated(acceptor: LogId, leader: LogId): LogId {
    const known = this.synced[acceptor * 256 + leader] ?? -1;
    if (known >= 0) return known;
    const [own, theirs] = [this.get(acceptor), this.get(leader)];
    let records = 0;
    const isSame = (at: number) => termOf(own[at] ?? 0) === termOf(theirs[at] ?? 0);
    while (records < own.length - 1 && records < theirs.length - 1 && isSame(records)) records++;
    const left = this.intern([...own.slice(0, records), ...theirs.slice(records, records + 1)]);
    this.synced[acceptor * 256 + leader] = left;
    return left;
  }

  /** Raft's order of logs, for voting proposers: the later last term, then the longer log. */
  isBetter(a: LogId, b: LogId): boolean {
    return (
      this.lastTerm(a) > this.lastTerm(b) || (this.lastTerm(a) === this.lastTerm(b) && this.length(a) > this.length(b))
    );
  }
}

function termOf(entry: number): ModelTerm {
  return entry % ENTRIES_PER_GENERATION;
}
