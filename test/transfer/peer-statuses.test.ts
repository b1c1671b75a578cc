import { describe, expect, test } from 'vitest';
import { REFUSING_URL } from '../support/refusing-url.ts';
import {
  openRecipient,
  recordedSnapshot,
  startRecordedDonor,
  startScriptedDonor,
  temporaryDirectory,
} from '../support/transfer/harness.ts';

describe('asking all hosts', () => {
  test('needs max(hosts - 1, 1) answers; a malformed host counts as one that does not answer', async () => {
    const snapshot = await recordedSnapshot('uninitialized');
    await using data = await temporaryDirectory();
    await using donor = await startRecordedDonor(snapshot);
    await using lacking = await startScriptedDonor({
      status: (response) => response.writeHead(404).end(JSON.stringify({ msg: 'NotFound: timeline not found' })),
      sendSnapshot: (response) => response.writeHead(404).end(),
    });
    await using recipient = await openRecipient(data.path);
    const down = REFUSING_URL;
    const refusals: [string[], string][] = [
      [[], 'only got 0 successful status responses. required: 1'],
      [[down, down], 'only got 0 successful status responses. required: 1'],
      [[down, lacking.url, donor.url], 'only got 1 successful status responses. required: 2'],
      [[`${donor.url}/`], 'only got 0 successful status responses. required: 1'],
      [[donor.url.slice('http://'.length)], 'only got 0 successful status responses. required: 1'],
    ];
    for (const [hosts, message] of refusals) {
      await expect(recipient.pull(snapshot.id, hosts)).rejects.toMatchObject({ reason: 'NotEnoughAnswers', message });
    }
    expect(await recipient.pull(snapshot.id, [lacking.url, donor.url])).toBe(donor.url);
  });
});
