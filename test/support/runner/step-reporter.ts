import type { Reporter } from 'vitest/node';

/** A line for each of a few long tests. */
export const steps: Reporter = {
  onTestCaseResult(step) {
    const seconds = Math.round((step.diagnostic()?.duration ?? 0) / 1_000);
    process.stdout.write(`${step.result().state.padEnd(8)}${`${seconds} s`.padStart(6)}  ${step.name}\n`);
  },
};
