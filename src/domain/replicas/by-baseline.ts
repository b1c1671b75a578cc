import {
  beginsEarlier,
  beginsLater,
  hasWal,
  type History,
  historyOf,
  isRelay,
  latestOf,
  type Log,
  relate,
  writerAt,
} from '../history/history.ts';
import { type Baseline, baselineFrom } from '../history/baseline.ts';
import { withNewHorizons } from '../history/old-horizons.ts';
import { lastUpTo } from '../fingerprint.ts';
import { formatLsn, INVALID_LSN, maxLsn, minLsn } from '../lsn.ts';
import { generation, witnessBound } from '../membership.ts';
import type { ReplicaStatus } from '../observation.ts';
import { isWitness, type Replica, type Witness } from './replica-state.ts';

// Judges replicas by the baseline, and extends the baseline by new commits. If all replicas were rolled back, or a compute has created them
// all again, they agree with each other. Only the baseline then shows that commits are missing
// ("One history" in docs/internals/histories.md).

/** Says how the log contradicts the baseline, so that its replica must not vote. Undefined if the log fits the baseline. */
export function findContradiction(baseline: Baseline, log: Log): string | undefined {
  const { kind, sharedLsn } = relate(baseline, log);
  if (beginsLater(log, baseline)) return describeLaterStart(log, baseline);
  if (beginsEarlier(log, baseline))
    return 'it is from before the timeline was rescued or created again, and has another history';
  if (kind === 'Other')
    return `from ${formatLsn(sharedLsn)} on, it has another history: its WAL differs from the committed WAL`;
  if (sharedLsn >= baseline.commitLsn) return undefined;
  return `its WAL ends at ${formatLsn(sharedLsn)}, though all members once had the commits up to ${formatLsn(baseline.commitLsn)}`;
}

/**
 * Compares the replicas that look intact with the history that the operator has stored (`baseline`). Marks as hollow those that contradict
 * that history. Also marks those that lack its last commit, if they are too many to be merely lagging. `voters` are the members that vote
 * in a compute's election.
 */
export function judgeByBaseline(
  baseline: Baseline | undefined,
  replicas: readonly Replica[],
  voters: readonly Replica['id'][],
): readonly Replica[] {
  if (baseline === undefined) return replicas;
  if (baseline.joinedLsn !== undefined)
    return doubt(
      replicas,
      () => "the pageserver has appended this replica's WAL to WAL of another history, so the database is corrupt",
    );
  const replaced =
    baseline.replacedBytes === undefined
      ? undefined
      : 'a compute has begun another history of WAL on it, and that history lacks the last commits of the previous history';
  const single = doubt(
    replicas,
    ({ status }) => findContradiction(baseline, status) ?? replaced ?? describeSide(baseline, status),
  );
  // A single replica may differ from the stored history (`baseline`) in two harmless ways:
  // - Its WAL begins later. A compute may have created the replica again, and filled it.
  // - Its membership generation is older. The newest configuration may not have reached it yet.
  // So these differences make replicas hollow only if every replica that looks intact has one of them.
  const oneHasAll = single.some((each) => isWitness(each) && describeMissing(each.status, baseline) === undefined);
  const judged = oneHasAll ? single : doubt(single, ({ status }) => describeMissing(status, baseline));
  // A majority of the members once had the baseline's last commit, so only a minority can lack it merely by lagging: one member of three,
  // for example. If more witnesses lack the commit, some of them must have lost WAL. It is unknown which, so all witnesses that lack the
  // commit are marked as hollow.
  const { owedLsn = INVALID_LSN, endLsn } = baseline;
  const isBehind = (log: Log) => relate(baseline, log).kind === 'Prefix' || log.flushLsn < owedLsn;
  const behind = judged.filter((each) => isWitness(each) && voters.includes(each.id) && isBehind(each.status));
  if (voters.length === 0 || behind.length < witnessBound(voters.length)) return judged;
  const message = `too few members have the WAL up to ${formatLsn(maxLsn(endLsn, owedLsn))}, which was committed`;
  return doubt(judged, (witness) => (behind.includes(witness) ? message : undefined));
}

/**
 * Adds the intact replicas' new commits to the stored history (the baseline). Then compares the replicas with the baseline once more,
 * because they may contradict each other in the WAL that was just added.
 */
export function extendBaseline(
  known: Baseline | undefined,
  replicas: readonly Replica[],
  wallTimeMs: number,
): { readonly baseline: Baseline | undefined; readonly replicas: readonly Replica[] } {
  // Normally only intact replicas extend the baseline. But when Neon has switched to a new history and lost commits (`replacedBytes`), the
  // replicas of the new history count as hollow until a person accepts the loss. Add their commits too, so that the operator notices if
  // these are lost later.
  const isFollowed = (log: Log) =>
    known?.replacedBytes !== undefined && hasWal(log) && relate(known, log).kind === 'Extension';
  const logs = replicas.flatMap(({ state, status }) =>
    status !== undefined && !isRelay(status) && (state === 'Present' || isFollowed(status)) ? status : [],
  );
  const latest = latestOf(logs);
  if (latest === undefined) return { baseline: known, replicas };
  const agreed = historyOf(latest);
  const furthest = logs
    .filter((log) => log.commitLsn > latest.commitLsn && relate(agreed, log).kind !== 'Other')
    .reduce((far, log) => (log.commitLsn > far.commitLsn ? log : far), latest);
  const read = baselineFrom(furthest, wallTimeMs);
  if (known !== undefined && read.endLsn < known.endLsn) return { baseline: known, replicas };
  const isNews = known === undefined || read.endLsn > known.endLsn || known.terms.length === 0;
  const { endLsn, term, terms } = isNews ? read : known;
  const startLsn = known === undefined || known.endLsn === INVALID_LSN ? read.startLsn : known.startLsn;
  // `readAtMs` is the last time at which the timeline's commits were known to end at `endLsn`. If no new commit was found, advance
  // `readAtMs` only if enough replicas were read. An unread replica may have later commits.
  const readAtMs = isNews || logs.length >= witnessBound(replicas.length) ? wallTimeMs : known.readAtMs;
  const reached = logs.filter((log) => relate(read, log).kind !== 'Other');
  const fingerprint = lastUpTo(endLsn, [known?.fingerprint, ...reached.map((log) => soundFingerprint(read, log))]);
  const baseline = { ...(known ?? read), startLsn, endLsn, term, terms, readAtMs, fingerprint };
  const isOther = ({ status }: Witness) => relate(baseline, status).kind === 'Other';
  return {
    baseline,
    replicas: doubt(replicas, (each) => (isOther(each) ? findContradiction(baseline, each.status) : undefined)),
  };
}

/**
 * The replica's latest fingerprint (a digest of some of its WAL) that lies within the WAL which the replica shares with `history`. Later
 * fingerprints are ignored, because a newer term may have overwritten the WAL that they cover.
 */
function soundFingerprint(history: History, log: Log) {
  return lastUpTo(relate(history, log).sharedLsn, log.fingerprints);
}

/**
 * Updates the baseline with what all members have in common: start LSN, commit position and generation. Every member must be in
 * `witnesses`. If the members report different start LSNs, the start is stored as unknown. That can happen if a compute has created one
 * replica again, while another replica comes from an old version of Neon that did not store the start.
 */
export function withAllMembers(baseline: Baseline, witnesses: readonly Witness[]): Baseline {
  const statuses = witnesses.map(({ status }) => status);
  const [startLsn = INVALID_LSN, other] = new Set(statuses.map((status) => historyOf(status).startLsn));
  // A safekeeper that restarts keeps its WAL, but may report a lower commit position than before. The baseline's `commitLsn` must not go
  // down because of that. So a member's WAL up to the stored `commitLsn` still counts as committed.
  const committedBy = ({ commitLsn, flushLsn }: Log) => maxLsn(commitLsn, minLsn(baseline.commitLsn, flushLsn));
  return {
    ...withNewHorizons(baseline, statuses),
    startLsn: other === undefined ? startLsn : INVALID_LSN,
    commitLsn: statuses.map(committedBy).reduce(minLsn, baseline.endLsn),
    generation: generation(Math.min(...statuses.map(({ membership }) => membership.generation))),
  };
}

function doubt(replicas: readonly Replica[], whyHollow: (witness: Witness) => string | undefined): readonly Replica[] {
  return replicas.map((replica) => {
    const message = isWitness(replica) ? whyHollow(replica) : undefined;
    return message === undefined ? replica : { ...replica, state: 'Hollow', message };
  });
}

/**
 * Whether a compute has created the timeline again. The replica's WAL then begins later than the baseline, namely at the position that the
 * pageserver had at that time.
 */
export function isCreatedAgain({ timelineStartLsn }: Log, { startLsn }: Baseline): boolean {
  return startLsn !== INVALID_LSN && timelineStartLsn > startLsn;
}

function describeSide({ conflict, endLsn }: Baseline, { termHistory = [], flushLsn }: Log): string | undefined {
  if (conflict === undefined) return undefined;
  if (conflict[0]?.term === conflict[1]?.term)
    return `two computes have committed different WAL after ${formatLsn(endLsn)}, in the same term`;
  const writer = flushLsn > endLsn ? writerAt(termHistory, endLsn) : undefined;
  return `two histories of WAL were committed after ${formatLsn(endLsn)}, and this replica has ${writer === undefined ? 'neither' : `the history of term ${writer.term}`}`;
}

function describeLaterStart({ timelineStartLsn }: Log, { startLsn }: Baseline): string {
  return `it was created again: its WAL begins at ${formatLsn(timelineStartLsn)}, but the timeline's WAL began at ${formatLsn(startLsn)}`;
}

function describeMissing(status: ReplicaStatus, baseline: Baseline): string | undefined {
  if (isCreatedAgain(status, baseline)) return describeLaterStart(status, baseline);
  if (status.membership.generation >= baseline.generation) return undefined;
  return `its configuration has generation ${status.membership.generation}, though all members once had generation ${baseline.generation}`;
}
