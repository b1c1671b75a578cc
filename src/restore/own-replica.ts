import { minLsn } from '../domain/lsn.ts';
import type { ReplicaStatus } from '../domain/observation.ts';
import { looksHollow } from '../domain/start/peer-hints.ts';
import { lastLogTerm } from '../domain/term.ts';
import type { Timeline } from '../transfer/timelines/timeline.ts';
import type { KnownTimeline } from './inventory.ts';

/** The status that our own safekeeper would report if it ran. */
export function ownStatus({ controlFile, flushLsn }: Pick<Timeline, 'controlFile' | 'flushLsn'>): ReplicaStatus {
  const { remoteConsistentLsn, backupLsn, server } = controlFile;
  return {
    term: controlFile.term,
    lastLogTerm: lastLogTerm(controlFile.termHistory, flushLsn),
    flushLsn,
    commitLsn: controlFile.commitLsn,
    membership: controlFile.membership,
    peerHorizonLsn: controlFile.peerHorizonLsn,
    compute: 'None',
    computes: 0,
    walSegmentSize: server.walSegmentSize,
    horizonLsn: minLsn(remoteConsistentLsn, backupLsn),
    timelineStartLsn: controlFile.timelineStartLsn,
    snapshotSizeBytes: 0,
    termHistory: controlFile.termHistory,
  };
}

/**
 * Whether our replica may be hollow according to the peers' lists ("Hollow replicas" in docs/internals/histories.md). If it may,
 * the caller reads the peers' statuses of this timeline to be sure.
 */
export function mayBeHollow({ flushLsn }: Timeline, known: KnownTimeline): boolean {
  return !known.isReported || looksHollow(flushLsn, known);
}
