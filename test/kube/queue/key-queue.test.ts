import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { KeyQueue } from '../../../src/kube/queue/queue.ts';

test('returns keys in order, whatever is removed in between', async () => {
  const operation = fc.record({ key: fc.nat(6), leaves: fc.boolean(), looks: fc.boolean() });
  await fc.assert(
    fc.property(fc.array(operation, { maxLength: 100 }), (operations) => {
      const queue = new KeyQueue<number>();
      const model: Array<{ key: number; sinceMs: number }> = [];
      for (const [now, { key, leaves, looks }] of operations.entries()) {
        const at = model.findIndex((entry) => entry.key === key);
        if (at < 0) {
          queue.push(key, now);
          model.push({ key, sinceMs: now });
        } else if (leaves) {
          expect(queue.remove(key)).toBe(model.splice(at, 1)[0]?.sinceMs);
        }
        if (looks) expect(queue.head()).toEqual(model[0]);
        expect([queue.size, queue.has(key)]).toEqual([model.length, model.some((entry) => entry.key === key)]);
      }
      while (model.length > 0) {
        const head = queue.head();
        expect(head).toEqual(model.shift());
        if (head !== undefined) queue.remove(head.key);
      }
      expect(queue.head()).toBeUndefined();
    }),
  );
});
