import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { chmodSync, existsSync, readFileSync, statSync, writeFileSync } from 'node:fs';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { dirname, join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { encodePage, fileName } from '../../src/api/ledger.ts';
import { NO_MEMBER_FACTS } from '../../src/domain/replicas/timeline-facts.ts';
import type { Roster } from '../../src/api/roster.ts';
import { createLogger } from '../../src/base/log.ts';
import { planPodStart, type PodStart } from '../../src/domain/start/pod-start.ts';
import { openIncoming } from '../../src/cli/options/agent-credentials.ts';
import { NO_MEMBERSHIP } from '../../src/domain/membership.ts';
import { ended, startBuilt } from '../support/cli/run-built.ts';
import { directoryOf, place, startPeer, temporaryData, TENANT, TIMELINES, walOf } from '../support/restore/harness.ts';
import { eventually } from '../support/eventually.ts';
import { publicDirectory, publicProgram } from '../support/other-user.ts';
import { tokenIssuer } from '../support/tokens.ts';

const ROSTER: Roster = { peers: [], replaced: [], memberSets: [], isNew: false, isComplete: true };
const NEW = { ...ROSTER, isNew: true };
const [TIMELINE = ''] = TIMELINES;
const up = (id: number, isEmpty = false) => ({ id, response: { id, isEmpty } });
const down = (id: number) => ({ id, response: undefined });

test.each<[string, string, Partial<PodStart>]>([
  ['a known id', 'Restore', { id: 3, peers: [up(1), down(2)] }],
  ['all members elsewhere', 'Start', { peers: [up(1), up(2), up(3), { ...down(4), isSpare: true }] }],
  ['a member that it might be', 'Wait', { peers: [up(1), up(2), down(3)] }],
  ['an operator that came after the loss', 'Wait', { roster: { ...ROSTER, isComplete: false }, peers: [up(1), up(2)] }],
  ['a new cluster', 'Start', { roster: NEW, peers: [up(1, true), down(2)] }],
  ['a new cluster whose peers may still respond', 'Wait', { roster: NEW, peers: [down(2)], waitedMs: 0 }],
  ['a new cluster in which a peer has timelines', 'Wait', { roster: NEW, peers: [up(1)] }],
  ['a replaced id', 'Wait', { id: 3, roster: { ...ROSTER, replaced: [3] } }],
  ['a predecessor that still runs', 'Wait', { id: 3, peers: [up(3)] }],
  ["a stranger at a peer's address", 'Wait', { id: 3, peers: [{ ...up(7), id: 1 }] }],
  ['a roster from before a reboot', 'Wait', { id: 3, roster: { ...ROSTER, podIp: '10.0.0.9' } }],
])('an empty disk with %s: %s', (_, kind, changes) => {
  expect(
    planPodStart({
      isUsed: false,
      roster: ROSTER,
      peers: [],
      id: undefined,
      podIp: '10.0.0.1',
      waitedMs: 60_000,
      ...changes,
    }).kind,
  ).toBe(kind);
});

function openPod() {
  const [disk, mounted] = [temporaryData(), temporaryData()];
  onTestFinished(() => [disk, mounted].forEach((each) => each[Symbol.dispose]()));
  chmodSync(mounted.path, 0o755);
  const file = join(mounted.path, 'roster');
  const restore = (...flags: string[]) => {
    const child = startBuilt(['restore', `--data-dir=${disk.path}`, '--on-partial=wait', ...flags]);
    onTestFinished(() => void child.kill('SIGKILL'));
    return ended(child);
  };
  const annotate = (changes: Partial<Roster>) => writeFileSync(file, JSON.stringify({ ...ROSTER, ...changes }));
  return { data: disk.path, mounted: mounted.path, roster: `--roster=${file}`, restore, annotate };
}

async function startPeers(...ids: number[]) {
  const agents = await Promise.all(
    ids.map((id) => startPeer(id, id > 3 ? [] : [TIMELINE], (file) => ({ ...file, membership: NO_MEMBERSHIP }))),
  );
  for (const agent of agents) onTestFinished(async () => await agent[Symbol.asyncDispose]());
  return { agents, peers: agents.map(({ url }, index) => ({ id: ids[index], url })) };
}

test('in a cluster of four it waits for a member without a pod, and restores when the roster has its address', async () => {
  const [pod, { agents, peers }] = [openPod(), await startPeers(1, 2, 4)];
  const known = { id: 3, memberSets: [[1, 2, 3]] };
  pod.annotate({ ...known, peers: [{ id: 1 }, ...peers.slice(1)] });
  const running = pod.restore(pod.roster);
  await eventually('it has begun', () => existsSync(join(pod.data, 'safekeeper-operator.restore-unfinished')));
  pod.annotate({ ...known, peers });
  expect(await running).toMatchObject({ code: 0 });
  expect(walOf(pod.data, TIMELINE)).toEqual(walOf(agents[0]!.dataDirectory, TIMELINE));
  expect(readFileSync(join(pod.data, 'safekeeper.id'), 'utf8')).toBe('3');
});

test.each([true, false])(
  'the mounted ledger seals a replica that went back; there is a roster: %s',
  async (hasRoster) => {
    const [pod, { peers }] = [openPod(), await startPeers(1, 2)];
    pod.annotate({ id: 3, peers });
    expect(await pod.restore(pod.roster)).toMatchObject({ code: 0 });
    const entries = new Map([[`${TENANT}/${TIMELINE}`, { memberFacts: NO_MEMBER_FACTS, packed: '0:ffffffffff:0' }]]);
    writeFileSync(join(pod.mounted, fileName('uid', 0)), encodePage({ namespace: 'neon', shards: [], entries }));
    if (hasRoster) pod.annotate({ id: 3, peers, clusterUid: 'uid' });
    else writeFileSync(join(pod.mounted, 'roster'), '');
    expect(await pod.restore(pod.roster)).toMatchObject({ code: 0 });
    expect(existsSync(join(directoryOf(pod.data, TIMELINE), 'safekeeper-operator.sealed'))).toBe(true);
  },
);

test("a pod's log ends with a summary for people, and standard output stays one line of JSON", async () => {
  const [pod, { peers }] = [openPod(), await startPeers(1, 2)];
  pod.annotate({ id: 3, peers });
  const refill = await pod.restore(pod.roster);
  expect(JSON.parse(refill.output.toString())).toMatchObject({ result: 'Everything', restored: 1 });
  expect(refill.errors).toMatch(/\nEverything is there: 1 timeline restored; [\d.]+ \w+ in [\d.]+ s\.\n$/);

  const restart = await pod.restore(pod.roster);
  expect(JSON.parse(restart.output.toString())).toMatchObject({ result: 'NotNeeded', timelines: 1 });
  expect(restart.errors).toMatch(
    /Nothing to restore: the disk has 1 timeline, and none is known to be bad or missing\.\n$/,
  );
});

test.runIf(process.getuid?.() === 0)("root restores a volume that everybody may write for Neon's user", async () => {
  using program = publicProgram();
  using data = publicDirectory();
  const [roster, { peers }] = [join(dirname(program.path), 'roster'), await startPeers(1, 2)];
  writeFileSync(roster, JSON.stringify({ ...ROSTER, id: 3, peers }));
  for (const path of [data.path, roster]) chmodSync(path, 0o777);
  const args = [program.path, 'restore', `--data-dir=${data.path}`, `--roster=${roster}`, '--on-partial=wait'];
  expect(await ended(spawn(process.execPath, args))).toMatchObject({ code: 0 });
  expect(statSync(directoryOf(data.path, TIMELINE)).uid).toBe(1000);
});

test('peers with tokens and TLS are reached by names that no DNS knows', async () => {
  using secrets = temporaryData();
  const [pod, issuer, tls] = [openPod(), tokenIssuer(), join(import.meta.dirname, '../fixtures/tls')];
  writeFileSync(`${secrets.path}/key`, issuer.publicKey);
  writeFileSync(`${secrets.path}/token`, await issuer.issue({ scope: 'safekeeperdata' }));
  const flags = {
    httpAuthPublicKeyPath: `${secrets.path}/key`,
    tlsCert: `${tls}/safekeeper.crt`,
    tlsKey: `${tls}/safekeeper.key`,
  };
  const secured = await openIncoming(flags, createLogger('silent'));
  await using first = await startPeer(1, [TIMELINE], undefined, secured);
  await using second = await startPeer(2, [TIMELINE], undefined, secured);
  const peers = [first, second].map(({ url }, index) => ({
    id: index + 1,
    url: `https://sk.invalid:${new URL(url).port}`,
    ip: '127.0.0.1',
  }));
  pod.annotate({ id: 3, peers, serverName: 'localhost' });
  const ran = await pod.restore(
    pod.roster,
    `--auth-token-path=${secrets.path}/token`,
    `--ssl-ca-file=${tls}/authority.crt`,
  );
  expect(ran.code, ran.errors).toBe(0);
  expect(walOf(pod.data, TIMELINE)).toEqual(walOf(first.dataDirectory, TIMELINE));
});

test('a fourth safekeeper starts empty, by the roster and by flags', async () => {
  const [pod, { peers }] = [openPod(), await startPeers(1, 2, 3)];
  pod.annotate({ peers });
  expect(await pod.restore(pod.roster)).toMatchObject({ code: 0 });
  expect(await pod.restore('--id=4', `--peer=${peers.map(({ url }) => url).join()}`)).toMatchObject({ code: 0 });
  expect(existsSync(join(pod.data, 'safekeeper.id'))).toBe(false);
});

test('without a roster an empty disk starts only when a person says so', async () => {
  const pod = openPod();
  const { code, output } = await pod.restore(pod.roster, '--timeout=1s');
  expect([code, output.toString()]).toEqual([1, expect.stringContaining('start-now')]);
  writeFileSync(join(pod.data, 'safekeeper-operator.start-now'), '');
  expect(await pod.restore(pod.roster)).toMatchObject({ code: 0 });
});

test('a replaced safekeeper is not told how to start anyway', async () => {
  const pod = openPod();
  pod.annotate({ id: 3, replaced: [3] });
  const { code, output, errors } = await pod.restore(pod.roster, '--timeout=7s');
  expect([code, errors]).toEqual([
    1,
    expect.stringMatching(/does not start yet.*must not run again|must not run again.*does not start yet/),
  ]);
  expect(output.toString() + errors).not.toContain('start-now');
});

test('a whole disk starts despite a missing token and a wrong id, and both are named', async () => {
  const pod = openPod();
  await place(pod.data, TIMELINE);
  writeFileSync(join(pod.data, 'safekeeper.id'), '3');
  pod.annotate({});
  const ran = await pod.restore(pod.roster, '--id=2', `--auth-token-path=${pod.data}/none`);
  expect(ran).toMatchObject({ code: 0, errors: expect.stringMatching(/belongs to safekeeper 3[^]*--auth-token-path/) });
});

test('a pod that was copied into another namespace asks none of the peers in its roster', async () => {
  const pod = openPod();
  await place(pod.data, TIMELINE);
  writeFileSync(join(pod.data, 'safekeeper.id'), '3');
  let requestCount = 0;
  await using original = createServer((_, response) => (requestCount++, response.end())).listen(0, '127.0.0.1');
  await once(original, 'listening');
  const url = `http://127.0.0.1:${(original.address() as AddressInfo).port}`;
  pod.annotate({ id: 3, namespace: 'production', peers: [{ id: 1, url }], repair: [`${TENANT}/${TIMELINE}`] });
  const before = walOf(pod.data, TIMELINE);
  const ran = await ended(
    startBuilt(['restore', `--data-dir=${pod.data}`, '--on-partial=wait', pod.roster], { POD_NAMESPACE: 'drill' }),
  );
  expect([ran.code, requestCount, walOf(pod.data, TIMELINE)], ran.errors).toEqual([0, 0, before]);
});
