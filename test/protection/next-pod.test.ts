import { describe, expect, test } from 'vitest';
import { STORAGE_VARIABLE } from '../../src/api/roster.ts';
import { KubeApiError } from '../../src/kube/api-error.ts';
import { NOTHING_YET, type Observed } from '../../src/protection/observe.ts';
import { plan } from '../../src/protection/plan.ts';
import type { Pod } from '../../src/protection/pods/pod.ts';
import { discountAsker } from '../../src/protection/proofs/asker.ts';
import { followRefusal, overruleByRealPods } from '../../src/protection/proofs/real-pods.ts';
import { dryRun, dryRunInjection } from '../../src/protection/proofs/dry-run.ts';
import { findMissingReference } from '../../src/protection/proofs/references.ts';
import { admit, ECHO } from '../../src/protection/webhook/admit.ts';
import { nodeNamed, volumeOn } from '../support/protection/nodes.ts';
import { GUARDED, pod, threePods, VERIFIED, viewOf } from '../support/protection/views.ts';
import { storeFindings } from '../../src/protection/findings/finding.ts';

const IMAGE = 'registry.example/operator:2';
const RESTORE = { name: 'restore', image: IMAGE, args: ['restore', '--data-dir=/data', '--roster=/roster'] };
const restoring = (state: object, image = IMAGE) => ({
  labels: VERIFIED,
  spec: { initContainers: [{ ...RESTORE, image }] },
  status: { initContainerStatuses: [{ name: 'restore', state }] },
});
const RAN = { terminated: { exitCode: 0 } };
const CANNOT_PULL = { waiting: { reason: 'ImagePullBackOff' } };

describe('a dry run', () => {
  /** The API server gives these refusals in turn, and admits the pod for each null. */
  async function admission(...refusals: Array<string | null>) {
    const create = async () => {
      const message = refusals.shift() ?? null;
      if (message !== null) throw refusal(message);
      return pod(1, restoring({}));
    };
    const running = pod(1, { container: { resources: { limits: { cpu: '700m', memory: '300Mi' } } } });
    return (
      await dryRunInjection(
        { create, list: async () => ({ items: [], metadata: {} }) } as never,
        pod(1),
        new AbortController().signal,
        [running],
      )
    ).kind;
  }
  const refusal = (message: string) => new KubeApiError(403, 'Forbidden', message);

  test('blames the restore container only for a refusal that is repeated', async () => {
    const [policy, timeout] = ['no init containers', 'failed calling webhook "policy.example": timeout'];
    expect(await admission(policy, null, policy)).toBe('RestoreRefused');
    expect(await admission(timeout, null, null)).toBe('Admitted');
  });

  test.each([
    ['pods=1', 'pods=3', 'pods=3', 'Admitted'],
    ['pods=1', 'pods=3', 'pods=2', 'PodRefused'],
    [
      'limits.cpu=700m,limits.memory=300Mi',
      'limits.cpu=2100m,limits.memory=900Mi',
      'limits.cpu=2.1,limits.memory=1Gi',
      'Admitted',
    ],
    [
      'limits.cpu=700m,limits.memory=300Mi',
      'limits.cpu=1500m,limits.memory=3Gi',
      'limits.cpu=2,limits.memory=3G',
      'PodRefused',
    ],
    ['limits.memory=400Mi', 'limits.memory=900Mi', 'limits.memory=1Gi', 'Admitted'],
    ['limits.memory=500Mi', 'limits.memory=900Mi', 'limits.memory=1Gi', 'PodRefused'],
    [
      'requests.ephemeral-storage=1Gi',
      'requests.ephemeral-storage=3584Mi',
      'requests.ephemeral-storage=4Gi',
      'PodRefused',
    ],
  ])('of %s, with %s used of a quota of %s, is %s', async (requested, used, limited, kind) => {
    const message = `exceeded quota: team, requested: ${requested}, used: ${used}, limited: ${limited}`;
    expect(await admission(message, kind === 'Admitted' ? ECHO : message)).toBe(kind);
  });

  const OTHER_CLASS = { matchExpressions: [{ scopeName: 'PriorityClass', operator: 'In', values: ['high'] }] };
  test.each([
    ['has room in place of the pod', 'count/pods', '3', '3', {}, 'Admitted'],
    ['was lowered', 'count/pods', '3', '2', {}, 'PodRefused'],
    ['counts other pods', 'count/pods', '3', '2', { scopeSelector: OTHER_CLASS }, 'Admitted'],
    ['counts no pods', 'requests.storage', '3Gi', '2Gi', {}, 'Admitted'],
    ['has room for a new default', 'requests.memory', '3Gi', '4Gi', {}, 'Admitted'],
    ['has no room for it', 'requests.memory', '3584Mi', '4Gi', { scopes: ['NotBestEffort'] }, 'PodRefused'],
  ])('beside a second quota that %s', async (_, resource, used, hard, spec, kind) => {
    const objects: Record<string, object[]> = {
      limitranges: [{ spec: { limits: [{ defaultRequest: { memory: '1Gi' } }] } }],
      resourcequotas: [
        { metadata: { name: 'first' }, status: { hard: { pods: '3' }, used: { pods: '3' } } },
        { metadata: { name: 'second' }, spec, status: { hard: { [resource]: hard }, used: { [resource]: used } } },
      ],
    };
    const client = {
      create: () => Promise.reject(refusal('exceeded quota: first, requested: pods=1, used: pods=3, limited: pods=3')),
      list: async ({ plural }: { plural: string }) => ({ items: objects[plural], metadata: {} }),
    };
    expect((await dryRun(client as never, pod(1), new AbortController().signal, [pod(1)])).kind).toBe(kind);
  });

  test('is not known to fit while the other quotas may not be listed', async () => {
    const client = {
      create: () => Promise.reject(refusal('exceeded quota: first, requested: pods=1, used: pods=3, limited: pods=3')),
      list: () => Promise.reject(refusal('cannot list resource "resourcequotas"')),
    };
    const result = await dryRun(client as never, pod(1), new AbortController().signal, [pod(1)]);
    expect(result).toMatchObject({ kind: 'Unknown', isForbidden: true });
  });
});

const EMPTY_SITE = { nodes: [], claims: new Map(), volumes: [], neighbours: [], unscheduled: [] };

function planned(
  pods: Pod[],
  { stored = {}, rehearsed = {}, seenIn = pods, settings = {}, site = {}, observed = {} } = {},
) {
  const view = viewOf(seenIn, { protection: { injectRestore: true, restartPods: true, ...settings } });
  const rehearsal = { next: pod(1), restore: 'Webhook', admission: { kind: 'Admitted' }, ...rehearsed };
  return plan({
    ...view,
    pods,
    status: { ...view.status, protection: { ...NOTHING_YET, ...stored } },
    nowMs: 61_000,
    generation: 1,
    mayChange: true,
    mayRestart: true,
    operator: { image: IMAGE, namespace: 'system', pullSecrets: ['registry'] },
    rehearsals: seenIn.map(({ metadata }) => ({ of: `Pod ${metadata.name}`, ...rehearsal })),
    ...Object.fromEntries(
      ['owners', 'rolloutStates', 'surveys', 'zones', 'wantedRepairs'].map((key) => [key, new Map()]),
    ),
    conflicts: [],
    sites: new Map(pods.map(({ metadata }) => [metadata.uid, { ...EMPTY_SITE, ...site }])),
    ...observed,
  } as unknown as Observed);
}

test('a failure of restore holds for a next pod that gets the same image from a mirror', () => {
  const failure = { reason: 'PostgresVersionUnknown', message: 'Postgres 19', count: 1, timelines: [] };
  const ended = { terminated: { exitCode: 0, message: JSON.stringify({ restored: 0, bytes: 0, failure }) } };
  const expectedWith = (image: string) => {
    const rehearsed = { admission: { kind: 'Admitted', pod: pod(1, restoring({}, image)) } };
    return planned(threePods(restoring(ended, 'mirror/operator:2')), { rehearsed }).outlooks.get(1)?.failure;
  };
  expect(expectedWith('mirror/operator:2')).toEqual(failure);
  expect(expectedWith('mirror/operator:3')).toBeUndefined();
});

describe('the restore container is withheld', () => {
  const given = { rehearsed: { missingPullSecret: 'registry' }, seenIn: threePods() };

  test.each([
    ['have none', threePods(), true],
    ['have it from another registry', threePods(restoring(RAN, 'public/operator:1')), true],
    ['cannot pull it', threePods(restoring(CANNOT_PULL)), true],
    ['have pulled it', threePods(restoring(RAN)), false],
    ['are all away', [], false],
    ['are all starting', [pod(1, restoring({ waiting: { reason: 'PodInitializing' } }))], false],
  ])('for want of a pull secret when the pods %s: %#', (_, pods, isWithheld) => {
    expect(planned(pods, given).withheld !== undefined).toBe(isWithheld);
  });

  test('still when the pods are away', () => {
    const withheld = { reason: 'ImageNotPullable' };
    expect(planned([], { ...given, stored: { withheld } }).withheld).toEqual(withheld);
  });
});

describe('the restore container is taken back', () => {
  const at = (seconds: number) => new Date(seconds * 1_000).toISOString();
  const claimFrom = (seconds: number) => ({
    claims: new Map([['data-sk-2', { metadata: { creationTimestamp: at(seconds) } }]]),
  });
  const SAME_DISK = claimFrom(-3_600);
  const KILLED = { terminated: { exitCode: 137, reason: 'OOMKilled' } };
  const evicted = (cause: string) => [{ at: at(0), action: 'Evicted', cause, podUid: 'uid-3', safekeeper: 3 }];

  /** The next two rounds after safekeeper 3 was evicted, and `restore` has been in this state for a minute. */
  function after(state: object, { cause = 'AddRestore', others = { labels: VERIFIED }, ...rest } = {}) {
    const { status, ...starting } = restoring(state);
    const metadata = { uid: 'new', creationTimestamp: at(0) };
    const pods = [
      pod(1, others),
      pod(2, others),
      pod(3, { ...starting, metadata, status: { ...status, conditions: [] } }),
    ];
    const given = { seenIn: threePods(others), site: SAME_DISK, ...rest };
    const { withheld } = planned(pods, { ...given, stored: { history: evicted(cause) } });
    const { restart, findings } = planned(pods, { ...given, stored: { history: evicted(cause), withheld } });
    return { withheld, findings, isDeleted: restart?.cause === 'RemoveRestore' };
  }

  test.each([
    [CANNOT_PULL, 'ImageNotPullable', 'cannot pull'],
    [KILLED, 'RestoreDoesNotRun', 'code 137 (OOMKilled)'],
    [
      { waiting: { reason: 'CreateContainerConfigError', message: 'will run as root' } },
      'RestoreDoesNotRun',
      'as root',
    ],
    [{ running: {} }, 'RestoreDoesNotRun', 'neither ended nor responded'],
  ])('from a pod in which it is %j', (state, reason, words) => {
    const { withheld, findings, isDeleted } = after(state);
    expect([withheld, isDeleted]).toEqual([expect.objectContaining({ reason, safekeepers: undefined }), true]);
    expect(findings.find((each) => each.reason === reason)?.message).toContain(words);
  });

  test('a pod that cannot pull the image is advised to restart only as the gate allows', () => {
    const fixOf = (given = {}) =>
      storeFindings(after(CANNOT_PULL, given).findings, viewOf()).find(({ reason }) => reason === 'ImageNotPullable')
        ?.fix;
    expect(fixOf()).toContain(
      'Then restart each pod that cannot pull the image: `kubectl safekeepers repair 3 -n neon --cluster main`.',
    );
    const nodes = [nodeNamed('node-3', { spec: { unschedulable: true } })];
    const fix = fixOf({ site: { ...SAME_DISK, nodes, volumes: [volumeOn('ssd', 'node-3')] } });
    expect(fix).toMatch(/Pod sk-2 must not be restarted, because .*cordoned.*`kubectl uncordon node-3`/);
    expect(fix).not.toContain('repair');
  });

  test('only from that safekeeper where it works for others', () => {
    const { withheld, isDeleted } = after(CANNOT_PULL, { cause: 'Rollout', others: restoring(RAN) });
    expect([withheld?.safekeepers, isDeleted]).toEqual([[3], true]);
    const view = viewOf();
    const withholding = { ...view, status: { ...view.status, protection: { ...NOTHING_YET, withheld } } };
    expect(threePods().map((each) => admit(withholding, each, IMAGE).patch.length > 0)).toEqual([true, true, false]);
  });

  const rebooted = nodeNamed('node-3');
  const conditions = [{ type: 'Ready', status: 'True', lastTransitionTime: at(5) }];
  test.each([
    ['somebody else has removed the pod', CANNOT_PULL, { cause: 'External' }],
    ['its claim is new', CANNOT_PULL, { site: claimFrom(2) }],
    ['its node was away', KILLED, { site: { ...SAME_DISK, nodes: [{ ...rebooted, status: { conditions } }] } }],
    ['its claim may not be read', KILLED, { site: {} }],
    ['it is at work', { running: {} }, { observed: { restoring: new Set(['new']) } }],
    ['it has judged the disk', { terminated: { exitCode: 1, message: '{"restored":0,"bytes":0}' } }, {}],
    ['another container is the obstacle', { waiting: { reason: 'PodInitializing' } }, {}],
    ['less than a minute has passed', KILLED, { observed: { nowMs: 59_000 } }],
    ['the spec says Fail', KILLED, { settings: { failurePolicy: 'Fail' } }],
  ])('never when %s', (_, state, given) => {
    expect(after(state, given)).toMatchObject({ withheld: undefined, isDeleted: false });
  });

  test('when only the real pod is denied', () => {
    const given = { stored: { history: evicted('AddRestore') }, seenIn: threePods() };
    const withheldAfter = (refusedCreation?: string) =>
      planned([pod(1), pod(2)], { ...given, observed: { refusedCreation } }).withheld?.reason;
    expect([withheldAfter('denied: unknown image'), withheldAfter()]).toEqual(['RestoreRefused', undefined]);
  });
});

describe('a pod is not restarted when', () => {
  const pods = threePods({ labels: { ...VERIFIED, ...GUARDED } });
  const cordoned = nodeNamed('node-3', { spec: { unschedulable: true } });
  const local = [volumeOn('ssd', 'node-3')];
  const needing = (cpu: string) => ({ container: { resources: { requests: { cpu } } } });
  const large = {
    admission: { kind: 'Admitted', pod: pod(3, { ...needing('1500m'), spec: { nodeName: undefined } }) },
  };
  const waiting = pod(9, { ...needing('1'), spec: { nodeName: undefined } });
  const room = { nodes: [nodeNamed('node-3')], volumes: local };
  const deleted = new Map([['data-sk-2', { metadata: { deletionTimestamp: '2026-01-01T00:00:00Z' } }]]);
  const tainted = nodeNamed('node-3', { spec: { taints: [{ key: 'spot', effect: 'NoSchedule' }] } });

  test.each([
    ['its node is cordoned', { nodes: [cordoned], volumes: local }, {}, /is cordoned.*can run only there/],
    ['its node has a new taint', { nodes: [tainted], volumes: local }, {}, /taint spot/],
    ['its node is full', { ...room, neighbours: [pod(3, needing('1'))] }, large, /too little free cpu/],
    ['its claim would go with it', { claims: deleted }, {}, /PVC data-sk-2 is being deleted/],
    ['its Secret is gone', { missingReference: 'Secret s3' }, {}, /without Secret s3/],
    ['its next pod is refused', {}, { admission: { kind: 'PodRefused', message: '' } }, /would refuse the new pod/],
    // A rollout may be meant to move it.
    ['its volume may not move', { nodes: [cordoned] }, {}, undefined],
    ['another pod waits for its place', { ...room, unscheduled: [waiting] }, large, undefined],
  ])('%s', (_, site, rehearsed, heldBy) => {
    const { restart } = planned(pods, { site, rehearsed });
    expect(restart?.heldBy === undefined && restart?.pod === pods[2]).toBe(false);
    const observed = { rolloutStates: new Map(pods.map((each) => [each, 'Outdated'])) };
    const rollout = planned(pods, { site, rehearsed, observed }).restart;
    expect(rollout).toMatchObject({ cause: 'Rollout', heldBy: heldBy && expect.stringMatching(heldBy) });
  });

  test('but the others are, and so is one that its node takes back', () => {
    expect(planned(pods, { site: { nodes: [cordoned] } }).restart).toMatchObject({ pod: pods[1], heldBy: undefined });
    expect(planned(pods, { site: room, rehearsed: large }).restart).toMatchObject({ pod: pods[2], heldBy: undefined });
  });
});

test.each([
  [{ container: { envFrom: [{ secretRef: { name: 'gone' } }] } }, 'Secret gone'],
  [{ container: { envFrom: [{ secretRef: { name: 'gone', optional: true } }] } }, undefined],
  [
    { container: { env: [{ name: 'A', valueFrom: { configMapKeyRef: { name: 'there', key: 'b' } } }] } },
    'the key b of ConfigMap there',
  ],
  [{ container: { env: [{ name: 'A', valueFrom: { secretKeyRef: { name: 'hidden', key: 'b' } } }] } }, undefined],
  [{ spec: { volumes: [{ name: 'data', secret: { secretName: 'there', items: [{ key: 'a' }] } }] } }, undefined],
  [
    { spec: { volumes: [{ name: 'data', projected: { sources: [{ configMap: { name: 'gone' } }] } }] } },
    'ConfigMap gone',
  ],
  [{ spec: { volumes: [{ name: 'unmounted', configMap: { name: 'gone' } }] } }, undefined],
])('a pod with %j lacks %s', async (changes, missing) => {
  const get = async (_type: unknown, { name }: { name: string }) => {
    if (name === 'there') return { data: { a: '' } };
    throw name === 'gone' ? new KubeApiError(404, 'NotFound', '') : new KubeApiError(403, 'Forbidden', '');
  };
  expect(await findMissingReference({ get } as never, pod(1, changes), new AbortController().signal)).toBe(missing);
});

test('where no policy could confine dry runs, a pod with the container stands in for them', async () => {
  const forbidden = { kind: 'Unknown', message: '', isForbidden: true } as const;
  const admission = await discountAsker(
    { lacksPolicies: async () => true } as never,
    forbidden,
    new AbortController().signal,
  );
  const rehearsal = { of: '', next: pod(1), restore: 'Webhook', admission } as const;
  const kindWith = (pods: Pod[]) =>
    overruleByRealPods(viewOf(pods), rehearsal, followRefusal(undefined, [rehearsal], 0)).admission?.kind;
  expect([kindWith(threePods()), kindWith(threePods(restoring(RAN)))]).toEqual(['NotAllowed', 'Admitted']);
});

test('a lone safekeeper is not restarted to show that it reaches peers', () => {
  const settings = { acceptedFindings: ['TooFewSafekeepers'] };
  expect(planned(threePods(restoring(RAN)), { settings }).restart?.cause).toBe('ProveRestore');
  expect(planned([pod(1, restoring(RAN))], { settings }).restart).toBeUndefined();
});

test.each([
  ['Webhook', undefined],
  ['Template', true],
])('a container without a bucket from the %s keeps rescues from counting on the next one: %s', (restore, lacks) => {
  const { outlooks } = planned(threePods(restoring(RAN)), { rehearsed: { restore, next: pod(1, restoring(RAN)) } });
  expect(outlooks.get(1)!.lacksStorageAccess).toBe(lacks);
});

describe('a restore container from the template reads remote storage only if it is proven to compare WAL', () => {
  const MIRRORED = 'mirror/operator:0.3';
  const env = [{ name: STORAGE_VARIABLE, value: "{local_path='/wal'}" }];
  const withRestore = (id: number, image: string, revision?: number) => {
    const message = JSON.stringify({ restored: 0, bytes: 0, revision });
    const ran = revision === undefined ? {} : restoring({ terminated: { exitCode: 0, message } });
    return pod(id, { ...ran, spec: { initContainers: [{ ...RESTORE, image, env }] } });
  };
  const mayRead = (pods: Pod[], template: string, state: string) => {
    const rehearsed = { restore: 'Template', next: withRestore(1, template) };
    const observed = { rolloutStates: new Map([[pods[0], state]]), guard: 'Missing' };
    return planned(pods, { rehearsed, observed }).outlooks.get(1)!.lacksStorageAccess === undefined;
  };

  test.each([
    ['an old container', 'old', 2, 'old', 'Current', false],
    ['an old container from a mirror', MIRRORED, 2, 'old', 'Current', false],
    ['an old container that another old one replaces', 'older', 1, 'old', 'OnDelete', false],
    ['an old container that a partition keeps', 'old', 2, IMAGE, 'Current', false],
    ['an old container that may come back in a rollout', 'old', 2, IMAGE, 'Outdated', false],
    ['a template that was rolled back', IMAGE, 3, 'old', 'Outdated', false],
    ['an unknown image that has not reported', 'other', undefined, 'other', 'Current', false],
    ["an old container under the tag of the operator's image", IMAGE, 2, IMAGE, 'Current', false],
    ["the operator's image that has not reported", IMAGE, undefined, IMAGE, 'Current', true],
    ['a current container from a mirror', MIRRORED, 3, 'other', 'Current', true],
    ['a young container from a mirror', MIRRORED, 3, 'other', 'Unproven', true],
    ['a current container whose image stays', 'other', 3, 'other', 'Outdated', true],
    ["a current container that gets the operator's image", 'other', 3, IMAGE, 'Outdated', true],
  ])('%s', (_, image, revision, template, state, expected) => {
    expect(mayRead([withRestore(1, image, revision)], template, state)).toBe(expected);
  });

  test('the report of another pod with the same image is proof', () => {
    expect(mayRead([withRestore(1, 'other'), withRestore(2, 'other', 3)], 'other', 'Current')).toBe(true);
  });
});
