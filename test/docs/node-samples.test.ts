import { test } from 'vitest';
import { Nodes } from '../simulation/machine/nodes.ts';
import { scenario } from '../simulation/play.ts';
import { expectSample } from '../support/docs/samples.ts';

test('the status says when the volume of a dead node is replaced', async () => {
  let message = '';
  await scenario({ isProtected: true, source: 'Pods' }, async (world, referee) => {
    world.resources.edit({ protection: { replaceVolumesAfter: '10m' } });
    new Nodes(world, 1).fail('node-3', 'Off');
    referee.noteDisturbance();
    await world.pass(70);
    message = world.resources.status.message!;
  });
  // The seconds depend on the simulated network.
  const lines = message
    .slice(message.indexOf('Node '))
    .replaceAll(/:\d\dZ/g, ':00Z')
    .replaceAll('Z. ', 'Z.\n');
  expectSample('node-replaced', lines);
});
