import { defineConfig } from 'vitest/config';
import { COMMON } from '../vitest.config.ts';
import { steps } from './support/runner/step-reporter.ts';

/** `make test-neon`: one history at a time, each against a whole Neon of its own. */
export default defineConfig({
  oxc: { target: 'node26' },
  test: {
    ...COMMON,
    include: ['test/neon/*.neon-test.ts'],
    globalSetup: ['test/neon/setup.ts'],
    testTimeout: 1_200_000,
    reporters: [steps, ['default', { summary: false }]],
  },
});
