import { mkdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { temporaryData, TENANT } from '../support/restore/harness.ts';
import { startHttpStub } from '../support/http-stub.ts';
import { runBuilt } from '../support/cli/run-built.ts';

const SECRET = 'made0up0for0this0test';
const CONTROLS = ['\u001b]0;title', '\u009b2J', '\u202e'];

test.each([
  [
    'restore --data-dir DATA --id 3 --peer URL --unknown-timeout 300ms --auth-token-path TOKEN --log-level trace',
    'quoted',
  ],
  [`snapshot ${TENANT}/${TENANT} --from URL --for 3 --to DATA/file --auth-token-path TOKEN --debug`, 'quoted'],
  ['status --kubeconfig CONFIG --debug', 'quoted'],
  ['inspect DATA', 'quoted'],
  ['inspect DATA --json', 'quoted'],
  [`restore --data-dir DATA --peer me:${SECRET}@host`, 'is invalid'],
  [`inspect --remote-storage s3://id:a/${SECRET}@wal`, 'is invalid'],
])('no command prints a secret or a control character: %s', async (command, expected) => {
  using data = temporaryData();
  await using server = await startHttpStub(({ headers }, response) => {
    const message = `quoted ${CONTROLS.join('')} ${headers.authorization}`;
    response.writeHead(400).end(JSON.stringify({ kind: 'Status', msg: message, message }));
  });
  const url = server.url.replace('//', `//me:${SECRET}@`);
  const values = { DATA: data.path, URL: url, TOKEN: join(data.path, '.token'), CONFIG: join(data.path, '.config') };
  const config = {
    clusters: [{ name: 'c', cluster: { server: url } }],
    users: [{ name: 'u', user: { token: SECRET } }],
    contexts: [{ name: 'x', context: { cluster: 'c', user: 'u' } }],
    'current-context': 'x',
  };
  writeFileSync(values.CONFIG, JSON.stringify(config));
  writeFileSync(values.TOKEN, SECRET);
  mkdirSync(join(data.path, TENANT, `quoted${CONTROLS.join('')}`), { recursive: true });
  const fill = (word: string) => word.replace(/DATA|URL|TOKEN|CONFIG/, (name) => values[name as keyof typeof values]);
  const ran = await runBuilt(command.split(' ').map(fill));
  const output = ran.output.toString() + ran.errors;
  expect(output).toContain(expected);
  for (const text of [SECRET, ...CONTROLS]) expect(output).not.toContain(text);
});
