import { defineConfig } from 'vitest/config';
import type { Reporter } from 'vitest/node';
import { COMMON } from '../vitest.config.ts';

const steps: Reporter = {
  onTestCaseResult(step) {
    const seconds = Math.round((step.diagnostic()?.duration ?? 0) / 1_000);
    process.stdout.write(`${step.result().state.padEnd(8)}${`${seconds} s`.padStart(6)}  ${step.name}\n`);
  },
};

/** `make test-node`: each step goes on where the one before it ended. */
export default defineConfig({
  oxc: { target: 'node20' },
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
