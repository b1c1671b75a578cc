import { expect, test } from 'vitest';
import { giveUpRescue } from '../../../src/domain/next-steps/late-rescue.ts';
import { stepOfRescue } from '../../../src/domain/next-steps/rescue-steps.ts';

const branch = { kind: 'Send', method: 'POST', url: 'http://pageserver.invalid', body: {} };

test.each([
  ['ShardsDiffer', (doubt?: object) => stepOfRescue({ kind: 'ShardsDiffer', branch, doubt }).problem],
  ['WalBehindGap', (doubt?: object) => stepOfRescue({ kind: 'WalBehindGap', branch, doubt }).problem],
  ['the last resort', (doubt?: object) => giveUpRescue({ kind: 'Branch', lsn: 0x1400n, branch, doubt }).text],
])('the advice for %s says what a doubt about the shards costs', (_name, textOf) => {
  expect(textOf({ kind: 'Earlier', lsn: 0x1400n, laterLsn: 0x1500n })).toMatch(/after 0\/1400.* to 0\/1500/);
  expect(textOf({ kind: 'Unproven', laterLsn: 0x1500n })).toMatch(/knows no such LSN.*put 0\/1500 in place of LSN/);
  expect(textOf()).not.toMatch(/leaves out|in place of/);
});

test('the price of the last resort names no LSN if a person has to choose it', () => {
  const doubt = { kind: 'Unproven', laterLsn: 0x1500n };
  expect(giveUpRescue({ kind: 'Branch', lsn: 0x1500n, branch, doubt }).price).toContain('the LSN that you choose');
});
