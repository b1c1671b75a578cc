import { expect, test } from 'vitest';
import { faultyFileSystem, systemError } from '../../support/transfer/faulty-file-system.ts';
import { layTimeline, never, openMap, recordedSnapshot, temporaryDirectory } from '../../support/transfer/harness.ts';

test('a checkpoint writes only state that may not be durable yet', async () => {
  const snapshot = await recordedSnapshot('resident_partial');
  await using data = await temporaryDirectory();
  await layTimeline(data.path, snapshot.id, snapshot.files);
  let writes = 0;
  let isFailing = false;
  const files = faultyFileSystem((operation) => {
    if (operation === 'rename') writes++;
    if (operation === 'syncDirectory' && isFailing) throw systemError('EIO');
  });
  const timeline = (await openMap(data.path, { files })).get(snapshot.id);
  await timeline.checkpoint(never);
  await timeline.checkpoint(never);
  expect(writes).toBe(1);
  await timeline.bumpTerm(undefined, never);
  await timeline.checkpoint(never);
  expect(writes).toBe(2);

  // The state may be durable or not.
  isFailing = true;
  await expect(timeline.bumpTerm(undefined, never)).rejects.toMatchObject({ reason: 'DiskFailed' });
  isFailing = false;
  await timeline.checkpoint(never);
  expect(writes).toBe(4);
});
