import { limits } from '../../base/limits.ts';

export interface WrittenWal {
  /** As `tenant/timeline`. */
  readonly name: string;
  readonly metric: 'flush_lsn' | 'written_wal_bytes_total';
  readonly value: bigint;
}

const LINE =
  /^safekeeper_(flush_lsn|written_wal_bytes_total)\{tenant_id="([0-9a-f]{32})",timeline_id="([0-9a-f]{32})"\} (\d{1,20})$/gm;
/** Longer than such a line. */
const TAIL_LENGTH = 256;

/** Reads from `/metrics` where each replica ends, and how much WAL this process has written to it. */
export async function* readWrittenWal(body: AsyncIterable<Buffer>): AsyncGenerator<WrittenWal[]> {
  let [tail, readBytes] = ['', 0];
  for await (const piece of body) {
    if ((readBytes += piece.length) > limits.metricsBytesMax) return;
    const text = tail + piece.toString('latin1');
    const end = text.lastIndexOf('\n') + 1;
    tail = text.slice(end, end + TAIL_LENGTH);
    yield [...text.slice(0, end).matchAll(LINE)].map(([, metric, tenant, timeline, value = '']) => ({
      name: `${tenant}/${timeline}`,
      metric: metric as WrittenWal['metric'],
      value: BigInt(value),
    }));
  }
}
