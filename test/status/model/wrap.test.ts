import { execFileSync } from 'node:child_process';
import { expect, test } from 'vitest';
import { shellWord } from '../../../src/base/text.ts';
import { wrapAfter, wrapCommand } from '../../../src/status/model/wrap.ts';
import { type Line, lineWidth } from '../../../src/terminal/line.ts';
import { viewContext } from '../../support/status/objects.ts';

const textOf = (lines: readonly Line[]) => lines.map((line) => line.map(({ text }) => text).join('')).join('\n');
const WIDTHS = Array.from({ length: 70 }, (_, at) => 12 + at);

test.each([
  'neon/api-prod-eu-central-x7k2-p1-openshiftapps-com:6443/jane.doe@example.com',
  "jane's cluster",
  "a `b` 'c'  \\ $(d) 東京, with more words than fit a narrow line",
])('a shell gets the context %s as it was typed, at any width', (name) => {
  const command = `kubectl get pods --context ${shellWord(name)} -n neon`;
  const pasted = WIDTHS.flatMap((width) => {
    const alone = wrapCommand('  ', command, 'cyan', { width });
    const inText = wrapAfter('  ', `Run \`${command}\`.`, 'cyan', { ...viewContext(), width });
    expect(Math.max(...[...alone, ...inText].map(lineWidth))).toBeLessThanOrEqual(width);
    return [textOf(alone), /`([^]*)`/.exec(textOf(inText))![1]];
  });
  const printed = execFileSync('sh', ['-c', `kubectl() { printf '[%s]' "$@"; echo; }\n${pasted.join('\n')}`]);
  expect(new Set(printed.toString().trimEnd().split('\n'))).toEqual(
    new Set([`[get][pods][--context][${name}][-n][neon]`]),
  );
});
