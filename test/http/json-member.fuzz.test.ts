import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { readJsonMember } from '../../src/http/json-member.ts';
import { FUZZ_TIMEOUT_MS, fuzzRuns } from '../support/runner/fuzz-runs.ts';

const NAME = 'timelines';

/** The member's text, from a body that arrives in pieces. */
async function read(text: string, cuts: readonly number[]): Promise<string> {
  const bytes = Buffer.from(text);
  const places = [0, ...cuts.map((cut) => cut % (bytes.length + 1)).sort((a, b) => a - b), bytes.length];
  async function* body() {
    for (let n = 1; n < places.length; n++) yield await Promise.resolve(bytes.subarray(places[n - 1], places[n]));
  }
  const parts: Buffer[] = [];
  for await (const part of readJsonMember(body(), NAME)) parts.push(part);
  return Buffer.concat(parts).toString('utf8');
}

const cuts = fc.array(fc.nat(10_000), { maxLength: 12 });
/** Names that look like the wanted one, and other members that have a member of that name. */
const others = fc.dictionary(
  fc.constantFrom('a', `"${NAME}`, `${NAME}_count`, `${NAME}"`, 'é', '\\', ':', '{'),
  fc.oneof(
    fc.jsonValue({ maxDepth: 2 }),
    fc.constant(NAME),
    fc.jsonValue().map((value) => ({ [NAME]: value })),
  ),
);

test('a member is found in an object of any pieces', { timeout: FUZZ_TIMEOUT_MS }, async () => {
  await fc.assert(
    fc.property(
      others,
      others,
      fc.jsonValue(),
      cuts,
      fc.constantFrom(0, 1),
      async (before, after, value, at, indent) => {
        const text = JSON.stringify({ ...before, [NAME]: value, ...after }, undefined, indent);
        expect(JSON.parse(await read(text, at))).toEqual(JSON.parse(JSON.stringify(value)));
        // A body that ends early is never whole.
        await expect(read(text.trimEnd().slice(0, -1), at)).rejects.toMatchObject({ reason: 'InvalidJson' });
      },
    ),
    fuzzRuns(2_000),
  );
});

test.each([
  ['{}', 'not a complete JSON object'],
  [`{"other": {"${NAME}": 1}}`, 'not a complete JSON object'],
  [`[{"${NAME}": 1}]`, 'not an object'],
  [`{"${NAME}": 1}}`, 'more closing brackets'],
  [`{"${NAME}": 1}{}`, 'not an object'],
  ['', 'not a complete JSON object'],
])('%s is refused', async (text, problem) => {
  await expect(read(text, [])).rejects.toMatchObject({ message: expect.stringContaining(problem) as unknown });
});
