import { spawnSync } from 'node:child_process';
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join, resolve } from 'node:path';
import { describe, expect, test } from 'vitest';
import { parse, stringify } from 'yaml';
import { createRegistry, createRuntimeMetrics } from '../../src/observability/metrics.ts';
import { createOperatorMetrics } from '../../src/observability/operator-metrics.ts';

const ROOT = resolve(import.meta.dirname, '../..');
const read = (path: string) => readFileSync(join(ROOT, path), 'utf8');
const rule = parse(read('deploy/monitoring/prometheus-rule.yaml'));
const alerts = rule.spec.groups.flatMap((group) => group.rules);

const registry = createRegistry();
createRuntimeMetrics(registry);
createOperatorMetrics(registry, {
  timelines: () => [],
  clusters: () => [],
  scans: () => [],
  runningRecoveries: () => 0,
});
const names = registry.getMetricsAsArray().map(({ name }) => name);

/** Metrics in a query. Those of histograms end in _bucket, _sum or _count. */
const metricsOf = (expr: string) =>
  [...expr.matchAll(/\b((?:safekeeper|leader|controller|workqueue|kube|reflector)_[a-z_]+)/g)].map(([, name]) =>
    name.replace(/_(bucket|sum|count)$/, ''),
  );

test('every alert uses existing metrics and has a runbook', () => {
  const page = read('docs/runbooks/alerts.md');
  expect(alerts.length).toBeGreaterThan(4);
  for (const { alert, expr, annotations } of alerts) {
    expect(names, alert).toEqual(expect.arrayContaining(metricsOf(expr)));
    expect(page).toContain(`\n## ${alert}\n`);
    expect(annotations.runbook).toBe(`docs/runbooks/alerts.md#${alert.toLowerCase()}`);
  }
});

test('every panel of the dashboard uses existing metrics', () => {
  const { panels } = JSON.parse(read('deploy/monitoring/dashboard.json'));
  const queries = panels.flatMap(({ targets = [] }) => targets.map(({ expr }) => expr));
  expect(queries.length).toBeGreaterThan(10);
  for (const expr of queries) expect(names, expr).toEqual(expect.arrayContaining(metricsOf(expr)));
});

test('the namespace of a cluster is not replaced by that of the operator', () => {
  const [endpoint] = parse(read('deploy/monitoring/pod-monitor.yaml')).spec.podMetricsEndpoints;
  expect(endpoint.honorLabels).toBe(true);
});

const hasPromtool = spawnSync('promtool', ['--version']).status === 0;
if (!hasPromtool) console.warn('SKIPPED: promtool is not on the PATH, so the alerts were not evaluated');

/** Names of the alerts that fire for these series, each with the labels that tell them apart. */
type Firing = Readonly<Record<string, ReadonlyArray<Readonly<Record<string, string>>>>>;

interface Situation {
  /** Values of each series, one a minute. */
  readonly series: Readonly<Record<string, string>>;
  readonly atMinute: number;
  readonly firing: Firing;
}

const MAIN = 'namespace="neon", cluster="main"';
const IS_MAIN = { namespace: 'neon', cluster: 'main' };
const AT_WORK = { 'reflector_cached_objects{resource="safekeeperclusters", namespace="ops", job="a"}': '1x60' };
const SCANNED = { [`safekeeper_operator_last_scan_timestamp_seconds{${MAIN}}`]: '0+60x60' };
const HEALTHY = { ...AT_WORK, ...SCANNED };
const redundancy = (level: string, labels = MAIN) =>
  `safekeeper_operator_timelines_redundancy{${labels}, redundancy="${level}"}`;
const stalled = (kind: string, reason: string) => `safekeeper_operator_${kind}_stalled{${MAIN}, reason="${reason}"}`;
const silent = `safekeeper_operator_clusters{${MAIN}, reason="ReplicaUnreachable"}`;

const unavailable = { ...HEALTHY, [silent]: '1x60', [`safekeeper_operator_timelines_unavailable{${MAIN}}`]: '2x60' };

const SITUATIONS: Readonly<Record<string, Situation>> = {
  'no majority is reachable': { series: unavailable, atMinute: 2, firing: { SafekeeperCommitsStopped: [IS_MAIN] } },
  'a paused cluster is scaled to zero': {
    series: { ...unavailable, [`safekeeper_operator_cluster_asleep{${MAIN}}`]: '1x60' },
    atMinute: 40,
    firing: {},
  },
  'nothing is wrong': { series: { ...HEALTHY, [redundancy('full')]: '9x60' }, atMinute: 50, firing: {} },
  'timelines are at a bare quorum for a while': {
    series: { ...HEALTHY, [redundancy('quorum')]: '3x10 stale' },
    atMinute: 20,
    firing: {},
  },
  'they stay there': {
    series: { ...HEALTHY, [redundancy('quorum')]: '3x60' },
    atMinute: 20,
    firing: { SafekeeperNextFailureMayLoseCommits: [IS_MAIN] },
  },
  'they stay there, and the leader changes twice meanwhile': {
    series: {
      ...AT_WORK,
      [`safekeeper_operator_last_scan_timestamp_seconds{${MAIN}, pod="a"}`]: '0+60x5 stale',
      [redundancy('quorum', `${MAIN}, pod="a"`)]: '3x5 stale',
      [`safekeeper_operator_last_scan_timestamp_seconds{${MAIN}, pod="b"}`]: '_x7 480+60x3 stale _x2 900+60x20',
      [redundancy('quorum', `${MAIN}, pod="b"`)]: '_x7 3x3 stale _x2 3x20',
    },
    atMinute: 18,
    firing: { SafekeeperNextFailureMayLoseCommits: [IS_MAIN] },
  },
  'a quorum is lost': {
    series: { ...HEALTHY, [redundancy('below')]: '1x60' },
    atMinute: 3,
    firing: { SafekeeperQuorumLost: [IS_MAIN] },
  },
  'a safekeeper is silent, and a scrape fails': {
    series: {
      ...AT_WORK,
      [`safekeeper_operator_last_scan_timestamp_seconds{${MAIN}}`]: '0+60x9 stale 660+60x50',
      [silent]: '1x9 stale 1x50',
    },
    atMinute: 18,
    firing: { SafekeeperDoesNotAnswer: [IS_MAIN] },
  },
  'nobody scans': {
    series: { ...AT_WORK, [`safekeeper_operator_last_scan_timestamp_seconds{${MAIN}}`]: '0x60' },
    atMinute: 20,
    firing: { SafekeeperClusterUnwatched: [IS_MAIN] },
  },
  'nobody scans one of two clusters with the same name, on OpenShift': {
    series: {
      ...AT_WORK,
      'safekeeper_operator_last_scan_timestamp_seconds{namespace="ops", exported_namespace="a", cluster="main"}':
        '0x60',
      'safekeeper_operator_last_scan_timestamp_seconds{namespace="ops", exported_namespace="b", cluster="main"}':
        '0+60x60',
    },
    atMinute: 20,
    firing: { SafekeeperClusterUnwatched: [{ namespace: 'ops', exported_namespace: 'a', cluster: 'main' }] },
  },
  'a token has expired while a timeline waits for an approval': {
    series: {
      ...HEALTHY,
      [stalled('clusters', 'CredentialsInvalid')]: '1x60',
      [stalled('timelines', 'ApprovalNeeded')]: '1x60',
    },
    atMinute: 20,
    firing: {
      SafekeeperClusterNeedsAPerson: [{ ...IS_MAIN, reason: 'CredentialsInvalid' }],
      SafekeeperTimelinesNeedAPerson: [{ ...IS_MAIN, reason: 'ApprovalNeeded' }],
    },
  },
  'a cluster waits only because its timelines do': {
    series: { ...HEALTHY, [stalled('clusters', 'DiskFull')]: '1x60', [stalled('timelines', 'DiskFull')]: '2x60' },
    atMinute: 20,
    firing: { SafekeeperTimelinesNeedAPerson: [{ ...IS_MAIN, reason: 'DiskFull' }] },
  },
  'all disks were lost while no operator ran': {
    series: { ...HEALTHY, [stalled('clusters', 'AllReplicasLost')]: '1x60' },
    atMinute: 20,
    firing: { SafekeeperAllReplicasLost: [{ ...IS_MAIN, reason: 'AllReplicasLost' }] },
  },
  'a replica is lost for long': {
    series: { ...HEALTHY, [`safekeeper_operator_oldest_loss_timestamp_seconds{${MAIN}}`]: '0x90' },
    atMinute: 70,
    firing: { SafekeeperReplicaLostForLong: [IS_MAIN] },
  },
  'no operator was ever there': { series: {}, atMinute: 6, firing: { SafekeeperOperatorDown: [{}] } },
  'one of two operators is gone': {
    series: {
      ...AT_WORK,
      'reflector_cached_objects{resource="safekeeperclusters", namespace="ops", job="b"}': '1x10 stale',
      'leader_election_leader{name="safekeeper-operator-b", namespace="ops", job="b"}': '1x10 stale',
    },
    atMinute: 50,
    firing: { SafekeeperOperatorDown: [{ namespace: 'ops', job: 'b' }] },
  },
  'a leader cannot read the clusters': {
    series: { 'leader_election_leader{name="safekeeper-operator"}': '1x60' },
    atMinute: 6,
    firing: { SafekeeperOperatorDown: [{}] },
  },
};

describe.skipIf(!hasPromtool)('with promtool (of the package prometheus)', () => {
  const run = (files: Readonly<Record<string, unknown>>, ...command: string[]) => {
    const directory = mkdtempSync(join(tmpdir(), 'alerts-'));
    try {
      for (const [name, content] of Object.entries(files)) writeFileSync(join(directory, name), stringify(content));
      const { status, stdout, stderr } = spawnSync('promtool', command, { cwd: directory, encoding: 'utf8' });
      expect(status, stdout + stderr).toBe(0);
    } finally {
      rmSync(directory, { recursive: true, force: true });
    }
  };

  test('the rules are valid', () => run({ 'rules.yaml': rule.spec }, 'check', 'rules', 'rules.yaml'));

  test('the tiles of the dashboard show 0 while all is well, and nothing once the operator is gone', () => {
    const tiles = JSON.parse(read('deploy/monitoring/dashboard.json')).panels.filter(({ type }) => type === 'stat');
    const queries = tiles.flatMap(({ targets: [target], fieldConfig }) => {
      // A range would keep the last value.
      expect([target.instant, fieldConfig.defaults.noValue]).toEqual([true, 'no data']);
      const expr = target.expr.replaceAll(/\$\w+/g, '.*');
      return [
        { expr, eval_time: '5m', exp_samples: [{ labels: '{}', value: 0 }] },
        { expr, eval_time: '7m', exp_samples: [] },
      ];
    });
    const scans = { series: `safekeeper_operator_last_scan_timestamp_seconds{${MAIN}}`, values: '0+60x5 stale' };
    const tests = [{ interval: '1m', input_series: [scans], promql_expr_test: queries }];
    run({ 'tests.yaml': { tests } }, 'test', 'rules', 'tests.yaml');
  });

  test.each(Object.entries(SITUATIONS))('%s', (_, { series, atMinute, firing }) => {
    // Through ALERTS, because only the texts differ otherwise.
    const samples = Object.entries(firing).flatMap(([alertname, labels]) =>
      labels.map((each) => {
        const { severity } = alerts.find(({ alert }) => alert === alertname).labels;
        const all = { alertname, alertstate: 'firing', severity, ...each };
        const text = Object.entries(all).map(([name, value]) => `${name}=${JSON.stringify(value)}`);
        return { labels: `ALERTS{${text.join(', ')}}`, value: 1 };
      }),
    );
    const situation = {
      interval: '1m',
      input_series: Object.entries(series).map(([each, values]) => ({ series: each, values })),
      promql_expr_test: [{ expr: 'ALERTS{alertstate="firing"}', eval_time: `${atMinute}m`, exp_samples: samples }],
    };
    const tests = { rule_files: ['rules.yaml'], evaluation_interval: '1m', tests: [situation] };
    run({ 'rules.yaml': rule.spec, 'tests.yaml': tests }, 'test', 'rules', 'tests.yaml');
  });

  test.each([
    ['namespace="neon"', 'neon/main'],
    ['namespace="ops", exported_namespace="neon"', 'neon/main'],
  ])('the text names the cluster for %s', (labels, name) => {
    const situation = {
      interval: '1m',
      input_series: [{ series: redundancy('below', `${labels}, cluster="main"`), values: '2x9' }],
      alert_rule_test: [
        {
          alertname: 'SafekeeperQuorumLost',
          eval_time: '5m',
          exp_alerts: [
            {
              exp_labels: Object.fromEntries(
                [...`${labels}, cluster="main", severity="critical"`.matchAll(/(\w+)="(\w+)"/g)].map(
                  ([, key = '', value]) => [key, value],
                ),
              ),
              exp_annotations: {
                summary: `2 timelines of ${name} have lost their quorum`,
                description: 'Acknowledged commits may be lost. Nothing is restored until you decide.',
                runbook: 'docs/runbooks/alerts.md#safekeeperquorumlost',
              },
            },
          ],
        },
      ],
    };
    const tests = { rule_files: ['rules.yaml'], evaluation_interval: '1m', tests: [situation] };
    run({ 'rules.yaml': rule.spec, 'tests.yaml': tests }, 'test', 'rules', 'tests.yaml');
  });
});
