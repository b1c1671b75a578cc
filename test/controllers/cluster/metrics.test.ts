import { expect, test } from 'vitest';
import { NAMESPACE } from '../../simulation/machine/kubernetes.ts';
import { isReady, reasonsOf } from '../../support/controllers/conditions.ts';
import { Stage } from '../../support/controllers/stage.ts';

test('metrics count timelines by reason, and recoveries by result', async () => {
  const world = new Stage({ timelines: 2 });
  world.createCluster();
  world.createTimeline(2, { recovery: { mode: 'Disabled' } });
  world.startOperator();
  await world.untilTimelines('Ready', 2, isReady);
  const labels = `namespace="${NAMESPACE}",cluster="main"`;
  const metrics = () => world.operator.metrics();
  expect(await metrics()).toContain(`safekeeper_operator_timelines{${labels},reason="AllReplicasPresent"} 2\n`);

  world.wipe(3);
  await world.untilTimeline(1, 'healed', ({ status }) => status?.history?.length === 1);
  await world.untilTimeline(2, 'refused', (timeline) => reasonsOf(timeline).endsWith('/RecoveryDisabled'));
  await world.pass(1);
  const text = await metrics();
  expect(text).toContain(`safekeeper_operator_timelines{${labels},reason="AllReplicasPresent"} 1\n`);
  expect(text).toContain(`safekeeper_operator_timelines{${labels},reason="ReplicaLost"} 1\n`);
  expect(text).toContain(`safekeeper_operator_timelines_stalled{${labels},reason="RecoveryDisabled"} 1\n`);
  expect(text).toMatch(/safekeeper_operator_clusters\{.*\} 1\n/);
  expect(text).toContain('safekeeper_operator_timeline_outcomes_total{reason="RecoveryDisabled"} 1\n');
  expect(text).toContain('safekeeper_operator_timeline_outcomes_total{reason="Recovered"} 1\n');
  expect(text).toContain('safekeeper_operator_recoveries_total{result="Recovered",fencing="ByTerms"} 1\n');
  expect(text).toContain('safekeeper_operator_recovery_duration_seconds_count{result="Recovered"} 1\n');
  expect(text).toMatch(/safekeeper_operator_restored_bytes_total [1-9]/);
  expect(text).toContain('safekeeper_operator_recoveries_running 0\n');
});
