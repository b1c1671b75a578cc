import { expect, test } from 'vitest';
import { startOperatorProcess } from '../support/deploy/operator-process.ts';
import { ObjectsWorld } from '../support/cli/api-objects.ts';
import { PROGRAM } from '../support/cli/run-built.ts';
import { clusterObject, REDUNDANT } from '../support/status/objects.ts';

test('an operator of a namespace without clusters says so, as for a mistyped name', { timeout: 90_000 }, async () => {
  await using world = await ObjectsWorld.open();
  // In another namespace.
  await world.put(clusterObject('main', REDUNDANT));
  await using operator = await startOperatorProcess({
    program: [process.execPath, PROGRAM],
    flags: ['--no-leader-elect', '--namespace', 'nowhere'],
    kubeconfig: world.api.kubeconfig(),
  });
  const idle = expect.objectContaining({ msg: 'There is no SafekeeperCluster yet', namespace: 'nowhere' });
  await expect.poll(() => operator.log(), { timeout: 60_000 }).toContainEqual(idle);
});

test('without a lease an empty namespace means all, as in earlier versions', { timeout: 90_000 }, async () => {
  await using world = await ObjectsWorld.open();
  await using operator = await startOperatorProcess({
    program: [process.execPath, PROGRAM],
    flags: ['--no-leader-elect', '--namespace', ''],
    kubeconfig: world.api.kubeconfig(),
  });
  const idle = expect.objectContaining({ msg: 'There is no SafekeeperCluster yet', namespace: 'all' });
  await expect.poll(() => operator.log(), { timeout: 60_000 }).toContainEqual(idle);
});
