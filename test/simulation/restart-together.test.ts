import { expect, test } from 'vitest';
import { type Hour, hour, TYPICAL } from './hour.ts';
import { watchRestarts } from './restart-rounds.ts';

/** Loses all disks under writing computes, and rescues the timelines. Returns the restarts of the rescue. */
async function rescueAll(it: Hour, meanwhile: () => unknown = () => {}): Promise<number[][]> {
  it.strike([1, 2, 3]);
  await it.untilPlanned();
  const [kept, rounds] = [it.whatIsLeft(), watchRestarts(it.world)];
  await meanwhile();
  it.decide();
  await it.untilSafe();
  const ofRescue = structuredClone(rounds);
  await it.expectToGoOn(kept);
  return ofRescue;
}

test('after its first seed, a rescue restarts the other pods together', async () => {
  await hour(TYPICAL, async (it) => expect(await rescueAll(it)).toEqual([[1], [2, 3]]));
});

test('a rescue restarts the pods of an OrderedReady StatefulSet one after another', async () => {
  await hour({ ...TYPICAL, nodes: 'OrderedReady' }, async (it) => expect(await rescueAll(it)).toEqual([[1], [2], [3]]));
});

test.each([2, 3])('a rescue goes on if the operator dies at the deletion of pod %i', async (last) => {
  await hour({ ...TYPICAL, failurePolicy: 'Fail' }, async (it) => {
    const { neon, operator, time } = it.world;
    let hasDied = false;
    const die = ({ id }: { id: number }) => {
      if (id !== last || hasDied) return;
      hasDied = true;
      operator.kill();
      time.after(10_000, () => operator.start());
    };
    await rescueAll(it, () => neon.on('disruption', die));
    expect(hasDied).toBe(true);
  });
});
