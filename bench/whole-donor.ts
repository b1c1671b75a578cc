import { subscribe } from 'node:diagnostics_channel';
import { readdirSync, readFileSync } from 'node:fs';
import type { IncomingMessage } from 'node:http';
import { join } from 'node:path';
import { startAgent } from '../src/agent/agent.ts';
import { openIncoming } from '../src/cli/options/agent-credentials.ts';
import type { FileSystem } from '../src/disk/file-system.ts';
import { nodeFileSystem } from '../src/disk/node-file-system.ts';
import { agentOptions, safekeeperId } from '../test/support/agent/test-agent.ts';
import { CERTIFICATES } from './certificates.ts';

// An agent that reads and sends what a real safekeeper does. A snapshot is the whole archive, and reads whole files, also
// their holes. A dump with the disk's content reads every byte.
const [dataDirectory = '', id = '', tls] = process.argv.slice(2);
subscribe('http.server.request.start', (message) => {
  const { request } = message as { readonly request: IncomingMessage };
  // Safekeepers do not know the coding in which agents leave out runs of zeros.
  delete request.headers['accept-encoding'];
  const { pathname, searchParams: query } = new URL(request.url ?? '', 'http://localhost');
  const hasDiskContent = (query.get('dump_disk_content') ?? query.get('dump_all')) === 'true';
  if (pathname === '/v1/debug_dump' && hasDiskContent) readFiles(query.get('tenant_id'), query.get('timeline_id'));
});
const options = { ...agentOptions(dataDirectory), safekeeperId: safekeeperId(Number(id)), files: withoutHoles() };
const flags = tls === undefined ? {} : { tlsCert: CERTIFICATES.cert, tlsKey: CERTIFICATES.key };
const agent = await startAgent(
  { ...options, ...(await openIncoming(flags, options.log)) },
  new AbortController().signal,
);
for (const end of ['SIGTERM', 'disconnect']) process.on(end, () => process.exit());
process.send?.({ kind: 'listening', url: agent.url });

/** Without a timeline, the files of all. */
function readFiles(tenantId: string | null, timelineId: string | null): void {
  const entries = readdirSync(join(dataDirectory, tenantId ?? '', timelineId ?? ''), {
    recursive: true,
    withFileTypes: true,
  });
  for (const entry of entries) if (entry.isFile()) readFileSync(join(entry.parentPath, entry.name));
}

function withoutHoles(): FileSystem {
  return {
    ...nodeFileSystem,
    open: async (path, mode) => {
      const file = await nodeFileSystem.open(path, mode);
      file.extentAt = async () => ({ kind: 'Data', end: Infinity });
      return file;
    },
  };
}
