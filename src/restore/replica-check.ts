import { formatTenantTimelineId, type TenantTimelineId } from '../domain/ids.ts';
import { formatLsn, type Lsn } from '../domain/lsn.ts';
import { looksHollow, type PeerPositions } from '../domain/start/peer-hints.ts';
import type { OwnState } from '../domain/start/start-rule.ts';
import { describeFinding } from '../inspect/explain-finding.ts';
import { needOfCopy, type TimelineFinding } from '../inspect/finding.ts';
import { judgeControlFile } from '../inspect/judge-control-file.ts';
import { recordRange } from '../safekeeper/control-file/check-records.ts';
import type { ControlFile } from '../safekeeper/control-file/control-file.ts';
import { CONTROL_FILE_NAME, decodeControlFile, findCorruption } from '../safekeeper/control-file/control-file-codec.ts';
import { findTimelineEnd, mayBeOnlyUploaded, requiredSegments } from '../safekeeper/control-file/timeline-wal.ts';
import { segmentFileName, type SegmentNumber, type SegmentRange, segmentsOf } from '../safekeeper/wal/wal-segment.ts';
import { CLUSTER_SEGMENT_BYTES, openSegment, type WalSource } from '../safekeeper/wal/wal-walk.ts';

/** Why a replica has to be replaced. */
export interface Fault {
  readonly reason: 'ReplicaCorrupt' | 'ReplicaDamaged' | 'ReplicaHollow' | 'ReplicaSealed';
  readonly state: OwnState;
  readonly problem: string;
}

/** The fault of a replica whose WAL ends at `flushLsn`, before the `peer_horizon_lsn` of a peer. */
export function hollowAt(flushLsn: Lsn): Fault {
  const problem = `its WAL ends at ${formatLsn(flushLsn)}, but its peers know that it once had more WAL`;
  return { reason: 'ReplicaHollow', state: 'Unfit', problem };
}

export interface ReplicaCheckOptions {
  readonly id: TenantTimelineId;
  readonly source: WalSource;
  /** A buffer for reading. It must be larger than any control file, and larger than the smallest possible segment. */
  readonly buffer: Buffer;
  readonly hasTime: () => Promise<boolean>;
  readonly signal: AbortSignal;
}

/**
 * A check of a stopped replica's committed WAL that is quick enough for every start. WAL after the commit position is not
 * checked, because a crash may leave it half written, which is no damage.
 */
export class ReplicaCheck {
  private readonly options: ReplicaCheckOptions;

  constructor(options: ReplicaCheckOptions) {
    this.options = options;
  }

  /**
   * Returns the replica's fault, if any. `Ends` checks the control file and the last committed segment, and whether the
   * replica is hollow. `Segments` checks the earlier segments. Throws if a file cannot be read, or has an unknown
   * format.
   */
  async find(depth: 'Ends' | 'Segments', peers: PeerPositions | undefined): Promise<Fault | undefined> {
    const controlFile = await this.readControlFile();
    if (typeof controlFile === 'string') return { reason: 'ReplicaCorrupt', state: 'Unfit', problem: controlFile };
    const problem = await this.probe(controlFile, depth);
    if (problem !== undefined)
      return { reason: 'ReplicaDamaged', state: depth === 'Ends' ? 'Unfit' : 'Doubted', problem };
    if (depth !== 'Ends') return undefined;
    const judged = judgeControlFile(controlFile, this.options.id, undefined);
    return (await this.findHollow(controlFile, peers)) ?? faultAmong(judged, false);
  }

  private async findHollow(controlFile: ControlFile, peers: PeerPositions | undefined): Promise<Fault | undefined> {
    if (peers === undefined || !looksHollow(controlFile.commitLsn, peers)) return undefined;
    const flushLsn = await findTimelineEnd(this.options.source, controlFile, this.options.signal);
    return looksHollow(flushLsn, peers) ? hollowAt(flushLsn) : undefined;
  }

  /** Returns the file, or what is wrong with it. */
  private async readControlFile(): Promise<ControlFile | string> {
    const { id, source, buffer } = this.options;
    await using file = await source.open(CONTROL_FILE_NAME);
    if (file === undefined) return 'there is no control file';
    const bytes = buffer.subarray(0, await file.readAt(buffer, 0));
    const corruption = bytes.length === buffer.length ? undefined : findCorruption(bytes);
    if (corruption !== undefined) return `the control file is corrupt: ${corruption}`;
    const controlFile = decodeControlFile(bytes);
    const owner = formatTenantTimelineId(controlFile);
    return owner === formatTenantTimelineId(id) ? controlFile : `the control file belongs to timeline ${owner}`;
  }

  private async probe(controlFile: ControlFile, depth: 'Ends' | 'Segments'): Promise<string | undefined> {
    const required = requiredSegments(controlFile, controlFile.commitLsn);
    if (required === undefined || required.first > required.last) return undefined;
    if (depth === 'Ends') return await this.probeSegment(controlFile, required.last);
    for (const segment of segmentsOf(await this.onDisk(controlFile, required))) {
      if (segment === required.last || !(await this.options.hasTime())) break;
      const problem = await this.probeSegment(controlFile, segment);
      if (problem !== undefined) return problem;
    }
    return undefined;
  }

  /** The required segments that should be on the disk. A copied replica may lack its first segments, which only remote storage has. */
  private async onDisk(controlFile: ControlFile, required: SegmentRange): Promise<SegmentRange> {
    for (const first of segmentsOf(required)) {
      if (first === required.last || !mayBeOnlyUploaded(controlFile, first)) return { ...required, first };
      await using file = await openSegment(this.options.source, first, controlFile.server.walSegmentSize);
      if (file !== undefined) return { ...required, first };
    }
    return required;
  }

  /**
   * Says what is wrong with one segment, if anything. It also looks for zeros in place of the segment's first record.
   * If a segment's file was deleted, the safekeeper creates the file again, with zeros up to the position at which it
   * goes on writing.
   */
  private async probeSegment(controlFile: ControlFile, segment: SegmentNumber): Promise<string | undefined> {
    const { source, buffer } = this.options;
    const { walSegmentSize } = controlFile.server;
    const name = () => segmentFileName(segment, walSegmentSize);
    await using file = await openSegment(source, segment, walSegmentSize);
    if (file === undefined) return `WAL files are missing, such as ${name()}`;
    if ((await file.readAt(buffer.subarray(0, 2), walSegmentSize - 1)) !== 1)
      return `${name()} does not have ${walSegmentSize} bytes`;
    const { startLsn, endLsn } = recordRange(controlFile, segment, controlFile.commitLsn);
    // Do not look for zeros in segments that are smaller than usual: after a WAL switch record, such a file may rightly have only
    // zeros.
    if (startLsn >= endLsn || walSegmentSize < CLUSTER_SEGMENT_BYTES) return undefined;
    await file.readAt(buffer.subarray(0, 4), Number(startLsn % BigInt(walSegmentSize)));
    return buffer.readUInt32LE(0) === 0 ? `${name()} has a hole at ${formatLsn(startLsn)}` : undefined;
  }
}

/**
 * Returns a fault for the first finding that requires a new copy of the replica. A finding that does not prove damage
 * counts only if `isThorough` is set, because it would otherwise cause a copy at every start.
 */
export function faultAmong(findings: readonly TimelineFinding[], isThorough: boolean): Fault | undefined {
  const found = findings.find(
    (each) => needOfCopy(each) === 'Certain' || (isThorough && needOfCopy(each) !== undefined),
  );
  if (found === undefined) return undefined;
  return { reason: 'ReplicaDamaged', state: 'Doubted', problem: describeFinding(found).replace(/\.$/, '') };
}
