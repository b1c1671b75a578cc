import { defineConfig, type TestUserConfig } from 'vitest/config';
import { PATIENCE_MS } from './test/support/eventually.ts';
import { filesWithOwnProcess } from './test/support/runner/own-process.ts';
import Sequencer from './test/support/runner/sequencer.ts';
import { filesOfTier } from './test/support/runner/tiers.ts';

/** Nothing here, and no test, depends on how fast the machine is: these bounds only end what hangs. */
export const COMMON: TestUserConfig = {
  reporters: ['./test/support/runner/reporter.ts'],
  sequence: { sequencer: Sequencer },
  setupFiles: ['./test/support/runner/property-seed.ts'],
  pool: 'forks',
  execArgv: [
    // Tests allocate whole WAL segments, for which V8 would mark its small heap again and again.
    '--initial-old-space-size=512',
    '--min-semi-space-size=16',
    '--single-threaded-gc',
  ],
  // For two cores: many tests wait for a process, a lease or a grace period.
  maxWorkers: 5,
  // Keeps transformed modules between runs, by their content.
  fsModuleCache: true,
  testTimeout: 5 * PATIENCE_MS,
  hookTimeout: 5 * PATIENCE_MS,
  teardownTimeout: PATIENCE_MS,
  expect: { poll: { timeout: PATIENCE_MS, interval: 50 } },
};

const files = filesOfTier(import.meta.dirname, process.env.TEST_TIER);
const isolated = filesWithOwnProcess(import.meta.dirname, files);

export default defineConfig({
  oxc: { target: 'node26' },
  test: {
    ...COMMON,
    projects: [
      {
        extends: true,
        test: { name: 'shared', include: files, exclude: isolated, isolate: false },
      },
      { extends: true, test: { name: 'isolated', include: isolated } },
    ],
    env: {
      // What is printed depends on it, and a bare machine has none.
      LC_ALL: 'C.UTF-8',
      // Every process would parse these certificates at its start. Only npm needs them.
      NODE_EXTRA_CA_CERTS: '',
      NPM_EXTRA_CA_CERTS: process.env.NODE_EXTRA_CA_CERTS ?? '',
    },
  },
});
