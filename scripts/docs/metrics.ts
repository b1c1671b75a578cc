import type { Metric } from 'prom-client';
import { createAgentMetrics } from '../../src/observability/agent-metrics.ts';
import { createRegistry, createRuntimeMetrics, type Registry } from '../../src/observability/metrics.ts';
import { createOperatorMetrics } from '../../src/observability/operator-metrics.ts';
import { createRestoreMetrics } from '../../src/observability/restore-metrics.ts';
import { MADE } from './made.ts';

export async function metricsPage(): Promise<string> {
  const operator = createRegistry();
  createRuntimeMetrics(operator);
  createOperatorMetrics(operator, {
    timelines: () => [],
    clusters: () => [],
    scans: () => [],
    runningRecoveries: () => 0,
  });
  const agent = createRegistry();
  createAgentMetrics(agent, {
    startedAtMs: 0,
    timelines: () => 0,
    unloadedDirectories: () => 0,
    tombstones: () => 0,
    runningTransfers: () => [],
    totals: () => [],
  });
  const restore = createRegistry();
  createRestoreMetrics(restore, {
    timelines: () => ({}),
    bytes: () => 0,
    durationSeconds: () => 0,
    finishedSeconds: () => undefined,
    exitCode: () => undefined,
  });
  return [
    MADE,
    '',
    '# Metrics',
    '',
    'All in the text format of Prometheus. Operator and agent also show those of their process (`process_…`, `nodejs_…`).',
    '',
    '## Operator',
    '',
    '`GET /metrics` at `--health-listen`. Reasons are those of [troubleshooting](../runbooks/troubleshooting.md).',
    '',
    ...(await table(operator)),
    '',
    '## Agent',
    '',
    '`GET /metrics` at its own address.',
    '',
    ...(await table(agent)),
    '',
    '## Restore',
    '',
    '`restore --textfile FILE` writes them for the textfile collector of the node exporter.',
    '',
    ...(await table(restore)),
    '',
  ].join('\n');
}

async function table(registry: Registry): Promise<string[]> {
  const rows = registry.getMetricsAsArray().map(async (metric) => {
    const { name, help, type } = await (metric as unknown as Metric).get();
    const { labelNames = [] } = metric as unknown as { readonly labelNames?: readonly string[] };
    return `| \`${name}\` | ${type} | ${labelNames.join(', ')} | ${help.replace(/.+ (?=The same as )/, '')} |`;
  });
  return ['| metric | type | labels | |', '|---|---|---|---|', ...(await Promise.all(rows)).toSorted()];
}
