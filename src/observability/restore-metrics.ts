import { Gauge, type Registry } from 'prom-client';

/** State of a restore that its metrics show. */
export interface ObservedRestore {
  /** Number of timelines by outcome. */
  timelines(): Readonly<Record<string, number>>;
  bytes(): number;
  durationSeconds(): number;
  /** Seconds since the epoch; undefined while it runs. */
  finishedSeconds(): number | undefined;
  /** Undefined while it runs. */
  exitCode(): number | undefined;
}

const PREFIX = 'safekeeper_restore_';

/** Call it once per registry. The metrics are written to a file, so all of them are gauges. */
export function createRestoreMetrics(registry: Registry, restore: ObservedRestore): void {
  const gauge = (name: string, help: string, read: () => number | undefined) =>
    new Gauge({
      name: PREFIX + name,
      help,
      registers: [registry],
      collect() {
        const value = read();
        if (value === undefined) this.remove();
        else this.set(value);
      },
    });
  const byOutcome = new Gauge({
    name: `${PREFIX}timelines`,
    help: 'Timelines by the outcome of their restore. "pending" counts those that are waiting or were not tried.',
    labelNames: ['outcome'],
    collect() {
      for (const [outcome, count] of Object.entries(restore.timelines())) this.set({ outcome }, count);
    },
    registers: [],
  });
  registry.registerMetric(byOutcome);
  gauge('running', '1 while the restore runs.', () => (restore.exitCode() === undefined ? 1 : 0));
  gauge('bytes', 'Bytes of files that were copied.', () => restore.bytes());
  gauge('duration_seconds', 'How long the restore has been running, or how long it took.', () =>
    restore.durationSeconds(),
  );
  gauge('finished_timestamp_seconds', 'When the restore ended.', () => restore.finishedSeconds());
  gauge(
    'exit_code',
    'Exit code of the restore. 0: everything restored. 1: nothing restored. 3: refused for safety. 4: partly restored.',
    () => restore.exitCode(),
  );
}
