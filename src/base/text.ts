/** Bytes that are checked to recognize UTF-16 without a byte-order mark. */
const SAMPLE_BYTES = 512;

/**
 * Decodes a text file that a person wrote or exported, with `\n` as line end. Editors, spreadsheets and PowerShell also
 * save UTF-16, byte-order marks and other line ends.
 */
export function decodeText(bytes: Uint8Array): string {
  // The decoder drops a byte-order mark.
  return new TextDecoder(encodingOf(bytes)).decode(bytes).replaceAll(/\r\n?/g, '\n');
}

/** Whether `value` is a text that is not empty. Kubeconfigs, environments and flags use an empty one for "not set". */
export function isSet(value: unknown): value is string {
  return typeof value === 'string' && value !== '';
}

/** The same text in memory of its own. V8 keeps the whole text that a part was cut from for as long as the part. */
export function detached(text: string): string {
  return Buffer.from(text, 'utf8').toString('utf8');
}

/** `pod a`, `safekeepers 1, 2 and 3` */
export function nameAll(kind: string, names: readonly (string | number | bigint)[]): string {
  return names.length === 1 ? `${kind} ${names[0]}` : `${kind}s ${names.slice(0, -1).join(', ')} and ${names.at(-1)}`;
}

function encodingOf(bytes: Uint8Array): string {
  const [first, second] = bytes;
  if (first === 0xff && second === 0xfe) return 'utf-16le';
  if (first === 0xfe && second === 0xff) return 'utf-16be';
  if (bytes.length < 2 || bytes.length % 2 !== 0) return 'utf-8';
  // Such text is mostly ASCII, and UTF-16 makes every other byte of ASCII zero. UTF-8 text has no zeros.
  const sample = bytes.subarray(0, SAMPLE_BYTES);
  const isMostlyZero = (from: number) => {
    const half = sample.filter((_byte, index) => index % 2 === from);
    return half.filter((byte) => byte === 0).length > half.length / 2;
  };
  if (isMostlyZero(1) && !isMostlyZero(0)) return 'utf-16le';
  return isMostlyZero(0) && !isMostlyZero(1) ? 'utf-16be' : 'utf-8';
}
