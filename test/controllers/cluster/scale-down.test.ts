import { Readable } from 'node:stream';
import { expect, test } from 'vitest';
import type { SafekeeperCluster } from '../../../src/api/resources.ts';
import type { HttpClient, HttpRequest } from '../../../src/http/client.ts';
import { discovered } from '../../support/api/cases.ts';
import { ClusterController } from '../../support/controllers/cluster-controller.ts';

// A safekeeper with timelines in its last list is missed; one without any was taken out of service.

const HOUR_MS = 60 * 60_000;

const THREE = [1, 2, 3].map((id) => [id, true, 0]);

/** Safekeeper n is at 10.0.0.n and has no timelines. */
const http = {
  request: ({ url }: HttpRequest) =>
    Promise.resolve({ status: 200, headers: {}, text: `{"id": ${/10\.0\.0\.([0-9]+)/.exec(url)?.[1]}}` }),
  stream: () => Promise.resolve({ status: 200, headers: {}, body: Readable.from([Buffer.from('[]')]) }),
  close: () => Promise.resolve(),
} as unknown as HttpClient;

/** Reconciles a cluster whose fourth pod has just gone. */
async function scaledDown() {
  let podCount = 4;
  const pod = (_: unknown, at: number) => ({
    metadata: { name: `sk-${at + 1}`, uid: `${at + 1}` },
    spec: { containers: [] },
    status: { podIP: `10.0.0.${at + 1}` },
  });
  const list = () => Promise.resolve({ items: Array.from({ length: podCount }, pod), metadata: {} });
  const start = () => new ClusterController({ list }, { openHttp: () => http });
  let object = discovered({}) as SafekeeperCluster;
  const visit = async (operator: ClusterController, changes = {}) => {
    object = { ...object, spec: (discovered(changes) as SafekeeperCluster).spec };
    const { status } = await operator.visit(object);
    object = { ...object, status: status! };
    return status?.safekeepers?.map(({ id, reachable, timelines }) => [id, reachable, timelines]);
  };
  const first = start();
  expect(await visit(first)).toEqual([...THREE, [4, true, 0]]);
  podCount = 3;
  expect(await visit(first)).toEqual([...THREE, [4, false, 0]]);
  return { start, visit, first };
}

test('a safekeeper without timelines is forgotten, however often the operator was restarted', async () => {
  const { start, visit } = await scaledDown();
  expect(await visit(start())).toEqual([...THREE, [4, false, 0]]);
  const last = start();
  expect(await visit(last)).toEqual([...THREE, [4, false, 0]]);
  await last.clock.advance(HOUR_MS);
  expect(await visit(last)).toEqual(THREE);
});

test('a safekeeper without timelines is forgotten, even if the others got new addresses', async () => {
  const { visit, first } = await scaledDown();
  expect(await visit(first, { port: 7677 })).toEqual([...THREE, [4, false, 0]]);
  await first.clock.advance(HOUR_MS);
  expect(await visit(first, { port: 7677 })).toEqual(THREE);
});
