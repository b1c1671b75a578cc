import { expect, test } from 'vitest';
import type { Answer } from '../../../src/domain/observation.ts';
import { EMPTY_MEMORY, remember, rememberProbe } from '../../../src/domain/recovery/recovery-memory.ts';
import { planRecovery } from '../../../src/domain/recovery/recovery-plan.ts';
import { id, LOST, observe, planInput, SILENT } from '../../support/domain/observations.ts';
import { changed, recordOf, written } from '../../support/domain/rescues.ts';

const SURVIVOR = changed(written(1_000, [3, 1]), { compute: 'Streaming', computes: 1, peerHorizonLsn: 800n });
const RESTORING: Answer = { kind: 'NotFound', isRestoring: true };
const SEALED: Answer = { kind: 'NotFound', seal: 'Managed' };

interface Script {
  /** When the safekeeper gets a message of its compute, or an old one of its own from the broker. */
  readonly messagesAtMs: (nowMs: number) => boolean;
  /** Until then each message has a later commit. */
  readonly lagsUntilMs?: number;
  readonly second?: Answer;
  readonly own?: number;
  readonly changes?: object;
}

const EVERY_SECOND = (nowMs: number) => nowMs % 1_000 === 0;

/** What the `restore` of a lost member comes to within 20 s, and when. */
function restore({ messagesAtMs, lagsUntilMs = 0, second = LOST, own = 3, changes }: Script) {
  let [memory, peerHorizonLsn, commitLsn] = [EMPTY_MEMORY, 800n, 900n];
  for (let nowMs = 200; ; nowMs += 200) {
    if (messagesAtMs(nowMs)) [peerHorizonLsn, commitLsn] = [800n, commitLsn + (nowMs <= lagsUntilMs ? 8n : 0n)];
    const [two, three] = own === 3 ? [second, LOST] : [LOST, second];
    const answers = { 1: changed(SURVIVOR, { peerHorizonLsn, commitLsn }), 2: two, 3: three };
    memory = remember(memory, observe(answers, nowMs), nowMs);
    const { plan } = planRecovery(planInput(answers, { memory, nowMs, ownRecipient: id(own), ...changes }));
    if (plan.kind !== 'Wait' || nowMs >= 20_000) return { plan, nowMs };
    for (const probe of plan.probes ?? []) {
      peerHorizonLsn = probe.horizonLsn;
      memory = rememberProbe(memory, probe.id, nowMs);
    }
  }
}

const COPY = { kind: 'Pull', intent: { donor: 1n, isUnfenced: true, fence: { term: 3n } } };
const REFUSAL = { kind: 'Blocked', reason: 'QuorumLost' };

test('the survivor is copied after three heartbeats of its compute', () => {
  expect(restore({ messagesAtMs: EVERY_SECOND })).toMatchObject({ plan: COPY, nowMs: 3_000 });
});

test('not for a compute that is only listed as streaming', () => {
  expect(restore({ messagesAtMs: () => false })).toMatchObject({ plan: REFUSAL, nowMs: 5_200 });
});

test('nor for one that dies meanwhile, or for what the broker still had', () => {
  expect(restore({ messagesAtMs: (nowMs) => nowMs === 400 || nowMs === 1_400 }).plan).toMatchObject(REFUSAL);
});

test('heartbeats count only once the survivor has every commit', () => {
  expect(restore({ messagesAtMs: EVERY_SECOND, lagsUntilMs: 8_000 })).toMatchObject({ plan: COPY, nowMs: 11_000 });
});

test('a survivor that lacks a commit of the record is not copied, whatever its compute does', () => {
  const changes = { baseline: recordOf(written(1_200, [3, 1])) };
  expect(restore({ messagesAtMs: EVERY_SECOND, changes }).plan).toMatchObject(REFUSAL);
});

test('of two that are being restored the lower id goes first', () => {
  const script = { messagesAtMs: EVERY_SECOND, second: RESTORING };
  expect(restore({ ...script, own: 2 }).plan).toMatchObject(COPY);
  expect(restore({ ...script, own: 3 }).plan).toMatchObject({ kind: 'Wait', reason: 'WaitingForWitnesses' });
});

test('a member that does not respond may have more', () => {
  expect(restore({ messagesAtMs: EVERY_SECOND, second: SILENT }).plan).toMatchObject({
    kind: 'Wait',
    reason: 'WaitingForWitnesses',
  });
});

test('a timeline that is new to the safekeeper gets a fence like any other', () => {
  const young = changed(SURVIVOR, { peerHorizonLsn: 1n });
  const { plan } = planRecovery(planInput({ 1: young, 2: young, 3: LOST }, { ownRecipient: id(3) }));
  expect(plan.kind === 'Pull' && plan.intent.fence.term > 3n && !plan.intent.isUnfenced).toBe(true);
});

test('the operator restarts a sealed pod for a compute only while that has left no probe unanswered', () => {
  const planAt = (peerHorizonLsn: bigint) =>
    planRecovery(planInput({ 1: changed(SURVIVOR, { peerHorizonLsn }), 2: SEALED, 3: SEALED })).plan;
  expect(planAt(800n)).toMatchObject({ reason: 'ReplicaSealed', repair: { id: 2n } });
  expect(planAt(799n)).toMatchObject(REFUSAL);
});
