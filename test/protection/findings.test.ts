import { readFileSync } from 'node:fs';
import { expect, test } from 'vitest';
import { parseAllDocuments } from 'yaml';
import { describePinned, proposePageservers } from '../../src/protection/check/find-pageservers.ts';
import { groupSafekeepers, proposeSpec, selectorFor } from '../../src/protection/check/find-safekeepers.ts';
import { permissionsFor } from '../../src/protection/check/installation.ts';
import { runChecks } from '../../src/protection/findings/checks.ts';
import type { Evidence } from '../../src/protection/findings/evidence.ts';
import { FINDING_REASONS } from '../../src/protection/findings/finding.ts';
import { NOTHING_YET } from '../../src/protection/observe.ts';
import {
  blockingOperator,
  blockingPeers,
  type NetworkPolicy,
  operatorIn,
  policyBeside,
} from '../../src/protection/proofs/network-policies.ts';
import { digestOfProvenPod } from '../../src/protection/proofs/reached-peers.ts';
import { pod, SELECTOR, threePods, viewOf } from '../support/protection/views.ts';

const read = (path: string) => readFileSync(new URL(`../../${path}`, import.meta.url), 'utf8');
const surveys = (changes = {}, isOld = false) => {
  const timelines = { count: 2, lacksGenerations: false, longest: { name: 'a/b', segments: 1 }, ...changes };
  return new Map([1, 2, 3].map((id) => [id, { isOld, timelines }]));
};
const zones = (...names: string[]) => new Map(names.map((zone, index) => [`node-${index + 1}`, zone]));
const running = (flags: string) => ({ container: { command: `safekeeper -D /data ${flags}`.split(' ') } });
const restoring = (report: object = {}, image = 'operator:1') => {
  const terminated = {
    exitCode: 0,
    startedAt: '2026-01-02T00:00:00Z',
    message: JSON.stringify({ restored: 0, bytes: 0, ...report }),
  };
  const conditions = [{ type: 'Ready', status: 'True', lastTransitionTime: '2026-01-01T00:00:00Z' }];
  return threePods({
    spec: { initContainers: [{ name: 'a', image, args: ['restore', '--data-dir=/data'] }] },
    status: { conditions, initContainerStatuses: [{ name: 'a', state: { terminated } }] },
  });
};
const proving = (changes = {}, image?: string) =>
  restoring({ proof: { reached: 2, unreached: [], streams: true, ...changes } }, image);
const RESTORING = proving();
const LONG = surveys({ lacksGenerations: true, longest: { segments: 900 } });
const rehearsed = (changes = {}, pods = RESTORING) =>
  ({
    pods,
    surveys: surveys({ lacksGenerations: true }),
    operator: { image: 'operator:2', namespace: 'system', pullSecrets: [] },
    rehearsals: [
      { of: 'StatefulSet sk', next: pod(1), restore: 'Webhook', admission: { kind: 'Admitted' }, ...changes },
    ],
  }) as Partial<Evidence>;
const policy = (spec: object) => ({
  apiVersion: 'networking.k8s.io/v1',
  kind: 'NetworkPolicy',
  metadata: { name: 'theirs', namespace: 'neon', uid: 'u' },
  spec,
});
const MIRRORED = { admission: { kind: 'Admitted', pod: proving({}, 'mirror/operator:2')[0] } };
const PROVEN = { ...viewOf().status, internal: { provenPodDigest: digestOfProvenPod(viewOf(RESTORING)) } };
const OUTAGE = { safekeeper: 3, node: 'node-3', state: 'NotReady', since: '2026-01-03T00:00:00Z' } as const;
const NODE_DOWN = { ...viewOf().status, protection: { ...NOTHING_YET, outages: [OUTAGE] } };
const unreached = (url: string) => ({ reached: 1, unreached: [{ url, problem: 'timeout' }] });

test.each<[string, Partial<Evidence>]>([
  ['', {}],
  ['', { pods: RESTORING, surveys: LONG }],
  ['TooMuchWal', { pods: proving({ streams: false }), surveys: LONG }],
  ['', rehearsed()],
  ['NoRestore', rehearsed({ restore: 'None' })],
  ['NoRestore', rehearsed({ restore: 'Unselected' })],
  ['Undetermined', rehearsed({ admission: undefined })],
  ['Undetermined', rehearsed({ admission: { kind: 'Unknown', message: '' } })],
  ['WebhookUnavailable', rehearsed({ admission: { kind: 'NotInjected' } })],
  ['PodRefused', rehearsed({ admission: { kind: 'PodRefused', message: '' } })],
  ['ImageNotPullable', rehearsed({ missingPullSecret: 'registry' })],
  ['Undetermined', rehearsed({}, restoring())],
  ['Undetermined', rehearsed({}, proving({}, 'elsewhere/operator:2'))],
  ['', rehearsed(MIRRORED, proving({}, 'mirror/operator:2'))],
  ['Undetermined', rehearsed(MIRRORED)],
  ['Undetermined', rehearsed({ unreadReference: 'Secret tokens' })],
  // After a power cut no container finds a peer.
  ['', { ...rehearsed({}, proving({ reached: 0 })), status: PROVEN }],
  ['Undetermined', { ...rehearsed({}, proving({ reached: 0 }, 'operator:3')), status: PROVEN }],
  ['PeersUnreachable,PeersUnreachable,PeersUnreachable', rehearsed({}, proving(unreached('http://10.0.0.1:7676')))],
  [
    'PeersUnreachable,PeersUnreachable',
    { ...rehearsed({}, proving(unreached('http://10.0.0.1:7676'))), status: NODE_DOWN },
  ],
  // That pod has been replaced since.
  ['', rehearsed({}, proving(unreached('http://10.0.0.9:7676')))],
  ['NetworkPolicyMissing', { networkPolicies: [policy({ ingress: [{ ports: [{ port: 5454 }] }] })] }],
  ['NetworkPolicyMissing', { networkPolicies: [policy({ policyTypes: ['Egress'] })] }],
  ['', { networkPolicies: [policy({ ingress: [{ from: [{ podSelector: {} }] }] })] }],
  ...[
    { ingress: [{ from: [{ namespaceSelector: { matchLabels: { team: 'monitoring' } } }] }] },
    { policyTypes: ['Egress'], egress: [{ to: [{ ipBlock: { cidr: '0.0.0.0/0', except: ['192.0.2.0/24'] } }] }] },
  ].map((spec): [string, Partial<Evidence>] => ['Undetermined', { networkPolicies: [policy(spec)] }]),
  ['NoPods', { pods: [] }],
  ['NoRestore', { surveys: surveys({ lacksGenerations: true }) }],
  ['TooMuchWal', { surveys: surveys({ longest: { segments: 900 } }) }],
  ['PostgresVersionUnknown', { surveys: surveys({ unreadable: { name: 'a/b', pgVersion: 190001 } }) }],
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
    owners: new Map(),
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

test("a proposed selector is the workload's own, whatever labels the pods have today", () => {
  const pods = threePods({ labels: { 'tool.example/run': '1', restored: 'yes', tier: 'wal' } });
  const template = { metadata: { labels: { app: 'sk', 'tool.example/run': '1', tier: 'wal' } } };
  const owners = new Map(pods.map((each) => [each, { workload: { spec: { selector: SELECTOR, template } } }]));
  expect(selectorFor(pods, pods, owners as never)).toEqual(SELECTOR);
});

test('a printed NetworkPolicy lets operator and peers in, and isolates no pod by itself', () => {
  const theirs = policy({ podSelector: { matchLabels: { tier: 'wal' } }, policyTypes: ['Ingress', 'Egress'] });
  const ours = policyBeside(theirs, { name: 'main', selector: SELECTOR, ports: [7676] }, 'system');
  const pods = threePods({ labels: { tier: 'wal' } });
  const blocked = (policies: NetworkPolicy[], namespace = 'system') =>
    [blockingOperator(policies, operatorIn(namespace), pods, 7676), blockingPeers(policies, 'neon', pods, 7676)].map(
      ({ length }) => length > 0,
    );
  expect([blocked([theirs]), blocked([theirs, ours]), blocked([theirs, ours], 'other')]).toEqual([
    [true, true],
    [false, false],
    [true, false],
  ]);
  expect(ours).toMatchObject({
    metadata: { ownerReferences: [{ uid: 'u' }] },
    spec: { podSelector: { matchLabels: { tier: 'wal', app: 'sk' } } },
  });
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

test('check prints no permission to create pods where no policy can confine it', () => {
  const account = { name: 'operator', namespace: 'system' };
  const printed = permissionsFor({ name: 'operator', account, image: undefined, guard: 'Unsupported' }, 'neon');
  expect(printed.map(({ metadata }) => metadata.name)).toEqual(['operator-pods', 'operator-admission']);
});

test.each([
  [{ app: 'ps', 'statefulset.kubernetes.io/pod-name': 'ps-0' }, { app: 'ps' }],
  [{ app: 'ps', 'pageserver-id': '1', instance: 'ps-1' }, { app: 'ps' }],
  [{ app: 'ps-1', 'statefulset.kubernetes.io/pod-name': 'ps-1-0' }, { app: 'ps-1' }],
])('the selector for a single pageserver with %j also fits the next one', (labels, matchLabels) => {
  const pods = [...threePods(), pod(4, { labels, container: { name: 'pageserver' } })];
  expect(proposePageservers(pods)?.pods?.selector).toEqual({ matchLabels });
});

test('check says how to widen a selector that names one pageserver', () => {
  const noteOn = (matchLabels: object) =>
    describePinned(viewOf(threePods(), { pageservers: { pods: { selector: { matchLabels } } } }));
  expect(noteOn({ app: 'ps' })).toBeUndefined();
  expect(noteOn({ app: 'ps', 'statefulset.kubernetes.io/pod-name': 'ps-0' })).toContain(
    '{"statefulset.kubernetes.io/pod-name":null}',
  );
});

test('check finds pageservers by their container, and selects no other pod', () => {
  const pageserver = (id: number, container: object, labels = { app: 'ps' }) => pod(id, { labels, container });
  const found = (...pods: ReturnType<typeof pod>[]) => proposePageservers([...threePods(), ...pods]);
  const selector = { matchLabels: { app: 'ps' } };
  expect(found()).toBeUndefined();
  expect(found(pageserver(4, { command: ['/usr/local/bin/pageserver'] }))).toEqual({
    pods: { selector, port: 9898 },
    autoRescue: false,
  });
  const ports = [{ name: 'http', containerPort: 8080 }];
  expect(found(pageserver(4, { name: 'neon-pageserver', ports }))?.pods).toEqual({ selector, port: 8080 });
  expect(found(pageserver(4, { name: 'pageserver' }, { app: 'sk' }))).toBeUndefined();
});
