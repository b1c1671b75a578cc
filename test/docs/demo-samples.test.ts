import { expect, test } from 'vitest';
import { runBuilt } from '../support/cli/run-built.ts';
import { expectSample } from '../support/docs/samples.ts';

/** Durations, and which of two equal peers is the donor. */
const VARIES = /[\d.]+ s\b|\d+ from/g;

test('the demo ends with its summary', async () => {
  const { code, output, errors } = await runBuilt(['demo']);
  expect(code, errors).toBe(0);
  const [summary = ''] = /^Healed\.\n(.+\n)+/m.exec(output.toString()) ?? [];
  expectSample('demo-summary', summary, VARIES);
});

test('the demo rescues the timelines of two lost disks', async () => {
  const { code, output, errors } = await runBuilt(['demo', '--rescue']);
  expect(code, errors).toBe(0);
  const text = output.toString();
  expect(text).toMatch(/^\$ safekeeper-operator rescue --yes\n[^]*Goes on +from safekeeper 3/m);
  const [summary = ''] = /^Rescued\.\n(.+\n)+/m.exec(text) ?? [];
  expectSample('demo-rescue', summary, VARIES);
});
