import { mkdirSync } from 'node:fs';
import { join } from 'node:path';
import { expect } from 'vitest';
import { placeTimeline } from '../support/agent/test-agent.ts';
import { volumeOn } from '../support/protection/nodes.ts';
import { run } from './commands.ts';
import { BROKER, isReal, TENANT, TIMELINE } from './compute.ts';
import { namedSafekeepers, type Placement } from './layouts.ts';

export const ORDINALS = [0, 1, 2];
/** The value of `neon.safekeepers`. */
export const NAMES = ORDINALS.map((ordinal) => `sk-${ordinal}.sk.neon.svc.cluster.local:5454`).join();
export const SLOW = { timeout: 480_000, interval: 1_500 };

export const kubectl = (line: string) => run(`kubectl -n neon ${line}`);
export const status = (path: string) => kubectl(`get skc neon -o jsonpath='{.status.${path}}'`);
export const untilOpen = () => expect.poll(() => kubectl('get pdb -o jsonpath={..disruptionsAllowed}'), SLOW).toBe('1');
export const volumeOf = (ordinal: number) => kubectl(`get pvc wal-sk-${ordinal} -o jsonpath={.spec.volumeName}`);
export const diskOf = async (ordinal: number) => join(process.env['NODE_VOLUMES'] ?? '', await volumeOf(ordinal), 'sk');

export async function untilSafe(): Promise<void> {
  await expect.poll(() => status('message'), SLOW).toMatch(/^Safe/);
  await untilOpen();
}

/** The class `local`, with the first volume of each safekeeper on one of `nodes`, and a free one on each of `spares`. */
export async function createLocalVolumes(nodes: readonly string[], spares: readonly string[], prefix = 'first') {
  const type = { apiVersion: 'storage.k8s.io/v1', kind: 'StorageClass', metadata: { name: 'local' } };
  const items = [
    { ...type, provisioner: 'kubernetes.io/no-provisioner', volumeBindingMode: 'WaitForFirstConsumer' },
    ...nodes.map((node, ordinal) => volume(`${prefix}-${node}`, node, `wal-sk-${ordinal}`)),
    ...spares.map((node) => volume(`spare-${node}`, node)),
  ];
  await run(`kubectl apply -f - <<<'${JSON.stringify({ apiVersion: 'v1', kind: 'List', items })}'`);
}

function volume(name: string, node: string, claim?: string): object {
  mkdirSync(join(process.env['NODE_VOLUMES'] ?? '', name));
  const { spec, ...rest } = volumeOn(name, node);
  const claimRef = claim === undefined ? undefined : { namespace: 'neon', name: claim };
  return { ...rest, spec: { ...spec, claimRef, local: { path: `/var/lib/volumes/${name}` } } };
}

/** The StatefulSet that a compute writes to, in the namespace `neon`. */
export async function startNamedSafekeepers(placement?: Placement): Promise<void> {
  const image = await run(
    "kubectl kustomize deploy/restore | awk '/image: ghcr.io/ { image = $2 } END { print image }'",
  );
  const list = {
    apiVersion: 'v1',
    kind: 'List',
    items: namedSafekeepers(image, isReal ? BROKER : undefined, placement),
  };
  await kubectl('create configmap stand-in --from-file=test/node/stand-in/wal-service.mjs');
  await kubectl(`apply -f - <<<'${JSON.stringify(list)}'; kubectl -n neon rollout status statefulset/sk`);
  if (!isReal) {
    for (const disk of await Promise.all(ORDINALS.map(diskOf))) {
      await placeTimeline(disk, { snapshot: 'gen0_v9', tenantId: TENANT, timelineId: TIMELINE });
      await run(`chown -R 1000:1000 ${disk}`);
    }
    await kubectl('delete pods --all; kubectl -n neon rollout status statefulset/sk');
  }
}
