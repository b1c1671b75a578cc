import { type ChildProcess, execFile, spawn } from 'node:child_process';
import { createHash } from 'node:crypto';
import { once } from 'node:events';
import { cpSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { promisify } from 'node:util';
import {
  AccountSASPermissions,
  AccountSASResourceTypes,
  AccountSASServices,
  generateAccountSASQueryParameters,
  StorageSharedKeyCredential,
} from '@azure/storage-blob';
import { eventually } from '../eventually.ts';
import { buildOnce, type GoBuild } from '../go-build.ts';
import { npmEnvironment } from '../npm-environment.ts';

/** Names the version, and locks all packages that it needs. */
const PACKAGES = fileURLToPath(new URL('azurite', import.meta.url));
const MAIN = 'node_modules/azurite/dist/src/blob/main.js';
const INSTALL_MS_MAX = 10 * 60_000;
export const ACCOUNT = 'safekeepers';
export const ACCESS_KEY = Buffer.from('the key of a test').toString('base64');
export const CONTAINER = 'wal-backup';

/**
 * Azurite, a server for Azure Blob Storage that is available as an npm package. It is installed once, outside the clone:
 * with it `npm ci` would take half as long again. Without a registry the caller skips its tests.
 */
export async function findAzurite(): Promise<GoBuild> {
  const lock = readFileSync(join(PACKAGES, 'package-lock.json'));
  const name = `azurite-${createHash('sha256').update(lock).digest('hex').slice(0, 12)}`;
  return await buildOnce(name, async (path) => {
    console.warn('installing Azurite once, for the tests of Azure Blob Storage');
    cpSync(PACKAGES, path, { recursive: true });
    const options = ['--ignore-scripts', '--no-audit', '--no-fund', '--loglevel=error'];
    const installing = promisify(execFile)('npm', ['ci', ...options], {
      cwd: path,
      env: npmEnvironment(),
      timeout: INSTALL_MS_MAX,
    });
    await installing.catch((error: Error & { readonly stderr?: string }) => {
      // npm names the reason first, and the path of a log last.
      const [reason = ''] = error.stderr?.split('\n', 1) ?? [];
      throw reason === '' ? error : new Error(reason);
    });
  });
}

/** A running server with an empty container; disposing it ends the process. It keeps everything in memory. */
export interface AzureServer extends AsyncDisposable {
  readonly endpoint: string;
  put(name: string, content: Uint8Array): Promise<void>;
  /** Undefined when the blob does not exist. */
  get(name: string): Promise<Buffer | undefined>;
}

export async function startAzurite(directory: string): Promise<AzureServer> {
  const options = ['--blobPort', '0', '--inMemoryPersistence', '--silent', '--skipApiVersionCheck'];
  const server = spawn(process.execPath, [join(directory, MAIN), ...options], {
    env: { ...process.env, AZURITE_ACCOUNTS: `${ACCOUNT}:${ACCESS_KEY}` },
    stdio: ['ignore', 'pipe', 'ignore'],
  });
  const endpoint = `${await addressOf(server)}/${ACCOUNT}`;
  // Plain requests, so that nothing here depends on the code under test.
  const send = async (path: string, init: RequestInit = {}) => {
    const answer = await fetch(`${endpoint}/${path}${path.includes('?') ? '&' : '?'}${signature()}`, init);
    if (!answer.ok && answer.status !== 404) throw new Error(`Azurite responded ${answer.status}`);
    return answer;
  };
  const urlOf = (name: string) => [CONTAINER, ...name.split('/')].map(encodeURIComponent).join('/');
  await send(`${CONTAINER}?restype=container`, { method: 'PUT' });
  return {
    endpoint,
    put: async (name, content) => {
      const headers = { 'x-ms-blob-type': 'BlockBlob' };
      await send(urlOf(name), { method: 'PUT', headers, body: new Uint8Array(content) });
    },
    get: async (name) => {
      const answer = await send(urlOf(name));
      return answer.ok ? Buffer.from(await answer.arrayBuffer()) : undefined;
    },
    [Symbol.asyncDispose]: async () => {
      if (server.exitCode !== null) return;
      server.kill('SIGKILL');
      await once(server, 'exit');
    },
  };
}

/** The server chooses a free port and prints it. */
async function addressOf(server: ChildProcess): Promise<string> {
  let printed = '';
  server.stdout?.on('data', (chunk) => (printed += String(chunk)));
  return await eventually('Azurite prints its address', () => {
    if (server.exitCode !== null) throw new Error(`Azurite has ended: ${printed}`);
    return /listens on (http:\S+)\n/.exec(printed)?.[1];
  });
}

/** A token in the URL that allows everything in the account. */
function signature(): string {
  const values = {
    expiresOn: new Date(Date.now() + 24 * 3_600_000),
    permissions: AccountSASPermissions.parse('rwdlac'),
    resourceTypes: AccountSASResourceTypes.parse('sco').toString(),
    services: AccountSASServices.parse('b').toString(),
  };
  return generateAccountSASQueryParameters(values, new StorageSharedKeyCredential(ACCOUNT, ACCESS_KEY)).toString();
}
