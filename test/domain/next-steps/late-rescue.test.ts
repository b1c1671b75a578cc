import { expect, test } from 'vitest';
import type { Lsn } from '../../../src/domain/lsn.ts';
import { giveUpRescue, type LateRescue, stepOfLateRescue } from '../../../src/domain/next-steps/late-rescue.ts';

const WAITING = { doing: 'The rescue waits', lacksMember: false } as LateRescue;
const obstacle = { reason: 'Needed', message: 'others need it', isPassing: false, advice: { text: 'Heal them' } };
const HELD = { ...WAITING, obstacle, deadlock: { refusalOfAll: undefined } };

test('a restart that waits for another one turns into the restart of all pods, if the gate allows that', () => {
  expect(stepOfLateRescue(HELD).action).toEqual({ kind: 'RepairAll' });
  const refusalOfAll = { reason: 'WouldUpdate', message: 'a rollout is pending', isPassing: false };
  expect(stepOfLateRescue({ ...HELD, deadlock: { refusalOfAll } })).toEqual({
    text: expect.stringContaining('would end this wait, but a rollout is pending'),
  });
});

test('the last resort is a branch, for which the pageserver has to be named', () => {
  const request = { kind: 'Status' } as const;
  expect(giveUpRescue({ kind: 'Branch', lsn: 0x1500n as Lsn, branch: request })).toMatchObject({
    action: request,
    price: expect.stringContaining('commits after 0/1500 are left out'),
  });
  expect(
    [true, false].map((hasController) => giveUpRescue({ kind: 'PageserverNotNamed', hasController }).action),
  ).toEqual([
    { kind: 'SetCluster', spec: { pageservers: {} } },
    { kind: 'SetCluster', spec: { pageservers: { urls: ['http://PAGESERVER:9898'] } } },
  ]);
});

test('a restart that does not help leads to what restore has said', () => {
  expect(stepOfLateRescue({ ...WAITING, pod: 'sk-1' }).action).toEqual({
    kind: 'Logs',
    pod: 'sk-1',
    container: 'restore',
  });
  const failure = { reason: 'DiskFull', message: '3 GiB are missing' };
  expect(stepOfLateRescue({ ...WAITING, failure }).text).toContain(
    'reports DiskFull: 3 GiB are missing. Correct that problem',
  );
});
