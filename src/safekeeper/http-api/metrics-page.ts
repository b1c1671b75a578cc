import { limits } from '../../base/limits.ts';
import type { ProcessStart } from '../../domain/observation.ts';

// Reads values that a safekeeper reports only in `/metrics`.

const START_LINE = /\nprocess_start_time_seconds ([0-9.e+]{1,32})\r?\n/;
/** How much of a chunk's end is kept for the next chunk. A line may be split between two, and is shorter than this. */
const TAIL_LENGTH = 256;

/**
 * Reads the start time of the process from `/metrics` (Prometheus text format), and stops at that line. Returns
 * `NotOffered` if the line is not within the first `limits.metricsHeadBytesMax` bytes.
 */
export async function readProcessStart(body: AsyncIterable<Buffer>): Promise<ProcessStart | 'NotOffered'> {
  let readBytes = 0;
  let text = '\n';
  for await (const piece of body) {
    text = text.slice(-TAIL_LENGTH) + piece.toString('latin1');
    const seconds = Number(START_LINE.exec(text)?.[1]);
    if (seconds > 0 && Number.isSafeInteger(Math.round(seconds * 1_000))) {
      return Math.round(seconds * 1_000) as ProcessStart;
    }
    readBytes += piece.length;
    if (readBytes > limits.metricsHeadBytesMax) break;
  }
  return 'NotOffered';
}

export interface WrittenWal {
  /** As `tenant/timeline`. */
  readonly name: string;
  readonly metric: 'flush_lsn' | 'written_wal_bytes_total';
  readonly value: bigint;
}

const WAL_LINE =
  /^safekeeper_(flush_lsn|written_wal_bytes_total)\{tenant_id="([0-9a-f]{32})",timeline_id="([0-9a-f]{32})"\} (\d{1,20})$/gm;

/** Reads from `/metrics` where each replica ends, and how much WAL this process has written to it. */
export async function* readWrittenWal(body: AsyncIterable<Buffer>): AsyncGenerator<WrittenWal[]> {
  let [tail, readBytes] = ['', 0];
  for await (const piece of body) {
    if ((readBytes += piece.length) > limits.metricsBytesMax) return;
    const text = tail + piece.toString('latin1');
    const end = text.lastIndexOf('\n') + 1;
    tail = text.slice(end, end + TAIL_LENGTH);
    yield [...text.slice(0, end).matchAll(WAL_LINE)].map(([, metric, tenant, timeline, value = '']) => ({
      name: `${tenant}/${timeline}`,
      metric: metric as WrittenWal['metric'],
      value: BigInt(value),
    }));
  }
}
