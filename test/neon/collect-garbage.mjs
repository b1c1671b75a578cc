import { renameSync, writeFileSync } from 'node:fs';
import { getHeapSpaceStatistics } from 'node:v8';

// Loaded into the operator's process. On a signal it collects all garbage, and writes what is left in each space of the heap.
process.on('SIGUSR2', () => {
  globalThis.gc();
  // Finalizers have run by then, and have let go of more.
  setImmediate(() => {
    globalThis.gc();
    writeFileSync('heap.new', JSON.stringify(getHeapSpaceStatistics()));
    renameSync('heap.new', 'heap.json');
  });
});
