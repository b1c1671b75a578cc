import { createHash } from 'node:crypto';
import { once } from 'node:events';
import { createServer as createHttpServer } from 'node:http';
import { type AddressInfo, createServer, type Socket } from 'node:net';
import { formatLsn, type Lsn, parseLsn } from '../../../src/domain/lsn.ts';
import { stringifyLosslessJson } from '../../../src/http/json.ts';
import type { ControlFile } from '../../../src/safekeeper/control-file/control-file.ts';
import { controlFileToJson } from '../../../src/safekeeper/control-file/control-file-json.ts';
import type { TimelineMap } from '../../../src/transfer/timelines/timeline-map.ts';
import { type RecordedSnapshot, statusText } from './harness.ts';

const MESSAGE_BYTES = 100_000;

export interface WalServiceScript {
  /** Whether the HTTP API lists the connections that read WAL; short ones are often over before. */
  readonly isListed?: boolean;
  /** Whether the service listens on an IPv6 address, and so sees clients with IPv4 as mapped addresses. */
  readonly isIpv6?: boolean;
  /** Whether all WAL counts as committed, so that it is sent without a term. */
  readonly isCommitted?: boolean;
  /** Overrides what the safekeeper has stored. Its `commitLsn` is also that of the status. */
  readonly stored?: Partial<ControlFile>;
  /** Position of a flipped bit on the safekeeper's disk, which its digests have, too. */
  readonly damagedAt?: bigint;
  /** Required from clients. */
  readonly password?: string;
  /** Changes the WAL on its way, like a service of another safekeeper. */
  readonly change?: (bytes: Buffer) => void;
  /** Called before the last message; the term in it is the safekeeper's from then on. */
  readonly termAtEnd?: bigint;
  /** Whether a new leader is elected as soon as the first WAL was sent. */
  readonly isElectedAtStart?: boolean;
  readonly refuses?: boolean;
  /** Whether the last message never comes. */
  readonly isSilentAtEnd?: boolean;
}

export interface WalServingSafekeeper extends AsyncDisposable {
  readonly url: string;
  /** Port of the WAL service. */
  readonly walPort: number;
  readonly snapshotsServed: () => number;
  readonly digestsServed: () => number;
  /** Commands that clients have sent. */
  readonly commands: readonly string[];
}

/** A safekeeper with a WAL service: it serves the timeline of a map by the protocols of the real one. */
export async function startWalServing(
  map: TimelineMap,
  { id, status, body }: RecordedSnapshot,
  script: WalServiceScript = {},
): Promise<WalServingSafekeeper> {
  const { flushLsn, directory } = map.get(id);
  const controlFile = { ...map.get(id).controlFile, ...script.stored };
  const wal = await readWal(map, directory, controlFile.server.walSegmentSize);
  if (script.damagedAt !== undefined) wal.read(script.damagedAt, flushLsn)[0]! ^= 1;
  const commands: string[] = [];
  const readers = new Set<string>();
  let { term, termHistory } = controlFile;
  let snapshots = 0;
  let digests = 0;
  const commitLsn = script.isCommitted === true ? flushLsn : (script.stored?.commitLsn ?? controlFile.timelineStartLsn);

  const stream = async (socket: Socket) => {
    const words: Buffer[] = [];
    const next = async () => {
      while (words.length === 0) words.push(...((await once(socket, 'data')) as Buffer[]));
      return words.shift() as Buffer;
    };
    const startup = (await next()).toString('latin1');
    if (!startup.includes(id.timelineId)) throw new Error('a connection is for one timeline');
    if (script.password !== undefined) {
      socket.write(message('R', u32(3)));
      if ((await next()).toString('latin1', 5) !== `${script.password}\0`) return socket.destroy();
    }
    socket.write(Buffer.concat([message('R', u32(0)), message('Z', Buffer.from('I'))]));
    const command = (await next()).toString('latin1', 5).replace('\0', '');
    commands.push(command);
    const start = parseLsn(/PHYSICAL (\S+)/.exec(command)?.[1] ?? '') as Lsn;
    const end = command.includes('term=') ? flushLsn : commitLsn;
    const address = `${script.isIpv6 === true ? '[::ffff:127.0.0.1]' : '127.0.0.1'}:${socket.remotePort}`;
    if (script.isListed !== false) readers.add(address);
    socket.write(message('W', Buffer.alloc(3)));
    if (script.isElectedAtStart === true) {
      term = (term + 1n) as typeof term;
      termHistory = [...termHistory, { term, lsn: commitLsn }];
    }
    for (let at = start as bigint; at < end;) {
      const bytes = Buffer.from(wal.read(at, end));
      if (script.isSilentAtEnd === true && at + BigInt(bytes.length) >= end) return undefined;
      script.change?.(bytes);
      if (at + BigInt(bytes.length) >= end && script.termAtEnd !== undefined) term = script.termAtEnd as typeof term;
      if (!socket.write(message('d', Buffer.concat([Buffer.from('w'), u64(at), u64(end), u64(0n), bytes])))) {
        await once(socket, 'drain');
      }
      at += BigInt(bytes.length);
    }
    return undefined;
  };
  const sockets = new Set<Socket>();
  const service = createServer((socket) => {
    sockets.add(socket);
    socket.on('error', () => undefined);
    if (script.refuses === true) socket.end(message('E', Buffer.from('SERROR\0Mno WAL for you\0\0')));
    else stream(socket).catch(() => socket.destroy());
  }).listen(0, '127.0.0.1');
  await once(service, 'listening');
  const walPort = (service.address() as AddressInfo).port;

  const dump = () => ({
    timelines: [
      {
        control_file: controlFileToJson({ ...controlFile, term, termHistory }),
        memory: {
          flush_lsn: formatLsn(flushLsn),
          walsenders: [...readers].map((addr) => ({ Vanilla: { addr, appname: 'safekeeper-operator' } })),
        },
      },
    ],
    config: { listen_pg_addr: `0.0.0.0:${walPort}` },
  });
  const http = createHttpServer((request, response) => {
    const url = new URL(request.url ?? '', 'http://localhost');
    if (url.pathname === '/v1/status') response.end('{"id":1}');
    else if (url.pathname === '/v1/debug_dump') response.end(stringifyLosslessJson(dump()));
    else if (url.pathname.endsWith('/digest')) {
      const [from, until] = ['from_lsn', 'until_lsn'].map((name) => parseLsn(url.searchParams.get(name) ?? '') as Lsn);
      digests++;
      const hash = createHash('sha256');
      for (let at = from as bigint; at < until!;) {
        const bytes = wal.read(at, until!);
        hash.update(bytes);
        at += BigInt(bytes.length);
      }
      response.end(JSON.stringify({ sha256: hash.digest('hex') }));
    } else if (url.pathname.includes('/snapshot/')) {
      snapshots++;
      response.end(body);
    } else response.end(statusText(status, { commit_lsn: formatLsn(commitLsn) }));
  }).listen(0, '127.0.0.1');
  await once(http, 'listening');
  return {
    url: `http://127.0.0.1:${(http.address() as AddressInfo).port}`,
    walPort,
    snapshotsServed: () => snapshots,
    digestsServed: () => digests,
    commands,
    [Symbol.asyncDispose]: async () => {
      http.closeAllConnections();
      for (const socket of sockets) socket.destroy();
      await Promise.all([http, service].map((server) => new Promise((resolve) => server.close(resolve))));
    },
  };
}

/** WAL by position, at most one message and never beyond a segment. */
async function readWal({ files }: TimelineMap, directory: string, segmentSize: number) {
  const names = (await files.list(directory)).map(({ name }) => name).filter((name) => /^[0-9A-F]{24}/.test(name));
  const segments = new Map<bigint, Buffer>();
  for (const name of names) {
    await using file = await files.open(`${directory}/${name}`, 'Read');
    const bytes = Buffer.alloc(segmentSize);
    await file.readAt(bytes, 0);
    const perId = 2n ** 32n / BigInt(segmentSize);
    segments.set(BigInt(`0x${name.slice(8, 16)}`) * perId + BigInt(`0x${name.slice(16, 24)}`), bytes);
  }
  return {
    read: (at: bigint, end: bigint): Buffer => {
      const segment = segments.get(at / BigInt(segmentSize));
      if (segment === undefined) throw new Error(`no WAL at ${at}`);
      const offset = Number(at % BigInt(segmentSize));
      return segment.subarray(offset, Math.min(segmentSize, offset + Math.min(MESSAGE_BYTES, Number(end - at))));
    },
  };
}

function message(kind: string, body: Buffer): Buffer {
  return Buffer.concat([Buffer.from(kind), u32(body.length + 4), body]);
}

function u32(value: number): Buffer {
  const bytes = Buffer.alloc(4);
  bytes.writeUInt32BE(value);
  return bytes;
}

function u64(value: bigint): Buffer {
  const bytes = Buffer.alloc(8);
  bytes.writeBigUInt64BE(value);
  return bytes;
}
