import { NEVER_ABORTED } from '../base/deadline.ts';
import type { Lsn } from '../domain/lsn.ts';
import { INITIAL_TERM, lastLogTerm, type Term } from '../domain/term.ts';
import type { ControlFile } from '../safekeeper/control-file/control-file.ts';
import { findTimelineEnd } from '../safekeeper/control-file/timeline-wal.ts';
import { segmentFileName, segmentsOf } from '../safekeeper/wal/wal-segment.ts';
import { ArchivedWal } from '../transfer/archive/archived-wal.ts';
import { SavedArchive } from '../transfer/archive/saved-archive.ts';
import { checkContent } from '../transfer/recipient/validate.ts';
import { readArchivedControlFile } from '../transfer/stream/archive-members.ts';

/** Content of a snapshot, the tar archive that safekeepers send each other and that the command `snapshot` writes. */
export interface Snapshot {
  readonly controlFile: ControlFile;
  /** Names of its WAL segments, in order. */
  readonly segments: readonly string[];
  /** End of its WAL, and the term of the last record. */
  readonly flushLsn: Lsn;
  readonly lastLogTerm: Term;
}

const UNWATCHED = { expect: () => undefined, addBytes: () => undefined, addSegment: () => undefined };

/**
 * Reads a snapshot to its end, in constant memory. Throws a Failure `InvalidSnapshot` unless it holds one complete
 * timeline, and errors of the source.
 */
export async function readSnapshot(
  source: AsyncIterable<Uint8Array>,
  signal: AbortSignal = NEVER_ABORTED,
): Promise<Snapshot> {
  using archive = new SavedArchive(source);
  const { controlFile } = await readArchivedControlFile(archive);
  const wal = new ArchivedWal(archive, controlFile, UNWATCHED);
  const flushLsn = await findTimelineEnd(wal, controlFile, signal);
  const segments = await wal.finish();
  const { server, termHistory } = controlFile;
  const claims = { id: controlFile, donor: 'the archive', server, flushLsn, lastLogTerm: INITIAL_TERM };
  checkContent({ controlFile, segments }, flushLsn, claims);
  return {
    controlFile,
    segments:
      segments === undefined
        ? []
        : Array.from(segmentsOf(segments), (segment) => segmentFileName(segment, server.walSegmentSize)),
    flushLsn,
    lastLogTerm: lastLogTerm(termHistory, flushLsn),
  };
}
