import { expect, test } from 'vitest';
import { createLogger } from '../../../src/base/log.ts';
import { apiErrorFromBody } from '../../../src/kube/api-error.ts';
import { CrdGaps } from '../../../src/kube/reporting/crd-gaps.ts';
import { FakeClock } from '../../support/fake-clock.ts';
import { WIDGETS } from '../../support/kube/runtime.ts';

const STATUS = {
  painted: 'red',
  lease: { name: 'a' },
  coats: [
    { id: 1, state: 'Dry' },
    { id: 2, state: 'Sticky', by: 'brush' },
  ],
};

function refusal(message: string, causes: object[] = []): Error {
  return apiErrorFromBody(422, JSON.stringify({ message, details: { causes } }), 'PATCH', undefined);
}

function gapsWith(clock = new FakeClock()): CrdGaps {
  return new CrdGaps(WIDGETS, clock, createLogger('silent'));
}

test('undeclared fields are left out, in lists, too', () => {
  const gaps = gapsWith();
  expect([gaps.without(STATUS), gaps.problem]).toEqual([STATUS, undefined]);
  const errors =
    'errors:\n  .status.lease: field not declared in schema\n  .status.coats[id=2].by: field not declared in schema';
  expect(gaps.learn(refusal(errors), STATUS)).toBe(true);
  expect(gaps.without(STATUS)).toEqual({
    painted: 'red',
    coats: [
      { id: 1, state: 'Dry' },
      { id: 2, state: 'Sticky' },
    ],
  });
  expect(gaps.problem).toContain('does not know status.coats.by, status.lease.');
});

test('an item is left out with a refused value that it requires; other values stay', () => {
  const gaps = gapsWith();
  const field = 'status.coats[1].state';
  expect(gaps.learn(refusal('', [{ reason: 'FieldValueNotSupported', field }]), STATUS)).toBe(true);
  expect(gaps.without(STATUS).coats).toEqual([
    { id: 1, state: 'Dry' },
    { id: 2, by: 'brush' },
  ]);
  expect(gaps.learn(refusal('', [{ reason: 'FieldValueRequired', field }]), gaps.without(STATUS))).toBe(true);
  expect(gaps.without(STATUS).coats).toEqual([{ id: 1, state: 'Dry' }]);
});

test('a refusal without news is no reason to try again', () => {
  const gaps = gapsWith();
  const unknown = refusal('.status.lease: field not declared in schema');
  expect([gaps.learn(unknown, STATUS), gaps.learn(unknown, STATUS)]).toEqual([true, false]);
  expect(gaps.learn(refusal('no reason'), STATUS)).toBe(false);
  expect(gaps.learn(refusal('', [{ reason: 'FieldValueInvalid', field: 'metadata.name' }]), STATUS)).toBe(false);
});

test('everything is written again after a while, because the definition may have been updated', async () => {
  const clock = new FakeClock();
  const gaps = gapsWith(clock);
  gaps.learn(refusal('.status.lease: field not declared in schema'), STATUS);
  await clock.advance(10 * 60_000 + 1);
  expect([gaps.without(STATUS), gaps.problem]).toEqual([STATUS, undefined]);
});
