import { readFileSync } from 'node:fs';
import jsonPatch from 'fast-json-patch';
import { expect, test } from 'vitest';
import { parseAllDocuments } from 'yaml';
import { configMapName, PAGES } from '../../src/api/ledger.ts';
import { patchCommands } from '../../src/protection/check/patches.ts';
import { checkLedger } from '../../src/protection/findings/ledger.ts';
import { learnIdentities } from '../../src/protection/pods/identities.ts';
import { mountsLedger } from '../../src/protection/pods/layout.ts';
import { rosterFor } from '../../src/protection/pods/roster.ts';
import { pod, viewOf } from '../support/protection/views.ts';

const manifest = (path: string, kind: string) =>
  parseAllDocuments(readFileSync(new URL(`../../deploy/${path}`, import.meta.url), 'utf8'))
    .map((each) => each.toJS())
    .find((each) => each.kind === kind);

test('the manifests name every page', () => {
  const { rules } = manifest('operator/rbac.yaml', 'ClusterRole');
  expect(rules.flatMap(({ resourceNames = [] }) => resourceNames)).toEqual(PAGES.map(configMapName));
  expect(mountsLedger(manifest('restore/safekeeper-statefulset.yaml', 'StatefulSet').spec.template)).toBe(true);
});

test("a large cluster is protected only once the template's container reads the ledger, which check's patch adds", async () => {
  const args = ['restore', '--data-dir=/data/sk', '--roster=/own/roster'];
  const initContainers = [{ name: 'a', image: 'new', args, volumeMounts: [{ name: 'own', mountPath: '/own' }] }];
  const before = pod(1, { spec: { initContainers, volumes: [{ name: 'own', downwardAPI: { items: [] } }] } });
  const reasons = (each: object, total: number, conditions: object[] = []) =>
    checkLedger({ pods: [each], owners: new Map(), status: { timelines: { total }, conditions } } as never).map(
      ({ reason }) => reason,
    );
  expect([reasons(before, 500), reasons(before, 501)]).toEqual([[], ['RecordsIncomplete']]);

  const set = { spec: { template: before } };
  const patching = { client: { get: async () => set }, view: viewOf([before]), image: 'new' };
  const [command] = await patchCommands(patching as never);
  const after = jsonPatch.applyPatch(structuredClone(set), JSON.parse(/'(.*)'$/.exec(command!)![1]!)).newDocument.spec
    .template;
  expect(reasons(after, 501)).toEqual([]);
  expect(reasons(after, 501, [{ type: 'RecordsIncomplete' }])).toEqual(['RecordsIncomplete']);
  const terminated = { message: JSON.stringify({ revision: 1, restored: 0, bytes: 0 }) };
  const released = { ...after, status: { initContainerStatuses: [{ name: 'a', state: { terminated } }] } };
  expect(reasons(released, 501)).toEqual(['RecordsIncomplete']);
});

test.each([0, 200_000])(
  'a roster fits beside %i bytes of other annotations, and keeps decisions with their baselines',
  (taken) => {
    const names = Array.from({ length: 500 }, (_, n) => `${'a'.repeat(32)}/${`${n}`.padStart(32, '0')}`);
    const acceptedLosses = names.slice(250).map((timeline) => ({ timeline, proposal: 'x'.repeat(500) }));
    const timelines = { areAllNamed: true, groups: [{ names, positions: names.map((name) => name.repeat(3)) }] };
    const view = viewOf();
    const roster = rosterFor(
      {
        ...view,
        identities: view.identities.map((each) => ({ ...each, acceptedLosses })),
        status: { ...view.status, protection: { timelines } },
      } as never,
      view.spec.source.pods,
      pod(1, { metadata: { annotations: { theirs: 'x'.repeat(taken) } } }),
    );
    const [group] = roster.timelines!;
    expect(JSON.stringify(roster).length + taken).toBeLessThan(250 * 1024);
    expect(roster.namesAllTimelines).toBeUndefined();
    expect(roster.acceptedLosses!.length).toBeGreaterThan(taken === 0 ? 249 : 20);
    expect(group!.names).toEqual(expect.arrayContaining(roster.acceptedLosses!.map(({ timeline }) => timeline)));
    expect(group!.positions).toEqual(group!.names.map((name) => name.repeat(3)));
  },
);

test.each([
  [3, 250],
  [12, 87],
])('each of %i safekeepers is told %i decisions, so that the status fits', (count, expected) => {
  const acceptedLosses = Array.from({ length: 250 }, () => ({ timeline: 'x'.repeat(470), proposal: 'a' }));
  const { status, pods } = viewOf(Array.from({ length: count }, (_, n) => pod(n + 1)));
  const identities = learnIdentities(
    [],
    status,
    pods,
    () => undefined,
    () => ({ acceptedLosses }),
  );
  expect(identities.map((each) => each.acceptedLosses!.length)).toEqual(Array(count).fill(expected));
});
