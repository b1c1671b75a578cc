// @own-process
import { expect, test } from 'vitest';
import { expectSample } from '../support/docs/samples.ts';
import { type } from '../support/docs/terminal.ts';
import { beforeWorstHour } from '../support/docs/worst-hour.ts';

test('all disks are lost, and one command brings the timelines back', async () => {
  await using hour = await beforeWorstHour();
  const { cluster } = hour;
  await cluster.loseDisks(1, 2, 3);
  await cluster.pass(60);
  const screen = await type('kubectl safekeepers -n neon', { cluster });
  expect(cluster.world.resources.status.message).toMatch(
    /3 of 3 timelines have lost their quorum.*compute.*pageserver.*rescue/,
  );
  expect(screen.split('\n\n')[0]).toMatch(/compute[^]*pageserver[^]*kubectl safekeepers rescue -n neon/);
  expect(screen).not.toContain('maxLost');
  const rescue = await type('kubectl safekeepers rescue -n neon --yes', { cluster });
  expectSample('rescue', rescue.replace(/^2 timelines\n(.+\n)+/m, '[left out here: the plan for 2 idle timelines]\n'));
  await cluster.until(() => cluster.world.resources.saysSafe);
});
