import { describe, expect, test } from 'vitest';
import { CONTAINER_REVISION } from '../../src/api/roster.ts';
import { awaitsProof } from '../../src/protection/check/earlier-releases.ts';
import { describeOutdated, patchCommands, type Patching } from '../../src/protection/check/patches.ts';
import type { Evidence } from '../../src/protection/findings/evidence.ts';
import { checkNextPods } from '../../src/protection/findings/next-pods.ts';
import type { Pod } from '../../src/protection/pods/pod.ts';
import { pod, threePods, viewOf } from '../support/protection/views.ts';
import { storeFindings } from '../../src/protection/findings/finding.ts';

const [EARLIER, IMAGE] = ['registry.example/operator:1', 'registry.example/operator:2'];
const RESTORE = { name: 'restore', image: EARLIER, args: ['restore', '--data-dir=/data', '--roster=/roster'] };
const REPORT = { restored: 0, bytes: 0 };
const CURRENT = { ...REPORT, revision: CONTAINER_REVISION };
const proofOf = (reached: number) => ({ reached, unreached: [], streams: reached > 0 });

function podsAfter(report: object | undefined, container: object = {}): Pod[] {
  const state = { terminated: { exitCode: 0, message: JSON.stringify(report) } };
  return threePods({
    spec: { initContainers: [{ name: 'prepare' }, { ...RESTORE, ...container }] },
    status: { initContainerStatuses: [{ name: 'restore', state }] },
  });
}

describe('after an upgrade', () => {
  const forbidden = { kind: 'Unknown', message: 'pods is forbidden', isForbidden: true };

  test.each<[string, boolean, Pod[], object]>([
    ['the containers of 0.1.0 have reported no proof', true, podsAfter(REPORT), {}],
    ['its permissions allow no dry run', true, podsAfter(REPORT), { admission: forbidden }],
    ['the first dry run has not ended', true, podsAfter(REPORT), { admission: undefined }],
    ['no pod has pulled the new image', true, podsAfter({ ...REPORT, proof: proofOf(2) }, { image: 'other:1' }), {}],
    ['a container has tried its peers in vain', false, podsAfter({ ...REPORT, proof: proofOf(0) }), {}],
    ["today's containers have no proof", false, podsAfter(CURRENT), {}],
    ['the dry run fails', false, podsAfter(REPORT), { admission: { ...forbidden, isForbidden: false } }],
    ['the next pod is refused', false, podsAfter(REPORT), { admission: { kind: 'PodRefused', message: 'no' } }],
  ])('%s: check passes: %s', (_, passes, pods, rehearsed) => {
    const findings = checkNextPods({
      ...viewOf(pods),
      surveys: new Map(),
      operator: { image: IMAGE, namespace: 'system', pullSecrets: [] },
      rehearsals: [
        { of: 'StatefulSet sk', next: pod(1), restore: 'Webhook', admission: { kind: 'Admitted' }, ...rehearsed },
      ],
    } as unknown as Evidence);
    expect(findings).not.toEqual([]);
    expect(storeFindings(findings, viewOf(pods)).every((each) => awaitsProof(each, pods))).toBe(passes);
  });
});

describe('an outdated container', () => {
  function patching(pods: Pod[], template = pods[0]!): Patching {
    const client = { get: async () => ({ spec: { template } }) } as never;
    return { client, view: viewOf(pods), image: IMAGE, kubectl: 'kubectl', signal: new AbortController().signal };
  }

  test.each([REPORT, undefined])('in a template is named with its patch, after the report %j', async (report) => {
    const path = '/spec/template/spec/initContainers/1';
    const patch = [
      { op: 'test', path: `${path}/name`, value: 'restore' },
      { op: 'replace', path: `${path}/image`, value: IMAGE },
    ];
    const command = `kubectl patch statefulset sk -n neon --type=json --patch='${JSON.stringify(patch)}'`;
    expect(await patchCommands(patching(podsAfter(report)))).toEqual([command]);
    expect(await describeOutdated(patching(podsAfter(report)))).toEqual([expect.stringContaining(command)]);
  });

  test('is not one that reports the current revision from a mirror', async () => {
    expect(await describeOutdated(patching(podsAfter(CURRENT)))).toEqual([]);
    expect(await patchCommands(patching(podsAfter(CURRENT)))).toEqual([]);
  });

  test.each<[string, RegExp, Pod[], Pod?]>([
    ['was injected', /webhook/, podsAfter(REPORT), pod(1)],
    ['has been patched already', /Create the pods again/, podsAfter(REPORT), podsAfter(REPORT, { image: IMAGE })[0]!],
    [
      "runs in the user's own image",
      /Update that container to the program/,
      podsAfter(REPORT, { image: 'own', command: ['/run'] }),
    ],
  ])('that %s is named without a patch', async (_, remedy, pods, template) => {
    expect(await describeOutdated(patching(pods, template))).toEqual([expect.stringMatching(remedy)]);
  });
});
