import { execFile } from 'node:child_process';
import { rmSync } from 'node:fs';
import { fileURLToPath } from 'node:url';
import { promisify } from 'node:util';
import { build } from 'esbuild';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { listen } from '../../src/http/server.ts';

const DIRECTORY = fileURLToPath(new URL(`../../node_modules/.cache/bundled-storage-${process.pid}`, import.meta.url));
const SOURCE = `
  import { openRemoteStorage } from './src/remote-storage/open-remote-storage.ts';
  import { parseRemoteStorageLocation } from './src/remote-storage/location.ts';
  const storage = openRemoteStorage(parseRemoteStorageLocation(process.argv[2]), () => '');
  console.log(await storage.exists('key', new AbortController().signal));
  await storage[Symbol.asyncDispose]();
`;

const HEADERS = { 'content-range': 'bytes 0-0/9', 'x-ms-request-id': '1' };

afterAll(() => rmSync(DIRECTORY, { recursive: true, force: true }));

// The SDKs have two kinds of modules, and a bundler chooses others than Node does.
beforeAll(async () => {
  await build({
    stdin: { contents: SOURCE, resolveDir: fileURLToPath(new URL('../..', import.meta.url)), loader: 'ts' },
    bundle: true,
    splitting: true,
    format: 'esm',
    platform: 'node',
    target: 'node26',
    outdir: DIRECTORY,
    banner: {
      js: "import{createRequire as __createRequire}from'node:module';const require=__createRequire(import.meta.url);",
    },
  });
});

test.each([
  ['S3', 's3://bucket', { AWS_ACCESS_KEY_ID: 'a', AWS_SECRET_ACCESS_KEY: 'b' }],
  ['Azure', 'azure://account/container', { AZURE_STORAGE_ACCESS_KEY: 'YQ==' }],
])('the SDK of %s can be loaded late from a bundle too, and prints nothing', async (_name, location, credentials) => {
  await using server = await listen(
    (request, response) => void response.writeHead(request.method === 'HEAD' ? 200 : 206, HEADERS).end('x'),
    { host: '127.0.0.1', port: 0 },
  );
  const args = [`${DIRECTORY}/stdin.js`, `${location}?endpoint=${server.url}`];
  const output = await promisify(execFile)(process.execPath, args, { env: { ...process.env, ...credentials } });
  expect(output).toEqual({ stdout: 'true\n', stderr: '' });
});
