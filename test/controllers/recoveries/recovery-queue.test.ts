import { expect, test } from 'vitest';
import { type Pair, ConcurrencyBudget } from '../../../src/controllers/recoveries/admission/concurrency-budget.ts';
import { RecoveryQueue } from '../../../src/controllers/recoveries/admission/recovery-queue.ts';
import { safekeeperId } from '../../support/agent/test-agent.ts';
import { randomInteger, seededRandom } from '../../support/seeded-random.ts';

interface Waiting extends Pair {
  readonly rank: number;
}

const LIMITS = { maxConcurrent: 6, maxPerRecipient: 3, maxPerDonor: 2 };

/** Goes through all items, past those without capacity. */
function walkAlong(line: readonly Waiting[], mayEnter: (item: Waiting) => boolean): Waiting[] {
  const budget = new ConcurrencyBudget(LIMITS, []);
  return [...line]
    .sort((a, b) => a.rank - b.rank)
    .filter((item) => {
      if (!budget.has(item) || !mayEnter(item)) return false;
      budget.take(item);
      return true;
    });
}

test('selects the same items as a walk through all of them', () => {
  const random = seededRandom(11);
  const queue = new RecoveryQueue<Waiting>((a, b) => a.rank - b.rank);
  let waiting: Waiting[] = [];
  for (let rank = 0; rank < 400; rank++) {
    const donor = randomInteger(random, 1, 4);
    const recipient = (donor % 4) + 1;
    const item = { rank: (rank * 7919) % 400, donor: safekeeperId(donor), recipient: safekeeperId(recipient) };
    queue.add(item);
    waiting.push(item);
    const mayEnter = ({ rank }: Waiting) => rank % 5 !== 0;
    const entering = queue.takeSlots(new ConcurrencyBudget(LIMITS, []), mayEnter);
    expect(entering).toEqual(walkAlong(waiting, mayEnter));
    const leaving = random() < 0.5 ? entering : waiting.slice(0, 1);
    for (const each of leaving) queue.delete(each);
    waiting = waiting.filter((each) => !leaving.includes(each));
  }
  for (const each of waiting) queue.delete(each);
  expect(queue.takeSlots(new ConcurrencyBudget(LIMITS, []))).toEqual([]);
});

test('does not check every item of a group without capacity', () => {
  let comparisons = 0;
  const queue = new RecoveryQueue<Waiting>((a, b) => {
    comparisons++;
    return a.rank - b.rank;
  });
  const between = (donor: number, recipient: number) => ({
    donor: safekeeperId(donor),
    recipient: safekeeperId(recipient),
  });
  for (let rank = 0; rank < 1_000; rank++) queue.add({ rank, ...between(1, 2) });
  queue.add({ rank: 1_000, ...between(3, 4) });
  const budget = new ConcurrencyBudget(LIMITS, []);
  let looks = 0;
  const has = budget.has.bind(budget);
  budget.has = (pair) => {
    looks++;
    return has(pair);
  };
  comparisons = 0;
  expect(queue.takeSlots(budget).map(({ rank }) => rank)).toEqual([0, 1, 1_000]);
  expect(looks + comparisons).toBeLessThan(20);
});
