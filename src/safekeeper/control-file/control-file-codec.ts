import { crc32c } from '@node-rs/crc32';
import { limits } from '../../base/limits.ts';
import { INVALID_GENERATION } from '../../domain/membership.ts';
import { BinaryReader, BinaryWriter, invalid, requireLoadable } from './control-file-binary.ts';
import type { ControlFile } from './control-file.ts';
import {
  readVersion1,
  readVersion2,
  readVersion3,
  readVersion4,
  readVersion5,
  readVersion6,
  readVersion7,
  readVersion8,
} from './control-file-earlier.ts';
import { readVersion10, readVersion9, writeVersion10, writeVersion9 } from './control-file-current.ts';

export const CONTROL_FILE_NAME = 'safekeeper.control';
/** A control file that is being written, or was left by a crash. Nothing loads it. */
export const CONTROL_PARTIAL_NAME: string = `${CONTROL_FILE_NAME}.partial`;

/** Indexed by version − 1. */
const READERS: ReadonlyArray<(reader: BinaryReader) => ControlFile> = [
  readVersion1,
  readVersion2,
  readVersion3,
  readVersion4,
  readVersion5,
  readVersion6,
  readVersion7,
  readVersion8,
  readVersion9,
  readVersion10,
];
const MAGIC = 0xcafeceef;
const VERSION_OFFSET = 4;
const HEADER_BYTES = 8;
const CHECKSUM_BYTES = 4;

/**
 * Decodes a `safekeeper.control`: magic u32, version u32, body, and the CRC-32C (u32) of everything before it,
 * little-endian. Throws a Failure `ControlFileInvalid` for anything incomplete or invalid, and for an unknown version.
 */
export function decodeControlFile(bytes: Uint8Array): ControlFile {
  if (bytes.length > limits.controlFileBytesMax)
    throw invalid(`${bytes.length} bytes long, more than the bound of ${limits.controlFileBytesMax}`);
  const corruption = findCorruption(bytes);
  if (corruption !== undefined) throw invalid(corruption);

  const reader = new BinaryReader(bytes.subarray(0, -CHECKSUM_BYTES));
  const magic = reader.u32('magic');
  if (magic !== MAGIC) throw invalid(`starts with ${hex(magic)} instead of ${hex(MAGIC)}`);
  const file = readBody(reader, reader.u32('version'));
  reader.end();
  return file;
}

/** Describes why the bytes cannot be an intact control file of any version. Undefined if the checksum is right. */
export function findCorruption(bytes: Uint8Array): string | undefined {
  if (bytes.length < HEADER_BYTES + CHECKSUM_BYTES) return `only ${bytes.length} bytes long`;
  const stored = new BinaryReader(bytes.subarray(-CHECKSUM_BYTES)).u32('checksum');
  const computed = crc32c(bytes.subarray(0, -CHECKSUM_BYTES));
  return stored === computed ? undefined : `checksum ${hex(stored)} stored, ${hex(computed)} computed`;
}

/** Version of a file that {@link decodeControlFile} accepts. */
export function controlFileVersion(bytes: Uint8Array): number {
  return new DataView(bytes.buffer, bytes.byteOffset).getUint32(VERSION_OFFSET, true);
}

/**
 * Encodes the current format byte for byte like a safekeeper: version 9 while the membership generation is 0, which
 * stores neither members nor creation time, and version 10 otherwise.
 */
export function encodeControlFile(file: ControlFile): Buffer {
  const writer = new BinaryWriter();
  writer.u32(MAGIC);
  if (file.membership.generation === INVALID_GENERATION) {
    writer.u32(9);
    writeVersion9(writer, file);
  } else {
    writer.u32(10);
    writeVersion10(writer, file);
  }
  writer.u32(crc32c(writer.bytes()));
  requireLoadable(writer.bytes().length, limits.controlFileBytesMax, 'bytes');
  return writer.bytes();
}

function readBody(reader: BinaryReader, version: number): ControlFile {
  const read = READERS[version - 1];
  if (read === undefined) throw invalid(`format version ${version} is not supported (1 to ${READERS.length} are)`);
  return read(reader);
}

function hex(value: number): string {
  return `0x${value.toString(16).padStart(8, '0')}`;
}
