import { describe, expect, test } from 'vitest';
import { KubeApiError } from '../../src/kube/api-error.ts';
import { NOTHING_YET, type Observed } from '../../src/protection/observe.ts';
import { plan } from '../../src/protection/plan.ts';
import type { Pod } from '../../src/protection/pods/pod.ts';
import { dryRunInjection } from '../../src/protection/proofs/dry-run.ts';
import { ECHO } from '../../src/protection/webhook/admit.ts';
import { pod, threePods, VERIFIED, viewOf } from '../support/protection/views.ts';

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
    return (await dryRunInjection({ create } as never, pod(1), new AbortController().signal)).kind;
  }
  const refusal = (message: string) => new KubeApiError(403, 'Forbidden', message);

  test('blames the restore container only for a refusal that is repeated', async () => {
    const [policy, timeout] = ['no init containers', 'failed calling webhook "policy.example": timeout'];
    expect(await admission(policy, null, policy)).toBe('RestoreRefused');
    expect(await admission(timeout, null, null)).toBe('Admitted');
  });

  test.each([
    ['pods=3', 'pods=3', 'Admitted'],
    ['pods=3', 'pods=2', 'PodRefused'],
    ['limits.cpu=1500m,limits.memory=900Mi', 'limits.cpu=2,limits.memory=1Gi', 'Admitted'],
    ['limits.cpu=1500m,limits.memory=3Gi', 'limits.cpu=2,limits.memory=3G', 'PodRefused'],
  ])('with %s used of a quota of %s is %s', async (used, limited, kind) => {
    const message = `exceeded quota: team, requested: pods=1, used: ${used}, limited: ${limited}`;
    expect(await admission(message, kind === 'Admitted' ? ECHO : message)).toBe(kind);
  });
});

function planned(pods: Pod[], { stored = {}, rehearsed = {}, seenIn = pods, settings = {} } = {}) {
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
  } as unknown as Observed);
}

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

  test.each([
    ['ProveRestore', restoring(RAN, 'public/operator:1'), 'RemoveRestore'],
    ['Rollout', { labels: VERIFIED }, 'RemoveRestore'],
    // The registry is down for a moment, and the others would lose their container.
    ['Rollout', restoring(RAN), undefined],
    ['External', { labels: VERIFIED }, undefined],
  ])('from a pod that cannot pull it after a restart for %s (%#)', (cause, others, next) => {
    const metadata = { uid: 'new', creationTimestamp: new Date(0).toISOString() };
    const pods = [pod(1, others), pod(2, others), pod(3, { ...restoring(CANNOT_PULL), metadata })];
    const history = [{ at: metadata.creationTimestamp, action: 'Evicted', cause, podUid: 'uid-3', safekeeper: 3 }];
    const seenIn = threePods(others);
    const { withheld } = planned(pods, { stored: { history }, seenIn });
    expect(withheld?.image).toBe(next && IMAGE);
    if (next) expect(planned(pods, { stored: { history, withheld }, seenIn }).restart?.cause).toBe(next);
  });
});

test('a lone safekeeper is not restarted to show that it reaches peers', () => {
  const settings = { acceptedFindings: ['TooFewSafekeepers'] };
  expect(planned(threePods(restoring(RAN)), { settings }).restart?.cause).toBe('ProveRestore');
  expect(planned([pod(1, restoring(RAN))], { settings }).restart).toBeUndefined();
});
