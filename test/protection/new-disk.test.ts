import jsonPatch, { type Operation } from 'fast-json-patch';
import { describe, expect, test } from 'vitest';
import { withOutages } from '../../src/api/outage-messages.ts';
import { type NewDisk, type Outage, parseNewDisk } from '../../src/api/outages.ts';
import type { Evidence } from '../../src/protection/findings/evidence.ts';
import type { DiskFacts } from '../../src/protection/nodes/facts.ts';
import { planNewDisk } from '../../src/protection/nodes/new-disk-plan.ts';
import { withRemedies } from '../../src/protection/nodes/remedies.ts';
import { NOTHING_YET } from '../../src/protection/observe.ts';
import { type ClusterView, neededIds } from '../../src/protection/pods/cluster-view.ts';
import { findRestore } from '../../src/protection/pods/layout.ts';
import { type Node, ZONE } from '../../src/protection/pods/nodes.ts';
import type { Pod } from '../../src/protection/pods/pod.ts';
import { planWebhook } from '../../src/protection/webhook-entries.ts';
import { awaitedClaims, isFitNextPod } from '../../src/protection/pods/steering.ts';
import { admit } from '../../src/protection/webhook/admit.ts';
import { nodeNamed, volumeOn } from '../support/protection/nodes.ts';
import { pod, threePods, VERIFIED, viewOf } from '../support/protection/views.ts';
import { whyDiskStays } from '../../src/protection/disruptions/may-go.ts';

const [DIED, NOW] = ['2030-01-01T12:00:00Z', '2030-01-01T12:11:00Z'];
const nowMs = Date.parse(NOW);
const DOWN = { downSince: DIED };
const UNREADY = { conditions: [{ type: 'Ready', status: 'False' }] };
const OUTAGE: Outage = { safekeeper: 3, node: 'node-3', state: 'NotReady', since: DIED, silentSince: DIED };
const LOCAL = {
  apiVersion: 'storage.k8s.io/v1',
  kind: 'StorageClass',
  metadata: { name: 'local' },
  provisioner: 'local-path',
  volumeBindingMode: 'WaitForFirstConsumer',
};
const STATIC = { ...LOCAL, provisioner: 'kubernetes.io/no-provisioner' };
const CLAIM = {
  apiVersion: 'v1',
  kind: 'PersistentVolumeClaim',
  metadata: {
    name: 'data-sk-2',
    uid: 'old',
    annotations: { 'volume.kubernetes.io/selected-node': 'node-3', mine: 'yes' },
  },
  spec: {
    storageClassName: 'local',
    volumeName: 'old-volume',
    dataSource: { kind: 'VolumeSnapshot', name: 'snapshot' },
    resources: { requests: { storage: '5Gi' } },
  },
};
const VOLUME = volumeOn('old-volume', 'node-3');
const RETAINED = { ...VOLUME, spec: { ...VOLUME.spec, persistentVolumeReclaimPolicy: 'Retain' } };
const ENDING = { ...CLAIM, metadata: { ...CLAIM.metadata, deletionTimestamp: NOW } };
const FRESH = { ...CLAIM, metadata: { ...CLAIM.metadata, uid: 'new' }, spec: {} };
const OLD_POD = pod(3, { status: UNREADY });
const PENDING = pod(3, { metadata: { uid: 'next' }, spec: { nodeName: undefined }, status: UNREADY });

interface Changes extends Partial<DiskFacts> {
  readonly spec?: object;
  readonly status?: ClusterView['status'];
  /** Of safekeeper 3. */
  readonly pods?: readonly Pod[];
  /** Of the status of safekeepers 2 and 3. */
  readonly second?: object;
  readonly third?: object;
}

function nodesWith(...more: Node[]): Node[] {
  const usual = [nodeNamed('node-1'), nodeNamed('node-2'), nodeNamed('node-3', DOWN), nodeNamed('spare')];
  return [...new Map([...usual, ...more].map((node) => [node.metadata.name, node])).values()];
}

const inZones = (spare: string, ...more: Node[]) =>
  nodesWith(
    nodeNamed('node-1', { zone: 'a' }),
    nodeNamed('node-2', { zone: 'b' }),
    nodeNamed('node-3', { zone: 'c', ...DOWN }),
    nodeNamed('spare', { zone: spare }),
    ...more,
  );

/** The node of safekeeper 3 has been off for longer than the delay, and all else is well. */
function factsWith({
  spec,
  status,
  pods = [OLD_POD],
  second,
  third,
  nodes = nodesWith(),
  ...rest
}: Changes = {}): DiskFacts {
  const healthy = viewOf(threePods({ labels: VERIFIED }), spec);
  const changes = [{}, second, { reachable: false, verified: false, ...third }];
  const view = {
    ...healthy,
    pods: [...healthy.pods.slice(0, 2), ...pods],
    status: {
      safekeepers: healthy.status.safekeepers!.map((each, index) => ({ ...each, ...changes[index] })),
      maintenance: { allowed: false, holding: 2, heldBy: [], needed: [1, 2] },
      ...status,
    },
  };
  const operator = { delayMs: 600_000, heldBy: undefined };
  const around = {
    nodes,
    candidates: nodes,
    neighbours: [],
    ended: [],
    foreign: [],
    otherClaims: [],
    volumes: [],
    classes: [LOCAL],
    next: PENDING,
  };
  const own = { id: 3, claim: CLAIM, volume: VOLUME, outage: OUTAGE, decided: undefined, nextPodProblem: undefined };
  return { view, operator, nowMs, ...around, ...own, ...rest };
}

function decision(changes?: Changes): NewDisk {
  const step = planNewDisk(factsWith(changes));
  if (step.kind !== 'Decide') throw new Error(JSON.stringify(step));
  return step.disk;
}

const PERSON = { operator: undefined };
const refusal = (why: string) => expect.objectContaining({ kind: 'Refuse', why: expect.stringContaining(why) });
const accepting = (reason: string) => ({ protection: { injectRestore: true, acceptedFindings: [reason] } });

describe('the decision', () => {
  test('keeps the new pod off the other safekeepers, with a claim that is tied to no volume, node or snapshot', () => {
    const disk = decision();
    expect(disk).toMatchObject({ podUid: 'uid-3', claimUid: 'old', avoidNodes: ['node-1', 'node-2'], avoidZones: [] });
    expect(disk.emptyClaim).not.toMatch(/old-volume|node-3|snapshot/);
    expect(JSON.parse(disk.emptyClaim)).toMatchObject({ metadata: { annotations: { mine: 'yes' } } });
    expect(parseNewDisk(JSON.stringify(disk))).toEqual(disk);
    expect(['{', '{}', '7'].map(parseNewDisk)).toEqual([undefined, undefined, undefined]);
  });

  test('keeps it off the node of a spare, also while that has no pod', () => {
    const safekeepers = factsWith().view.status.safekeepers!;
    const status = {
      safekeepers: [...safekeepers, { ...safekeepers[0]!, id: 4, podUid: 'uid-4', timelines: 0, reachable: false }],
      internal: { places: [{ safekeeper: 4, node: 'spare' }] },
    };
    expect(neededIds(factsWith({ status }).view)).not.toContain(4);
    expect(planNewDisk(factsWith({ status }))).toEqual(refusal('could share a node'));
    expect(decision({ status, nodes: nodesWith(nodeNamed('free')) }).avoidNodes).toEqual(['node-1', 'node-2', 'spare']);
  });

  test('the delay counts from the last sign of life, also for a deleted Node, and not for a person', () => {
    const outage = { ...OUTAGE, state: 'Deleted', silentSince: '2030-01-01T12:02:00Z' } as const;
    const nodes = nodesWith().filter(({ metadata }) => metadata.name !== 'node-3');
    expect(planNewDisk(factsWith({ outage, nodes }))).toEqual({ kind: 'Delay' });
    expect(planNewDisk(factsWith({ outage, nodes, ...PERSON })).kind).toBe('Decide');
    expect(planNewDisk(factsWith({ outage, nodes, nowMs: nowMs + 60_000 })).kind).toBe('Decide');
  });

  test('no disk goes while the third safekeeper is unknown', () => {
    const { view } = factsWith({});
    const isKnown = ({ id }: { id: number }) => id !== 2;
    const status = { ...view.status, safekeepers: view.status.safekeepers!.filter(isKnown) };
    expect(whyDiskStays(view, 3)).toBeUndefined();
    expect(whyDiskStays({ ...view, status, identities: view.identities.filter(isKnown) }, 3)).toContain(
      'fewer than three',
    );
  });

  const dangers: Array<[string, Changes]> = [
    ['still runs on node node-3', { outage: { ...OUTAGE, silentSince: undefined, signOfLife: 'it responds' } }],
    ['not confirmed yet that safekeeper 3 has stopped', { outage: { ...OUTAGE, silentSince: undefined } }],
    ['not confirmed yet that safekeeper 3 has stopped', { outage: undefined }],
    ['its disk is not lost', { third: { reachable: true } }],
    ['safekeeper 2 has no ready pod', { second: { reachable: false } }],
    ['safekeeper 2 has not been seen with all its replicas yet', { second: { verified: false } }],
    ['no replica to spare', { status: { maintenance: { allowed: false, holding: 1, heldBy: [], needed: [1, 2, 3] } } }],
    ['has not read the timelines', { status: { maintenance: undefined } }],
    ['timelines are missing', { status: { missing: { count: 1, names: [] } } }],
    ['no restore', { nextPodProblem: 'no restore' }],
    ['no ready node can take', { classes: [STATIC] }],
    ['Add a node', { nodes: nodesWith(nodeNamed('spare', { spec: { unschedulable: true } })) }],
    ['Add a node', { classes: [STATIC], volumes: [volumeOn('beside', 'node-1')] }],
    ['share a zone', { nodes: inZones('a') }],
    ['Set spec.protection.injectRestore', { spec: { protection: {} } }],
    ['WaitForFirstConsumer', { classes: [{ ...LOCAL, volumeBindingMode: 'Immediate' }] }],
  ];
  test.each(dangers)('nobody begins or goes on: %s', (why, changes) => {
    for (const who of [{}, PERSON])
      for (const when of [{}, { decided: decision(), volume: RETAINED }])
        expect(planNewDisk(factsWith({ ...changes, ...who, ...when }))).toEqual(refusal(why));
  });

  test.each<[string, Changes]>([
    ['on no PersistentVolumeClaim', { claim: undefined }],
    ['nothing would create', { pods: [pod(3, { metadata: { ownerReferences: [] }, status: UNREADY })] }],
    ['uses claim data-sk-0, too', { claim: { ...CLAIM, metadata: { name: 'data-sk-0' } } }],
    ['pod backup uses claim', { foreign: [pod(3, { metadata: { name: 'backup' } })] }],
    ['replaced by another one', { spec: { replace: [{ safekeeper: 3, by: 4 }] } }],
  ])('nobody begins: %s', (why, changes) => {
    expect(planNewDisk(factsWith({ ...changes, ...PERSON }))).toEqual(refusal(why));
  });

  const many = (count: number, options = {}) =>
    Array.from({ length: count }, (_, index) => nodeNamed(`${Object.keys(options).join('')}${index}`, options));
  const lastHour = { ...decision(), decidedAt: '2030-01-01T11:30:00Z', isOver: true };
  test.each<[string, Changes]>([
    ['not bound to a node', { volume: volumeOn('old-volume', 'c', ZONE) }],
    ['its node node-3 is up', { nodes: nodesWith(nodeNamed('node-3')), outage: undefined }],
    ['3 of 6 nodes are down', { nodes: nodesWith(...many(2, { downSince: '2029-01-01T00:00:00Z' })) }],
    ['3 of 12 nodes went down at once', { nodes: nodesWith(...many(2, DOWN), ...many(6)) }],
    ['all nodes of zone c are down', { nodes: inZones('d', ...many(1, { zone: 'c', ...DOWN }), ...many(30)) }],
    ['one volume an hour', { status: { internal: { newDisk: lastHour } } }],
    ['never read this disk', { third: { timelines: undefined } }],
    ['not Automatic', { spec: { recovery: { mode: 'Propose' } } }],
    ['paused', { operator: { delayMs: 0, heldBy: 'paused' } }],
  ])('the operator leaves it to a person: %s', (why, changes) => {
    expect(planNewDisk(factsWith(changes))).toEqual(refusal(why));
    expect(planNewDisk(factsWith({ ...changes, ...PERSON })).kind).toBe('Decide');
  });

  test('a disk counts as read if it was read before the operator restarted', () => {
    const facts = factsWith({ third: { timelines: undefined } });
    const identities = facts.view.identities.map((each) => ({ ...each, dataDirectory: '/data' }));
    expect(planNewDisk({ ...facts, view: { ...facts.view, identities } }).kind).toBe('Decide');
  });

  test('a node that has long been down, or a few of very many, hold nothing back', () => {
    expect(decision({ nodes: nodesWith(...many(1, { downSince: '2029-01-01T00:00:00Z' })) }).safekeeper).toBe(3);
    expect(decision({ nodes: nodesWith(...many(2, DOWN), ...many(40)) }).safekeeper).toBe(3);
  });

  test('only a person gives up a disk that timelines need, and never that of a safekeeper that runs', () => {
    const needed = { ...PERSON, second: { reachable: false } };
    const decided = decision({ ...needed, acceptsLoss: true });
    expect(planNewDisk(factsWith({ ...needed, decided })).kind).toBe('Retain');
    const outage = { ...OUTAGE, signOfLife: 'it responds' };
    expect(planNewDisk(factsWith({ ...needed, decided, outage }))).toEqual(refusal('still runs'));
  });

  test('without a free node the claim goes first, if a new node may come and would help', () => {
    const [down, deleted] = [nodesWith().slice(0, 3), nodesWith().slice(0, 2)];
    expect(decision({ nodes: deleted }).isSpread).toBe(true);
    // Cluster Autoscaler accepts names, which also exclude the node of a peer that has no pod.
    expect(decision({ nodes: down, autoscaler: 'ClusterAutoscaler' }).isSpread).toBeUndefined();
    expect(decision({ autoscaler: 'Karpenter' }).isSpread).toBe(true);
    const next = { ...PENDING, spec: { ...PENDING.spec, nodeSelector: { 'kubernetes.io/hostname': 'node-3' } } };
    for (const changes of [{ nodes: down }, { nodes: deleted, classes: [STATIC] }, { nodes: deleted, next }])
      expect(planNewDisk(factsWith(changes))).toEqual(refusal('Add a node'));
  });

  test('only a person may accept a majority on one node', () => {
    const crowded = { nodes: nodesWith().slice(0, 3), spec: accepting('MajorityOnOneNode') };
    expect(planNewDisk(factsWith(crowded))).toMatchObject({ kind: 'Refuse', reason: 'MajorityOnOneNode' });
    expect(decision({ ...crowded, ...PERSON }).avoidNodes).toEqual([]);
  });

  test('zones are kept apart unless the spec accepts a majority in one', () => {
    expect(decision({ nodes: inZones('c') }).avoidZones).toEqual(['a', 'b']);
    expect(decision({ nodes: inZones('a'), spec: accepting('MajorityInOneZone') }).avoidZones).toEqual([]);
  });

  test('without a provisioner a free node needs an unclaimed volume that is large enough', () => {
    const free = volumeOn('free', 'spare');
    const withVolume = (spec: object) => ({
      classes: [STATIC],
      volumes: [{ ...free, spec: { ...free.spec, ...spec } }],
    });
    expect(decision(withVolume({})).safekeeper).toBe(3);
    for (const spec of [
      { claimRef: { name: 'other' } },
      { capacity: { storage: '1Gi' } },
      { storageClassName: 'other' },
    ])
      expect(planNewDisk(factsWith(withVolume(spec)))).toEqual(refusal('no ready node can take'));
  });
});

describe('the steps', () => {
  const decided = decision();
  const viewWith = (changes: Changes = {}) =>
    factsWith({ ...changes, status: { internal: { newDisk: decided }, ...changes.status } }).view;
  const admitted = (view: ClusterView, sent = PENDING, atMs = nowMs) =>
    jsonPatch.applyPatch(structuredClone(sent), admit(view, sent, 'operator', false, atMs).patch as Operation[])
      .newDocument;
  const fit = admitted(viewWith());
  const scheduled = { ...fit, spec: { ...fit.spec, nodeName: 'spare' } };
  const back = { nodes: nodesWith(nodeNamed('node-3')), outage: undefined };

  test.each<[string, Changes, object]>([
    ['the volume is retained first', { volume: VOLUME }, { kind: 'Retain' }],
    ['also if somebody has deleted the claim', { volume: VOLUME, claim: ENDING }, { kind: 'Retain' }],
    ['then the claim goes', {}, { kind: 'DeleteClaim' }],
    ['a pending pod goes before it', { pods: [PENDING] }, { kind: 'DeletePod', pod: PENDING, how: 'Delete' }],
    ['and need not be back', { pods: [], next: undefined }, { kind: 'DeleteClaim' }],
    ['the old pod goes by force', { claim: ENDING }, { kind: 'DeletePod', pod: OLD_POD, how: 'Force' }],
    ['so does one that has ended', { claim: ENDING, pods: [fit], ended: [OLD_POD] }, { pod: OLD_POD, how: 'Force' }],
    ['not while another is down', { claim: ENDING, second: { reachable: false } }, { kind: 'Hold' }],
    ['nor after a sign of life', { claim: ENDING, outage: { ...OUTAGE, signOfLife: 'it responds' } }, { kind: 'Hold' }],
    ['a kubelet is asked', { claim: ENDING, ...back }, { kind: 'DeletePod', how: 'Delete' }],
    ['and the budget, if it serves', { claim: ENDING, ...back, third: { reachable: true } }, { how: 'Evict' }],
    ['the claim needs a moment', { claim: ENDING, pods: [] }, { kind: 'Await', what: 'Release' }],
    ['a new one is created', { claim: undefined, pods: [fit] }, { kind: 'CreateClaim' }],
    ['not for a pod without restore', { claim: undefined, pods: [PENDING] }, { kind: 'DeletePod', pod: PENDING }],
    ['the new claim is never deleted', { claim: FRESH, pods: [fit] }, { kind: 'Await', what: 'NextPod' }],
    ['nor its pod', { claim: FRESH, pods: [scheduled] }, { kind: 'Done' }],
  ])('%s', (_, changes, step) => {
    expect(planNewDisk(factsWith({ decided, volume: RETAINED, ...changes }))).toMatchObject(step);
  });

  test('a pod that waits with a spread constraint gets node names if a peer has no pod, and a node is free', () => {
    const spread = { ...decided, isSpread: true };
    const places = [{ safekeeper: 1, node: 'node-1' }];
    const status = { internal: { newDisk: spread, places } };
    const pods = [admitted(viewWith({ status }))];
    const claim = { ...FRESH, metadata: { ...FRESH.metadata, annotations: {} }, spec: { storageClassName: 'local' } };
    const stepWith = (changes: Changes, missingCount = 1) => {
      const facts = factsWith({ decided: spread, status, claim, pods, ...changes });
      return planNewDisk({ ...facts, view: { ...facts.view, pods: facts.view.pods.slice(missingCount) } });
    };
    expect(stepWith({})).toEqual({ kind: 'Decide', disk: decided });
    const provisioning = { claim: { ...claim, metadata: FRESH.metadata } };
    for (const step of [
      stepWith({}, 0),
      stepWith({ nodes: nodesWith().slice(0, 3) }),
      stepWith(provisioning),
      stepWith(PERSON),
    ])
      expect(step).toEqual({ kind: 'Await', what: 'NextPod' });
  });

  test("only the operator's own new claim is guarded, until its pod has a node or may share one", () => {
    const guardOf = (view: ClusterView) => planWebhook({ ...view, mayChange: true, nowMs }).inject.guardedClaim;
    expect(guardOf(viewWith({ pods: [fit] }))).toEqual({ claim: 'data-sk-2', avoidNodes: ['node-1', 'node-2'] });
    expect(guardOf(viewWith({ pods: [scheduled] }))).toBeUndefined();
    expect(guardOf(viewWith({ spec: accepting('MajorityOnOneNode') }))).toBeUndefined();
    expect(guardOf({ ...viewWith(), orderedDisk: decided })).toBeUndefined();
  });

  test("the webhook narrows each of the pod's own alternatives, and no other pod's", () => {
    const nodeSelectorTerms = ['a', 'b'].map((pool) => ({
      matchExpressions: [{ key: 'pool', operator: 'In', values: [pool] }],
    }));
    const affinity = { nodeAffinity: { requiredDuringSchedulingIgnoredDuringExecution: { nodeSelectorTerms } } };
    const next = admitted(viewWith(), { ...PENDING, spec: { ...PENDING.spec, affinity } });
    const matchFields = ['node-1', 'node-2'].map((node) => ({
      key: 'metadata.name',
      operator: 'NotIn',
      values: [node],
    }));
    expect(next.spec.affinity?.nodeAffinity?.requiredDuringSchedulingIgnoredDuringExecution?.nodeSelectorTerms).toEqual(
      nodeSelectorTerms.map((term) => ({ ...term, matchFields })),
    );
    expect([isFitNextPod(next, decided), admitted(viewWith(), pod(1)).spec.affinity]).toEqual([true, undefined]);
  });

  test('the new pod gets restore although that is withheld, and must not miss the webhook', () => {
    const protection = { ...NOTHING_YET, withheld: { reason: 'ImageNotPullable' } };
    expect(findRestore(admitted(viewWith({ status: { protection } })))).toBeDefined();
    for (const pods of [[OLD_POD], [], [fit]]) expect(awaitedClaims(viewWith({ pods }), nowMs)).toEqual(['data-sk-2']);
    expect(awaitedClaims(viewWith({ pods: [scheduled] }), nowMs)).toEqual([]);
  });

  test("a person's later decision overrules the operator's, and ends by itself", () => {
    const view = { ...viewWith(), orderedDisk: { ...decided, avoidNodes: ['node-1'] } };
    expect(JSON.stringify(admitted(view).spec.affinity).match(/node-\d/g)).toEqual(['node-1']);
    expect(admitted(view, PENDING, nowMs + 3_600_000).spec.affinity).toBeUndefined();
  });
});

const told = (...outages: Outage[]) => withOutages('At risk.', { namespace: 'neon' }, { ...NOTHING_YET, outages })!;

test.each<[Partial<Outage>, RegExp]>([
  [{}, /Recommended: Node node-3 .* Bring the node back.* Alternative, .* price: .*repair 3 --new-disk -n neon`\.$/],
  [{ state: 'Cordoned', silentSince: undefined }, /Recommended: .*uncordon node-3.* Alternative, .*--new-disk/],
  [{ silentSince: undefined }, /Bring the node back, which loses nothing\.$/],
  [{ signOfLife: 'it responds' }, /Reconnect that node, or switch it off\.$/],
  [{ newDiskAt: NOW }, /beginning at 2030-01-01T12:11:00Z\.$/],
  [{ newDiskAt: NOW, heldBy: 'the cluster is paused' }, /has to wait: the cluster is paused\.$/],
  [{ remedy: 'GiveUpDisk' }, /Bring the node back.* Its price: the newest commits may be lost.*--accept-loss/],
  [{ state: 'Cordoned', remedy: 'BringBack' }, /Uncordon the node: `kubectl uncordon node-3`\.$/],
])('the status of an outage with %j', (changes, text) => {
  expect(told({ ...OUTAGE, ...changes })).toMatch(text);
});

test('nodes in the same state share one message', () => {
  const deleted = (id: number): Outage => ({
    safekeeper: id,
    node: `node-${id}`,
    state: 'Deleted',
    since: `2030-01-01T12:00:0${id}Z`,
    signOfLife: `it responds at http://192.0.2.${id}`,
  });
  expect(told(deleted(1), deleted(2), { ...OUTAGE, remedy: 'BringBack' })).toBe(
    'At risk. Recommended: Nodes node-1 and node-2 of safekeepers 1 and 2 are gone from Kubernetes, which was noticed at 2030-01-01T12:00:02Z. The safekeepers still run there. Reconnect the nodes. ' +
      'Afterwards: Node node-3 of safekeeper 3 has been NotReady since 2030-01-01T12:00:00Z. Bring the node back, which loses nothing.',
  );
});

const JUST_NOW = '2030-01-01T12:10:01Z';
const NETWORK_VOLUME = { ...VOLUME, spec: { csi: { driver: 'disks.example.com', volumeHandle: '1' } } };
const SECOND = { ...OUTAGE, safekeeper: 2, node: 'node-2' };
const KEPT = { deletionTimestamp: DIED, deletionGracePeriodSeconds: 0, finalizers: ['example.com/backup'] };
const BOTH = { second: { reachable: false } };

test.each<[string, Changes, Outage | undefined, string]>([
  ['all else is well', {}, undefined, 'NewDisk'],
  ['no node is free', { nodes: nodesWith().slice(0, 3) }, undefined, 'BringBack'],
  [
    'a finalizer keeps the old pod',
    { pods: [pod(3, { metadata: KEPT, status: UNREADY })] },
    undefined,
    'RemoveFinalizer',
  ],
  ['its volume can move', { volume: NETWORK_VOLUME }, undefined, 'TaintOutOfService'],
  [
    'its volume is on NFS',
    { volume: { ...VOLUME, spec: { nfs: { server: 'a', path: '/' } } } },
    undefined,
    'TaintOutOfService',
  ],
  ['its node may be rebooting', { outage: { ...OUTAGE, since: JUST_NOW } }, undefined, 'BringBack'],
  ['another node may be rebooting', BOTH, { ...SECOND, since: JUST_NOW }, 'BringBack'],
  ['Nodes may not be read', { outage: { ...OUTAGE, state: 'Unknown' } }, undefined, 'BringBack'],
  ['another safekeeper restarts', BOTH, undefined, 'BringBack'],
  ['another node is dead', BOTH, SECOND, 'GiveUpDisk'],
  ['another node is just back', BOTH, { ...SECOND, backSince: NOW }, 'BringBack'],
  ['another node is cut off', BOTH, { ...SECOND, silentSince: undefined, signOfLife: 'it responds' }, 'BringBack'],
])('the remedy when %s', (_, changes, other, remedy) => {
  const facts = factsWith(changes);
  const view = { ...facts.view, nowMs, owners: new Map() } as unknown as Evidence;
  const others = other === undefined ? [] : [{ outage: other, disk: undefined, surroundings: undefined }];
  const [own, ...rest] = withRemedies(view, [{ outage: facts.outage!, disk: facts, surroundings: facts }, ...others]);
  expect(own?.remedy).toBe(remedy);
  expect(rest.map((each) => each.remedy)).not.toContain('GiveUpDisk');
});

describe('two dead nodes under OrderedReady', () => {
  const workload = { metadata: { name: 'sk' }, spec: { podManagementPolicy: 'OrderedReady', template: pod(1) } };
  const remediesWith = (third: Changes, secondSees?: DiskFacts) => {
    const facts = factsWith({ ...BOTH, ...third });
    const pods = facts.view.pods.with(1, pod(2, { status: UNREADY }));
    const owners = new Map(pods.map((each) => [each, { workload }]));
    const claim = { ...CLAIM, metadata: { name: 'data-sk-1' } };
    return withRemedies({ ...facts.view, pods, nowMs, owners } as unknown as Evidence, [
      { outage: SECOND, disk: { claim, volume: volumeOn('second', 'node-2') }, surroundings: secondSees },
      { outage: OUTAGE, disk: facts, surroundings: undefined },
    ]).map(({ remedy }) => remedy);
  };

  test('the later disk is not offered first, even while the earlier pod has nowhere to go', () => {
    expect(remediesWith({})).toEqual(['GiveUpDisk', 'BringBack']);
    expect(remediesWith({}, factsWith({ classes: [STATIC] }))).toEqual(['BringBack', 'BringBack']);
  });

  test('if a person has begun with the later disk, the earlier one is offered', () => {
    const after = (decidedAt: string) =>
      remediesWith({ pods: [], claim: FRESH, status: { internal: { newDisk: { ...decision(), decidedAt } } } });
    expect(after(NOW)).toEqual(['BringBack', 'Wait']);
    expect(after(DIED)).toEqual(['GiveUpDisk', 'Wait']);
  });
});

test('empty peers do not make a disk dispensable that was never read', () => {
  const status = { timelines: { total: 0, redundant: 0, degraded: 0, recovering: 0, blocked: 0 } };
  expect(whyDiskStays(factsWith({ status, third: { timelines: undefined } }).view, 3)).toContain('never read');
  expect(whyDiskStays(factsWith({ status, third: { timelines: 0 } }).view, 3)).toBeUndefined();
});
