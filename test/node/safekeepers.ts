import { join } from 'node:path';
import { expect, onTestFailed } from 'vitest';
import { placeTimeline, TENANT } from '../support/agent/test-agent.ts';
import { configuration } from '../support/restore/harness.ts';
import { run } from './commands.ts';

const SNAPSHOTS = ['resident_partial', 'full_segments_no_partial', 'resident_14_segments'];
export const TIMELINES = Array.from({ length: 12 }, (_, index) => index.toString(16).padStart(32, 'a'));
export const ROLLED_OUT = 'kubectl rollout status statefulset/safekeeper -n neon --timeout=120s';
export const REASONS = 'kubectl get skt -n neon -o jsonpath={.items[*].status.conditions[*].reason}';
export const MESSAGE = 'kubectl get skc neon -n neon -o jsonpath={.status.message}';

/** Prints the state of the cluster when the current test fails. */
export function explainFailure(): void {
  onTestFailed(async () => {
    console.error(await run(`kubectl get pods -A; kubectl get skc,skt -n neon; ${MESSAGE} --ignore-not-found`));
  });
}

/** What another file of tests has left. */
export async function removeAll(): Promise<void> {
  await run(
    'make undeploy; kubectl delete namespace neon --ignore-not-found; kubectl delete -k crds/ --ignore-not-found',
  );
}

/** Where this machine has the disk that a safekeeper has now. */
export async function diskOf(id: number): Promise<string> {
  const volume = await run(`kubectl get pvc data-safekeeper-${id} -n neon -o jsonpath={.spec.volumeName}`);
  if (volume === '') throw new Error(`safekeeper ${id} has no disk`);
  return join(process.env['NODE_VOLUMES'] ?? '', volume);
}

/** Puts the same recorded timelines on all disks, and starts all safekeepers again at once. */
export async function fillDisks(ids = [1, 2, 3]): Promise<void> {
  for (const disk of await Promise.all(ids.map(diskOf))) {
    for (const [index, timelineId] of TIMELINES.entries()) {
      const snapshot = SNAPSHOTS[index % SNAPSHOTS.length] ?? '';
      await placeTimeline(disk, {
        snapshot,
        tenantId: TENANT,
        timelineId,
        change: (file) => ({ ...file, membership: configuration(1, ids) }),
      });
    }
    await run(`chown -R 1000:1000 ${disk}`);
  }
  await run(`kubectl delete pods --selector=app=safekeeper -n neon --force; ${ROLLED_OUT}`);
  await allReady();
}

/** Takes a safekeeper's disk away as `lose` does, and resolves when it has another one. */
export async function withNewDisk(id: number, lose: () => Promise<unknown>): Promise<void> {
  const old = await diskOf(id);
  await lose();
  await expect.poll(() => diskOf(id)).not.toBe(old);
}

export async function loseDisk(id: number): Promise<void> {
  const pod = `safekeeper-${id}`;
  await withNewDisk(id, () =>
    run(`kubectl delete pvc data-${pod} -n neon --wait=false; kubectl delete pod ${pod} -n neon`),
  );
}

/** Resolves when a safekeeper has all timelines with the WAL of another one, and the operator says so of all of them. */
export async function healed(id: number): Promise<void> {
  const count = async () => await run(`ls ${await diskOf(id)}/${TENANT} | wc -l`);
  await expect.poll(count).toBe(`${TIMELINES.length}`);
  await allReady();
  const [own, other] = await Promise.all([diskOf(id), diskOf(id === 1 ? 2 : 1)]);
  await run(`diff -r --exclude=safekeeper.control ${own}/${TENANT} ${other}/${TENANT}`);
}

export async function allReady(): Promise<void> {
  const names = async () => (await run('kubectl get skt -n neon -o name')).split('\n');
  await expect.poll(names).toHaveLength(TIMELINES.length);
  await run('kubectl wait skc,skt --all -n neon --for=condition=Ready --timeout=120s');
}

/** Without the container `restore` the operator refills lost disks. */
export async function removeRestoreContainer(): Promise<void> {
  const patch = '[{"op": "remove", "path": "/spec/template/spec/initContainers"}]';
  // The webhook would add it again.
  await run(`kubectl patch skc neon -n neon --type=merge --patch='{"spec": {"protection": null}}'
    kubectl wait skc/neon -n neon --for=jsonpath={.status.observedGeneration}="$(kubectl get skc neon -n neon -o jsonpath={.metadata.generation})"`);
  await run(`kubectl patch statefulset safekeeper -n neon --type=json --patch='${patch}'; ${ROLLED_OUT}`);
}
