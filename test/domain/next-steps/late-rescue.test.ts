import { expect, test } from 'vitest';
import { type LateRescue, stepOfLateRescue } from '../../../src/domain/next-steps/late-rescue.ts';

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

test.each([WAITING, HELD, { ...WAITING, lacksMember: true }])('every wait has a branch as its last resort', (late) => {
  const branch = { action: { kind: 'Status' }, lsn: 0x1500n } as LateRescue['branch'];
  const { text, action } = stepOfLateRescue({ ...late, branch });
  expect(action).toBe(branch!.action);
  expect(text.startsWith(stepOfLateRescue(late).text)).toBe(true);
  expect(text).toMatch(/Alternative, only if .* Its price: commits after 0\/1500 are left out/);
});

test('a restart that does not help quotes restore', () => {
  const failure = { reason: 'DiskFull', message: '3 GiB are missing' };
  expect(stepOfLateRescue({ ...WAITING, failure }).text).toContain('reports DiskFull: 3 GiB are missing. Remove');
});
