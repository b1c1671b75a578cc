import * as fc from 'fast-check';
import { describe, expect, test } from 'vitest';
import { conditionsOf, eventOf, type Outcome } from '../../../src/domain/conditions/conditions.ts';
import { compareLogEnds } from '../../../src/domain/log-position.ts';
import { witnessBound } from '../../../src/domain/membership.ts';
import type { Plan, PlanInput } from '../../../src/domain/recovery/plan.ts';
import { REASONS } from '../../../src/domain/conditions/reasons.ts';
import { planRecovery } from '../../../src/domain/recovery/recovery-plan.ts';
import { isElectionUnderWay, servesFence } from '../../../src/domain/recovery/fence.ts';
import {
  configuration,
  NOW_MS,
  observe,
  planInputs,
  present,
  PROCESS,
  seenSince,
  WALL_MS,
} from '../../support/domain/observations.ts';

type Pull = Extract<Plan, { kind: 'Pull' }>;

const RUNS = 700;
/** Drawing them takes longer than any property. */
const INPUTS = await fc.sample(planInputs(), { numRuns: RUNS });

async function everyInput(property: (input: PlanInput) => void): Promise<void> {
  try {
    for (const input of INPUTS) property(input);
  } catch (error) {
    // Meets the same input again, and shrinks it.
    await fc.assert(fc.property(planInputs(), property), { numRuns: RUNS });
    throw error;
  }
}

/** Checks `property` for every pull. The run fails when hardly any input leads to one. */
async function everyPull(
  property: (pull: Pull, input: PlanInput) => void,
  change: (input: PlanInput) => PlanInput = (i) => i,
) {
  let pulls = 0;
  await everyInput((arbitrary) => {
    const input = change(arbitrary);
    const { plan } = planRecovery(input);
    if (plan.kind !== 'Pull') return;
    pulls++;
    property(plan, input);
  });
  // About 70 in all.
  expect(pulls).toBeGreaterThan(20);
}

/** An independent definition of a witness. */
function witnesses({ observation, recorded, evidence }: PlanInput, members: readonly bigint[]) {
  const answered = [...observation.values()].flatMap(({ id, answer }) =>
    answer.kind === 'Status' && members.includes(id) ? [{ id, ...answer.status }] : [],
  );
  return answered.filter((replica) => {
    const peers = answered.filter((peer) => peer.id !== replica.id);
    const before = recorded.get(replica.id);
    const comparable = before !== undefined && before.generation === replica.membership.generation;
    return !(
      peers.some((peer) => peer.peerHorizonLsn > replica.flushLsn) ||
      (replica.flushLsn === 0n && peers.some((peer) => peer.flushLsn > 0n)) ||
      (comparable && replica.term < before.term) ||
      (comparable && replica.lastLogTerm === before.lastLogTerm && replica.flushLsn < before.flushLsn) ||
      evidence.disks.get(replica.id)?.kind === 'Missing'
    );
  });
}

describe('for any observation, a pull implies', () => {
  test('the witness bound: enough witnesses in every member set, and all those of the intent are such', async () => {
    await everyPull(({ intent }, input) => {
      const known = new Set(witnesses(input, intent.members.all).map(({ id }) => id));
      expect(intent.witnesses.every((id) => known.has(id))).toBe(true);
      // A new member that still has the tombstone of an earlier exclusion cannot be the only one that knows of a commit.
      const { sets, unseeded = [] } = intent.members;
      for (const set of sets) {
        const counted = set.filter((id) => known.has(id) || unseeded.includes(id));
        expect(counted.length).toBeGreaterThanOrEqual(witnessBound(set.length));
      }
    });
  });

  test('with `witnesses: All` that every other member was silent for the whole timeout', async () => {
    await everyPull(({ intent }, input) => {
      for (const id of intent.members.all) {
        const kind = input.observation.get(id)?.answer.kind;
        if (input.policy.witnesses !== 'All' || (kind !== 'Unreachable' && kind !== 'Unknown')) continue;
        const since = input.memory.since.get(id)?.sinceMs ?? NOW_MS;
        expect(NOW_MS - since).toBeGreaterThanOrEqual(input.policy.unknownTimeoutMs);
      }
    });
  });

  test('a donor with the most advanced log, in every turn', async () => {
    await everyPull(({ intent }, input) => {
      const all = witnesses(input, intent.members.all);
      const donor = all.find(({ id }) => id === intent.donor);
      const orders = all.map((other) => (donor === undefined ? -1 : compareLogEnds(donor, other)));
      expect(orders.every((order) => order >= 0)).toBe(true);
      const next = planRecovery({ ...input, donorTurn: input.donorTurn + 1 }).plan;
      if (next.kind === 'Pull') expect(next.intent.planned).toEqual(intent.planned);
      expect(intent.planned).toEqual({ lastLogTerm: donor?.lastLogTerm, flushLsn: donor?.flushLsn });
    });
  });

  test('a fence that is 1024 above every known term and follows the clock, or a remembered one that is still valid', async () => {
    await everyPull(({ intent }, { observation, knownTerm, evidence, fence }) => {
      const process = evidence.processes.get(intent.recipient);
      const serves = fence && process !== 'NotOffered' && servesFence(fence, intent.recipient, process, WALL_MS);
      if (serves === true) {
        expect(intent.fence).toBe(fence);
        return;
      }
      const answered = [...observation.values()].flatMap(({ answer }) =>
        answer.kind === 'Status' ? [answer.status.term] : [],
      );
      const highest = [...answered, fence?.term ?? 0n].reduce((a, b) => (a > b ? a : b), knownTerm as bigint);
      const wanted = [highest + 1_024n, (BigInt(WALL_MS) / 1_000n) * 1_024n].reduce((a, b) => (a > b ? a : b));
      expect(intent.fence.term).toBe(wanted > 2n ** 64n - 1n ? 2n ** 64n - 1n : wanted);
      expect(intent.fence.lost.get(intent.recipient)).toBe(process === 'NotOffered' ? undefined : process);
    });
  });

  test('that the policy allows to restart a connected compute, and that none is being elected', async () => {
    await everyPull(({ intent }, { observation, policy, memory }) => {
      const replicas = intent.witnesses.flatMap((id) => {
        const answer = observation.get(id)?.answer;
        return answer?.kind === 'Status' ? [{ id, status: answer.status }] : [];
      });
      const isConnected = replicas.some(({ status }) => status.computes > 0);
      if (!isConnected || replicas.every(({ status }) => status.term >= intent.fence.term)) return;
      expect(policy.fencing).not.toBe('Never');
      if (isElectionUnderWay(replicas)) {
        expect(NOW_MS - (memory.electionSinceMs ?? NOW_MS)).toBeGreaterThanOrEqual(policy.unknownTimeoutMs);
      }
    });
  });

  test('that no member has deleted the timeline', async () => {
    await everyPull(({ intent }, { observation }) => {
      const { all, unseeded = [] } = intent.members;
      const deleted = all.filter((id) => observation.get(id)?.answer.kind === 'Deleted');
      expect(deleted.filter((id) => !unseeded.includes(id))).toEqual([]);
    });
  });

  test('members of the highest generation, which all witnesses have, and which include the recipient', async () => {
    await everyPull(({ intent }, { observation, sources }) => {
      const generations = intent.witnesses.map((id) => {
        const answer = observation.get(id)?.answer;
        return answer?.kind === 'Status' ? answer.status.membership.generation : undefined;
      });
      expect(new Set(generations)).toEqual(new Set([intent.members.membership.generation]));
      expect(intent.members.all).toContain(intent.recipient);
      if (intent.members.membership.generation === 0) expect(intent.members.all).toEqual(sources.declared);
    });
  });

  test('that the recipient is not the donor', async () => {
    await everyPull(({ intent }) => expect(intent.recipient).not.toBe(intent.donor));
  });

  test('that the relevant disks and the space were checked, and the space suffices', async () => {
    await everyPull(({ intent }, input) => {
      const suspects = witnesses(input, intent.members.all).filter(
        (w) => w.id === intent.donor || w.flushLsn === w.commitLsn,
      );
      expect(suspects.every(({ id }) => input.evidence.disks.has(id))).toBe(true);
      const donor = witnesses(input, intent.members.all).find((w) => w.id === intent.donor);
      if (donor?.horizonLsn === 0n) expect(donor.flushLsn).toBeLessThanOrEqual(donor.timelineStartLsn);
      const space = input.evidence.spaces.get(intent.recipient);
      expect(space).toBeDefined();
      if (space?.kind !== 'Measured') return;
      expect(space.capacityBytes - space.usedBytes).toBeGreaterThanOrEqual(
        intent.snapshotSizeBytes + space.capacityBytes / 10,
      );
    });
  });

  test('that the storage controller keeps the timeline there, if there is one, and has changed nothing since', async () => {
    await everyPull(({ intent }, { evidence: { ownership } }) => {
      const answer = ownership === 'NotConfigured' ? 'Named' : ownership.get(intent.recipient);
      if (typeof answer !== 'object') return expect(answer).toBe('Named');
      expect(answer.members).toContain(intent.recipient);
      expect(answer.generation).toBeLessThanOrEqual(Math.max(1, intent.members.membership.generation));
    });
  });

  test('that the recipient has answered "not found" for the whole grace period, at least 15 s', async () => {
    await everyPull(({ intent }, { observation, memory, policy, ownRecipient }) => {
      expect(observation.get(intent.recipient)?.answer.kind).toBe('NotFound');
      if (ownRecipient !== undefined) expect(intent.recipient).toBe(ownRecipient);
      // A locked data directory needs no grace period.
      if (ownRecipient !== undefined) return;
      const since = memory.since.get(intent.recipient);
      expect(since?.key).toBe('NotFound');
      expect(NOW_MS - (since?.sinceMs ?? NOW_MS)).toBeGreaterThanOrEqual(Math.max(policy.gracePeriodMs, 15_000));
    });
  });

  test('that no brake, no setting and no backoff prevents it', async () => {
    await everyPull((_, input) => {
      const { brake, policy, failed } = input;
      expect(brake).toBeUndefined();
      expect(policy.mode).not.toBe('Disabled');
      if (planRecovery(input).commitsWait !== true) expect(failed?.nextAttemptAtMs ?? 0).toBeLessThanOrEqual(NOW_MS);
    });
  });

  test('that a person approved it, unless recovery is automatic', async () => {
    await everyPull(
      ({ approvedBy }, { policy, decisions }) => {
        if (policy.mode === 'Propose') expect(approvedBy).toBe(decisions.approved);
        else expect(approvedBy).toBeUndefined();
      },
      (input) => {
        const { plan } = planRecovery(input);
        return plan.kind === 'Propose'
          ? { ...input, decisions: { approved: plan.proposal.id, forced: undefined } }
          : input;
      },
    );
  });
});

test('no configuration is delivered to an empty replica that a compute without generations created again', async () => {
  let deliveries = 0;
  await fc.assert(
    fc.property(planInputs(), fc.nat(4), fc.nat(4), (input, created, late) => {
      const all = [...input.observation.keys()].map(Number);
      const statuses = all.map((member, at) => {
        const membership = configuration(at === late ? 1 : 2, all);
        return [member, at === created ? present({ flushLsn: 0 }) : present({ membership })] as const;
      });
      const observation = observe(Object.fromEntries(statuses));
      const { missed } = planRecovery({ ...input, observation, memory: seenSince(observation) });
      if (missed !== undefined) deliveries++;
      expect(missed?.missedBy ?? []).not.toContain(BigInt(created + 1));
    }),
    { numRuns: RUNS },
  );
  expect(deliveries).toBeGreaterThan(20);
});

test('a memory that does not have the current answers never leads to a pull', async () => {
  await fc.assert(
    fc.property(planInputs(), planInputs(), (input, other) => {
      const { plan } = planRecovery({ ...input, memory: other.memory, ownRecipient: undefined });
      if (plan.kind === 'Pull') expect(other.memory.since.get(plan.intent.recipient)?.key).toBe('NotFound');
    }),
    { numRuns: RUNS },
  );
});

test('a lost quorum is never restored without the exact id of the forced proposal', async () => {
  let forced = 0;
  await fc.assert(
    fc.property(planInputs(), fc.stringMatching(/^[0-9a-f]{12}$/), (input, guess) => {
      const { plan } = planRecovery(input);
      if (plan.kind !== 'Blocked' || plan.reason !== 'QuorumLost' || plan.proposal === undefined) return;
      const { proposal } = plan;
      const decide = (decisions: PlanInput['decisions']) => planRecovery({ ...input, decisions }).plan;
      expect(decide({ approved: proposal.id, forced: undefined })).toEqual(plan);
      expect(decide({ approved: proposal.id, forced: guess })).toEqual(plan);
      const decided = decide({ approved: undefined, forced: proposal.id });
      if (decided.kind !== 'Pull') return;
      forced++;
      expect(decided).toMatchObject({ approvedBy: proposal.id, intent: { forced: true, donor: proposal.donor } });
    }),
    { numRuns: RUNS },
  );
  expect(forced).toBeGreaterThan(10);
});

test('planning is deterministic and does not depend on the order of any map', async () => {
  const reversed = <Key, Value>(map: ReadonlyMap<Key, Value>) => new Map([...map].toReversed());
  await everyInput((input) => {
    const other: PlanInput = {
      ...input,
      observation: reversed(input.observation),
      recorded: reversed(input.recorded),
      evidence: { ...input.evidence, disks: reversed(input.evidence.disks), spaces: reversed(input.evidence.spaces) },
      memory: { ...input.memory, since: reversed(input.memory.since) },
      sources: { declared: input.sources.declared?.toReversed(), cluster: input.sources.cluster?.toReversed() },
    };
    expect(planRecovery(input)).toEqual(planRecovery(input));
    expect(planRecovery(other)).toEqual(planRecovery(input));
  });
});

test('after reading the requested evidence, the plan does not request it again', async () => {
  await everyInput((input) => {
    const { plan } = planRecovery(input);
    if (plan.kind !== 'Inspect') return;
    const disks = new Map(input.evidence.disks);
    for (const id of plan.disks) disks.set(id, { kind: 'Complete' });
    const spaces = new Map(input.evidence.spaces).set(plan.space, { kind: 'NotOffered' });
    const processes = new Map(input.evidence.processes);
    for (const id of plan.processes) processes.set(id, PROCESS);
    const next = planRecovery({ ...input, evidence: { ...input.evidence, disks, spaces, processes } }).plan;
    // Evidence that is quick to read comes first, and may make the disks irrelevant.
    if (next.kind === 'Inspect' && next.space === plan.space) expect([plan.disks, next.processes]).toEqual([[], []]);
  });
});

test('every outcome has six conditions with listed reasons, and never both Reconciling and Stalled', async () => {
  await fc.assert(
    fc.property(planInputs(), fc.option(fc.constant('paused by spec'), { nil: undefined }), (input, paused) => {
      const { plan, members, replicas } = planRecovery(input);
      const isWork = plan.kind === 'Pull' || plan.kind === 'Inspect' || plan.kind === 'Fence';
      const outcome: Outcome = isWork ? { kind: 'Queued', message: 'Waiting for a slot.' } : plan;
      const conditions = conditionsOf(outcome, { members, replicas, paused });
      expect(conditions.map(({ type }) => type)).toEqual([
        'Ready',
        'Reconciling',
        'Stalled',
        'Paused',
        'QuorumIntact',
        'Available',
      ]);
      for (const { reason } of conditions) expect(Object.keys(REASONS)).toContain(reason);
      const abnormal = conditions.filter(
        ({ type, status }) => (type === 'Reconciling' || type === 'Stalled') && status === 'True',
      );
      expect(abnormal.length).toBe(paused !== undefined || plan.kind === 'Settled' ? 0 : 1);
      const event = eventOf(outcome, 'False');
      if (event !== undefined) expect(Object.keys(REASONS)).toContain(event.reason);
    }),
    { numRuns: 700 },
  );
});
