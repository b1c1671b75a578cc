import { expect, test } from 'vitest';
import type { Answer } from '../../../src/domain/observation.ts';
import { effectiveHorizon, loweredHorizon, voidedHorizon } from '../../../src/domain/recovery/horizon-probe.ts';
import { EMPTY_MEMORY, remember, rememberProbe } from '../../../src/domain/recovery/recovery-memory.ts';
import { planRecovery } from '../../../src/domain/recovery/recovery-plan.ts';
import { id, LOST, observe, planInput, SILENT } from '../../support/domain/observations.ts';
import { changed, baselineOf, written } from '../../support/domain/rescues.ts';
import { lsn } from '../../../src/domain/lsn.ts';

const SURVIVOR = changed(written(1_000, [3, 1]), {
  compute: 'Streaming',
  computes: 1,
  peerHorizonLsn: 800n,
  walSegmentSize: 512,
});
const RESTORING: Answer = { kind: 'NotFound', isRestoring: true };
const SEALED: Answer = { kind: 'NotFound', seal: 'Managed' };

interface Script {
  /** When the safekeeper gets a message of its compute. */
  readonly messagesAtMs: (nowMs: number) => boolean;
  /** Until then each message has a later commit. */
  readonly lagsUntilMs?: number;
  /** The broker undoes every probe. */
  readonly echoes?: boolean;
  readonly second?: Answer;
  /** For this one read the other lost member is unreachable. */
  readonly unreachableAtMs?: number;
  readonly own?: number;
  readonly changes?: object;
}

const EVERY_SECOND = (nowMs: number) => nowMs % 1_000 === 0;

/** What the `restore` of a lost member comes to within 30 s, and when. */
function restore({ messagesAtMs, lagsUntilMs = 0, echoes, second = LOST, unreachableAtMs, own = 3, changes }: Script) {
  let [memory, peerHorizonLsn, commitLsn, nowMs] = [EMPTY_MEMORY, 800n, 900n, 0];
  const tick = () => {
    nowMs += 200;
    if (messagesAtMs(nowMs) || echoes) peerHorizonLsn = 800n;
    if (messagesAtMs(nowMs) && nowMs <= lagsUntilMs) commitLsn += 8n;
  };
  for (;;) {
    tick();
    const other = nowMs === unreachableAtMs ? SILENT : second;
    const [two, three] = own === 3 ? [other, LOST] : [LOST, other];
    const answers = { 1: changed(SURVIVOR, { peerHorizonLsn, commitLsn }), 2: two, 3: three };
    memory = remember(memory, observe(answers, nowMs), nowMs);
    const { plan } = planRecovery(planInput(answers, { memory, nowMs, ownRecipient: id(own), ...changes }));
    if (plan.kind !== 'Wait' || nowMs >= 30_000) return { plan, nowMs };
    for (const probe of plan.probes ?? []) {
      peerHorizonLsn = effectiveHorizon({ ...SURVIVOR.status, peerHorizonLsn: probe.horizonLsn });
      for (let leftMs = probe.timeoutMs; leftMs > 0; leftMs -= 200) {
        tick();
        if (messagesAtMs(nowMs)) break;
      }
      memory = rememberProbe(memory, probe.id, messagesAtMs(nowMs), nowMs);
    }
  }
}

const COPY = { kind: 'Pull', intent: { donor: 1n, isUnfenced: true, fence: { term: 3n } } };
const REFUSAL = { kind: 'Blocked', reason: 'QuorumLost' };

test('the survivor is copied when its compute was heard twice, two seconds apart', () => {
  expect(restore({ messagesAtMs: EVERY_SECOND })).toMatchObject({ plan: COPY, nowMs: 4_200 });
});

test('not for a compute that is only listed as streaming', () => {
  expect(restore({ messagesAtMs: () => false })).toMatchObject({ plan: REFUSAL, nowMs: 6_600 });
});

test('nor for a horizon that only the broker brings back', () => {
  expect(restore({ messagesAtMs: () => false, echoes: true }).plan).toMatchObject(REFUSAL);
});

test('the proof begins again when a lost member may have been back', () => {
  expect(restore({ messagesAtMs: EVERY_SECOND, unreachableAtMs: 2_200 })).toMatchObject({ plan: COPY, nowMs: 6_200 });
});

test('a probe that stays hides one byte of the horizon, and no other horizon is taken for a probe', () => {
  const read = (changes: object) => effectiveHorizon({ ...SURVIVOR.status, ...changes });
  const peerHorizonLsn = loweredHorizon(SURVIVOR.status);
  expect(read({ peerHorizonLsn })).toBe(799n);
  expect(read({ peerHorizonLsn, timelineStartLsn: peerHorizonLsn })).toBe(peerHorizonLsn);
  for (const other of [0n, 399n, 400n, 797n]) expect(read({ peerHorizonLsn: other })).toBe(other);
});

test('a horizon past the end counts until it is voided, which raises it', () => {
  const given = lsn(SURVIVOR.status.flushLsn + 800n);
  expect(voidedHorizon(given)).toBe(given + 2n);
  expect(effectiveHorizon({ ...SURVIVOR.status, peerHorizonLsn: given })).toBe(given);
  expect(effectiveHorizon({ ...SURVIVOR.status, peerHorizonLsn: voidedHorizon(given) })).toBe(0n);
});

test('nothing is copied for a compute that dies meanwhile', () => {
  expect(restore({ messagesAtMs: (nowMs) => nowMs === 400 || nowMs === 1_400 }).plan).toMatchObject(REFUSAL);
});

test('heartbeats count only once the survivor has every commit', () => {
  expect(restore({ messagesAtMs: EVERY_SECOND, lagsUntilMs: 8_000 })).toMatchObject({ plan: COPY, nowMs: 12_200 });
});

test('a survivor that lacks a commit of the record is not copied, whatever its compute does', () => {
  const changes = { baseline: baselineOf(written(1_200, [3, 1])) };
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
