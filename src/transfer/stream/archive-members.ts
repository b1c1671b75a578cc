import { describeError } from '../../base/failure.ts';
import { limits } from '../../base/limits.ts';
import { INVALID_LSN, minLsn } from '../../domain/lsn.ts';
import type { ControlFile } from '../../safekeeper/control-file/control-file.ts';
import { CONTROL_FILE_NAME, decodeControlFile } from '../../safekeeper/control-file/control-file-codec.ts';
import {
  isWalSegmentSize,
  parseSegmentFileName,
  segmentFileName,
  segmentNumber,
  type SegmentNumber,
  type SegmentRange,
} from '../../safekeeper/wal/wal-segment.ts';
import type { ArchiveReader, TarMember } from './tar-reader.ts';
import { invalidSnapshot } from '../transfer-failure.ts';

/** The first entry of a snapshot archive. */
export interface ArchivedControlFile {
  readonly controlFile: ControlFile;
  /** The bytes as the donor sent them. */
  readonly controlFileBytes: Uint8Array;
}

/** Reads the first entry of an archive. Throws a Failure `InvalidSnapshot` when it is not a control file. */
export async function readArchivedControlFile(archive: ArchiveReader): Promise<ArchivedControlFile> {
  const member = await archive.next(CONTROL_FILE_NAME);
  if (member === undefined) throw invalidSnapshot('the archive is empty');
  if (member.name !== CONTROL_FILE_NAME) {
    throw invalidSnapshot(`the first entry is ${quote(member.name)} instead of ${CONTROL_FILE_NAME}`);
  }
  if (member.sizeBytes > limits.controlFileBytesMax) {
    throw invalidSnapshot(
      `${CONTROL_FILE_NAME} has ${member.sizeBytes} bytes, at most ${limits.controlFileBytesMax} are accepted`,
    );
  }
  const pieces: Uint8Array[] = [];
  for (let piece = await archive.readContent(); piece !== undefined; piece = await archive.readContent()) {
    pieces.push(Buffer.from(piece));
  }
  const controlFileBytes = Buffer.concat(pieces);
  try {
    return { controlFile: decodeControlFile(controlFileBytes), controlFileBytes };
  } catch (cause) {
    throw invalidSnapshot(describeError(cause), cause);
  }
}

/** A segment whose content comes next in the archive. */
export interface SegmentMember extends TarMember {
  readonly segment: SegmentNumber;
}

/**
 * Reads the entries after the control file. They must be consecutive segments of full size, from the first that the
 * control file needs, and nothing else. Whether they reach far enough is checked later.
 */
export class SegmentMembers {
  private readonly archive: ArchiveReader;
  private readonly walSegmentSize: number;
  private readonly first: SegmentNumber | undefined;
  private count = 0;

  constructor(archive: ArchiveReader, controlFile: ControlFile) {
    this.archive = archive;
    this.walSegmentSize = controlFile.server.walSegmentSize;
    this.first = firstSegment(controlFile);
  }

  /**
   * The next segment, or undefined at the end of the archive. Throws a Failure `InvalidSnapshot` for any other entry.
   */
  async next(): Promise<SegmentMember | undefined> {
    const { expected, walSegmentSize } = this;
    const member = await this.archive.next(
      expected === undefined ? undefined : segmentFileName(expected, walSegmentSize),
    );
    if (member === undefined) return undefined;
    const segment = this.check(member);
    if (++this.count > limits.copySegmentCountMax) {
      throw invalidSnapshot(`it holds more than ${limits.copySegmentCountMax} segments`);
    }
    return { ...member, segment };
  }

  /** The segments so far. */
  get range(): SegmentRange | undefined {
    const { first, count } = this;
    return first === undefined || count === 0
      ? undefined
      : { first, last: (first + BigInt(count) - 1n) as SegmentNumber };
  }

  private get expected(): SegmentNumber | undefined {
    return this.first === undefined ? undefined : ((this.first + BigInt(this.count)) as SegmentNumber);
  }

  private check(member: TarMember): SegmentNumber {
    const { expected, walSegmentSize } = this;
    const shown = quote(member.name);
    if (expected === undefined)
      throw invalidSnapshot(`it holds ${shown} though according to its control file it should have no segments`);
    const parsed = parseSegmentFileName(member.name, walSegmentSize);
    if (parsed === undefined) throw invalidSnapshot(`it holds ${shown}, which is not a name of a WAL segment`);
    if (parsed.segment !== expected) {
      throw invalidSnapshot(`it holds ${shown} where ${segmentFileName(expected, walSegmentSize)} was expected`);
    }
    if (member.sizeBytes !== walSegmentSize) {
      throw invalidSnapshot(`${shown} has ${member.sizeBytes} bytes instead of ${walSegmentSize}`);
    }
    return expected;
  }
}

/** Undefined when the archive must not hold segments: nothing was written yet, or the timeline is offloaded. */
export function firstSegment(controlFile: ControlFile): SegmentNumber | undefined {
  const horizon = minLsn(controlFile.remoteConsistentLsn, controlFile.backupLsn);
  if (horizon === INVALID_LSN || controlFile.eviction.kind === 'Offloaded') return undefined;
  const { walSegmentSize } = controlFile.server;
  if (!isWalSegmentSize(walSegmentSize)) throw invalidSnapshot(`${walSegmentSize} is not a segment size`);
  return segmentNumber(horizon, walSegmentSize);
}

function quote(name: string): string {
  return JSON.stringify(name);
}
