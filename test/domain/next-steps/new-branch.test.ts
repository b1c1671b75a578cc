import { expect, test } from 'vitest';
import { stepOfRescue } from '../../../src/domain/next-steps/rescue-steps.ts';

const branch = { kind: 'Send', method: 'POST', url: 'http://pageserver.invalid', body: {} };

test.each(['ShardsDiffer', 'WalBehindGap'])('the advice for %s says what a doubt about the shards costs', (kind) => {
  const problemOf = (doubt?: object) => stepOfRescue({ kind, branch, doubt }).problem;
  expect(problemOf({ kind: 'Earlier', lsn: 0x1400n, laterLsn: 0x1500n })).toMatch(/after 0\/1400.* to 0\/1500/);
  expect(problemOf({ kind: 'Unproven' })).toContain('pg_amcheck');
  expect(problemOf()).not.toMatch(/leaves out|pg_amcheck/);
});
