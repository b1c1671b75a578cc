import jsonPatch, { type Operation } from 'fast-json-patch';
import { expect, test } from 'vitest';
import { parseRoster } from '../../src/api/roster.ts';
import type { ClusterView } from '../../src/protection/pods/cluster-view.ts';
import { identify, learnIdentities } from '../../src/protection/pods/identities.ts';
import { declaredId } from '../../src/protection/pods/layout.ts';
import type { Pod } from '../../src/protection/pods/pod.ts';
import { quarantinesOf, updateRestores } from '../../src/protection/pods/restores.ts';
import { admit } from '../../src/protection/webhook/admit.ts';
import { pod, threePods, VERIFIED, viewOf } from '../support/protection/views.ts';
import { LEDGER_SOURCES } from '../../src/protection/pods/restore-container.ts';

function create(view: ClusterView, { metadata, spec }: Pod) {
  const fresh = { metadata: { ...metadata, uid: undefined }, spec } as Pod;
  const { patch, warning } = admit(view, fresh, 'operator:1');
  const created = jsonPatch.applyPatch(fresh, patch as Operation[], false, false).newDocument;
  const roster = parseRoster(created.metadata.annotations?.['safekeeper.dev/roster'] ?? '');
  return { created, patch, warning, roster, container: created.spec.initContainers?.at(-1) };
}

function ofDeployment(id: number, deployment: string, hash: string, claimName: string): Pod {
  const ownerReferences = [
    { apiVersion: 'apps/v1', kind: 'ReplicaSet', name: `${deployment}-${hash}`, controller: true },
  ];
  const volumes = [{ name: 'data', persistentVolumeClaim: { claimName } }];
  return pod(id, { metadata: { ownerReferences }, labels: { 'pod-template-hash': hash }, spec: { volumes } });
}

test('a pod gets restore after its own init containers, with the id that its predecessor had', () => {
  const next = pod(2, { labels: VERIFIED, spec: { initContainers: [{ name: 'chown' }] } });
  const { created, container, roster } = create(viewOf(), next);
  expect(container).toMatchObject({
    name: 'restore',
    image: 'operator:1',
    args: expect.arrayContaining(['--data-dir=/data/sk']),
  });
  expect(roster).toMatchObject({ id: 2, isNew: false, peers: [{ id: 1, url: 'http://10.0.0.1:7676' }, { id: 3 }] });
  expect(created.metadata.labels).toEqual({ app: 'sk' });
  expect(create(viewOf(), created).created.spec).toEqual(created.spec);
});

test.each([
  ['safekeeper --id=7', 7],
  ['exec /usr/local/bin/safekeeper \\\n --id "$ID" -D /d', 5],
  ['safekeeper --id=$(ID)', 5],
  ['ID=$((ID + 1)); safekeeper --id=$ID', undefined],
  ['. /etc/settings; safekeeper --id=$ID', undefined],
  ['safekeeper --id=1${HOSTNAME##*-}', undefined],
  ['case $H in a) safekeeper --id=1;; b) safekeeper --id=2;; esac', undefined],
  ['register --id=9 && safekeeper -D /d', undefined],
])('the id in %j is %s', (script, id) => {
  expect(declaredId(pod(1, { container: { command: ['sh', '-c', script], env: [{ name: 'ID', value: '5' }] } }))).toBe(
    id,
  );
});

test("a Deployment's pod is known by its claim or its Deployment, unless these disagree or are shared", () => {
  const { identities } = viewOf([1, 2, 3].map((id) => ofDeployment(id, `d${id}`, 'old', `c${id}`)));
  expect(identify(ofDeployment(9, 'd2', 'new', 'fresh'), identities)).toBe(2);
  expect(identify(ofDeployment(9, 'renamed', 'new', 'c2'), identities)).toBe(2);
  expect(identify(ofDeployment(9, 'd1', 'new', 'c2'), identities)).toBeUndefined();
  const shared = viewOf([1, 2, 3].map((id) => ofDeployment(id, 'd', 'old', 'c')));
  const later = learnIdentities(shared.identities, shared.status, shared.pods.slice(2), () => undefined);
  expect(identify(ofDeployment(9, 'd', 'old', 'c'), later)).toBeUndefined();
});

test('identities outlive a status without safekeepers, and a list that has become empty', () => {
  const { identities, status } = viewOf();
  expect(learnIdentities(identities, {}, [], () => undefined)).toEqual(identities);
  const safekeepers = status.safekeepers?.map((each) => ({ ...each, timelines: 0 }));
  expect(learnIdentities(identities, { safekeepers }, [], () => undefined)).toEqual(identities);
});

test('a safekeeper is remembered while its pod waits, so that a replaced one never passes for new', () => {
  const status = {
    conditions: [{ type: 'Ready', status: 'True' as const, reason: '', message: '', lastTransitionTime: '' }],
  };
  expect(learnIdentities(viewOf().identities, status, [pod(3)], () => undefined)).toMatchObject([{ id: 3 }]);
});

test('the roster follows scaling and replacements, and keeps a member whose pod is gone', () => {
  const { roster: fourth } = create(viewOf(), pod(4));
  expect([fourth?.id, fourth?.isComplete]).toEqual([undefined, true]);
  const replaced = viewOf([...threePods(), pod(4)], { replace: [{ safekeeper: 3, by: 4 }] });
  expect(create(replaced, pod(1)).roster).toMatchObject({ replaced: [3], peers: [{ id: 2 }, { id: 4 }] });
  expect(create({ ...viewOf(), pods: [pod(2)] }, pod(1)).roster?.peers[1]).toEqual({ id: 3, isSpare: false });
});

test.each([true, false])('a requested repair reaches the next pod only; reachable: %s', (reachable) => {
  const name = `${'a'.repeat(32)}/${'b'.repeat(32)}`;
  const view = viewOf();
  const asked = pod(1, { metadata: { annotations: { 'safekeeper.dev/repair': `nonsense,${name}` } } });
  const safekeepers = view.status.safekeepers?.map((each) => ({ ...each, reachable }));
  const stored = learnIdentities(view.identities, { safekeepers }, [asked, pod(2), pod(3)], () => undefined);
  const identities = learnIdentities(stored, {}, [pod(2), pod(3)], () => undefined);
  expect([1, 2].map((id) => create({ ...view, identities }, pod(id)).roster?.repair)).toEqual([[name], undefined]);
  expect(learnIdentities(identities, view.status, view.pods, () => undefined)[0]?.badReplicas).toBeUndefined();
});

test("each of the operator's restarts for a repair has its own id in the roster", () => {
  const view = viewOf();
  const timelines = [`${'a'.repeat(32)}/${'b'.repeat(32)}`];
  const rosterAt = (decidedAt: string, id = 1) => {
    const repair = { safekeeper: 1, podUid: 'old', timelines, restarts: 1, decidedAt };
    const status = { ...view.status, protection: { ...view.status.protection, repair } };
    return create({ ...view, status }, pod(id)).roster;
  };
  const [first, second] = ['2030-01-01T00:00:00Z', '2030-01-01T00:01:00Z'];
  expect(rosterAt(first)).toMatchObject({ repair: timelines, repairId: rosterAt(first)?.repairId ?? 'missing' });
  expect(rosterAt(second)?.repairId).not.toBe(rosterAt(first)?.repairId);
  expect(rosterAt(first, 2)?.repairId).toBeUndefined();
});

test('pods that the operator has not read yet do not make a cluster new', () => {
  const unread = { ...viewOf(), status: {}, identities: [] };
  expect(create(unread, pod(1)).roster).toMatchObject({ isNew: false, isComplete: false });
  expect(create({ ...unread, pods: [] }, pod(1)).roster?.isNew).toBe(true);
});

test('a pod is left as it is without the setting, outside of the selector, or without a known data volume', () => {
  expect(create(viewOf(threePods(), { protection: undefined }), pod(1)).patch).toEqual([]);
  expect(create(viewOf(), pod(1, { labels: { app: 'other' } })).patch).toEqual([]);
  const hidden = pod(1, { container: { command: ['/start.sh'] } });
  expect(create(viewOf(), hidden)).toMatchObject({ patch: [], warning: expect.stringContaining('data directory') });
  const identities = viewOf().identities.map((each) => ({ ...each, dataDirectory: '/data/reported' }));
  expect(create({ ...viewOf(), identities }, hidden).container?.args).toContain('--data-dir=/data/reported');
});

test('credentials are optional mounts, and peers behind TLS keep their names', () => {
  const discovery = { pods: { selector: { matchLabels: { app: 'sk' } }, scheme: 'HTTPS', host: '{pod}.sk' } };
  const view = viewOf(threePods(), {
    discovery,
    auth: { tokenSecretRef: { name: 'jwt' } },
    tls: { caConfigMapRef: { name: 'ca' } },
  });
  const { created, roster } = create(view, pod(1));
  expect(created.spec.volumes?.at(-1)?.projected).toMatchObject({
    sources: [
      // First, so that none of their keys replaces a file of the others.
      ...LEDGER_SOURCES,
      { downwardAPI: {} },
      { secret: { name: 'jwt', optional: true } },
      { configMap: { name: 'ca', optional: true } },
    ],
  });
  expect(roster?.peers[0]).toMatchObject({ url: 'https://sk-1.sk:7676', ip: '10.0.0.2' });
});

test('no key of the ledger can stand in for a missing credential', () => {
  const view = viewOf(threePods(), { auth: { tokenSecretRef: { name: 'jwt' } } });
  const { created, container } = create(view, pod(1));
  const [{ path }] = created.spec.volumes.at(-1).projected.sources.at(-1).secret.items;
  expect(container.args).toContain(`--auth-token-path=/run/safekeeper-operator/${path}`);
  // A key with the name of a directory would keep the volume from being mounted.
  expect(path.split('/')[0]).not.toMatch(/^[-.\w]+$/);
});

test.each([
  [{ runAsUser: 7 }, 7],
  [{ runAsNonRoot: true }, 1000],
  [{}, 0],
])('with the security context %j the container starts as user %d', (securityContext, runAsUser) => {
  expect(create(viewOf(), pod(1, { container: { securityContext } })).container?.securityContext).toEqual({
    ...securityContext,
    runAsUser,
  });
});

function ended(message: string): Pod {
  const state = { terminated: { exitCode: 0, message, finishedAt: '2026-01-01T00:00:00Z' } };
  return {
    ...create(viewOf(), pod(1)).created,
    status: { initContainerStatuses: [{ name: 'restore', image: '', state }] },
  };
}

test('a quarantine shows for as long as its pod reports it', () => {
  const reporting = ended('{"restored":0,"bytes":0,"quarantine":{"entries":2,"bytes":9}}');
  expect(quarantinesOf([reporting])).toEqual([{ pod: 'sk-0', entries: 2, bytes: 9 }]);
  expect(quarantinesOf([ended('{"restored":1,"bytes":9}'), pod(2)])).toBeUndefined();
});

test('a restore enters the history once, and other termination messages never', () => {
  const pods = [ended('{"restored":2,"bytes":9}')];
  expect(updateRestores(updateRestores([], pods), pods)).toMatchObject([{ pod: 'sk-0', timelines: 2, bytes: 9 }]);
  expect(updateRestores([], ['{', '{"restored":-1,"bytes":0}', '{"restored":0,"bytes":0}'].map(ended))).toEqual([]);
});
