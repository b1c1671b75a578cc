import { limits } from '../../base/limits.ts';
import type { ProcessStart } from '../../domain/observation.ts';

const LINE = /\nprocess_start_time_seconds ([0-9.e+]{1,32})\r?\n/;
/** Longer than the line, which may be split across two pieces. */
const TAIL_LENGTH = 256;

/**
 * Reads when the process started from `/metrics` in the text format of Prometheus, and no further than that line.
 * Returns `NotOffered` when the beginning of the body does not have it.
 */
export async function readProcessStart(body: AsyncIterable<Buffer>): Promise<ProcessStart | 'NotOffered'> {
  let readBytes = 0;
  let text = '\n';
  for await (const piece of body) {
    text = text.slice(-TAIL_LENGTH) + piece.toString('latin1');
    const seconds = Number(LINE.exec(text)?.[1]);
    if (seconds > 0 && Number.isSafeInteger(Math.round(seconds * 1_000))) {
      return Math.round(seconds * 1_000) as ProcessStart;
    }
    readBytes += piece.length;
    if (readBytes > limits.metricsHeadBytesMax) break;
  }
  return 'NotOffered';
}
