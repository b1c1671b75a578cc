import { beforeAll, beforeEach, expect, test } from 'vitest';
import { tokenIssuer } from '../support/tokens.ts';
import { follow, run } from './commands.ts';
import {
  explainFailure,
  fillDisks,
  healed,
  loseDisk,
  MESSAGE,
  REASONS,
  removeRestoreContainer,
  ROLLED_OUT,
} from './safekeepers.ts';

const MESSAGES = `kubectl get skt -n neon -o jsonpath={.items[*].status.message}`;

beforeAll(async () => {
  await run('make image deploy');
});

beforeEach(async () => {
  explainFailure();
  await run('kubectl delete namespace neon --ignore-not-found');
});

test('with tokens lost disks are refilled, and a refused or missing one is called so', async () => {
  await follow('docs/guides/deployment.md', 'With tokens');
  await run(ROLLED_OUT);
  await fillDisks();
  await loseDisk(2);
  await healed(2);

  const refused = Buffer.from(await tokenIssuer().issue({ scope: 'safekeeperdata' })).toString('base64');
  const accepted = await run('kubectl get secret safekeeper-token -n neon -o jsonpath={.data.token}');
  const useToken = (token: string) =>
    run(`kubectl patch secret safekeeper-token -n neon --patch='{"data": {"token": "${token}"}}'`);
  await useToken(refused);
  await expect.poll(() => run(MESSAGE)).toContain('spec.auth.tokenSecretRef');
  await useToken(accepted);
  await expect.poll(() => run(MESSAGE)).not.toContain('spec.auth.tokenSecretRef');

  await removeRestoreContainer();
  await run(`kubectl get statefulset safekeeper -n neon -o yaml | sed /--auth-token-path/d | kubectl replace -f -`);
  await run(ROLLED_OUT);
  await loseDisk(3);
  await expect.poll(() => run(MESSAGES)).toContain('--auth-token-path');
  await run(`make deploy OVERLAY=restore-secure; ${ROLLED_OUT}`);
  await healed(3);
});

test('ids from 0, and pods that start one after another', async () => {
  const changes = [
    '/ordinals:/,+1d',
    's/Parallel/OrderedReady/',
    's/http:..safekeeper-1.*safekeeper-3/http:\\/\\/safekeeper-0.safekeepers:7676,http:\\/\\/safekeeper-1.safekeepers:7676,http:\\/\\/safekeeper-2/',
  ];
  await run('kubectl create namespace neon');
  await run(`deploy/render.sh restore | sed '${changes.join(';')}' | kubectl apply -f -`);
  await run(`kubectl apply -f deploy/samples/cluster-discovered.yaml; ${ROLLED_OUT}`);
  await fillDisks([0, 1, 2]);
  expect(await run('kubectl get events -n neon')).toContain('Give new safekeepers ids from 1');
  await loseDisk(0);
  await healed(0);
  await removeRestoreContainer();
  await loseDisk(0);
  await healed(0);
});

test('a cluster without safekeepers, and an image that cannot start, are called so', async () => {
  await run('kubectl create namespace neon; kubectl apply -f deploy/samples/cluster-discovered.yaml');
  await expect.poll(() => run(MESSAGE)).toContain('no pod matches');
  await run("deploy/render.sh restore | sed 's/neon:release-.*/neon:missing/' | kubectl apply -f -");
  await expect.poll(() => run(MESSAGE)).toContain('neon:missing of the container safekeeper cannot be pulled');
  await run(`make deploy OVERLAY=restore; kubectl delete pods -l app=safekeeper -n neon; ${ROLLED_OUT}`);
  await run('kubectl wait skc/neon -n neon --for=condition=Ready --timeout=60s');
  expect(await run(REASONS)).toBe('');
});
