import { defineConfig } from 'vitest/config';
import { COMMON } from '../vitest.config.ts';
import { steps } from './support/runner/step-reporter.ts';

/** `make test-node`: each step goes on where the one before it ended. */
export default defineConfig({
  oxc: { target: 'node26' },
  test: {
    ...COMMON,
    include: ['test/node/*.node-test.ts'],
    globalSetup: ['test/node/setup.ts'],
    // A step may build the image.
    testTimeout: 900_000,
    hookTimeout: 900_000,
    fileParallelism: false,
    reporters: [steps, ['default', { summary: false }]],
    bail: 1,
    // Each look is a run of kubectl.
    expect: { poll: { ...COMMON.expect?.poll, interval: 500 } },
  },
});
