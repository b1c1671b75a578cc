import { spawn } from 'node:child_process';
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { SEAL_FILE_NAME } from '../../src/disk/data-directory.ts';
import { NO_MEMBERSHIP } from '../../src/domain/membership.ts';
import { NOTHING_YET } from '../../src/protection/observe.ts';
import type { ClusterView } from '../../src/protection/pods/cluster-view.ts';
import { rosterFor } from '../../src/protection/pods/roster.ts';
import type { Workload } from '../../src/protection/pods/workloads.ts';
import { ended, PROGRAM } from '../support/cli/run-built.ts';
import { pod, threePods, viewOf } from '../support/protection/views.ts';
import {
  type Change,
  filesOf,
  place,
  startPeer,
  temporaryData,
  TENANT,
  TIMELINES,
  walOf,
} from '../support/restore/harness.ts';
import { buildRelease, hasFile, releases } from './releases.ts';

// A pod keeps its restore container through an upgrade, and reads the roster of the new operator.

const [TIMELINE = ''] = TIMELINES;
const withoutGeneration: Change = (file) => ({ ...file, membership: NO_MEMBERSHIP });
const ORDERED = { metadata: { name: 'sk' }, spec: { podManagementPolicy: 'OrderedReady' } } as Workload;

function clusterOf(injectRestore: boolean): ClusterView {
  const view = viewOf(threePods(), { protection: { injectRestore } });
  const groups = [{ members: [1, 2, 3], names: [`${TENANT}/${TIMELINE}`] }];
  const protection = { ...NOTHING_YET, timelines: { exist: true, areAllNamed: true, groups } };
  return { ...view, status: { ...view.status, protection } };
}

/** Runs the container of safekeeper 1. `urls` stand in for the addresses of the other pods. */
async function start(program: string, data: string, view: ClusterView, urls: readonly string[], timeout = '1h') {
  using mounted = temporaryData();
  const { source } = view.spec;
  if (source.kind !== 'pods') throw new Error('the cluster has no pods');
  const roster = rosterFor(view, source.pods, pod(1), ORDERED);
  const peers = roster.peers.map((peer, index) => ({ ...peer, url: urls[index] }));
  const file = join(mounted.path, 'roster');
  writeFileSync(file, JSON.stringify({ ...roster, peers }));
  const flags = [`--data-dir=${data}`, `--roster=${file}`, '--on-partial=wait', `--timeout=${timeout}`];
  const patience = urls.length === 0 ? ['--unknown-timeout=1s'] : [];
  return await ended(spawn(process.execPath, [program, 'restore', ...flags, ...patience]));
}

const known = releases().filter(({ revision }) => hasFile(revision, 'package.json'));
if (known.length === 0) console.warn('SKIPPED: this is no full Git clone, so the released containers were not run');

describe.each(known.filter(({ revision }) => hasFile(revision, 'src/api/roster.ts')))(
  'the container of $version',
  (release) => {
    const built = temporaryData();
    let program: string;
    beforeAll(async () => void (program = await buildRelease(release, built.path)));
    afterAll(() => built[Symbol.dispose]());

    test('refills an empty disk, and starts on an intact one', async () => {
      using data = temporaryData();
      await using second = await startPeer(2, [TIMELINE], withoutGeneration);
      await using third = await startPeer(3, [TIMELINE], withoutGeneration);
      for (const result of ['Everything', 'NotNeeded']) {
        const { code, output, errors } = await start(program, data.path, clusterOf(false), [second.url, third.url]);
        expect([code, JSON.parse(output.toString()).result], errors).toEqual([0, result]);
        expect(walOf(data.path, TIMELINE)).toEqual(walOf(second.dataDirectory, TIMELINE));
      }
      expect(readFileSync(join(data.path, 'safekeeper.id'), 'utf8')).toBe('1');
    });

    test('starts on an intact disk before its peers have pods', async () => {
      using data = temporaryData();
      await place(data.path, TIMELINE, withoutGeneration);
      const before = filesOf(data.path, TIMELINE);
      const { code, errors } = await start(program, data.path, { ...clusterOf(false), pods: [pod(1)] }, []);
      expect([code, filesOf(data.path, TIMELINE)], errors).toEqual([0, before]);
    });

    test('does not start empty and unsealed before its peers have pods', async () => {
      using data = temporaryData();
      const { code, output } = await start(program, data.path, { ...clusterOf(false), pods: [pod(1)] }, [], '20s');
      expect(JSON.parse(output.toString())).toHaveProperty('result');
      expect(code !== 0 || filesOf(data.path, TIMELINE).has(SEAL_FILE_NAME), output.toString()).toBe(true);
    });
  },
);

describe("today's container", () => {
  test.each([true, false])('seals and starts before its peers have pods; injected: %s', async (isInjected) => {
    using data = temporaryData();
    const { code, errors } = await start(PROGRAM, data.path, { ...clusterOf(isInjected), pods: [pod(1)] }, []);
    expect([code, [...filesOf(data.path, TIMELINE).keys()]], errors).toEqual([0, [SEAL_FILE_NAME]]);
  });

  test('is told whether the operator would restart it', () => {
    const isUnmanaged = (view: ClusterView, own = pod(1)) =>
      view.spec.source.kind === 'pods' && rosterFor(view, view.spec.source.pods, own).isUnmanaged;
    expect(isUnmanaged(clusterOf(true))).toBeUndefined();
    expect(isUnmanaged(clusterOf(false))).toBe(true);
    expect(isUnmanaged(clusterOf(true), pod(1, { metadata: { ownerReferences: [] } }))).toBe(true);
  });
});
