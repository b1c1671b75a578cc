import { expect, test } from 'vitest';
import type { GateView } from '../../src/protection/disruptions/gate.ts';
import { planRestartOfAll } from '../../src/protection/disruptions/restart-all.ts';
import type { RolloutState } from '../../src/protection/disruptions/rollout-state.ts';
import { nodeNamed } from '../support/protection/nodes.ts';
import { EMPTY_SITE, pod, rehearsed, threePods, viewOf } from '../support/protection/views.ts';

const UNREADY = { status: { conditions: [{ type: 'Ready', status: 'False' }] } };

function clusterOf(pods = threePods(), state: RolloutState = 'Current', podManagementPolicy = 'Parallel'): GateView {
  const workload = { metadata: { name: 'sk' }, spec: { podManagementPolicy, template: pods[0] } };
  const view = rehearsed(viewOf(pods), 0, new Map(pods.map((each) => [each, { workload }])));
  return { ...view, rolloutStates: new Map(pods.map((each) => [each, state])) };
}

function withFirst(view: GateView, entry: object, site: object = {}): GateView {
  const safekeepers = view.status.safekeepers!.map((each) => (each.id === 1 ? { ...each, ...entry } : each));
  const sites = new Map([...view.sites!, ['uid-1', { ...EMPTY_SITE, ...site }]]);
  return { ...view, sites, status: { ...view.status, safekeepers } };
}

const healthy = clusterOf();
const ordered = clusterOf(threePods(), 'Current', 'OrderedReady');
const crashing = [pod(1, UNREADY), pod(2), pod(3)];
const held = { ...healthy.status, maintenance: { allowed: false, holding: 2, heldBy: [], needed: [1, 2, 3] } };
const deletedClaim = new Map([['data-sk-0', { metadata: { deletionTimestamp: 'now' } }]]);
const turn = { annotations: { 'safekeeper.dev/turn': 'uid-2 1970-01-01T00:00:00Z' } };
const moving = { ...healthy.status, replacements: [{ safekeeper: 3, by: 4, timelines: 2, copied: 1, waiting: 0 }] };

test.each<[string, GateView, string | undefined]>([
  ['a healthy cluster', healthy, undefined],
  ['timelines that need every safekeeper', { ...healthy, status: held }, undefined],
  ['a crash loop', withFirst(clusterOf(crashing), { reachable: false }, { nodes: [nodeNamed('node-1')] }), undefined],
  ['a silent pod on an unknown node', withFirst(clusterOf(crashing), { reachable: false }), 'PodMissing'],
  ['a missing pod', { ...healthy, pods: healthy.pods.slice(1) }, 'PodMissing'],
  ['data on no volume', clusterOf(threePods({ container: { volumeMounts: [] } })), 'Unmanaged'],
  ['a claim that is being deleted', withFirst(healthy, {}, { claims: deletedClaim }), 'Stranded'],
  ['a pending rollout', clusterOf(threePods(), 'Outdated'), 'WouldChange'],
  ['an unread workload', { ...healthy, rolloutStates: new Map() }, 'WouldChange'],
  ['unread nodes', { ...healthy, sites: undefined }, 'SiteUnread'],
  ["another pod's turn", clusterOf(threePods({ metadata: turn })), 'RestartUnderWay'],
  ['OrderedReady', ordered, undefined],
  ['OrderedReady, and an empty first disk', withFirst(ordered, { timelines: 0, lost: 2 }), 'HoldsUpOthers'],
  ['OrderedReady, and a first pod that is not ready', clusterOf(crashing, 'Current', 'OrderedReady'), 'HoldsUpOthers'],
  [
    'a migration',
    { ...healthy, status: moving, spec: { ...healthy.spec, storageController: { url: 'http://controller' } } },
    'Needed',
  ],
])('what keeps all pods from being restarted together, with %s', (_, view, reason) => {
  expect(planRestartOfAll(view).blockers[0]?.reason).toBe(reason);
});

test('pods with bad replicas go first, and a spare stays', () => {
  const view = clusterOf([1, 2, 3, 4].map((id) => pod(id)));
  const identities = view.identities.map((each) => (each.id === 3 ? { ...each, badReplicas: ['a/b'] } : each));
  const { pods } = planRestartOfAll({ ...view, identities });
  expect(pods.map(({ metadata }) => metadata.name)).toEqual(['sk-2', 'sk-0', 'sk-1']);
});
