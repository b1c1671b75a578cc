import { expect, test } from 'vitest';
import { createRegistry, createRuntimeMetrics } from '../../src/observability/metrics.ts';
import { createOperatorMetrics, redundancyLevel } from '../../src/observability/operator-metrics.ts';

test.each([
  ['3/3', false, 'full'],
  ['2/3', false, 'quorum'],
  ['1/3', false, 'unknown'],
  ['2/3', true, 'below'],
  ['4/5', false, 'reduced'],
  ['3/5', false, 'quorum'],
  ['2/2', false, 'full'],
  ['1/?', false, 'unknown'],
  [undefined, false, 'unknown'],
] as const)('redundancy %s with its quorum lost: %s is %s', (redundancy, isQuorumLost, level) => {
  expect(redundancyLevel(redundancy, isQuorumLost)).toBe(level);
});

test('each cluster shows its redundancy, its oldest loss, its replacements and its last scan', async () => {
  const registry = createRegistry();
  const timeline = { namespace: 'neon', cluster: 'main', ready: 'ReplicaLost', stalled: undefined };
  createOperatorMetrics(registry, {
    timelines: () => [
      { ...timeline, redundancy: 'quorum', lostSinceMs: 9_000 },
      { ...timeline, redundancy: 'quorum', lostSinceMs: 4_000 },
      { ...timeline, ready: 'AllReplicasPresent', redundancy: 'full', lostSinceMs: undefined },
    ],
    clusters: () => [
      {
        ...timeline,
        replacements: [{ safekeeper: 3, by: 4, timelines: 1_000, copied: 812, waiting: 12 }],
      },
    ],
    scans: () => [{ namespace: 'neon', cluster: 'main', scannedAtMs: 12_000 }],
    runningRecoveries: () => 0,
  });
  const text = await registry.metrics();
  const labels = 'namespace="neon",cluster="main"';
  expect(text).toContain(`safekeeper_operator_timelines_redundancy{${labels},redundancy="quorum"} 2\n`);
  expect(text).toContain(`safekeeper_operator_timelines_redundancy{${labels},redundancy="full"} 1\n`);
  expect(text).toContain(`safekeeper_operator_oldest_loss_timestamp_seconds{${labels}} 4\n`);
  const replaced = `{${labels},safekeeper="3",by="4"}`;
  expect(text).toContain(`safekeeper_operator_replacement_timelines${replaced} 1000\n`);
  expect(text).toContain(`safekeeper_operator_replacement_timelines_copied${replaced} 812\n`);
  expect(text).toContain(`safekeeper_operator_replacement_timelines_waiting${replaced} 12\n`);
  expect(text).toContain(`safekeeper_operator_last_scan_timestamp_seconds{${labels}} 12\n`);
});

test('has the names that dashboards for controller-runtime use', async () => {
  const registry = createRegistry();
  const { reconciles, reconcileSeconds, leader } = createRuntimeMetrics(registry);
  reconciles.inc({ controller: 'timeline', result: 'done' }, 3);
  reconcileSeconds.observe({ controller: 'timeline' }, 0.02);
  leader.set({ name: 'safekeeper-operator' }, 1);
  const text = await registry.metrics();
  expect(text).toContain('controller_runtime_reconcile_total{controller="timeline",result="done"} 3\n');
  expect(text).toContain('controller_runtime_reconcile_time_seconds_bucket{le="0.025",controller="timeline"} 1\n');
  expect(text).toContain('controller_runtime_reconcile_time_seconds_count{controller="timeline"} 1\n');
  expect(text).toContain('leader_election_master_status{name="safekeeper-operator"} 1\n');
  expect(text).toContain('controller_reconcile_total{controller="timeline",result="done"} 3\n');
});
