import { readdirSync, readFileSync } from 'node:fs';
import { fileURLToPath } from 'node:url';
import { crc32, gunzipSync } from 'node:zlib';
import { parseLosslessJson } from '../../src/http/json.ts';

/** Absolute path below test/fixtures. */
export function fixturePath(...parts: readonly string[]): string {
  return fileURLToPath(new URL(`../fixtures/${parts.join('/')}`, import.meta.url));
}

export function readFixture(...parts: readonly string[]): Buffer {
  return readFileSync(fixturePath(...parts));
}

/** Names in a fixture folder that end in `suffix`, without the suffix. */
export function listFixtures(folder: string, suffix: string): string[] {
  return readdirSync(fixturePath(folder))
    .filter((name) => name.endsWith(suffix))
    .map((name) => name.slice(0, -suffix.length))
    .sort();
}

/** Integers beyond 2^53 are bigints. */
export function readJsonFixture(...parts: readonly string[]): unknown {
  return parseLosslessJson(readFixture(...parts).toString('utf8'));
}

const unpacked = new Map<string, { readonly bytes: Buffer; readonly checksum: number }>();

/** All tests of a process get the same bytes. Who wants to change them makes a copy. */
export function readGzipFixture(...parts: readonly string[]): Buffer {
  const path = fixturePath(...parts);
  const known = unpacked.get(path);
  const bytes = known?.bytes ?? gunzipSync(readFileSync(path));
  const checksum = crc32(bytes);
  if (known !== undefined && known.checksum !== checksum) throw new Error(`a test has changed the bytes of ${path}`);
  unpacked.set(path, { bytes, checksum });
  return bytes;
}
