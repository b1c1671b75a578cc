import { expect, test } from 'vitest';
import { needsClusterStatusUpdate } from '../../../src/controllers/cluster/status.ts';

test.each([
  ['False', true],
  ['True', false],
])('with QuorumIntact %s, a message with other advice is written: %s', (status, isWritten) => {
  const saying = (message: string) => ({ message, conditions: [{ type: 'QuorumIntact', status, reason: 'Any' }] });
  expect(needsClusterStatusUpdate(saying('Run rescue.'), saying('See what a rescue needs.'))).toBe(isWritten);
});
