import type { ControlFile } from './control-file.ts';
import { type BinaryReader, type BinaryWriter, invalid } from './control-file-binary.ts';
import { readVersion8 } from './control-file-earlier.ts';
import {
  readAcceptorState,
  readEviction,
  readMembership,
  readPartialBackup,
  readPositions,
  readProposerUuid,
  readServerInfo,
  readTimelineIds,
  writeAcceptorState,
  writeEviction,
  writeMembership,
  writePartialBackup,
  writePositions,
  writeServerInfo,
  writeTimelineIds,
} from './control-file-fields.ts';

/** Body of version 9, written for timelines without a membership configuration (generation 0). */
export function readVersion9(reader: BinaryReader): ControlFile {
  return { ...readVersion8(reader), eviction: readEviction(reader) };
}

/** This version stores neither the membership configuration nor the creation time. */
export function writeVersion9(writer: BinaryWriter, file: ControlFile): void {
  writeTimelineIds(writer, file);
  writeAcceptorState(writer, file);
  writeServerInfo(writer, file.server);
  writer.string(file.proposerUuid);
  writePositions(writer, file);
  writer.list([], () => undefined);
  writePartialBackup(writer, file.partialBackup);
  writeEviction(writer, file.eviction);
}

const NANOSECONDS_PER_SECOND = 1_000_000_000;

/** Body of version 10, written for timelines with a membership configuration (generation above 0). */
export function readVersion10(reader: BinaryReader): ControlFile {
  return {
    ...readTimelineIds(reader),
    membership: readMembership(reader),
    ...readAcceptorState(reader),
    server: readServerInfo(reader),
    proposerUuid: readProposerUuid(reader),
    ...readPositions(reader),
    partialBackup: readPartialBackup(reader),
    eviction: readEviction(reader),
    creation: readCreation(reader),
  };
}

export function writeVersion10(writer: BinaryWriter, file: ControlFile): void {
  writeTimelineIds(writer, file);
  writeMembership(writer, file.membership);
  writeAcceptorState(writer, file);
  writeServerInfo(writer, file.server);
  writer.string(file.proposerUuid);
  writePositions(writer, file);
  writePartialBackup(writer, file.partialBackup);
  writeEviction(writer, file.eviction);
  writer.u64(file.creation.seconds);
  writer.u32(file.creation.nanoseconds);
}

function readCreation(reader: BinaryReader): ControlFile['creation'] {
  const creation = { seconds: reader.u64('creation_ts.seconds'), nanoseconds: reader.u32('creation_ts.nanoseconds') };
  if (creation.nanoseconds >= NANOSECONDS_PER_SECOND)
    throw invalid(`creation_ts.nanoseconds is ${creation.nanoseconds}, a second or more`);
  return creation;
}
