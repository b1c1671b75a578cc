import { readFileSync } from 'node:fs';
import { join, resolve } from 'node:path';
import { expect, test } from 'vitest';
import { explainOldNode } from '../../../src/cli/process/node-version.ts';

const ROOT = resolve(import.meta.dirname, '../../..');

test('an old Node is named with the version that is needed', () => {
  const { engines } = JSON.parse(readFileSync(join(ROOT, 'package.json'), 'utf8')) as { engines: { node: string } };
  const oldest = engines.node.replace('>=', '');
  expect(explainOldNode('18.20.5')).toBe(`Node 18.20.5 is too old: this program needs Node ${oldest} or later`);
  expect(explainOldNode('25.9.0')).toBeDefined();
  for (const version of [`${oldest}.0.0`, '26.15.1', '27.0.0', '100.0.0'])
    expect(explainOldNode(version)).toBeUndefined();
});

test.each(['safekeeper-operator', 'kubectl-safekeepers', 'kubectl_complete-safekeepers'])(
  '%s asks for the version before it loads what an old Node cannot parse',
  (program) => {
    const read = (name: string) => readFileSync(join(ROOT, 'dist', name), 'utf8');
    const loaded = [...read(`${program}.js`).matchAll(/^import .*"\.\/(.*)"|^\} from "\.\/(.*)"/gm)];
    const chunks = loaded.map(([, bare, named]) => read(bare ?? named ?? ''));
    expect(chunks.length).toBeGreaterThan(0);
    expect(chunks.join('').length).toBeLessThan(10_000);
  },
);
