import { expect, test } from 'vitest';
import { kubectlProgram } from '../../../src/cli/kubectl-program.ts';
import { commandFirst } from '../../../src/cli/process/arguments.ts';
import { loadProgram } from '../../../src/cli/program.ts';

const rewritten = (line, program) => commandFirst(line.split(' '), program.commands, program).join(' ');

test.each([
  ['--context prod repair 2 --context staging', 'repair --context prod 2 --context staging'],
  ['--yes --cluster main repair 2', 'repair --yes --cluster main 2'],
  ['-n repair pause x', 'pause -n repair x'],
  ['-o json pause x', 'pause -o json x'],
  ['-o wide pause x', 'pause x'],
  ['-o=yaml --limit=5 --all inspect 2', 'inspect 2'],
  ['-ojson -Awn neon check', 'check -A -n neon'],
  ['-l a=b --field-selector c=d repair 2', 'repair -l a=b --field-selector c=d 2'],
  ['-l a=b --field-selector c=d inspect 2', 'inspect 2'],
  ['-o xml pause x', 'pause -o xml x'],
  ['pause x --all', 'pause x --all'],
  ['-n repair', '-n repair'],
  ['-An repair', '-An repair'],
  ['-l repair', '-l repair'],
  ['-nneon status', 'status -nneon'],
  ['skt repair', 'skt repair'],
  ['-- repair', '-- repair'],
  ['-n=neon -o=json -l=a=b', '-n neon -o json -l a=b'],
  ['repair 2 --yes=true', 'repair 2 --yes'],
  ['-y repair 2 --yes=false', 'repair 2'],
  ['repair 2 --yes=maybe', 'repair 2 --yes=maybe'],
  ['repair 2 --context --yes=false', 'repair 2 --context --yes=false'],
])('kubectl safekeepers %s', (line, expected) => {
  expect(rewritten(line, kubectlProgram())).toBe(expected);
});

test('flags may stand before the commands of safekeeper-operator, too', async () => {
  const program = await loadProgram(undefined);
  expect(rewritten('--context prod -n status repair 2', program)).toBe('repair --context prod -n status 2');
  expect(rewritten('--deep inspect /data', program)).toBe('inspect --deep /data');
});
