import { readFileSync } from 'node:fs';
import { expect, test } from 'vitest';
import { parseAllDocuments } from 'yaml';
import { groupSafekeepers, proposeSpec, selectorFor } from '../../src/protection/check/find-safekeepers.ts';
import { permissionsFor } from '../../src/protection/check/installation.ts';
import { type Evidence, runChecks } from '../../src/protection/findings/checks.ts';
import { FINDING_REASONS } from '../../src/protection/findings/finding.ts';
import { pod, SELECTOR, threePods, viewOf } from '../support/protection/views.ts';

const read = (path: string) => readFileSync(new URL(`../../${path}`, import.meta.url), 'utf8');
const surveys = (changes = {}, isOld = false) => {
  const timelines = { count: 2, lacksGenerations: false, longest: { name: 'a/b', segments: 1 }, ...changes };
  return new Map([1, 2, 3].map((id) => [id, { isOld, timelines }]));
};
const zones = (...names: string[]) => new Map(names.map((zone, index) => [`node-${index + 1}`, zone]));
const running = (flags: string) => ({ container: { command: `safekeeper -D /data ${flags}`.split(' ') } });
const RESTORING = threePods({ spec: { initContainers: [{ name: 'a', args: ['restore', '--data-dir=/data'] }] } });

test.each<[string, Partial<Evidence>]>([
  ['', {}],
  ['', { pods: RESTORING, surveys: surveys({ lacksGenerations: true, longest: { segments: 900 } }) }],
  ['NoPods', { pods: [] }],
  ['NoRestore', { surveys: surveys({ lacksGenerations: true }) }],
  ['TooMuchWal', { surveys: surveys({ longest: { segments: 900 } }) }],
  ['SafekeeperTooOld', { surveys: surveys({}, true) }],
  ['EqualIds,Undetermined', { status: {}, pods: threePods(running('--id=1')) }],
  ['TooFewSafekeepers', viewOf([pod(1)])],
  ['NoPeerToken', { pods: threePods(running('--http-auth-public-key-path /key')) }],
  ['NoPersistentVolume', { pods: threePods({ spec: { volumes: [{ name: 'data', emptyDir: {} }] } }) }],
  ['NoPersistentVolume', { pods: threePods({ container: { volumeMounts: [{ name: 'data', mountPath: '/dat' }] } }) }],
  ['DataVolumeUnknown', { pods: threePods({ container: { command: ['/start'] } }) }],
  ['MajorityOnOneNode', { pods: [pod(1), pod(2), pod(3, { spec: { nodeName: 'node-1' } })] }],
  ['MajorityInOneZone', { zones: zones('a', 'a', 'b') }],
  ['Undetermined', { zones: zones() }],
  ['Undetermined', { pods: RESTORING, surveys: new Map() }],
])('finds %j (%#)', (reasons, changes) => {
  const sound = {
    ...viewOf(),
    surveys: surveys(),
    zones: zones('a', 'b', 'c'),
    rolloutStates: new Map(),
    conflicts: [],
  };
  expect(
    runChecks({ ...sound, ...changes })
      .map(({ reason }) => reason)
      .join(),
  ).toBe(reasons);
});

test('the guide explains every finding', () => {
  expect(FINDING_REASONS.filter((reason) => !read('docs/guides/protection.md').includes(`\`${reason}\``))).toEqual([]);
});

test('a proposed selector survives upgrades and selects nothing else', () => {
  const pods = [1, 2, 3].map((id) => pod(id, { labels: { 'helm.sh/chart': 'neon-1', part: `sk${id}` } }));
  const compute = pod(9, { labels: { part: 'compute' }, container: { command: ['wait-for', 'safekeeper', '5454'] } });
  expect(groupSafekeepers([...pods, compute])).toEqual([pods]);
  expect(selectorFor(pods, pods)).toEqual(SELECTOR);
  expect(selectorFor(pods, [...pods, compute])?.matchExpressions).toEqual([
    { key: 'part', operator: 'In', values: ['sk1', 'sk2', 'sk3'] },
  ]);
  expect(selectorFor(pods, [...pods, pod(8, { labels: { part: 'sk1' } })])).toBeUndefined();
});

test('a proposed spec has the port and the token of the pods', () => {
  const { container } = running('--listen-http=$(POD_IP):8080 --auth-token-path=/jwt/peer');
  const volumes = [{ name: 'jwt', secret: { secretName: 'keys', items: [{ key: 'sk', path: 'peer' }] } }];
  const secured = pod(1, {
    spec: { volumes },
    container: { ...container, volumeMounts: [{ name: 'jwt', mountPath: '/jwt' }] },
  });
  expect(proposeSpec(secured, SELECTOR, true)).toMatchObject({
    discovery: { pods: { port: 8080 } },
    auth: { tokenSecretRef: { name: 'keys', key: 'sk' } },
  });
});

test('check prints what deploy/protection has', () => {
  const name = 'safekeeper-operator';
  const shipped = ['permissions', 'rollout-guard'].flatMap((file) =>
    parseAllDocuments(read(`deploy/protection/${file}.yaml`)),
  );
  const printed = permissionsFor(
    { name, account: { name, namespace: name }, image: undefined, guard: 'Missing' },
    'neon',
  );
  expect(printed).toEqual(shipped.map((document) => document.toJS()));
});
