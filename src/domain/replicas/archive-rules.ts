import type { SafekeeperId } from '../ids.ts';
import type { LogEnd } from '../log-position.ts';
import { formatLsn, INVALID_LSN } from '../lsn.ts';
import type { Generation } from '../membership.ts';
import type { TermHistory } from '../term.ts';

// Decides whether an archive (a saved copy of a replica) may replace a lost replica, instead of a fresh copy from the donor. The archive
// may be of any age and from any member, but must have everything that a fresh copy would have. So the archive's WAL must reach at least as
// far as the donor's WAL did at the last read. Each check returns why it refuses the archive, or undefined.

/** The end of the WAL, the terms and the generation of an archived replica, as read from the archive itself. */
export interface ArchivedReplica extends LogEnd {
  readonly termHistory: TermHistory;
  readonly generation: Generation;
}

/**
 * The most advanced intact replica. The command `install` compares a snapshot archive with this replica just before it puts the archive on
 * a disk.
 */
export interface ComparedDonor extends LogEnd {
  readonly id: SafekeeperId;
  readonly termHistory: TermHistory;
  /** The highest generation of all members. */
  readonly generation: Generation;
}

/** Returns an error message if the archive is behind the most advanced witness. `witness` says where that witness's WAL ends. */
export function archiveBehind(archive: LogEnd, witness: LogEnd, donor: SafekeeperId): string | undefined {
  if (archive.lastLogTerm >= witness.lastLogTerm && archive.flushLsn >= witness.flushLsn) return undefined;
  return (
    `The archive is too old: its log ends at ${describe(archive)}, that of safekeeper ${donor} at ${describe(witness)}, ` +
    'so the archive may lack acknowledged commits. Make a new archive, and let no compute write until that archive is installed. Or use restore instead.'
  );
}

/** Runs all checks on the archive, and returns the first objection to installing it. */
export function refuseArchive(archive: ArchivedReplica, donor: ComparedDonor): string | undefined {
  return archiveBehind(archive, donor, donor.id) ?? otherHistory(archive, donor);
}

/** Returns an error message if the archive may belong to another history than the peers' replicas. */
function otherHistory(archive: ArchivedReplica, donor: ComparedDonor): string | undefined {
  if (archive.generation > donor.generation) {
    return `The archive has membership generation ${archive.generation}, but the peers only know of ${donor.generation}. Either a membership change has not reached the peers yet, or their disks were rolled back.`;
  }
  // If no peer has any WAL, all peers may have lost theirs. There is then nothing to compare with, so the archive may be outdated.
  if (archive.flushLsn !== INVALID_LSN && donor.flushLsn === INVALID_LSN) {
    return 'No peer has any WAL of this timeline to compare the archive with, so the archive may lack recent commits.';
  }
  // Only one walproposer is elected in a term. So if the last WAL of two replicas is of the same term, their term histories
  // must be equal up to that term.
  const upTo = (history: TermHistory) =>
    history.filter(({ term }) => term <= archive.lastLogTerm).map(({ term, lsn }) => `${term} from ${formatLsn(lsn)}`);
  const [ours, theirs] = [upTo(archive.termHistory), upTo(donor.termHistory)];
  if (archive.lastLogTerm !== donor.lastLogTerm || ours.join() === theirs.join()) return undefined;
  return `The archive and safekeeper ${donor.id} have different term histories, so they do not belong to the same history of WAL. The archive has term ${ours.at(-1)}, and the safekeeper has term ${theirs.at(-1)}.`;
}

function describe({ flushLsn, lastLogTerm }: LogEnd): string {
  return `${formatLsn(flushLsn)} in term ${lastLogTerm}`;
}
