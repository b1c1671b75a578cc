import { expect, test } from 'vitest';
import { survivorDecision } from '../../../src/domain/recovery/proposal.ts';
import { planRecovery } from '../../../src/domain/recovery/recovery-plan.ts';
import { CORRUPT, id, planInput, present } from '../../support/domain/observations.ts';

const FENCE = 2_048;
const before = { generation: 0, term: 3n, lastLogTerm: 3n, flushLsn: 1_200n, commitLsn: 900n };

test.each([
  ['is as far as the survivor of a rescue', 1_000, survivorDecision(id(3)), 'Present'],
  ['lacks WAL of that survivor', 992, survivorDecision(id(3)), 'Hollow'],
  ['is as far as a single witness, without a rescue', 1_000, undefined, 'Hollow'],
])('a copy that is shorter than the replica which it has replaced, and %s', (_case, flushLsn, forced, state) => {
  const answers = { 1: present({ term: FENCE, flushLsn }), 2: CORRUPT, 3: present({ term: FENCE }) };
  const input = planInput(answers, { recorded: new Map([[id(1), before]]), decisions: { forced } });
  expect(planRecovery(input).replicas[0]?.state).toBe(state);
});
